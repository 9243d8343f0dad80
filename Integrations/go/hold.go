// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"net/http"
	"time"
)

// A Hold keeps one request from being executed. Its methods call t.Fatal if they fail.
type Hold struct {
	cluster *Cluster
	rule    *Injection
}

// HoldRequest holds the next matching request before Consul executes it, so that another write can come first. The
// request's client waits meanwhile, so run it in another goroutine. If the client gives up, the request is dropped.
//
// The match can't use Status, Since or Limit. As with any fault, the test is inconclusive if no request matches.
func (c *Cluster) HoldRequest(match Match) *Hold {
	c.t.Helper()
	if match.Status != "" || !match.Since.IsZero() || match.Limit != 0 {
		c.t.Fatalf("fakeconsul: HoldRequest waits for a future request, so its Match can't have Status, Since or Limit")
	}
	rule := map[string]any{"match": match.object(), "action": "hold", "count": 1}
	return &Hold{c, c.Inject(Fault{"kind": "wire", "rule": rule})}
}

// Wait waits until a request is being held. It calls t.Fatal if that takes longer than a limit in real time.
func (h *Hold) Wait(within time.Duration) {
	h.cluster.t.Helper()
	h.cluster.Eventually("a request is held by "+h.rule.Summary, within, func() bool {
		var state struct{ Held int }
		h.cluster.must(http.MethodGet, "/faults/"+h.rule.ID, nil, &state)
		return state.Held > 0
	})
}

// Release lets Consul execute the request.
func (h *Hold) Release() {
	h.cluster.t.Helper()
	h.rule.Undo()
}
