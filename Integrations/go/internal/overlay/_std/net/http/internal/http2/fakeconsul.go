// SPDX-License-Identifier: MIT

package http2

import "runtime"

// simProcessKey returns a text that identifies the calling process, or "" outside a simulation.
func simProcessKey() string {
	if p, ok := runtime.SimOwner().(interface{ Key() string }); ok {
		return p.Key()
	}
	return ""
}
