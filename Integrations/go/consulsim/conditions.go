// SPDX-License-Identifier: MIT

package consulsim

import (
	"fmt"
	"slices"
	"testing/synctest"
	"time"
)

// pollInterval is the virtual time between two checks of a condition that waits, for example for a response.
const pollInterval = 100 * time.Millisecond

// An InvariantOption changes how [T.Always] checks its condition.
type InvariantOption func(*condition)

// Tolerance lets the condition be false for less than this much virtual time at a stretch.
//
// A process that resumes after a freeze believes that it still holds its lock until it has read its sockets. A tolerance
// of a second or two accepts that. Code that checks a lease before it acts needs none.
func Tolerance(limit time.Duration) InvariantOption {
	return func(c *condition) { c.tolerance = limit }
}

// Always fails the run as soon as the condition is false.
//
// From now on, the condition is checked whenever all goroutines wait, and at least every virtual second. It must not
// block: it can't send a request, or lock a mutex that is held across one. If the test returns while a [Tolerance] is
// in use, the run continues until the condition is true again.
func (t *T) Always(name string, isTrue func() bool, options ...InvariantOption) {
	t.Helper()
	c := &condition{name: name, place: t.place(), isTrue: isTrue, since: t.run.elapsed()}
	for _, option := range options {
		option(c)
	}
	if c.tolerance < 0 {
		t.Fatalf("the tolerance of %q is negative", name)
	}
	t.run.checker.add(c)
}

// Sometimes fails the test unless the condition is true at some moment, in at least one seed. Use it to check that the
// test covers the case that it was written for. The condition is checked like that of [T.Always].
func (t *T) Sometimes(name string, isTrue func() bool) {
	t.run.checker.add(&condition{name: name, place: t.place(), isTrue: isTrue, isGoal: true})
}

// Eventually waits until the condition is true, and fails the run if that takes more than the given virtual time.
//
// The condition is checked after every event. It may block or send requests; then it is checked every 100 ms.
// A failure lists where the goroutines wait.
func (t *T) Eventually(name string, within time.Duration, isTrue func() bool) {
	r, place := t.run, t.place()
	done := r.require(fmt.Sprintf("%q (%s) was not true yet when the test returned", name, place))
	message := fmt.Sprintf("%q was still false after %v (%s)", name, within, place)
	alarm := time.AfterFunc(max(within, 1), func() { r.failWithWaits(message, message) })
	defer alarm.Stop()

	for start := time.Now(); !isTrue(); start = time.Now() {
		if time.Since(start) > 0 {
			time.Sleep(pollInterval)
		} else {
			r.awaitCheck()
		}
	}
	done()
}

// A condition belongs to a call of Always or Sometimes.
type condition struct {
	name, place string
	isTrue      func() bool
	isGoal      bool
	since       time.Duration
	tolerance   time.Duration

	isReached bool
	// deadline is set while the condition is false. It makes the driver check again when the tolerance ends.
	deadline   *time.Timer
	falseSince time.Time
}

func (c *condition) String() string { return fmt.Sprintf("%q (%s)", c.name, c.place) }

// A checker evaluates the conditions in a goroutine of its own, so that the driver can report one that blocks.
type checker struct {
	run      *run
	requests chan struct{}

	// The run's mutex guards these.
	goroutineID string
	conditions  []*condition
	evaluating  *condition
}

func startChecker(r *run, test *incarnation) *checker {
	c := &checker{run: r, requests: make(chan struct{}, 1)}
	test.spawn(func() {
		r.mu.Lock()
		c.goroutineID = goroutineID()
		r.mu.Unlock()

		for range c.requests {
			for _, next := range c.all() {
				c.evaluate(next)
			}
		}
	})
	return c
}

func (c *checker) add(added *condition) {
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	c.conditions = append(c.conditions, added)
}

// all returns the conditions to check now. Once the test has returned, only those within their tolerance are left.
func (c *checker) all() []*condition {
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.conditions), func(each *condition) bool {
		return each.isReached || c.run.outcome.Failure != nil || c.run.hasEnded && each.deadline == nil
	})
}

// check evaluates all conditions. The driver calls it while all other goroutines wait.
func (c *checker) check() {
	if len(c.all()) == 0 {
		return
	}
	c.requests <- struct{}{}
	synctest.Wait()

	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	if c.evaluating == nil {
		return
	}
	for _, g := range goroutines(true) {
		if g.id == c.goroutineID {
			c.run.failLocked("blocked "+c.evaluating.String(), fmt.Sprintf("the condition %v blocked (%s) at %s. Let it "+
				"read an atomic value or t.Committed, or lock a mutex that no goroutine holds while it waits.",
				c.evaluating, g.state, g.stack().place()))
		}
	}
	c.run.failLocked("Goexit", fmt.Sprintf("the condition %v has ended its goroutine", c.evaluating))
}

func (c *checker) evaluate(each *condition) {
	r := c.run
	r.mu.Lock()
	c.evaluating = each
	r.mu.Unlock()

	isTrue := each.isTrue()

	r.mu.Lock()
	defer r.mu.Unlock()
	c.evaluating = nil
	switch {
	case each.isGoal:
		each.isReached = isTrue
	case isTrue && each.deadline != nil:
		each.deadline.Stop()
		each.deadline = nil
	case isTrue:
	case each.tolerance == 0:
		r.failLocked(each.String(), fmt.Sprintf("%q was violated (%s)", each.name, each.place))
	case each.deadline == nil:
		each.deadline, each.falseSince = time.AfterFunc(each.tolerance, func() {}), time.Now()
	case time.Since(each.falseSince) >= each.tolerance:
		r.failLocked(each.String(), fmt.Sprintf("%q was violated for %v (%s)", each.name, each.tolerance, each.place))
	}
}

// isTolerating returns true if an invariant is false, but within its tolerance. The caller must hold the run's mutex.
func (c *checker) isTolerating() bool {
	return slices.ContainsFunc(c.conditions, func(each *condition) bool { return each.deadline != nil })
}

// summarize adds the evidence of the conditions. The caller must hold the run's mutex.
func (c *checker) summarize(end *ending) {
	for _, each := range c.conditions {
		if !each.isGoal {
			end.Invariants = append(end.Invariants, invariantName{each.String(), each.since})
			continue
		}
		end.Sometimes = append(end.Sometimes, each.String())
		if each.isReached {
			end.Reached = append(end.Reached, each.String())
		}
	}
}

// awaitCheck returns once the driver has checked the conditions, which it does after each step.
func (r *run) awaitCheck() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changed.Wait()
}
