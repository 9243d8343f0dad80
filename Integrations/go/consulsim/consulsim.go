// SPDX-License-Identifier: MIT

// Package consulsim runs unchanged Go code in virtual time, against a simulated Consul cluster with random faults.
//
// A test runs once for each seed. The seed decides select statements, the order of maps and random numbers. The first
// run has no faults, and later ones aim theirs at what the code did. A failure is reported with the few faults that
// cause it, and with a command that reproduces it.
//
// The package is experimental, because it depends on Go's internals. It builds on [testing/synctest], and needs edits to
// the standard library, which this command applies to one build:
//
//	go tool consulsim test ./...
//
// The guide docs/guides/go.md explains how to write a test, and lists the limits.
package consulsim

import (
	"cmp"
	"os"
	"sync"
	"testing"
	"time"

	"fakeconsul/internal/binary"
)

// Config describes the cluster and the runs of a test. Its zero value is one run with three servers and a client agent.
type Config struct {
	// Seeds is the number of runs, whose seeds start at 0. docs/reference/search.md describes the runs, and the
	// environment variables that change them.
	Seeds int
	// Regressions holds schedules to run first. Copy each from FAKE_CONSUL_SCHEDULE in a report.
	Regressions []string

	// Servers is the number of servers. The default is 3, or as many as the configuration files expect.
	Servers int
	// Clients is the number of client agents. By default, a cluster of several servers has one.
	Clients int
	// Instances is the number of simulated instances of each service.
	Instances map[string]int
	// InstanceTags holds the tags of each service's instances. For their other settings, use an instances block in HCL.
	InstanceTags map[string][]string
	// ConsulVersion is the Consul release to simulate, such as "1.20".
	ConsulVersion string
	// ACL enables ACLs with this default policy, "deny" or "allow".
	ACL string
	// HCL holds settings for all agents, such as `session_ttl_min = "1s"`.
	HCL string
	// Args holds other flags of `fake-consul lockstep`, such as "-config-file=server.hcl".
	Args []string
	// Hosts declares host names. Each stands for "localhost", an agent's name or an IP address.
	Hosts map[string]string

	// TimeLimit is the virtual time after which a test that hasn't returned fails. The default is an hour.
	TimeLimit time.Duration
	// Sequential performs one run at a time, for runs that share a file.
	Sequential bool
	// AllowInconclusive accepts a test that lacks evidence, such as one without requests.
	AllowInconclusive bool
	// DisabledRules names the rules that the code may violate, such as "no back-off". See docs/reference/rules.md.
	DisabledRules []string
	// SimulatesTelemetry makes the agents collect logs and metrics, which takes longer.
	SimulatesTelemetry bool

	seeds      []int         // replaces Seeds in this package's tests
	stallLimit time.Duration // replaces both limits for a stall in this package's tests
	deadline   time.Time     // replaces that of go test in this package's tests
}

func (c Config) flags() []string {
	return binary.Cluster{
		DefaultServers: 3,
		Servers:        c.Servers,
		Clients:        c.Clients,
		Instances:      c.Instances,
		InstanceTags:   c.InstanceTags,
		ConsulVersion:  c.ConsulVersion,
		ACL:            c.ACL,
		HCL:            c.HCL,
		Args:           c.Args,
	}.Flags("-")
}

func (c Config) timeLimit() time.Duration { return cmp.Or(c.TimeLimit, time.Hour) }

// Test calls body once for each seed, and several more times to shrink a failure. It calls t.Fatal if a run fails, or
// if the test is inconclusive. Runs use all cores, and each distinct failure is reported. The test also fails
// shortly before the -timeout of go test, with the number of runs that have passed.
//
// Each run has a new cluster, and a new process of the test binary. That process executes TestMain and the test function
// up to this call, in real time, without other tests or subtests. It then calls body, skips the rest of the test
// function, and runs its cleanup. So body can't pass values to the code after Test: put all assertions in body.
//
// A test or subtest can call Test only once.
func Test(t *testing.T, config Config, body func(t *T)) {
	t.Helper()
	if _, ok := callCounts.Load(t); ok {
		t.Fatal("consulsim: a run finds its call of Test by the test's name, so put each call in a t.Run")
	}
	result, ok := simulate(t, config, body)
	if !ok {
		return
	}

	if result.output != "" {
		t.Logf("The output of seed %s ends with:\n%s", result.seed, result.output)
	}
	switch {
	case result.isSkipped():
		t.Skip(result.skipReasons[0])
	case result.Verdict == "failed":
		t.Fatal(result.Message)
	case result.Verdict == "inconclusive" && !config.AllowInconclusive:
		t.Fatal(result.Message + " To accept that, set AllowInconclusive.")
	}
	t.Log(result.Message)
}

// simulate searches the seeds. In the process of a run, it performs the run instead, and doesn't return. It returns
// false there if the run belongs to a later call.
func simulate(t *testing.T, config Config, body func(*T)) (result, bool) {
	t.Helper()
	if simRuntime == nil {
		t.Fatal("Simulation tests need an overlay for Go's standard library. Run this one with:\n" + command(t) +
			"\nFor an IDE, `go tool consulsim flags` prints the flag.")
	}
	if config.Seeds < 0 || config.TimeLimit < 0 {
		t.Fatal("consulsim: Seeds and TimeLimit must not be negative")
	}

	call := identify(t)
	if _, isRun := os.LookupEnv(runVariable); isRun {
		serve(t, call, config, body)
		return result{}, false
	}

	found, err := search(t, call, config)
	if err != nil {
		t.Fatalf("consulsim: %v", err)
	}
	return found, true
}

// A callID identifies a call of simulate in all processes of the test binary.
type callID struct {
	Test   string
	Number int
}

// callCounts holds the number of calls of simulate for each *testing.T.
var callCounts sync.Map

func identify(t *testing.T) callID {
	count, seen := callCounts.LoadOrStore(t, 0)
	if !seen {
		t.Cleanup(func() { callCounts.Delete(t) })
	}
	callCounts.Store(t, count.(int)+1)
	return callID{t.Name(), count.(int)}
}
