// SPDX-License-Identifier: MIT

package consulsim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// checkInterval is the longest virtual time between two checks of a condition, which may read the clock.
const checkInterval = time.Second

// simRuntime is the interface that the overlay adds to the runtime. It is nil in a build without the overlay.
var simRuntime = func() runtimeHooks {
	if provider, ok := any(new(runtime.Frames)).(interface{ FakeConsul() any }); ok {
		hooks, _ := provider.FakeConsul().(runtimeHooks)
		return hooks
	}
	return nil
}()

// These interfaces are implemented in internal/overlay/_std/runtime.
type (
	runtimeHooks interface {
		NewProcess(owner any) any
		Owner() any
		OwnerOf(goroutineID uint64) any
		VisitMutexWaits(visit func(waiter, holder any, stack [32]uintptr, isGlobal bool))
		SetOutsider(outsider any)
		NextTimer(limit int64) int64
		DisablePreemption(duration int64)
	}
	goroutineGroup interface {
		Enter()
		SetStopped(bool)
	}
)

// active is the run of this process, once it has started.
var active *run

// A run is one execution of a test's body. It lives in a synctest bubble, whose main goroutine is the driver: whenever
// all other goroutines wait, it makes a step in the simulator, moves the bubble's clock, and delivers the events.
type run struct {
	config      Config
	description *runDescription
	conn        *connection
	test        *T
	checker     *checker
	// exit reports an outcome, and ends the process.
	exit func(outcome)
	// recoveryTime holds the nanoseconds that the test has waited for a recovery, which TimeLimit excludes.
	recoveryTime atomic.Int64

	// mu guards the other fields, and the state of processes and sockets. Only one goroutine runs at a time, and none
	// waits while it holds mu, so this lock is never contended. It tells the race detector about that order.
	mu sync.Mutex
	network
	processes    map[string]*Process
	incarnations []*incarnation
	pending      []event       // the events that the simulator has sent, and the driver has yet to deliver
	simulated    time.Duration // the simulator's clock, which lags if steps have been left out
	nextEvent    time.Duration // before this time, a step without actions would have no events
	changed      *sync.Cond    // wakes the callers of Eventually after each step
	unfinished   []string      // the calls that must return before the test does
	hasEnded     bool          // true after the body and its cleanup
	hasReturned  bool
	isStopped    bool // true once the simulator has ended the run
	listsWaits   bool // true if the failure needs a list of the goroutines
	caveats      []caveat
	reads        []perProcessRead
	outcome      outcome
}

// execute performs a run. It calls report only if the run can't return.
func execute(t *testing.T, config Config, assigned assignment, conn *connection, body func(*T), report func(outcome)) outcome {
	r := &run{config: config, description: assigned.Run, conn: conn, processes: map[string]*Process{}}
	r.changed = sync.NewCond(&r.mu)
	r.exit = func(o outcome) {
		report(o)
		syscall.Exit(1)
	}
	active = r

	feedWatchdog, stopWatchdog := r.startWatchdog(assigned.StallLimit)
	defer stopWatchdog()
	simRuntime.SetOutsider(outsider{r})
	defer simRuntime.SetOutsider(nil)

	func() {
		// synctest objects to the goroutines that the run leaves behind. Their processes are stopped for good.
		defer func() {
			if value := recover(); value != nil && !strings.Contains(fmt.Sprint(value), "main bubble goroutine has exited") {
				panic(value)
			}
		}()
		synctest.Test(t, func(*testing.T) { r.drive(t, body, feedWatchdog) })
	}()

	r.mu.Lock()
	defer r.mu.Unlock()
	return r.outcome
}

func (r *run) drive(t *testing.T, body func(*T), feedWatchdog func()) {
	feedWatchdog()
	time.Sleep(time.Until(r.description.Start)) // A bubble's clock starts in 2000.
	r.start(t, body)

	var heap heapLimiter
	var timers timerLimiter
	for {
		feedWatchdog()
		heap.collectIfNeeded()
		r.settle()
		r.changed.Broadcast()
		r.settle()

		r.checkMutexes()
		if timers.isExceeded(r.elapsed()) {
			message := fmt.Sprintf("a busy loop: timers fired %d times in one virtual second", maxTimersPerSecond)
			r.failWithWaits("busy loop", message)
		}
		if r.elapsed() >= r.config.timeLimit()+time.Duration(r.recoveryTime.Load()) {
			message := fmt.Sprintf("the test did not return within %v of virtual time. If it needs more, set TimeLimit.",
				r.config.timeLimit())
			r.failWithWaits("time limit", message)
		}
		if r.isOver() {
			break
		}
		if r.advance() {
			timers.count = 0
		}
	}
	r.finish()
}

func (r *run) start(t *testing.T, body func(*T)) {
	for _, name := range slices.Sorted(maps.Keys(r.config.Hosts)) {
		if err := r.conn.call(object{"op": "host", "name": normalize(name), "target": r.config.Hosts[name]}, nil); err != nil {
			r.exit(outcome{Error: fmt.Sprintf("Hosts[%q] is invalid: %v", name, err)})
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.network.init()
	r.test = newT(r, t)
	own := r.newIncarnation(&Process{run: r, agent: r.agent(r.description.DefaultAgent)})
	r.checker = startChecker(r, own)
	own.spawn(func() { r.test.runBody(body) })
}

// settle lets the code run until all of it waits, and then checks the conditions.
func (r *run) settle() {
	synctest.Wait()
	r.checker.check()
}

func (r *run) elapsed() time.Duration { return time.Since(r.description.Start) }

func (r *run) isOver() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isStopped || r.outcome.Failure != nil || r.outcome.Skipped || r.hasEnded && !r.checker.isTolerating()
}

// advance moves the clock to the next event or timer. It returns true if there was an event.
func (r *run) advance() bool {
	now := r.elapsed()
	until := now + time.Duration(simRuntime.NextTimer(int64(checkInterval)))

	r.mu.Lock()
	if len(r.actions) > 0 {
		r.catchUp()
	}
	for len(r.pending) == 0 && r.simulated < until && (len(r.actions) > 0 || until >= r.nextEvent) {
		r.step(until)
	}
	hasEvents := len(r.pending) > 0
	if hasEvents {
		until = r.simulated
	}
	r.mu.Unlock()

	time.Sleep(until - now)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.deliver()
	return hasEvents
}

// step sends the actions, and advances the simulator to its first event, or to until. The caller must hold r.mu.
func (r *run) step(until time.Duration) {
	var response stepResponse
	if err := r.conn.call(stepRequest{"step", until, r.actions}, &response); err != nil {
		r.exit(outcome{Error: fmt.Sprintf("seed %s: %v", r.description.Seed, err)})
	}
	r.actions, r.unsentBytes = nil, 0
	r.simulated, r.nextEvent = response.Now, response.NextEvent
	r.isStopped = response.Stop
	r.pending = append(r.pending, response.Events...)
}

// catchUp moves the simulator's clock over the steps that were left out. The caller must hold r.mu.
func (r *run) catchUp() {
	actions := r.actions
	r.actions = nil
	for now := r.elapsed(); r.simulated < now; {
		r.step(now)
	}
	r.actions = actions
}

// deliver handles the pending events. The caller must hold r.mu.
func (r *run) deliver() {
	for _, e := range r.pending {
		switch e.Event {
		case "process":
			r.processes[e.Name].follow(e.State)
		case "signal":
			r.processes[e.Name].latest.terminate()
		case "address":
			r.agent(e.Name).Host = e.address().Addr()
		case "outside":
			r.recordDroppedDatagram(e.address())
		default:
			r.network.handle(e)
		}
	}
	r.pending = nil
}

// read performs an operation that doesn't change the simulation.
func (r *run) read(request, response any) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.call(request, response)
}

// change performs an operation after the earlier actions, and handles its immediate events. If those stop the caller's
// process, it returns once that runs again.
func (r *run) change(request, response any) error {
	r.mu.Lock()
	r.catchUp()
	r.step(r.simulated)
	err := r.call(request, response)
	r.step(r.simulated)
	r.deliver()
	r.mu.Unlock()

	if p := caller(); p != nil {
		p.goroutines.Enter()
	}
	return err
}

// call returns the simulator's rejection of the operation, if any. The caller must hold r.mu.
func (r *run) call(request, response any) error {
	if caller() == nil {
		return errors.New("a simulation can only be used by the goroutines of its run")
	}

	r.catchUp()
	err := r.conn.call(request, response)
	if err != nil && !errors.As(err, new(rejection)) {
		r.exit(outcome{Error: fmt.Sprintf("seed %s: %v", r.description.Seed, err)})
	}
	return err
}

func (r *run) agent(name string) *agentDescription {
	for _, agent := range r.description.Agents {
		if agent.Name == name || strings.EqualFold(agent.Node, name) {
			return agent
		}
	}
	return nil
}

// fail ends the run as soon as all goroutines wait. Only the first failure counts.
func (r *run) fail(identity, message string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failLocked(identity, message)
}

// failWithWaits is like fail, and lists the goroutines once all of them wait.
func (r *run) failWithWaits(identity, message string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.listsWaits = r.listsWaits || r.outcome.Failure == nil
	r.failLocked(identity, message)
}

func (r *run) failLocked(identity, message string) {
	r.outcome.Failure = cmp.Or(r.outcome.Failure, &failure{message, identity})
}

// require makes the run inconclusive unless the returned function is called before the test returns.
func (r *run) require(gap string) (done func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unfinished = append(r.unfinished, gap)

	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		i := slices.Index(r.unfinished, gap)
		r.unfinished = slices.Delete(r.unfinished, i, i+1)
	}
}

func (r *run) finish() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.catchUp()
	for _, p := range r.incarnations {
		p.goroutines.SetStopped(true)
	}

	// A connection to the outside may have caused the other failure.
	if len(r.escapes) > 0 {
		r.outcome.Failure = r.escapes[0].failure()
	} else if r.listsWaits {
		r.outcome.Failure.Message += describeWaits()
	}
	if !r.outcome.Skipped && !r.isStopped {
		if !r.hasReturned {
			r.failLocked("Goexit", "the body has ended its goroutine without returning")
		}
		r.outcome.Gaps = append(r.outcome.Gaps, r.unfinished...)
		r.outcome.PerProcessUse = summarizeReads(r.reads)
		r.reportCaveats()
	}
	r.checker.summarize(&r.outcome.ending)
}
