// SPDX-License-Identifier: MIT

// Package fakeconsul starts simulated Consul clusters for tests.
//
// A cluster serves Consul's HTTP API and DNS on free ports of the loopback interface. The test can inject faults, move
// the cluster's clock, and inspect the requests that clients have sent:
//
//	cluster := fakeconsul.Start(t, fakeconsul.Config{Servers: 3})
//	client, err := api.NewClient(&api.Config{Address: cluster.Addr})
//	...
//	cluster.Inject(fakeconsul.Crash("leader"))
//
// The package needs the fake-consul binary, on the PATH or in the variable FAKE_CONSUL_BINARY. To run your own code in
// virtual time too, see [fakeconsul/consulsim].
package fakeconsul

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"fakeconsul/internal/binary"
)

const (
	// The limits are generous, so that tests pass on a busy machine.
	startTimeout   = 5 * time.Minute
	requestTimeout = 5 * time.Minute
	stopTimeout    = time.Minute

	pollInterval = 20 * time.Millisecond
)

// `fake-consul run` keeps the cluster alive while its command runs. This command prints the variables that clients
// need, and exits when its standard input closes. The cluster therefore stops even if the test binary is killed.
const keepAliveScript = "env | grep ^CONSUL_; echo; exec cat > /dev/null"

// Config describes a cluster. Its zero value is a single agent.
type Config struct {
	// Servers is the number of servers. The default is 1, or as many as the configuration files expect.
	Servers int
	// Clients is the number of client agents. By default, a cluster of several servers has one, so that a server crash
	// doesn't disconnect your code.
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
	// Args holds other flags of `fake-consul run`, such as "-config-file=server.hcl".
	Args []string
	// Seed reproduces a run. The default is random. The variable FAKE_CONSUL_SEED overrides both.
	Seed uint64
	// AllowInconclusive lets the test pass even if one of its faults is known to have touched nothing.
	AllowInconclusive bool
}

// An Agent is a simulated Consul agent.
type Agent struct {
	Name       string // the name that faults use: "s1" or "c1", or the host name for a single agent
	Datacenter string
	Server     bool
	Addr       string // the host and port of its HTTP API
	DNSAddr    string // the host and port of its DNS server, or "" if that is disabled
}

// A Cluster is a running simulation of one agent or several. It is safe for concurrent use, with the restriction that
// [Control] describes.
type Cluster struct {
	*Control

	// Addr is the host and port for your code: those of the first client agent, or else of the first server.
	Addr string
	// Token is the initial management token, or "" if ACLs are disabled.
	Token string
	// Env holds the variables that point a subprocess to the cluster, such as "CONSUL_HTTP_ADDR=127.0.0.1:41234".
	Env []string
	// Agents lists the servers and the client agents. With more than 60, use [Cluster.Agent] to find the others.
	Agents []Agent
	// Seed is the cluster's random seed.
	Seed uint64
	// Clock is the cluster's virtual clock.
	Clock Clock

	controlAddr string
	client      http.Client
	log         binary.Output
	exited      chan struct{}
	status      error // valid once exited is closed
}

// Start starts a cluster on free ports, and returns when it has a leader. It calls t.Fatal if that fails.
//
// The cluster stops when the test ends. The test then fails if the cluster has exited by itself, or if a fault is known
// to have touched nothing. Start changes no global state, so it works in parallel tests.
func Start(t testing.TB, config Config) *Cluster {
	t.Helper()
	c := newCluster(t)
	if err := c.start(config); err != nil {
		t.Fatalf("fakeconsul: %v", err)
	}

	for _, note := range c.log.Notes() {
		t.Log(note)
	}
	t.Cleanup(func() {
		t.Helper()
		c.finish(config)
	})
	return c
}

// Attach returns the cluster of a running agent that other code has started, such as Consul's package sdk/testutil.
// That agent needs the flag -sim-ready-file with this path. Attach calls t.Fatal if it can't read the file.
//
// The fields Token, Env and Seed are not set. Nothing happens when the test ends, so use [Control.Gaps] to check that
// the faults have touched a request.
func Attach(t testing.TB, readyFile string) *Cluster {
	t.Helper()
	c := newCluster(t)
	t.Cleanup(c.client.CloseIdleConnections)
	if err := c.readReadyFile(readyFile); err != nil {
		t.Fatalf("fakeconsul: %v. Start fake-consul with -sim-ready-file=%s first.", err, readyFile)
	}
	firstClient := slices.IndexFunc(c.Agents, func(a Agent) bool { return !a.Server })
	c.Addr = c.Agents[max(firstClient, 0)].Addr
	return c
}

func newCluster(t testing.TB) *Cluster {
	c := &Cluster{client: http.Client{Transport: &http.Transport{}, Timeout: requestTimeout}, exited: make(chan struct{})}
	c.Control = &Control{t: t, send: c.send}
	c.Clock = Clock{c.Control}
	return c
}

func (c *Cluster) start(config Config) error {
	if os.Getenv("FAKE_CONSUL_ENCLOSING") != "" {
		return errors.New("the tests run inside `fake-consul run` or a scenario, whose faults would not reach this " +
			"cluster. Run go test directly, or connect to CONSUL_HTTP_ADDR without Start. To start a second cluster " +
			"anyway, unset FAKE_CONSUL_ENCLOSING.")
	}
	path, err := binary.Find()
	if err != nil {
		return err
	}
	if c.Seed, err = pickSeed(config.Seed); err != nil {
		return err
	}

	readyFile := filepath.Join(c.t.TempDir(), "ready.json")
	flags := binary.Cluster{
		DefaultServers: 1,
		Servers:        config.Servers,
		Clients:        config.Clients,
		Instances:      config.Instances,
		InstanceTags:   config.InstanceTags,
		ConsulVersion:  config.ConsulVersion,
		ACL:            config.ACL,
		HCL:            config.HCL,
		Args:           config.Args,
	}.Flags("-sim-")
	stdout, err := c.launch(path, slices.Concat(
		[]string{"run", fmt.Sprintf("-sim-seed=%d", c.Seed), "-sim-ready-file=" + readyFile},
		flags,
		[]string{"--", "/bin/sh", "-c", keepAliveScript},
	))
	if err != nil {
		return err
	}

	for lines := bufio.NewScanner(stdout); lines.Scan() && lines.Text() != ""; {
		c.Env = append(c.Env, lines.Text())
	}
	if len(c.Env) == 0 {
		<-c.exited
		return fmt.Errorf("the cluster did not start (%v): %s", c.status, c.log.Reason())
	}
	c.Addr, c.Token = c.getenv("CONSUL_HTTP_ADDR"), c.getenv("CONSUL_HTTP_TOKEN")
	return c.readReadyFile(readyFile)
}

func pickSeed(configured uint64) (uint64, error) {
	if text := os.Getenv("FAKE_CONSUL_SEED"); text != "" {
		seed, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("FAKE_CONSUL_SEED: %w", err)
		}
		return seed, nil
	}
	if configured != 0 {
		return configured, nil
	}
	return uint64(rand.Uint32()), nil
}

// launch starts the process, and stops it at the end of the test. Reading its output fails after startTimeout.
func (c *Cluster) launch(path string, args []string) (io.Reader, error) {
	stdout, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer writer.Close()
	c.t.Cleanup(func() { stdout.Close() })

	ctx, stop := context.WithCancel(context.Background())
	c.t.Cleanup(stop)
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "CONSUL_") })
	cmd.Stdout, cmd.Stderr = writer, &c.log
	cmd.WaitDelay = stopTimeout
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	cmd.Cancel = stdin.Close
	if err := cmd.Start(); err != nil {
		return nil, err
	}

	go func() {
		c.status = cmd.Wait()
		close(c.exited)
	}()
	c.t.Cleanup(func() {
		c.client.CloseIdleConnections()
		stop()
		<-c.exited
	})
	return stdout, stdout.SetReadDeadline(time.Now().Add(startTimeout))
}

// listener is an agent in the ready file, and in the control API's list of listeners.
type listener struct {
	Name, Datacenter string
	Server           bool
	HTTP, DNS        []string
}

func (l listener) agent() Agent {
	agent := Agent{Name: l.Name, Datacenter: l.Datacenter, Server: l.Server}
	if len(l.HTTP) > 0 {
		agent.Addr = l.HTTP[0]
	}
	if len(l.DNS) > 0 {
		agent.DNSAddr = l.DNS[0]
	}
	return agent
}

func (c *Cluster) readReadyFile(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var ready struct {
		Agents      []listener
		ControlAddr string `json:"sim_addr"`
	}
	if err := json.Unmarshal(text, &ready); err != nil {
		return err
	}
	if len(ready.Agents) == 0 || ready.ControlAddr == "" {
		return fmt.Errorf("%s lacks the agents or the control address", path)
	}

	c.controlAddr = ready.ControlAddr
	for _, l := range ready.Agents {
		c.Agents = append(c.Agents, l.agent())
	}
	return nil
}

// finish checks the evidence of a test that has passed, and describes one that has failed.
func (c *Cluster) finish(config Config) {
	c.t.Helper()
	gaps, err := c.Gaps()
	if err != nil {
		c.t.Errorf("fakeconsul: %v", err)
	}
	if len(gaps) > 0 && !config.AllowInconclusive && !c.t.Failed() && !c.t.Skipped() {
		c.t.Errorf("INCONCLUSIVE: %s. To accept that, set AllowInconclusive.", strings.Join(gaps, "; "))
	}
	if !c.t.Failed() {
		return
	}

	lines := []string{fmt.Sprintf("To use the same seed again, set FAKE_CONSUL_SEED=%d. The last requests:", c.Seed)}
	requests, err := c.requests(Match{Limit: 10})
	if err != nil {
		lines = append(lines, err.Error())
	}
	for _, request := range requests {
		lines = append(lines, request.String())
	}
	c.t.Log(strings.Join(lines, "\n  "))
}

func (c *Cluster) getenv(name string) string {
	for _, entry := range c.Env {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

func (c *Cluster) send(ctx context.Context, method, target string, body []byte) (int, []byte, error) {
	// Another cluster may have the ports of one that has exited.
	select {
	case <-c.exited:
		return 0, nil, fmt.Errorf("the cluster has exited (%v): %s", c.status, c.log.Reason())
	default:
	}

	request, err := http.NewRequestWithContext(ctx, method, "http://"+c.controlAddr+target, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	if token := c.getenv("CONSUL_SIM_TOKEN"); token != "" {
		request.Header.Set("X-Sim-Token", token)
	}
	response, err := c.client.Do(request)
	if err != nil {
		return 0, nil, fmt.Errorf("the cluster is not responding: %w", err)
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	return response.StatusCode, text, err
}

// Agent returns the agent with this name, such as "s2".
func (c *Cluster) Agent(name string) Agent {
	c.t.Helper()
	if i := slices.IndexFunc(c.Agents, func(a Agent) bool { return a.Name == name }); i >= 0 {
		return c.Agents[i]
	}

	// In a cluster of more than 60 agents, some get their ports only on request.
	var opened [1]listener
	c.must(http.MethodPost, "/listeners", map[string]any{"agents": []string{name}}, &opened)
	return opened[0].agent()
}

// WaitForLeader waits until the first datacenter has a leader that has replayed its log, and returns its name. It
// calls t.Fatal if ctx ends first. There is no election while the clock is paused.
func (c *Cluster) WaitForLeader(ctx context.Context) string {
	c.t.Helper()
	for {
		if leader := c.leader(); leader.Raft.Commit > 0 && leader.Raft.Applied >= leader.Raft.Commit {
			return leader.Name
		}

		select {
		case <-ctx.Done():
			c.t.Fatalf("fakeconsul: there is still no leader: %v", context.Cause(ctx))
		case <-time.After(pollInterval):
		}
	}
}
