// SPDX-License-Identifier: MIT

package sync

import (
	"runtime"
	"unsafe"
)

func (m *Mutex) sim() runtime.SimMutex { return runtime.SimMutex{Address: unsafe.Pointer(m)} }

// sim doesn't use the RWMutex's own address, which is also that of the Mutex inside it.
func (rw *RWMutex) sim() runtime.SimMutex {
	return runtime.SimMutex{Address: unsafe.Pointer(&rw.readerSem)}
}
