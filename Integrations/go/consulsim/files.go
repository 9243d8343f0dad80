// SPDX-License-Identifier: MIT

package consulsim

import (
	"bytes"
	"os"
	"slices"
	"sync"
	"syscall"
)

// A fileTable holds the files that one process has opened.
type fileTable struct {
	mu    sync.Mutex
	files []syscall.RawConn
}

// AddFile is called for each file that the process opens.
func (t *fileTable) AddFile(file *os.File) {
	raw, err := file.SyscallConn()
	if err != nil {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	isClosed := func(f syscall.RawConn) bool { return f.Control(func(uintptr) {}) != nil }
	t.files = append(slices.DeleteFunc(t.files, isClosed), raw)
}

// unlockFiles releases the locks of flock. The files stay open, because a global logger may still write to one.
func (t *fileTable) unlockFiles() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, file := range t.files {
		// This fails only for a file that can't have a lock, such as a closed one.
		file.Control(func(fd uintptr) { syscall.Flock(int(fd), syscall.LOCK_UN) })
	}
	t.files = nil
}

// LabelOutput puts the process's name before each line that it writes to standard output or standard error.
func (p *incarnation) LabelOutput(text []byte) (labeled []byte) {
	if p.Name == "" {
		return text
	}
	for line := range bytes.Lines(text) {
		if !p.hasPartialLine.Swap(line[len(line)-1] != '\n') {
			labeled = append(labeled, "["+p.Name+"] "...)
		}
		labeled = append(labeled, line...)
	}
	return labeled
}
