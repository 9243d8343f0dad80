// SPDX-License-Identifier: MIT

package consulsim

import (
	"maps"
	"slices"
	"sync"
)

// A PerProcess holds a value for each process, such as its worker, for conditions to read. It skips the leftover state
// of frozen and dead processes. Its zero value is ready to use, inside a run.
//
// A test is inconclusive if it reads a PerProcess that is not set in any run.
type PerProcess[V any] struct {
	mu      sync.Mutex
	owners  []*incarnation
	values  []V
	wasRead bool
}

// Set stores the value of the calling process, until that dies.
func (p *PerProcess[V]) Set(value V) {
	owner := caller()
	if owner == nil || owner.Name == "" {
		panic("consulsim: PerProcess.Set must be called by a process")
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.owners, owner); i >= 0 {
		p.values[i] = value
	} else {
		p.owners, p.values = append(p.owners, owner), append(p.values, value)
	}
}

// Running returns the values of the processes that are neither frozen nor dead.
func (p *PerProcess[V]) Running() (values []V) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.wasRead && active != nil {
		p.wasRead = true
		active.addRead(perProcessRead{callers().place(), p.wasSet})
	}

	for i, owner := range p.owners {
		if owner.isRunning() {
			values = append(values, p.values[i])
		}
	}
	return values
}

// CountRunning returns the number of running processes whose value satisfies f.
func (p *PerProcess[V]) CountRunning(f func(V) bool) (count int) {
	for _, value := range p.Running() {
		if f(value) {
			count++
		}
	}
	return count
}

func (p *PerProcess[V]) wasSet() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.owners) > 0
}

// A perProcessRead is the first read of a PerProcess. Its place identifies that in all runs.
type perProcessRead struct {
	place  string
	wasSet func() bool
}

func (r *run) addRead(read perProcessRead) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reads = append(r.reads, read)
}

// perProcessUse holds whether a PerProcess was set, by the place of its first read.
type perProcessUse map[string]bool

func summarizeReads(reads []perProcessRead) perProcessUse {
	use := perProcessUse{}
	for _, read := range reads {
		othersWereSet, hasOthers := use[read.place]
		use[read.place] = read.wasSet() && (othersWereSet || !hasOthers)
	}
	return use
}

// add includes another run. One run with a value is enough, because faults can keep processes from setting theirs.
func (u perProcessUse) add(other perProcessUse) {
	for place, wasSet := range other {
		u[place] = u[place] || wasSet
	}
}

func (u perProcessUse) neverSet() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(u)), func(place string) bool { return u[place] })
}
