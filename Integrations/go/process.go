// SPDX-License-Identifier: MIT

package fakeconsul

import (
	"bufio"
	"bytes"
	"cmp"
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
	"time"

	"fakeconsul/internal/binary"
)

const (
	// The limits are generous, so that tests pass on a busy machine.
	startTimeout   = 5 * time.Minute
	requestTimeout = 5 * time.Minute
	stopTimeout    = time.Minute
)

// `fake-consul run` keeps the cluster alive while its command runs. This command prints the variables that clients
// need, and exits when its standard input closes. The cluster therefore stops even if the test binary is killed.
const keepAliveScript = "env | grep ^CONSUL_; echo; exec cat > /dev/null"

// A process is a running fake-consul. It belongs to no test, so that several tests can share it.
type process struct {
	Endpoints
	seed uint64

	controlAddr  string
	controlToken string
	client       http.Client
	log          binary.Output
	exited       chan struct{}
	status       error // valid once exited is closed
	cleanups     []func()
}

func newProcess() *process {
	return &process{exited: make(chan struct{}), client: http.Client{
		Transport: &http.Transport{},
		Timeout:   requestTimeout,
		// An agent's redirect names a path that the control address doesn't have.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// startProcess returns when the cluster has a leader.
func startProcess(config Config) (*process, error) {
	if os.Getenv("FAKE_CONSUL_ENCLOSING") != "" {
		return nil, errors.New("the tests run inside `fake-consul run` or a scenario, whose faults would not reach this " +
			"cluster. Run go test directly, or connect to CONSUL_HTTP_ADDR without Start. To start a second cluster " +
			"anyway, unset FAKE_CONSUL_ENCLOSING.")
	}

	p := newProcess()
	if err := p.start(config); err != nil {
		p.stop()
		return nil, err
	}
	return p, nil
}

func (p *process) start(config Config) error {
	path, err := binary.Find()
	if err != nil {
		return err
	}
	if p.seed, err = pickSeed(config.Seed); err != nil {
		return err
	}
	folder, err := os.MkdirTemp("", "fakeconsul")
	if err != nil {
		return err
	}
	p.cleanups = append(p.cleanups, func() { os.RemoveAll(folder) })

	readyFile := filepath.Join(folder, "ready.json")
	args := []string{"run", fmt.Sprintf("-sim-seed=%d", p.seed), "-sim-ready-file=" + readyFile}
	if config.SeedData != "" {
		args = append(args, "-sim-seed-data="+config.SeedData)
	}
	if config.Datacenter != "" {
		args = append(args, "-datacenter="+config.Datacenter)
	}
	if len(config.Datacenters) > 0 {
		args = append(args, datacentersFlag(config.Datacenters))
	}
	if config.Port != 0 {
		args = append(args, fmt.Sprintf("-sim-port=%d", config.Port))
	}
	if config.HTTPS {
		flags, err := p.createCertificates(path, folder)
		if err != nil {
			return err
		}
		args = append(args, flags...)
	}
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
	stdout, err := p.launch(path, slices.Concat(args, flags, []string{"--", "/bin/sh", "-c", keepAliveScript}))
	if err != nil {
		return err
	}

	p.readVariables(stdout)
	if len(p.Env) == 0 {
		p.stop()
		return fmt.Errorf("the cluster did not start (%v): %s", p.status, p.log.Reason())
	}
	if err := p.readReadyFile(readyFile); err != nil {
		return err
	}
	if i := slices.IndexFunc(p.Agents, func(a Agent) bool { return a.Addr == p.Addr }); i >= 0 {
		p.useAgent(i)
	}
	return p.checkEnvironment()
}

func datacentersFlag(datacenters []Datacenter) string {
	var sizes []string
	for _, d := range datacenters {
		sizes = append(sizes, fmt.Sprintf("%s=%d+%d", d.Name, cmp.Or(d.Servers, 1), d.Clients))
	}
	return "-sim-datacenters=" + strings.Join(sizes, ",")
}

// checkEnvironment lets the cluster reject variables from which the code under test would take an ACL token.
func (p *process) checkEnvironment() error {
	names := []string{}
	for _, entry := range os.Environ() {
		if name, value, _ := strings.Cut(entry, "="); value != "" {
			names = append(names, name)
		}
	}
	control := Control{send: p.send}
	return control.Do(context.Background(), http.MethodPost, "/environment", map[string]any{"variables": names}, nil)
}

func (p *process) stop() {
	for _, cleanup := range slices.Backward(p.cleanups) {
		cleanup()
	}
	p.cleanups = nil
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

// createCertificates creates a CA, and a certificate for localhost and 127.0.0.1. It returns the flags that use them.
func (p *process) createCertificates(path, folder string) ([]string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	for _, args := range [][]string{{"tls", "ca", "create"}, {"tls", "cert", "create", "-server"}} {
		cmd := exec.Command(path, args...)
		cmd.Dir = folder
		if output, err := cmd.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("the certificates were not created (%w): %s", err, output)
		}
	}

	p.CAFile = filepath.Join(folder, "consul-agent-ca.pem")
	name := filepath.Join(folder, "dc1-server-consul-0")
	return []string{
		"-hcl=ports { https = 0 }",
		fmt.Sprintf("-hcl=tls { https { cert_file = %q, key_file = %q } }", name+".pem", name+"-key.pem"),
	}, nil
}

// launch starts the process. Reading its output fails after startTimeout.
func (p *process) launch(path string, args []string) (io.Reader, error) {
	stdout, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer writer.Close()

	ctx, stop := context.WithCancel(context.Background())
	p.cleanups = append(p.cleanups, func() { stdout.Close() }, stop)
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "CONSUL_") })
	cmd.Stdout, cmd.Stderr = writer, &p.log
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
		p.status = cmd.Wait()
		close(p.exited)
	}()
	p.cleanups = append(p.cleanups, func() {
		p.client.CloseIdleConnections()
		stop()
		<-p.exited
	})
	return stdout, stdout.SetReadDeadline(time.Now().Add(startTimeout))
}

// readVariables reads the output of keepAliveScript.
func (p *process) readVariables(output io.Reader) {
	for lines := bufio.NewScanner(output); lines.Scan() && lines.Text() != ""; {
		switch name, value, _ := strings.Cut(lines.Text(), "="); name {
		case "CONSUL_SIM_MANAGEMENT_TOKEN":
			p.Token = value
			continue
		case "CONSUL_HTTP_ADDR":
			p.Addr = value
		case "CONSUL_SIM_TOKEN":
			p.controlToken = value
		}
		p.Env = append(p.Env, lines.Text())
	}
	// Tests that share the process must not append to the same array.
	p.Env = slices.Clip(p.Env)
}

// listener is an agent in the ready file, and in the control API's list of listeners.
type listener struct {
	Name, Datacenter string
	Server           bool
	HTTP, HTTPS, DNS []string
}

func (l listener) agent() Agent {
	agent := Agent{Name: l.Name, Datacenter: l.Datacenter, Server: l.Server}
	if len(l.HTTP) > 0 {
		agent.Addr = l.HTTP[0]
	}
	if len(l.HTTPS) > 0 {
		agent.HTTPSAddr = l.HTTPS[0]
	}
	if len(l.DNS) > 0 {
		agent.DNSAddr = l.DNS[0]
	}
	return agent
}

func (p *process) readReadyFile(path string) error {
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

	p.controlAddr = ready.ControlAddr
	for _, l := range ready.Agents {
		p.Agents = append(p.Agents, l.agent())
	}
	return nil
}

// useAgent makes an agent the one for the code under test.
func (p *process) useAgent(index int) {
	agent := p.Agents[index]
	p.Addr, p.HTTPSAddr, p.DNSAddr = agent.Addr, agent.HTTPSAddr, agent.DNSAddr
}

// send sends a request to the control API.
func (p *process) send(ctx context.Context, method, target string, body []byte) (int, []byte, error) {
	// Another cluster may have the ports of one that has exited.
	select {
	case <-p.exited:
		return 0, nil, fmt.Errorf("the cluster has exited (%v): %s", p.status, p.log.Reason())
	default:
	}

	request, err := http.NewRequestWithContext(ctx, method, "http://"+p.controlAddr+target, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	// A connection keeps the user agent of its first request, so all requests need the one of test helpers.
	request.Header.Set("User-Agent", "fake-consul-helper")
	if p.controlToken != "" {
		request.Header.Set("X-Sim-Token", p.controlToken)
	}
	response, err := p.client.Do(request)
	if err != nil {
		return 0, nil, fmt.Errorf("the cluster is not responding: %w", err)
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	return response.StatusCode, text, err
}
