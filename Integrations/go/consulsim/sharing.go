// SPDX-License-Identifier: MIT

package consulsim

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// This file reports the effects of state that simulated processes share, but real ones would not.

const (
	sharedGlobals = "The processes of a run share global variables, which also survive a restart."
	useExam       = "test the whole program with `fake-consul exam`."

	maxCaveats = 5
)

// secondRegistration matches the errors of global registries, such as those of flag, net/http, expvar and Prometheus.
var secondRegistration = regexp.MustCompile(
	`(?i)duplicate.*regist|already registered|multiple registrations|called twice|redefined|conflicts with pattern|reuse of`)

// advice explains a panic or an error that only occurs because processes share state. Otherwise, it is empty.
func (p *incarnation) advice(problem any) string {
	p.run.mu.Lock()
	hasOthers := len(p.run.incarnations) > 2 // The test has one too.
	p.run.mu.Unlock()

	switch text := fmt.Sprint(problem); {
	case hasOthers && secondRegistration.MatchString(text):
		return "\n" + sharedGlobals + " Register that once, before t.Process, or create a registry in the process."
	case hasOthers && strings.Contains(text, syscall.EWOULDBLOCK.Error()):
		return "\nThe processes of a run share files and their locks. Give each its own folder, and open files with the package os."
	}
	return ""
}

// A caveat is a difference from production that has occurred in a run. The report of a failure lists it.
type caveat struct {
	place, message string
	// isGap is true if the run is inconclusive even without a failure.
	isGap bool
}

// addCaveat keeps one caveat for each place. The caller must hold r.mu.
func (r *run) addCaveat(added caveat) {
	if i := slices.IndexFunc(r.caveats, func(c caveat) bool { return c.place == added.place }); i < 0 {
		r.caveats = append(r.caveats, added)
	} else if added.isGap && !r.caveats[i].isGap {
		r.caveats[i] = added
	}
}

// reportCaveats adds the caveats to the outcome. The caller must hold r.mu.
func (r *run) reportCaveats() {
	if failure := r.outcome.Failure; failure != nil {
		r.findLostWorkers()
		for _, c := range r.caveats[:min(len(r.caveats), maxCaveats)] {
			failure.Message += "\nA possible cause: " + c.message
		}
		return
	}
	for _, c := range r.caveats {
		if c.isGap {
			r.outcome.Gaps = append(r.outcome.Gaps, strings.TrimSuffix(c.message, "."))
		}
	}
}

// checkMutexes finds processes that wait for each other's mutex. The driver calls it while all goroutines wait, so it
// sees only mutexes that are held across a request or a sleep, and not those of loggers, pools and metrics.
func (r *run) checkMutexes() {
	r.mu.Lock()
	defer r.mu.Unlock()

	simRuntime.VisitMutexWaits(func(waiting, holding any, pcs [32]uintptr, isGlobal bool) {
		waiter, holder := waiting.(*incarnation), holding.(*incarnation)
		if waiter.Name == "" || holder.Name == "" {
			return
		}

		frames, held := stackOf(pcs[:]), "held"
		if holder.state == dead {
			held = "held when it died"
		}
		r.addCaveat(caveat{
			place: frames.place(),
			message: fmt.Sprintf("%v waited at %s for a mutex that %v %s. %s Create the mutex in the process, or %s",
				waiter, frames.place(), holder, held, sharedGlobals, useExam),
			isGap: holder.state == dead || locksApplicationMutex(frames, isGlobal),
		})
	})
}

// locksApplicationMutex returns true if the stack locks a mutex of the code under test, which could hide a race between
// processes. That excludes a library's own mutex, a sync.Once, and a fake that the test has created for all processes.
func locksApplicationMutex(s stack, isGlobal bool) bool {
	i := slices.IndexFunc(s, func(f frame) bool { return f.isOnce() || !strings.HasPrefix(f.function, "sync.") })
	return i >= 0 && s[i].isUsers() && (isGlobal || !s[i].isInTestFile())
}

// findLostWorkers finds goroutines that a sync.Once has started, but in no running process. The caller must hold r.mu.
func (r *run) findLostWorkers() {
	workers := slices.DeleteFunc(goroutines(true), func(g goroutine) bool { return g.process == nil || g.oncePlace() == "" })
	for _, worker := range workers {
		place := worker.oncePlace()
		if !slices.ContainsFunc(workers, func(g goroutine) bool { return g.process.state == running && g.oncePlace() == place }) {
			r.addCaveat(caveat{place: place, message: fmt.Sprintf("a sync.Once started a goroutine at %s, which stopped with "+
				"%v. %s If that Once is global, create it in the process, or %s", place, worker.process, sharedGlobals, useExam)})
		}
	}
}

// oncePlace returns the place at which a sync.Once has started a goroutine of the user's code or of a library, or "".
func (g goroutine) oncePlace() string {
	if !g.own.hasOwner() || !slices.ContainsFunc(g.ancestors, frame.isOnce) {
		return ""
	}
	return g.ancestors.place()
}
