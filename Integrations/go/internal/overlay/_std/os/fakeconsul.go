// SPDX-License-Identifier: MIT

package os

import "runtime"

type simHooks interface {
	Exit(status int)
	Hostname() string
	PID() int
	AddFile(*File)
	LabelOutput([]byte) []byte
}

func simProcess() simHooks {
	p, _ := runtime.SimOwner().(simHooks)
	return p
}

func simRejectSubprocess(name string) error {
	if owner, ok := runtime.SimOwner().(interface{ RejectSubprocess(string) error }); ok {
		return owner.RejectSubprocess(name)
	}
	return nil
}

func simAddFile(f *File) {
	if p := simProcess(); p != nil {
		p.AddFile(f)
	}
}

// simIsOutput returns true for the standard output and the standard error of a simulated process.
func (f *File) simIsOutput() bool { return simProcess() != nil && f != nil && f.stdoutOrErr }

func (f *File) simWriteOutput(b []byte) (int, error) {
	if _, err := f.write(simProcess().LabelOutput(b)); err != nil {
		return 0, f.wrapErr("write", err)
	}
	return len(b), nil
}
