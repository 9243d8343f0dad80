// SPDX-License-Identifier: MIT

package syscall

import "runtime"

type simHooks interface {
	Kill(pid int, signal Signal) error
	Environment() any
}

func simProcess() simHooks {
	p, _ := runtime.SimOwner().(simHooks)
	return p
}

type simVariables interface {
	Getenv(name string) (string, bool)
	Setenv(name, value string) error
	Unsetenv(name string) error
	Clearenv()
	Environ() []string
}

// simEnvironment returns nil if the caller has the real environment.
func simEnvironment() (e simVariables) {
	if p := simProcess(); p != nil {
		e, _ = p.Environment().(simVariables)
	}
	return e
}
