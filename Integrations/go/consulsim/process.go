// SPDX-License-Identifier: MIT

package consulsim

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
)

// firstPID is above the limit of Linux, so no real process can be mistaken for a simulated one.
const firstPID = 5_000_000

// fatalSignals end a Go program that doesn't handle them.
var fatalSignals = []syscall.Signal{
	syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGABRT, syscall.SIGKILL, syscall.SIGTERM,
}

// A Process is a process of your application, which faults can freeze, kill and restart.
type Process struct {
	// Name is the name by which faults select the process, and reports mention it.
	Name string

	run          *run
	agent        *agentDescription
	main         func(context.Context) error
	restart      RestartCondition
	restartDelay time.Duration
	tokenRules   *string
	initialEnv   []string
	latest       *incarnation
}

// A ProcessOption changes how [T.Process] runs a process.
type ProcessOption func(*Process)

// A RestartCondition says after which exits a process starts again.
type RestartCondition string

// These are the restart conditions, as in systemd.
const (
	RestartAlways    RestartCondition = "always"
	RestartOnFailure RestartCondition = "on_failure"
	RestartNever     RestartCondition = "never"
)

// RestartPolicy lets the process exit: when its function returns, with status 1 after an error, or with [os.Exit]. If the
// condition holds, the process starts again after the delay.
func RestartPolicy(condition RestartCondition, delay time.Duration) ProcessOption {
	return func(p *Process) { p.restart, p.restartDelay = condition, delay }
}

// TokenRules sets the process's CONSUL_HTTP_TOKEN to an ACL token with these rules, in HCL or JSON.
func TokenRules(rules string) ProcessOption {
	return func(p *Process) { p.tokenRules = &rules }
}

// Process starts a process of your application on the machine of an agent, which it reaches at 127.0.0.1:8500. It calls
// main in a new goroutine, and again after each restart, so create the process's state there. All goroutines that main
// starts belong to the process. Each start gets a copy of the environment that the test has at this call.
//
// A graceful restart cancels ctx, sends SIGTERM to the channels of [os/signal.Notify], and allows main 30 seconds to
// return. A killed process runs no more code, not even deferred calls.
//
// Without the option [RestartPolicy], the goroutines outlive a main that returns nil. An error or an exit then fails the run,
// unless it follows SIGTERM. A panic always fails the run.
func (t *T) Process(name string, on Agent, main func(ctx context.Context) error, options ...ProcessOption) *Process {
	t.Helper()
	r := t.run
	p := &Process{Name: name, run: r, agent: r.agent(on.Name), main: main, initialEnv: os.Environ()}
	for _, option := range options {
		option(p)
	}
	if p.tokenRules != nil {
		p.initialEnv = append(p.initialEnv, "CONSUL_HTTP_TOKEN="+t.TokenFor(*p.tokenRules))
	}
	request := object{"op": "process", "name": name, "agent": on.Name}
	if p.restart != "" {
		request["restart"] = p.restart
	}
	if p.restart != "" && p.restart != RestartNever {
		request["restart_delay"] = p.restartDelay.String()
	}

	r.mu.Lock()
	if r.processes[name] == nil { // Otherwise, the simulator rejects the name.
		r.processes[name] = p
	}
	r.mu.Unlock()
	if err := r.change(request, nil); err != nil {
		t.Fatalf("Process: %v", err)
	}
	return p
}

// Running reports whether the process is neither frozen nor dead.
func (p *Process) Running() bool {
	p.run.mu.Lock()
	defer p.run.mu.Unlock()
	return p.latest.state == running
}

// follow applies the state that the simulator has decided. The caller must hold the run's mutex.
func (p *Process) follow(state string) {
	if p.latest == nil || p.latest.state == dead {
		p.latest = p.run.newIncarnation(p)
		p.latest.spawn(p.latest.runMain)
	}
	p.latest.state = state
	p.latest.goroutines.SetStopped(state != running)
	if state == dead {
		p.latest.unlockFiles()
	}
}

// The states of a process in the protocol
const (
	running = "running"
	dead    = "dead"
)

// An incarnation is a process from one start until its death. The test itself has one without a name. The edited
// standard library calls its exported methods, in place of the kernel.
type incarnation struct {
	*Process
	outsider
	fileTable
	goroutines goroutineGroup
	pid        int
	ctx        context.Context
	cancel     context.CancelFunc
	env        *environment // nil for the test, which has the real one
	// hasPartialLine is true if the output so far does not end with a newline.
	hasPartialLine atomic.Bool

	// The run's mutex guards these.
	state          string
	isTerminating  bool
	signalHandlers []signalHandler
}

// A signalHandler is a call of signal.Notify.
type signalHandler struct {
	receiver chan<- os.Signal
	signals  []os.Signal // empty for all
}

// caller returns the process of the calling goroutine, or nil if that is not part of the run.
func caller() *incarnation {
	p, _ := simRuntime.Owner().(*incarnation)
	return p
}

// newIncarnation requires that the caller holds r.mu.
func (r *run) newIncarnation(process *Process) *incarnation {
	p := &incarnation{Process: process, outsider: outsider{r}, pid: firstPID + len(r.incarnations), state: running}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if p.Name != "" {
		p.env = newEnvironment(p.initialEnv)
	}
	p.goroutines = simRuntime.NewProcess(p).(goroutineGroup)
	r.incarnations = append(r.incarnations, p)
	return p
}

func (p *incarnation) String() string {
	if p.Name == "" {
		return "the test"
	}
	return fmt.Sprintf("the process %q", p.Name)
}

func (p *incarnation) isRunning() bool {
	p.run.mu.Lock()
	defer p.run.mu.Unlock()
	return p.state == running
}

func (p *incarnation) spawn(f func()) {
	go func() {
		p.goroutines.Enter()
		f()
	}()
}

func (p *incarnation) runMain() {
	if err := p.main(p.ctx); err != nil {
		p.exit(1, "returned an error", fmt.Sprintf("returned an error: %v%s", err, p.advice(err)))
	}
	if p.restart == "" {
		<-p.ctx.Done()
	}
	p.exit(0, "returned", "")
}

// terminate delivers SIGTERM. The caller must hold the run's mutex.
func (p *incarnation) terminate() {
	p.isTerminating = true
	p.handle(syscall.SIGTERM)
	// Canceling calls context.AfterFunc's functions, which must belong to the process.
	p.spawn(p.cancel)
}

// handle passes a signal to the process's handlers, and returns false if it has none. The caller must hold the run's mutex.
func (p *incarnation) handle(signal os.Signal) bool {
	var notified []chan<- os.Signal
	for _, h := range p.signalHandlers {
		if (len(h.signals) == 0 || slices.Contains(h.signals, signal)) && !slices.Contains(notified, h.receiver) {
			notified = append(notified, h.receiver)
			select {
			case h.receiver <- signal:
			default:
			}
		}
	}
	return len(notified) > 0
}

// Kill implements syscall.Kill. A process can reach only itself.
func (p *incarnation) Kill(pid int, signal syscall.Signal) error {
	// Unlike os.Getpid, syscall.Getpid returns the real PID. 0 is the caller's process group.
	if pid != p.pid && pid != syscall.Getpid() && pid != 0 {
		return syscall.ESRCH
	}

	p.run.mu.Lock()
	isHandled := signal == 0 || signal != syscall.SIGKILL && p.handle(signal)
	p.run.mu.Unlock()
	if !isHandled && slices.Contains(fatalSignals, signal) {
		reason := fmt.Sprintf("was killed by a signal (%v) from %s", signal, callers().place())
		p.exit(128+int(signal), reason, reason)
	}
	return nil
}

// exit ends the process, or fails the run if the process must not exit. It doesn't return.
func (p *incarnation) exit(status int, identity, reason string) {
	p.run.mu.Lock()
	mayExit := p.restart != "" || p.isTerminating
	p.run.mu.Unlock()

	if mayExit {
		request := object{"op": "exit", "name": p.Name, "status": status & 0xff, "reason": reason}
		if err := p.run.change(request, nil); err != nil {
			p.run.fail("exit", fmt.Sprintf("%v could not exit: %v", p, err))
		}
	} else if p.Name == "" {
		p.run.fail(identity, fmt.Sprintf("%v %s", p, reason))
	} else {
		p.run.fail(identity, fmt.Sprintf("%v %s\nTo let it exit, pass the option consulsim.RestartPolicy.", p, reason))
	}
	select {}
}

// Exit implements os.Exit.
func (p *incarnation) Exit(status int) {
	reason := fmt.Sprintf("exited with status %d at %s", status, callers().place())
	p.exit(status, reason, reason)
}

// Panic reports a panic that nothing has recovered. It doesn't return.
func (p *incarnation) Panic(value any) {
	frames := callers()
	place := frames.place()
	p.run.fail("panic at "+place, fmt.Sprintf("%v panicked at %s: %v%s%s", p, place, value, p.advice(value), frames.excerpt()))
	select {}
}

// Environment returns the implementation of os.Getenv and its relatives, or nil for the real one.
func (p *incarnation) Environment() any {
	if p.env == nil {
		return nil
	}
	return p.env
}

// Hostname implements os.Hostname.
func (p *incarnation) Hostname() string { return p.agent.Node }

// PID implements os.Getpid.
func (p *incarnation) PID() int { return p.pid }

// Key separates the process's entries in the caches and pools that all processes share.
func (p *incarnation) Key() string { return strconv.Itoa(p.pid) + " " }

// Notify implements signal.Notify.
func (p *incarnation) Notify(receiver chan<- os.Signal, signals []os.Signal) {
	p.run.mu.Lock()
	defer p.run.mu.Unlock()
	p.signalHandlers = append(p.signalHandlers, signalHandler{receiver, slices.Clone(signals)})
}

// StopNotify implements signal.Stop.
func (p *incarnation) StopNotify(receiver chan<- os.Signal) {
	p.run.mu.Lock()
	defer p.run.mu.Unlock()
	p.signalHandlers = slices.DeleteFunc(p.signalHandlers, func(h signalHandler) bool { return h.receiver == receiver })
}
