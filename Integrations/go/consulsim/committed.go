// SPDX-License-Identifier: MIT

package consulsim

import (
	"fakeconsul"
	"fakeconsul/internal/control"
)

// Committed returns a view of the data that the cluster has committed.
func (t *T) Committed() fakeconsul.CommittedData {
	return control.NewCommitted(func(query map[string]any, result any) {
		query["op"] = "committed"
		if err := t.run.read(query, result); err != nil {
			t.Fatalf("Committed: %v", err)
		}
	}).(fakeconsul.CommittedData)
}
