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
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

const pollInterval = 20 * time.Millisecond

// Config describes a cluster. Its zero value is a single agent.
type Config struct {
	// Servers is the number of servers. The default is 1, or as many as the configuration files expect.
	Servers int
	// Clients is the number of client agents. By default, a cluster of several servers has one, so that a server crash
	// doesn't disconnect your code.
	Clients int
	// Datacenter is the name of the datacenter. The default is "dc1".
	Datacenter string
	// Datacenters describes several datacenters, in place of Servers, Clients and Datacenter. Your code uses the first.
	Datacenters []Datacenter
	// Port is the port of Addr, for code that has a fixed address. The default is any free port. Two clusters can't have
	// the same port, so tests with this setting can't run in parallel.
	Port int
	// Instances is the number of simulated instances of each service.
	Instances map[string]int
	// InstanceTags holds the tags of each service's instances. For their other settings, use an instances block in HCL.
	InstanceTags map[string][]string
	// ConsulVersion is the Consul release to simulate, such as "1.20".
	ConsulVersion string
	// ACL enables ACLs with this default policy, "deny" or "allow". Your code is anonymous until you give it a token.
	ACL string
	// SeedData is a folder with the keys, services and ACLs to start with, such as "testdata/consul".
	SeedData string
	// HTTPS makes every agent also serve HTTPS. Give your client HTTPSAddr and CAFile.
	HTTPS bool
	// HCL holds settings for all agents, such as `session_ttl_min = "1s"`.
	HCL string
	// Args holds other flags of `fake-consul run`, such as "-config-file=server.hcl".
	Args []string
	// Seed reproduces a run. The default is random. The variable FAKE_CONSUL_SEED overrides both.
	Seed uint64
	// AllowInconclusive lets the test pass even if one of its faults is known to have had no effect.
	AllowInconclusive bool
}

// A Datacenter describes one of [Config.Datacenters].
type Datacenter struct {
	Name    string
	Servers int // the default is 1
	Clients int // without a client agent, your code uses the first server
}

// An Agent is a simulated Consul agent.
type Agent struct {
	Name       string // the name that faults use: "s1" or "c1", or the host name for a single agent
	Datacenter string
	Server     bool
	Addr       string // the host and port of its HTTP API
	HTTPSAddr  string // the host and port of its HTTPS API, or "" if it has none
	DNSAddr    string // the host and port of its DNS server, or "" if that is disabled
}

// Endpoints holds what a client needs to reach a cluster.
type Endpoints struct {
	// Addr is the host and port for your code: those of the first client agent, or else of the first server.
	Addr string
	// HTTPSAddr is the host and port of the same agent's HTTPS API, or "" if it has none.
	HTTPSAddr string
	// DNSAddr is the host and port of the same agent's DNS server, for UDP and TCP, or "" if that is disabled.
	DNSAddr string
	// CAFile is the path of the PEM file that a client must trust, or "" without [Config.HTTPS].
	CAFile string
	// Token is the initial management token, or "" if ACLs are disabled.
	Token string
	// Env holds the variables that point a subprocess to the cluster, such as "CONSUL_HTTP_ADDR=127.0.0.1:41234". It
	// has no ACL token.
	Env []string
	// Agents lists the servers and the client agents. With more than 60, use [Cluster.Agent] to find the others.
	Agents []Agent
}

// A Cluster is a running simulation of one agent or several. It is safe for concurrent use, with the restriction that
// [Control] describes.
type Cluster struct {
	*Control
	Endpoints

	// Seed is the cluster's random seed.
	Seed uint64
	// Clock is the cluster's virtual clock.
	Clock Clock

	process *process
}

// Start starts a cluster on free ports, and returns when it has a leader. It calls t.Fatal if that fails.
//
// The cluster stops when the test ends. The test then fails if the cluster has exited by itself, or if a fault is known
// to have had no effect. Start changes no global state, so it works in parallel tests.
//
// With ACLs, Start fails if the environment has an ACL token, such as CONSUL_HTTP_TOKEN, because clients would use it.
func Start(t testing.TB, config Config) *Cluster {
	t.Helper()
	p, err := startProcess(config)
	if err != nil {
		t.Fatalf("fakeconsul: %v", err)
	}
	t.Cleanup(p.stop)

	for _, note := range p.log.Notes() {
		t.Log(note)
	}
	c := newCluster(t, p)
	t.Cleanup(func() {
		t.Helper()
		c.finish(config)
	})
	return c
}

// Attach returns the cluster of a running agent that other code has started, such as Consul's package sdk/testutil.
// That agent needs the flag -sim-ready-file with this path. Attach calls t.Fatal if it can't read the file.
//
// The fields CAFile, Token, Env and Seed are not set. Nothing happens when the test ends, so use [Control.Gaps] to
// check that the faults have had an effect.
func Attach(t testing.TB, readyFile string) *Cluster {
	t.Helper()
	p := newProcess()
	t.Cleanup(p.client.CloseIdleConnections)
	if err := p.readReadyFile(readyFile); err != nil {
		t.Fatalf("fakeconsul: %v. Start fake-consul with -sim-ready-file=%s first.", err, readyFile)
	}
	firstClient := slices.IndexFunc(p.Agents, func(a Agent) bool { return !a.Server })
	p.useAgent(max(firstClient, 0))
	return newCluster(t, p)
}

func newCluster(t testing.TB, p *process) *Cluster {
	control := &Control{t: t, send: p.send}
	return &Cluster{Control: control, Endpoints: p.Endpoints, Seed: p.seed, Clock: Clock{control}, process: p}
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
	if c.t.Failed() {
		c.t.Log(c.report())
	}
}

// report describes what has happened in the cluster during the test.
func (c *Cluster) report() string {
	var report struct{ Text string }
	if err := c.Do(context.Background(), http.MethodGet, "/test/report", nil, &report); err != nil {
		report.Text = err.Error()
	}
	return fmt.Sprintf("To use the same seed again, set FAKE_CONSUL_SEED=%d.\n%s", c.Seed, report.Text)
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

// Eventually waits until the condition is true. It calls t.Fatal if that takes longer than a limit in real time.
func (c *Cluster) Eventually(name string, within time.Duration, isTrue func() bool) {
	c.t.Helper()
	for end := time.Now().Add(within); !isTrue(); time.Sleep(pollInterval) {
		if time.Now().After(end) {
			c.t.Fatalf("fakeconsul: %q was still false after %v", name, within)
		}
	}
}

// WaitForLeader waits until the first datacenter has a leader that has replayed its log, and returns its name. It
// calls t.Fatal if ctx ends first. There is no election while the clock is paused.
func (c *Cluster) WaitForLeader(ctx context.Context) string {
	c.t.Helper()
	for {
		if leader := c.leader(); leader.isReady() {
			return leader.Name
		}

		select {
		case <-ctx.Done():
			c.t.Fatalf("fakeconsul: there is still no leader: %v", context.Cause(ctx))
		case <-time.After(pollInterval):
		}
	}
}
