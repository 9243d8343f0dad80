// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"testing"
	"time"

	"fakeconsul/internal/control"
)

// Control injects faults into a cluster, and inspects it. It uses the control API, which no fault affects.
//
// The methods that return no error call t.Fatal instead. As always in Go, a test may then call them only from its own
// goroutine. Other goroutines can use [Control.Do].
type Control struct {
	t    testing.TB
	send control.SendFunc
}

func init() {
	control.New = func(t testing.TB, send control.SendFunc) any { return &Control{t: t, send: send} }
	control.NewCommitted = func(read control.ReadFunc) any { return CommittedData{read} }
}

// A StatusError is an error response from the control API.
type StatusError struct {
	StatusCode int
	Message    string
}

func (e *StatusError) Error() string { return e.Message }

func hasStatus(err error, code int) bool {
	var status *StatusError
	return errors.As(err, &status) && status.StatusCode == code
}

// Do sends any request to the control API, which the file openapi.json describes. The path follows "/sim/v1", as in
// "/instances". Do encodes body as JSON, and decodes the response into result. Both may be nil.
//
// If the request is rejected, the error is a [*StatusError].
func (c *Control) Do(ctx context.Context, method, path string, body, result any) error {
	var encoded []byte
	if body != nil {
		var err error
		if encoded, err = json.Marshal(body); err != nil {
			return err
		}
	}
	return c.exchange(ctx, method, path, encoded, result)
}

// exchange is like Do, but sends the body as it is.
func (c *Control) exchange(ctx context.Context, method, path string, encoded []byte, result any) error {
	status, response, err := c.send(ctx, method, "/sim/v1"+path, encoded)
	switch {
	case err != nil:
		return err
	case status != http.StatusOK:
		return &StatusError{status, string(bytes.TrimSpace(response))}
	case result == nil:
		return nil
	}
	return json.Unmarshal(response, result)
}

// must doesn't use the test's context, because that ends before the cleanup functions run.
func (c *Control) must(method, path string, body, result any) {
	c.t.Helper()
	if err := c.Do(context.Background(), method, path, body, result); err != nil {
		c.t.Fatalf("fakeconsul: %s %s: %v", method, path, err)
	}
}

// A duration decodes the control API's form of a [time.Duration], such as "1.5s".
type duration time.Duration

func (d *duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	*d = duration(parsed)
	return err
}

// TokenFor returns the secret of an ACL token with these rules, in HCL or JSON. It works at once at every agent, and
// equal rules share one token.
func (c *Control) TokenFor(rules string) string {
	c.t.Helper()
	var created struct{ Token string }
	c.must(http.MethodPost, "/tokens", map[string]string{"rules": rules}, &created)
	return created.Token
}

// Leader returns the name of the first datacenter's leader, or "" if it has none.
func (c *Control) Leader() string {
	c.t.Helper()
	return c.leader().Name
}

type agentState struct {
	Name, Datacenter, Process string
	Leader                    bool
	Raft                      struct {
		Term    uint64
		Commit  uint64 `json:"commit_index"`
		Applied uint64 `json:"applied_index"`
	}
}

// isReady reports whether the agent is a server that has replayed its log.
func (a agentState) isReady() bool { return a.Raft.Commit > 0 && a.Raft.Applied >= a.Raft.Commit }

func (c *Control) leader() (leader agentState) {
	c.t.Helper()
	var cluster struct{ Agents []agentState }
	c.must(http.MethodGet, "/cluster", nil, &cluster)
	agents := cluster.Agents

	// A deposed leader considers itself the leader until it learns of the new term.
	for _, agent := range agents {
		leads := agent.Leader && agent.Process == "running" && agent.Datacenter == agents[0].Datacenter
		if leads && agent.Raft.Term >= leader.Raft.Term {
			leader = agent
		}
	}
	return leader
}

// An Injection is a fault that has been injected.
type Injection struct {
	ID      string   // such as "f1"
	Agents  []string // the names of the affected agents, instances or processes
	Summary string   // the fault and what it has selected, such as "crash leader (s2)"

	control *Control
}

// Inject injects a fault. It lasts until it is undone, or for the lifetime from [Fault.For].
//
// With a test server, Inject returns when the fault has settled. For example, there is a leader again after
// Fail("starts-empty"). It doesn't wait for the end of an outage, such as the election after a [Crash].
func (c *Control) Inject(fault Fault) *Injection {
	c.t.Helper()
	if _, ok := fault[misplacedTimes]; ok {
		c.t.Fatalf("fakeconsul: Times needs a wire rule, such as Respond, not %v. Use For to limit its time.", fault["kind"])
	}

	injection := &Injection{control: c}
	c.must(http.MethodPost, "/faults", fault, injection)
	return injection
}

// Undo ends the fault. It does nothing if the fault has already ended.
func (i *Injection) Undo() {
	i.control.t.Helper()
	err := i.control.Do(context.Background(), http.MethodDelete, "/faults/"+i.ID, nil, nil)
	if err != nil && !hasStatus(err, http.StatusNotFound) {
		i.control.t.Fatalf("fakeconsul: undoing %s: %v", i.Summary, err)
	}
}

// Applied returns the number of requests that the fault has been applied to, also after it has ended. It calls t.Fatal
// for a fault that doesn't act on single requests, such as a crash.
func (i *Injection) Applied() int {
	i.control.t.Helper()
	var state struct{ Applied *int }
	i.control.must(http.MethodGet, "/faults/"+i.ID, nil, &state)
	if state.Applied == nil {
		i.control.t.Fatalf("fakeconsul: %s does not act on single requests", i.Summary)
	}
	return *state.Applied
}

// Heal undoes all faults.
func (c *Control) Heal() {
	c.t.Helper()
	c.must(http.MethodDelete, "/faults", nil, nil)
}

// Gaps describes the injected faults that are known to have had no effect, such as a wire rule with a misspelled path,
// or a named failure whose symptom no client has seen. A test that ends with a gap is inconclusive.
//
// Each fault is judged only once, so neither a later call nor the end of the test reports the same gap again.
func (c *Control) Gaps() ([]string, error) {
	c.t.Helper()
	var result struct {
		Inconclusive string
		Warnings     []string
	}
	if err := c.Do(context.Background(), http.MethodPost, "/test/check", struct{}{}, &result); err != nil {
		return nil, err
	}

	for _, warning := range result.Warnings {
		c.t.Log(warning)
	}
	if result.Inconclusive == "" {
		return nil, nil
	}
	return []string{result.Inconclusive}, nil
}
