// SPDX-License-Identifier: MIT

package consulsim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"fakeconsul/internal/binary"
)

const (
	maxJobs          = 32
	maxOutputLines   = 40
	progressInterval = 10 * time.Second
	// maxDeadlineMargin is how long before the timeout of go test a search ends, so that it can report.
	maxDeadlineMargin = 5 * time.Second

	advice = "Look for state outside the process, such as files or metrics of CPU and memory, for goroutines that " +
		"packages start in their initialization, and for maps with pointers as keys."
)

// A result is the outcome of a whole test.
type result struct {
	Verdict, Message string

	skipReasons  []string // of the runs that were skipped
	seed, output string   // of the run that the report describes
	traces       []string // of all runs
}

func (r result) isSkipped() bool { return len(r.skipReasons) == len(r.traces) }

// A coordinator performs the runs that the simulator asks for. The simulator picks the seeds, and shrinks a failure.
type coordinator struct {
	ctx    context.Context
	t      *testing.T
	call   callID
	config Config

	mu            sync.Mutex
	stallLimit    time.Duration
	changed       *sync.Cond
	progress      int // increases whenever a waiting job may get a run
	loggedAt      time.Time
	status        string   // the simulator's latest text about the progress
	found         []string // a line for each failure so far
	perProcessUse perProcessUse
	finished      bool
	result        result
	err           error
}

func search(t *testing.T, call callID, config Config) (result, error) {
	t.Helper()
	seeds := config.seeds
	if seeds == nil {
		for seed := range max(config.Seeds, 1) {
			seeds = append(seeds, seed)
		}
	}
	jobs := min(runtime.GOMAXPROCS(0), maxJobs)
	if config.Sequential || len(seeds) == 1 && !isSet("FAKE_CONSUL_SEEDS", "FAKE_CONSUL_TIME") {
		jobs = 1
	}

	simulator, err := startSimulator(config.flags(), jobs)
	if err != nil {
		return result{}, err
	}

	ctx, cancel := searchContext(t, config)
	defer cancel()
	c := &coordinator{
		ctx:           ctx,
		t:             t,
		call:          call,
		config:        config,
		stallLimit:    cmp.Or(config.stallLimit, defaultStallLimit),
		loggedAt:      time.Now(),
		perProcessUse: perProcessUse{},
	}
	c.changed = sync.NewCond(&c.mu)
	var first proceeding
	c.err = simulator.connections[0].call(object{
		"op":                  "begin",
		"version":             protocolVersion,
		"seeds":               seeds,
		"regressions":         config.Regressions,
		"cache_key":           fmt.Sprint(buildInfo().Path, call),
		"name":                t.Name(),
		"command":             command(t),
		"advice":              advice,
		"allow_inconclusive":  config.AllowInconclusive,
		"disabled_rules":      config.DisabledRules,
		"rules_option":        "DisabledRules: []string{%s}",
		"simulates_telemetry": config.SimulatesTelemetry,
		"private_addresses":   true,
	}, &first)
	c.status = first.Progress
	if c.err == nil {
		var all sync.WaitGroup
		for _, conn := range simulator.connections[1:] {
			all.Go(func() { c.work(conn, proceeding{}) })
		}
		c.work(simulator.connections[0], first)
		all.Wait()
	}

	if err := simulator.stop(); err != nil {
		return result{}, err
	}
	for _, note := range simulator.log.Notes() {
		t.Log(note)
	}
	return c.conclude()
}

// searchContext returns a context that ends shortly before go test would panic because of its -timeout.
func searchContext(t *testing.T, config Config) (context.Context, context.CancelFunc) {
	deadline, _ := t.Deadline()
	if deadline = cmp.Or(config.deadline, deadline); deadline.IsZero() {
		return context.WithCancel(t.Context())
	}
	return context.WithDeadline(t.Context(), deadline.Add(-min(time.Until(deadline)/5, maxDeadlineMargin)))
}

// conclude adds what only the driver knows to the simulator's result, after all jobs have ended.
func (c *coordinator) conclude() (result, error) {
	if errors.Is(c.err, context.DeadlineExceeded) {
		const reason = "the search was stopped, because the -timeout of go test is about to expire"
		if len(c.found) > 0 {
			return c.result, fmt.Errorf("%s. Raise it to get the full report.\n%s", reason, strings.Join(c.found, "\n"))
		}
		return c.result, fmt.Errorf("%s: %s passed. Raise it, or set FAKE_CONSUL_TIME to a shorter time", reason, c.status)
	}

	if places := c.perProcessUse.neverSet(); len(places) > 0 && c.result.Verdict == "passed" {
		c.result.Verdict = "inconclusive"
		c.result.Message = fmt.Sprintf("INCONCLUSIVE: the PerProcess that is read at %s was never set, so its conditions "+
			"have checked nothing. Call its Set in each process.", places[0])
	}
	return c.result, c.err
}

// work performs runs on one connection until the test has ended.
func (c *coordinator) work(conn *connection, next proceeding) {
	var err error
	seen := -1
	for err == nil && next.Result == nil {
		if run := next.Run; run != nil {
			next, err = c.perform(conn, run)
		} else if seen, err = c.awaitProgress(seen); err == nil {
			err = conn.call(object{"op": "next"}, &next)
		}
		c.showFailures(next.Found)
		next.Found = nil
	}

	c.update(func() {
		if !c.finished && next.Result != nil {
			c.result.Verdict, c.result.Message = next.Result.Verdict, next.Result.Message
		} else if !c.finished {
			c.err = err
		}
		c.finished = true
	})
}

// showFailures prints the failures whose report has to wait for further runs.
func (c *coordinator) showFailures(lines []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.found = append(c.found, lines...)
	for _, line := range lines {
		fmt.Fprintln(c.t.Output(), line)
	}
}

func (c *coordinator) perform(conn *connection, run *runDescription) (next proceeding, err error) {
	c.mu.Lock()
	assigned, finished := assignment{c.call, run, c.stallLimit}, c.finished
	c.mu.Unlock()
	if finished {
		return next, errFinished
	}

	outcome, output, err := launch(c.ctx, conn, assigned)
	if err != nil {
		return next, err
	}

	outcome.Op = "end"
	err = conn.call(outcome.ending, &next)
	c.update(func() {
		c.result.traces = append(c.result.traces, next.Trace)
		c.status = cmp.Or(next.Progress, c.status)
		c.perProcessUse.add(outcome.PerProcessUse)
		if next.Progress != "" && time.Since(c.loggedAt) >= progressInterval {
			c.loggedAt = time.Now()
			fmt.Fprintln(c.t.Output(), next.Progress)
		}
		if outcome.Skipped && outcome.Failure == nil {
			c.result.skipReasons = append(c.result.skipReasons, outcome.SkipReason)
		}
		if outcome.Failure != nil && outcome.Failure.Identity == stallIdentity {
			c.stallLimit = cmp.Or(c.config.stallLimit, rerunStallLimit)
		}
		if run.Final && (outcome.Failure != nil || next.Rule != "") || isSet("FAKE_CONSUL_SEED", "FAKE_CONSUL_SCHEDULE") {
			c.result.seed, c.result.output = run.Seed, binary.LastLines(output, maxOutputLines)
		}
	})
	return next, err
}

// isSet reports whether any of these environment variables has a value.
func isSet(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return os.Getenv(name) != "" })
}

func (c *coordinator) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	c.progress++
	c.changed.Broadcast()
}

var errFinished = errors.New("the test has ended")

// awaitProgress waits until the progress differs from the given one, and returns it.
func (c *coordinator) awaitProgress(seen int) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.progress == seen && !c.finished {
		c.changed.Wait()
	}
	if c.finished {
		return 0, errFinished
	}
	return c.progress, nil
}

// A simulator is a process of `fake-consul lockstep`. It exits when its input ends, so also if the test is killed.
type simulator struct {
	connections []*connection
	log         binary.Output
	stop        func() error
}

func startSimulator(flags []string, jobs int) (_ *simulator, err error) {
	path, err := binary.Find()
	if err != nil {
		return nil, err
	}

	s := &simulator{}
	closeConnections := func() {
		for _, conn := range s.connections {
			conn.socket.Close()
		}
	}
	defer func() {
		if err != nil {
			closeConnections()
		}
	}()

	cmd := exec.Command(path, "lockstep")
	cmd.Stdout, cmd.Stderr = &s.log, &s.log
	for i := range jobs {
		ours, theirs, err := socketPair()
		if err != nil {
			return nil, err
		}
		defer theirs.Close()
		s.connections = append(s.connections, newConnection(ours))
		cmd.ExtraFiles = append(cmd.ExtraFiles, theirs)
		cmd.Args = append(cmd.Args, fmt.Sprintf("-socket=%d", firstExtraFile+i))
	}
	cmd.Args = append(cmd.Args, flags...)

	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	s.stop = func() error {
		stdin.Close()
		defer closeConnections()
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("the simulator has exited (%w): %s", err, s.log.Reason())
		}
		return nil
	}
	return s, cmd.Start()
}

// socketPair returns two connected, blocking sockets.
func socketPair() (*os.File, *os.File, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()

	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	syscall.CloseOnExec(pair[0])
	syscall.CloseOnExec(pair[1])
	return os.NewFile(uintptr(pair[0]), "lockstep"), os.NewFile(uintptr(pair[1]), "lockstep"), nil
}

// command returns the shell command that runs only this test.
func command(t *testing.T) string {
	flags := ""
	for _, setting := range buildInfo().Settings {
		switch {
		case setting.Key == "-race":
			flags += " -race"
		case setting.Key == "-tags":
			flags += " -tags=" + setting.Value
		}
	}
	pattern := strings.ReplaceAll(runPattern(t.Name()), "'", `'\''`)
	return fmt.Sprintf("go tool consulsim test%s -run '%s' %s", flags, pattern,
		cmp.Or(strings.TrimSuffix(buildInfo().Path, ".test"), "."))
}

// runPattern returns the value of the flag -run that selects one test or subtest.
func runPattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}
