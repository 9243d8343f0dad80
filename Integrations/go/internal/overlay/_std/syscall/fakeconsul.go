// SPDX-License-Identifier: MIT

package syscall

import "runtime"

type simHooks interface {
	Kill(pid int, signal Signal) error
}

func simProcess() simHooks {
	p, _ := runtime.SimOwner().(simHooks)
	return p
}
