// SPDX-License-Identifier: MIT

package consulsim

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"fakeconsul/internal/binary"
)

// Each run is a new process of the test binary. It reads its assignment from standard input, and inherits two files.
const (
	firstExtraFile = 3
	socketFile     = firstExtraFile
	outcomeFile    = firstExtraFile + 1

	// runVariable holds the run's start and its seed. The edited runtime reads it before any package is initialized.
	runVariable = "FAKE_CONSUL_GO_RUN"

	maxCrashLines = 30
)

// A run repeats the test's setup, so it must not inherit the setup's changes.
var (
	initialEnv       = os.Environ()
	initialFolder, _ = os.Getwd()
)

var (
	hiddenVariable = regexp.MustCompile(`^(CONSUL_\w+|(?i:(https?|all|no)_proxy))=`)
	passedLine     = regexp.MustCompile(`(?m)^PASS$`)
	crashHeader    = regexp.MustCompile(`(?m)^(fatal error: |panic: |WARNING: DATA RACE|SIG[A-Z]+: ).*`)
)

type assignment struct {
	Call       callID
	Run        *runDescription
	StallLimit time.Duration
}

// An outcome is what the process of a run reports.
type outcome struct {
	ending
	Skipped       bool
	SkipReason    string
	PerProcessUse perProcessUse
	// Error says why the test can't continue.
	Error string
}

func init() {
	if _, isRun := os.LookupEnv(runVariable); isRun {
		syscall.CloseOnExec(socketFile)
		syscall.CloseOnExec(outcomeFile)
	}
}

// launch performs a run in a new process, and returns its outcome and the end of its output. If ctx ends first,
// it kills the process.
func launch(ctx context.Context, conn *connection, assigned assignment) (reported outcome, output string, err error) {
	executable, err := os.Executable()
	if err != nil {
		return reported, "", err
	}
	input, err := json.Marshal(assigned)
	if err != nil {
		return reported, "", err
	}
	coverage, collectCoverage, err := coverageFolder()
	if err != nil {
		return reported, "", err
	}
	defer func() { err = errors.Join(err, collectCoverage()) }()
	// The names of temporary files depend on the seed, so a run must not see those of another one.
	tempDir, err := os.MkdirTemp("", "run")
	if err != nil {
		return reported, "", err
	}
	defer os.RemoveAll(tempDir)
	reader, writer, err := os.Pipe()
	if err != nil {
		return reported, "", err
	}
	defer reader.Close()

	var log binary.Output
	cmd := exec.CommandContext(ctx, executable, runArgs(assigned.Call.Test, coverage)...)
	cmd.Dir, cmd.Env = initialFolder, runEnv(assigned.Run, tempDir)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(input), &log, &log
	cmd.ExtraFiles = []*os.File{conn.socket, writer}
	cmd.WaitDelay = time.Minute // for subprocesses of TestMain that keep the output open
	err = cmd.Start()
	writer.Close()
	if err != nil {
		return reported, "", err
	}

	// The process reports once when the run starts, so that a crash can be told from a failed setup.
	reports := json.NewDecoder(reader)
	hasStarted := reports.Decode(new(outcome)) == nil
	hasEnded := reports.Decode(&reported) == nil
	var stalledTeardown outcome
	reports.Decode(&stalledTeardown) // There is usually none.
	status := cmd.Wait()
	output, teardown, _ := strings.Cut(log.String(), endOfOutput)

	switch {
	case ctx.Err() != nil:
		return reported, "", ctx.Err()
	case !hasStarted:
		return reported, "", fmt.Errorf("a new process of the test binary did not reach this call of Test (%v). Its "+
			"setup must work in several processes at once, or set Sequential. Its output:\n%s",
			cmd.ProcessState, binary.LastLines(output, maxOutputLines))
	case !hasEnded:
		reported.Failure, output = crash(output, status)
		return reported, output, conn.resynchronize()
	case reported.Error != "":
		return reported, "", errors.New(reported.Error)
	case stalledTeardown.Failure != nil:
		reported.Failure = cmp.Or(reported.Failure, stalledTeardown.Failure)
	case status != nil && !passedLine.MatchString(teardown):
		// TestMain's own checks don't count, because a run always leaves goroutines behind.
		message := "the test function failed, outside the body's own t:\n" + binary.LastLines(teardown, maxOutputLines)
		if reported.Failure == nil {
			reported.Failure = &failure{message, "test function"}
		} else {
			reported.Failure.Message += "\nAlso, " + message
		}
	}
	return reported, output, nil
}

// runArgs returns the arguments of this process, with overrides that select one test and write no profiles.
func runArgs(test, coverage string) []string {
	overrides := []string{"-test.run=" + runPattern(test), "-test.count=1", "-test.v=false",
		"-test.shuffle=off", "-test.gocoverdir=" + coverage}
	for _, name := range []string{"bench", "fuzz", "cpu", "testlogfile", "trace", "coverprofile", "cpuprofile",
		"memprofile", "blockprofile", "mutexprofile"} {
		overrides = append(overrides, "-test."+name+"=")
	}

	end := len(os.Args) - flag.NArg()
	if os.Args[end-1] == "--" {
		end--
	}
	return slices.Concat(os.Args[1:end], overrides, os.Args[end:])
}

func runEnv(run *runDescription, tempDir string) []string {
	return append(slices.Clone(initialEnv),
		fmt.Sprintf("%s=%d,%s", runVariable, run.Start.Unix(), run.Seed),
		"TMPDIR="+tempDir,
		"GOMAXPROCS=1",
		// The collector would reorder goroutines, so the run collects while all of them wait.
		"GOGC=off",
		"GOMEMLIMIT=4GiB",
		// http.Transport dials in a goroutine of its own. Only its ancestors show who has sent the request.
		"GODEBUG="+os.Getenv("GODEBUG")+",tracebackancestors=4",
		"GORACE="+os.Getenv("GORACE")+" halt_on_error=1 atexit_sleep_ms=0",
	)
}

// coverageFolder returns the folder for a run's coverage counters, and a function that passes them to this process.
// A run can't write to this process's folder, because it would read the counters of all earlier runs when it exits.
func coverageFolder() (folder string, collect func() error, err error) {
	target := flag.Lookup("test.gocoverdir").Value.String()
	if target == "" {
		return "", func() error { return nil }, nil
	}

	folder, err = os.MkdirTemp(target, "run-")
	return folder, func() error {
		entries, err := os.ReadDir(folder)
		for _, entry := range entries {
			if strings.HasPrefix(entry.Name(), "covcounters.") {
				err = errors.Join(err, os.Rename(filepath.Join(folder, entry.Name()), filepath.Join(target, entry.Name())))
			}
		}
		return errors.Join(err, os.RemoveAll(folder))
	}, err
}

// crash describes a run that has ended its process, for example with a data race. It returns the output before that.
func crash(output string, status error) (*failure, string) {
	headers := crashHeader.FindAllStringIndex(output, -1)
	if headers == nil {
		return &failure{fmt.Sprintf("the run's process has exited (%v)", status), "exit"}, output
	}

	start, end := headers[len(headers)-1][0], headers[len(headers)-1][1]
	header, lines := output[start:end], strings.Split(strings.TrimSpace(output[end:]), "\n")
	where := parseStack(output[end:]).place()
	message := fmt.Sprintf("the run crashed at %s: %s", where, strings.TrimPrefix(header, "WARNING: "))
	if strings.Contains(header, "outside bubble") {
		message += "\nA goroutine from before the run has used a channel or a timer of the run. Start it in the test."
	}
	message += "\n" + strings.Join(lines[:min(len(lines), maxCrashLines)], "\n")
	return &failure{message, "crash at " + where}, output[:start]
}

// The rest of this file executes in the process of a run.

// endOfOutput separates a run's output from that of the testing package.
const endOfOutput = "\x00end of the run\n"

var readAssignment = sync.OnceValues(func() (assigned assignment, err error) {
	return assigned, json.NewDecoder(os.Stdin).Decode(&assigned)
})

// serve performs the assigned run, and skips the rest of the test. It returns if the run belongs to another call.
func serve(t *testing.T, call callID, config Config, body func(*T)) {
	t.Helper()
	assigned, err := readAssignment()
	switch {
	case err != nil:
		t.Fatalf("consulsim: %s is set, but there is no run to perform: %v", runVariable, err)
	case active != nil:
		active.test.Fatal("consulsim.Test can't be called inside a simulation")
	case assigned.Call != call:
		return
	}

	pipe := os.NewFile(outcomeFile, "outcome")
	report := func(o outcome) {
		if err := json.NewEncoder(pipe).Encode(o); err != nil {
			syscall.Exit(1) // The test has been killed.
		}
	}
	report(outcome{})
	restoreEnv := enterEnv(assigned.Run)
	report(execute(t, config, assigned, newConnection(os.NewFile(socketFile, "lockstep")), body, report))
	restoreEnv()

	// A normal exit runs the test's cleanup, and writes the coverage counters.
	fmt.Print(endOfOutput)
	time.AfterFunc(assigned.StallLimit, func() {
		message := "the test function's cleanup did not end. The run's goroutines are stopped by then, and keep their mutexes."
		report(outcome{ending: ending{Failure: &failure{message + describeBusy(false), stallIdentity}}})
		syscall.Exit(1)
	})
	t.SkipNow()
}

// enterEnv hides the shell's settings for Consul and for proxies, but keeps those that the test has made. It applies
// only during the run, because the setup and the cleanup use real sockets.
func enterEnv(run *runDescription) (restore func()) {
	before := os.Environ()
	for _, entry := range before {
		if name, _, _ := strings.Cut(entry, "="); hiddenVariable.MatchString(entry) && slices.Contains(initialEnv, entry) {
			os.Unsetenv(name)
		}
	}
	if os.Getenv("CONSUL_HTTP_ADDR") == "" {
		os.Setenv("CONSUL_HTTP_ADDR", fmt.Sprintf("127.0.0.1:%d", run.Agents[0].Port))
	}

	return func() {
		os.Clearenv()
		for _, entry := range before {
			name, value, _ := strings.Cut(entry, "=")
			os.Setenv(name, value)
		}
	}
}
