// SPDX-License-Identifier: MIT

package consulsim

import (
	"bytes"
	"fmt"
	"net/netip"
	"runtime/debug"
	"slices"
	"syscall"
)

const avoidTLS = "Consul's TLS is not simulated. Connect with http:// to port 8500, without CONSUL_HTTP_SSL, or " + useExam

// An escape is an attempt to leave the simulation. It fails the run, even if the code handles the error.
type escape struct {
	address        netip.AddrPort // valid if a listener at this address would make the attempt legitimate
	action, advice string
	stack          []byte
}

func (e escape) failure() *failure {
	place := parseStack(string(e.stack)).place()
	return &failure{fmt.Sprintf("the code at %s %s. %s", place, e.action, e.advice), "escape at " + place}
}

func outsideAddress(address netip.AddrPort, stack []byte) escape {
	advice := "Start that server in the test, or replace it with a fake."
	if slices.Contains([]uint16{443, 8501}, address.Port()) {
		advice = avoidTLS
	}
	return escape{address, fmt.Sprintf("connected to %v, which is outside the simulation", address), advice, stack}
}

// recordDroppedDatagram doesn't fail the run, because metrics and logs need no receiver. On the sender's own machine, the
// port is simply closed. The caller must hold r.mu.
func (r *run) recordDroppedDatagram(to netip.AddrPort) {
	if sender := r.datagramStacks[to]; len(sender) > 0 && to.Addr() != localhost {
		place := parseStack(string(sender)).place()
		r.addCaveat(caveat{place: place, message: fmt.Sprintf(
			"the code at %s sent a datagram to %v, which is outside the simulation, so it was dropped.", place, to)})
		r.datagramStacks[to] = []byte{} // Once is enough.
	}
}

// startsTLSWithAgent returns true if these first bytes of a connection are a TLS handshake with an agent's HTTP port.
func (s *socket) startsTLSWithAgent(data []byte) bool {
	const handshakeRecord = "\x16\x03"
	return bytes.HasPrefix(data, []byte(handshakeRecord)) && slices.ContainsFunc(s.run.description.Agents, func(a *agentDescription) bool {
		return s.remote.Port() == a.Port && (s.remote.Addr() == localhost || s.remote.Addr() == a.Host)
	})
}

// An outsider holds the hooks that also apply to goroutines from before the run.
type outsider struct {
	active *run
}

// reject ends the run as soon as all goroutines wait.
func (o outsider) reject(action, advice string) error {
	r := o.active
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.outcome.Failure == nil {
		r.outcome.Failure = escape{action: action, advice: advice, stack: debug.Stack()}.failure()
	}
	return syscall.EPERM
}

// RejectSocket is called instead of opening a real socket, or with an empty network, instead of writing to one.
func (o outsider) RejectSocket(network string) error {
	switch {
	case network == "":
		return o.reject("used a connection from before the run", "Create the client in the test.")
	case caller() == nil:
		return o.reject("opened a socket in a goroutine from before the run", "Start that goroutine in the test.")
	}
	return o.reject(fmt.Sprintf("opened a socket of the network %q", network), "Only TCP and UDP are simulated.")
}

// RejectSubprocess is called instead of starting a real process.
func (o outsider) RejectSubprocess(name string) error {
	return o.reject("started the subprocess "+name, "Use a fake or t.Process, or "+useExam)
}
