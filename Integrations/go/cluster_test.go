// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

// send returns the status and the body of a response, or 0 and the error.
func send(c *Cluster, method, path, body string) (int, string) {
	request, err := http.NewRequest(method, "http://"+c.Addr+path, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	request.Header.Set("X-Consul-Token", c.Token)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(text)
}

func expectResponse(t *testing.T, c *Cluster, method, path, body string, status int, part string) {
	t.Helper()
	if got, text := send(c, method, path, body); got != status || !strings.Contains(text, part) {
		t.Fatalf("%s %s: got %d %q, want %d with %q", method, path, got, text, status, part)
	}
}

// A recorder is a test whose failures don't fail the real one.
type recorder struct {
	testing.TB
	output   strings.Builder
	failed   bool
	cleanups []func()
}

func (r *recorder) Log(args ...any)  { fmt.Fprintln(&r.output, args...) }
func (r *recorder) Failed() bool     { return r.failed }
func (r *recorder) Cleanup(f func()) { r.cleanups = append(r.cleanups, f) }

func (r *recorder) Errorf(format string, args ...any) {
	r.failed = true
	r.Log(fmt.Sprintf(format, args...))
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	runtime.Goexit()
}

// record runs a test and its cleanup functions.
func record(t *testing.T, test func(testing.TB)) *recorder {
	r := &recorder{TB: t}
	run := func(step func()) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			step()
		}()
		<-done
	}

	run(func() { test(r) })
	for _, cleanup := range slices.Backward(r.cleanups) {
		run(cleanup)
	}
	return r
}

// expectFailure checks that a test fails with all parts in its output.
func expectFailure(t *testing.T, test func(testing.TB), parts ...string) {
	t.Helper()
	r := record(t, test)
	for _, part := range parts {
		if !r.failed || !strings.Contains(r.output.String(), part) {
			t.Fatalf("want a failure with %q, got failed=%v:\n%s", part, r.failed, &r.output)
		}
	}
}

func TestParallelClustersAreSeparate(t *testing.T) {
	for i := range 4 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			c := Start(t, Config{})
			expectResponse(t, c, "PUT", "/v1/kv/key?cas=0", "", 200, "true")
		})
	}
}

func TestConfig(t *testing.T) {
	t.Setenv("CONSUL_NAMESPACE", "of the developer")
	c := Start(t, Config{
		Servers:       3,
		Instances:     map[string]int{"web": 2},
		ConsulVersion: "1.20",
		HCL:           `acl { enabled = true, default_policy = "deny", tokens { initial_management = "root", agent = "root" } }`,
		Args:          []string{"-datacenter=north"},
		Seed:          7,
	})

	if agent := c.Agent("c1"); agent.Addr != c.Addr || agent.Server || agent.Datacenter != "north" || agent.DNSAddr == "" {
		t.Errorf("got the agent %+v", agent)
	}
	if c.Seed != 7 || c.Token != "root" || strings.Contains(fmt.Sprint(c.Env), "developer") {
		t.Errorf("got the seed %d, the token %q and the variables %q", c.Seed, c.Token, c.Env)
	}
	expectResponse(t, c, "GET", "/v1/agent/self", "", 200, `"1.20.`)

	var instances []struct{ Name string }
	if err := c.Do(t.Context(), "GET", "/instances", nil, &instances); err != nil || len(instances) != 2 {
		t.Errorf("got the instances %v, %v", instances, err)
	}
	var status *StatusError
	if err := c.Do(t.Context(), "GET", "/nonsense", nil, nil); !errors.As(err, &status) || status.StatusCode != 404 {
		t.Errorf("got the error %v", err)
	}
}

func TestACLsInHCLGetAToken(t *testing.T) {
	c := Start(t, Config{HCL: `acl { enabled = true }`})
	expectResponse(t, c, "GET", "/v1/acl/tokens", "", 200, "global-management")
}

func TestAgentOfLargeCluster(t *testing.T) {
	c := Start(t, Config{Clients: 100})
	c.Addr = c.Agent("c99").Addr
	expectResponse(t, c, "GET", "/v1/agent/self", "", 200, `"c99"`)
}

func TestLeaderCrash(t *testing.T) {
	c := Start(t, Config{Servers: 3, AllowInconclusive: true})
	c.Clock.Pause()
	old := c.Leader()
	if crash := c.Inject(Crash("leader")); !slices.Equal(crash.Agents, []string{old}) || c.Leader() != "" {
		t.Fatalf("the leader was %s, and is %q after %s", old, c.Leader(), crash.Summary)
	}

	c.Clock.Advance(time.Minute)
	if leader := c.WaitForLeader(t.Context()); leader == old {
		t.Fatalf("the leader is still %s", leader)
	}
}

func TestFaults(t *testing.T) {
	c := Start(t, Config{Servers: 3, AllowInconclusive: true})
	c.Clock.Pause()
	for summary, fault := range map[string]Fault{
		"crash s1":             Crash("s1").For(time.Second),
		"restart s1":           Restart("s1"),
		"graceful":             RestartGracefully("c1"),
		"pause s1":             Pause("s1"),
		"partition s1":         Partition("s1", "c1"),
		"200ms":                Slow("s1", 200*time.Millisecond),
		"lose s1":              Lose("s1", 0.1),
		"lag followers":        Lag("followers", time.Second),
		"fail no-leader":       Fail("no-leader"),
		"delay":                Delay("/v1/kv/*", time.Second),
		"reset, path /v1/kv/*": Reset("/v1/kv/*"),
		"750ms":                {"kind": "slow_disk", "selector": "s1", "latency": 750 * time.Millisecond},
		"disk":                 {"kind": "fill_disk", "selector": "c1"},
	} {
		if got := c.Inject(fault).Summary; !strings.Contains(got, summary) {
			t.Errorf("got %q, want %q", got, summary)
		}
		c.Heal()
		c.Clock.Advance(2 * time.Minute)
	}
	expectResponse(t, c, "PUT", "/v1/kv/key", "", 200, "true")
}

func TestWireRuleAndJournal(t *testing.T) {
	c := Start(t, Config{Args: []string{"-node=s1"}})
	rule := c.Inject(Respond("/v1/kv/*", 503, "busy"))
	expectResponse(t, c, "GET", "/v1/kv/key?stale", "", 503, "busy")
	rule.Undo()
	rule.Undo()
	c.Clock.Advance(time.Hour)
	since := c.Clock.Now()
	expectResponse(t, c, "PUT", "/v1/kv/key", "", 200, "true")

	if applied := rule.Applied(); applied != 1 {
		t.Errorf("the rule was applied %d times", applied)
	}
	for _, check := range []struct {
		match Match
		want  string
	}{
		{Match{Status: "5xx", Path: "/v1/kv/*"}, " GET /v1/kv/key?stale at s1: 503"},
		{Match{Method: "PUT", Agent: "s1"}, " PUT /v1/kv/key at s1: 200"},
		{Match{Since: since}, " PUT /v1/kv/key at s1: 200"},
		{Match{Limit: 1}, " PUT /v1/kv/key at s1: 200"},
	} {
		if got := c.Requests(check.match); len(got) != 1 || !strings.HasSuffix(got[0].String(), check.want) {
			t.Errorf("%+v: got %v, want %s", check.match, got, check.want)
		}
	}
	if c.ClearJournal(); len(c.Requests(Match{})) > 0 {
		t.Error("the journal is not empty")
	}
}

func TestClock(t *testing.T) {
	c := Start(t, Config{})
	c.Clock.Pause()
	start := c.Clock.Now()
	send(c, "PUT", "/v1/session/create", `{"Name": "mine", "TTL": "10s"}`)
	expectResponse(t, c, "GET", "/v1/session/list", "", 200, "mine")

	c.Clock.Advance(time.Minute)
	expectResponse(t, c, "GET", "/v1/session/list", "", 200, "[]")
	if passed := c.Clock.Now().Sub(start).Round(time.Second); passed != time.Minute {
		t.Errorf("%v have passed", passed)
	}

	c.Clock.Resume()
	if err := c.Do(t.Context(), "POST", "/clock/sleep", map[string]string{"for": "1ms"}, nil); err != nil {
		t.Error(err)
	}
}

func TestMistakesFailTheTest(t *testing.T) {
	expectFailure(t, func(t testing.TB) { Start(t, Config{HCL: "nonsense = 1"}) }, "did not start", "nonsense")
	expectFailure(t, func(t testing.TB) { Start(t, Config{}).Inject(Crash("s9")) }, "s9")
	expectFailure(t, func(t testing.TB) { Start(t, Config{}).Inject(Crash("s1")).Applied() }, "single requests")
	expectFailure(t, func(t testing.TB) {
		c := Start(t, Config{Seed: 7})
		c.Inject(Reset("/v1/misspelled"))
		send(c, "GET", "/v1/kv/key", "")
	}, "INCONCLUSIVE", "FAKE_CONSUL_SEED=7", "GET /v1/kv/key at ")
	expectFailure(t, func(t testing.TB) {
		c := Start(t, Config{})
		c.Inject(Crash("s1"))
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		c.WaitForLeader(ctx)
	}, "still no leader")

	t.Setenv("FAKE_CONSUL_ENCLOSING", "127.0.0.1:8400")
	expectFailure(t, func(t testing.TB) { Start(t, Config{}) }, "FAKE_CONSUL_ENCLOSING")
}

func TestWrongBinary(t *testing.T) {
	for output, message := range map[string]string{
		"":                               "binary is missing",
		"Consul v1.22.0":                 "is not fake-consul",
		"simulated by fake-consul 0.0.1": "is fake-consul 0.0.1, but",
	} {
		path := filepath.Join(t.TempDir(), "fake-consul")
		if output != "" {
			if err := os.WriteFile(path, []byte("#!/bin/sh\necho "+output), 0o777); err != nil {
				t.Fatal(err)
			}
		}
		t.Setenv("FAKE_CONSUL_BINARY", path)
		expectFailure(t, func(t testing.TB) { Start(t, Config{}) }, message, "To install")
	}
}

func TestClusterStopsWithTheTest(t *testing.T) {
	var c *Cluster
	t.Run("test", func(t *testing.T) { c = Start(t, Config{}) })
	if err := c.Do(t.Context(), "GET", "/clock", nil, nil); err == nil || !strings.Contains(err.Error(), "has exited") {
		t.Fatalf("got the error %v", err)
	}
}

func TestClusterStopsIfTheTestIsKilled(t *testing.T) {
	if os.Getenv("TEST_VICTIM") != "" {
		fmt.Println(Start(t, Config{}).Addr)
		io.Copy(io.Discard, os.Stdin)
		return
	}

	victim := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	victim.Env = append(os.Environ(), "TEST_VICTIM=1", "TMPDIR="+t.TempDir())
	_, err1 := victim.StdinPipe()
	stdout, err2 := victim.StdoutPipe()
	if err := errors.Join(err1, err2, victim.Start()); err != nil {
		t.Fatal(err)
	}
	addr, err1 := bufio.NewReader(stdout).ReadString('\n')
	conn, err2 := net.Dial("tcp", strings.TrimSpace(addr))
	if err := errors.Join(err1, err2, victim.Process.Kill()); err != nil {
		t.Fatal(err)
	}
	victim.Wait()

	// This ends only when the cluster closes the connection.
	io.Copy(io.Discard, conn)
}
