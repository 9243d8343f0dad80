// SPDX-License-Identifier: MIT

package consulsim

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"fakeconsul"
	"fakeconsul/internal/control"
)

const (
	maxNoteBytes     = 2000
	maxFurtherErrors = 10
)

// A T is one run of a simulation test. It implements [testing.TB], so that assertion libraries work with it. A failure
// ends only this run, which is then shrunk. Unlike with a [testing.T], every goroutine of the run may call Fatal.
//
// Faults from [fakeconsul.Control.Inject] are part of every run, and are not shrunk.
type T struct {
	testing.TB
	*fakeconsul.Control

	run    *run
	ctx    context.Context
	cancel context.CancelFunc

	// The run's mutex guards these.
	helpers       map[string]bool
	cleanups      []func()
	furtherErrors int
}

// An Agent is a simulated Consul agent. Its addresses change if a fault replaces its machine. A process should use
// 127.0.0.1 or CONSUL_HTTP_ADDR for its own agent, as in production.
type Agent = fakeconsul.Agent

func newT(r *run, real *testing.T) *T {
	t := &T{TB: real, run: r, helpers: map[string]bool{}}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.Control = control.New(t, t.send).(*fakeconsul.Control)
	return t
}

func (t *T) runBody(body func(*T)) {
	// This also runs during a panic, which is reported afterwards, but before the driver continues.
	defer func() {
		t.run.mu.Lock()
		defer t.run.mu.Unlock()
		t.run.hasEnded = true
	}()
	defer t.runCleanups()
	defer t.cancel()

	body(t)
	for t.awaitRecovery(true) {
	}
	t.run.awaitCheck()

	gaps, err := t.Gaps()
	if err != nil {
		t.Fatal(err)
	}
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	t.run.outcome.Gaps, t.run.hasReturned = gaps, true
}

func (t *T) runCleanups() {
	t.run.mu.Lock()
	cleanups := t.cleanups
	t.cleanups = nil
	t.run.mu.Unlock()

	if len(cleanups) > 0 {
		defer t.runCleanups() // for those that a cleanup function registers
	}
	for _, cleanup := range cleanups {
		defer cleanup()
	}
}

func (t *T) send(_ context.Context, method, target string, body []byte) (int, []byte, error) {
	request := object{"op": "control", "method": method, "target": target}
	if body != nil {
		request["body"] = json.RawMessage(body)
	}
	perform := t.run.change
	if method == http.MethodGet || target == "/sim/v1/test/check" {
		perform = t.run.read
	}

	var response struct {
		Status int
		Body   string
	}
	err := perform(request, &response)
	return response.Status, []byte(response.Body), err
}

// Seed returns the run's seed.
func (t *T) Seed() uint64 {
	seed, _ := strconv.ParseUint(t.run.description.Seed, 10, 64)
	return seed
}

// Token returns the initial management token, or "" if ACLs are disabled.
func (t *T) Token() string { return t.run.description.Token }

// Servers returns the servers of all datacenters.
func (t *T) Servers() []Agent { return t.agents(true) }

// Clients returns the client agents of all datacenters.
func (t *T) Clients() []Agent { return t.agents(false) }

func (t *T) agents(servers bool) (agents []Agent) {
	t.run.mu.Lock()
	defer t.run.mu.Unlock()

	for _, a := range t.run.description.Agents {
		if a.Server != servers {
			continue
		}
		agent := Agent{Name: a.Name, Datacenter: a.Datacenter, Server: a.Server, Addr: netip.AddrPortFrom(a.Host, a.Port).String()}
		if a.DNSPort != 0 {
			agent.DNSAddr = netip.AddrPortFrom(a.Host, a.DNSPort).String()
		}
		agents = append(agents, agent)
	}
	return agents
}

// A FaultOption changes the kinds of faults that [T.RandomFaults] picks from.
type FaultOption func(fakeconsul.Fault)

// Kinds selects kinds of faults, such as "crash", or the groups "defaults" and "data_loss". docs/reference/faults.md lists them.
func Kinds(kinds ...string) FaultOption {
	return func(fault fakeconsul.Fault) { fault["kinds"] = kinds }
}

// Without leaves kinds of faults out, such as "session_loss".
func Without(kinds ...string) FaultOption {
	return func(fault fakeconsul.Fault) { fault["without"] = kinds }
}

// RandomFaults injects faults that the search picks for some virtual time, undoes them, and returns. The default is
// everything that a correct client must survive. Start your processes first, so that they get faults too.
//
// If a blocking query is still half-open at the end, it returns only when that query is overdue.
func (t *T) RandomFaults(duration time.Duration, options ...FaultOption) {
	t.Helper()
	done := t.run.require(fmt.Sprintf("RandomFaults (%s) had not finished when the test returned", t.place()))
	fault := fakeconsul.Fault{"kind": "random_faults"}.For(duration)
	for _, option := range options {
		option(fault)
	}

	var schedule struct{ ID string }
	if err := t.run.change(object{"op": "random_faults", "fault": fault}, &schedule); err != nil {
		t.Fatalf("RandomFaults: %v", err)
	}
	time.Sleep(duration)

	// The response is 404 if the schedule has ended by itself.
	if _, _, err := t.send(t.ctx, http.MethodDelete, "/sim/v1/faults/"+schedule.ID, nil); err != nil {
		t.Fatalf("RandomFaults: %v", err)
	}

	t.awaitRecovery(false)
	done()
}

// awaitRecovery waits as long as the simulator asks, after random faults or the body. It returns false if that is no time.
func (t *T) awaitRecovery(isFinal bool) bool {
	var recovery struct{ Duration time.Duration }
	if err := t.run.change(object{"op": "recovery", "final": isFinal}, &recovery); err != nil {
		t.Fatalf("recovery: %v", err)
	}
	t.run.recoveryTime.Add(int64(recovery.Duration))
	time.Sleep(recovery.Duration)
	return recovery.Duration > 0
}

// The methods of testing.TB

// Context returns a context that is canceled when the body has returned, before the cleanup functions run.
func (t *T) Context() context.Context { return t.ctx }

// Cleanup registers a function that runs after the body, in virtual time. A failure can end the run before that.
func (t *T) Cleanup(f func()) {
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	t.cleanups = append(t.cleanups, f)
}

// Setenv sets a variable in the environment of the calling process, or of the test. Unlike that of a [testing.T], it
// also works in a parallel test, and in several goroutines.
func (t *T) Setenv(name, value string) {
	if err := os.Setenv(name, value); err != nil {
		t.Fatalf("Setenv: %v", err)
	}
}

// Helper marks the calling function as a helper, so that failures name the line of its caller.
func (t *T) Helper() {
	var pc [1]uintptr
	f, _ := runtime.CallersFrames(pc[:runtime.Callers(2, pc[:])]).Next()

	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	t.helpers[f.Function] = true
}

// place returns the file and line of the first caller that is not a helper.
func (t *T) place() string {
	t.run.mu.Lock()
	defer t.run.mu.Unlock()

	frames := callers()
	i := slices.IndexFunc(frames, func(f frame) bool { return !t.helpers[f.function] && (f.isUsers() || f.isLibrary()) })
	if i < 0 {
		return frames.place()
	}
	return path.Base(frames[i].location)
}

// Log prints its arguments, and adds them to the timeline of a failed run, under the caller's process.
func (t *T) Log(args ...any) { t.log(sprintln(args)) }

// Logf is like [T.Log], with a format.
func (t *T) Logf(format string, args ...any) { t.log(fmt.Sprintf(format, args...)) }

func (t *T) log(text string) {
	fmt.Println(text)
	if p := caller(); p != nil && t.run.description.Final {
		note := object{"op": "note", "text": text[:min(len(text), maxNoteBytes)]}
		if p.Name != "" {
			note["process"] = p.Name
		}
		if err := t.run.read(note, nil); err != nil {
			t.Errorf("Log: %v", err)
		}
	}
}

// Output returns a writer for the run's output, whose end is shown if the run fails.
func (t *T) Output() io.Writer { return os.Stdout }

// Fail fails the run, which ends as soon as all goroutines wait.
func (t *T) Fail() {
	if !t.Failed() {
		t.fail("the test called Fail")
	}
}

// FailNow is like [T.Fail], and ends the calling goroutine.
func (t *T) FailNow() {
	t.Fail()
	runtime.Goexit()
}

// Failed reports whether the run has failed.
func (t *T) Failed() bool {
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	return t.run.outcome.Failure != nil
}

// Error is like [T.Fail], with a message.
func (t *T) Error(args ...any) { t.fail(sprintln(args)) }

// Errorf is like [T.Fail], with a message.
func (t *T) Errorf(format string, args ...any) { t.fail(fmt.Sprintf(format, args...)) }

// Fatal is like [T.FailNow], with a message.
func (t *T) Fatal(args ...any) {
	t.Error(args...)
	runtime.Goexit()
}

// Fatalf is like [T.FailNow], with a message.
func (t *T) Fatalf(format string, args ...any) {
	t.Errorf(format, args...)
	runtime.Goexit()
}

// fail identifies the failure by its place, because a message may differ between runs that fail in the same way.
func (t *T) fail(message string) {
	place := t.place()
	t.run.mu.Lock()
	defer t.run.mu.Unlock()

	if first := t.run.outcome.Failure; first == nil {
		t.run.failLocked(place, place+": "+message)
	} else if t.furtherErrors++; t.furtherErrors <= maxFurtherErrors {
		first.Message += "\n" + place + ": " + message
	}
}

// SkipNow ends the run, without a failure. The test is skipped if all of its runs are.
func (t *T) SkipNow() { t.Skip() }

// Skip is like [T.SkipNow], with a message.
func (t *T) Skip(args ...any) {
	t.run.mu.Lock()
	if t.run.outcome.Failure == nil {
		t.run.outcome.Skipped, t.run.outcome.SkipReason = true, sprintln(args)
	}
	t.run.mu.Unlock()
	runtime.Goexit()
}

// Skipf is like [T.SkipNow], with a message.
func (t *T) Skipf(format string, args ...any) { t.Skip(fmt.Sprintf(format, args...)) }

// Skipped reports whether the test has been skipped.
func (t *T) Skipped() bool {
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	return t.run.outcome.Skipped
}

func sprintln(args []any) string { return strings.TrimSuffix(fmt.Sprintln(args...), "\n") }
