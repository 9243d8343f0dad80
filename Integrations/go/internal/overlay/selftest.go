// SPDX-License-Identifier: MIT

package overlay

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"fakeconsul/internal/binary"
)

const maxSelfTestLines = 40

// SelfTest runs the test of each edit, and returns an error unless all of them pass. It remembers a pass with the
// overlay, so only the first call takes time.
func (o Overlay) SelfTest(toolchain Toolchain, edits []Edit) error {
	marker := filepath.Join(filepath.Dir(o.File), "passed-self-test")
	if exists(marker) {
		return nil
	}
	if _, err := binary.Find(); err != nil {
		return err
	}

	var patterns []string
	for _, edit := range edits {
		patterns = append(patterns, "^"+strings.ReplaceAll(edit.Test, "/", "$/^")+"$")
	}
	driver := path.Join(reflect.TypeFor[Overlay]().PkgPath(), "../../consulsim")
	cmd := o.Command("test", "-count=1", "-vet=off", "-v", "-failfast", "-run", strings.Join(patterns, "|"), driver)
	// The user's seeds and schedules are for other tests. Some runs fail on purpose, and must leave no reports.
	cmd.Env = append(slices.DeleteFunc(cmd.Env, func(entry string) bool {
		return strings.HasPrefix(entry, "FAKE_CONSUL_") && !strings.HasPrefix(entry, "FAKE_CONSUL_BINARY=")
	}), "FAKE_CONSUL_REPORTS="+filepath.Join(filepath.Dir(o.File), "reports"))

	output, err := cmd.CombinedOutput()
	if err != nil {
		return toolchain.unsupported(fmt.Errorf("the self-test failed (%w):\n%s", err, binary.LastLines(string(output), maxSelfTestLines)))
	}
	for _, edit := range edits {
		if !strings.Contains(string(output), "--- PASS: "+edit.Test+" ") {
			return toolchain.unsupported(fmt.Errorf("the self-test lacks %s. A vendor folder has no tests, so run this "+
				"command once with GOFLAGS=-mod=mod", edit.Test))
		}
	}
	return os.WriteFile(marker, nil, 0o666)
}
