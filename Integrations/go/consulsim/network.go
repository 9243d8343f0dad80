// SPDX-License-Identifier: MIT

package consulsim

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/netip"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
)

// The simulator picks the ports of outgoing connections from a lower range.
const firstFreePort = 61_000

var (
	localhost = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	anyHost   = netip.IPv4Unspecified()
)

// A network holds the state of a run's sockets, which a kernel would keep. It turns calls into the actions of the next
// step, and events into state. The run's mutex guards it.
type network struct {
	actions     []action
	unsentBytes int
	sockets     map[int]*socket
	listeners   []*socket
	lastNumber  int
	lastPort    uint16
	// escapes holds the outside addresses that the code has used, and at which the test has started no server since.
	escapes []escape
	// datagramStacks holds the first sender to each address, in case that turns out to be outside.
	datagramStacks map[netip.AddrPort][]byte
	// machines holds the simulator's address for each private address.
	machines map[netip.Addr]netip.Addr
}

func (n *network) init() {
	n.sockets, n.datagramStacks = map[int]*socket{}, map[netip.AddrPort][]byte{}
	n.machines = map[netip.Addr]netip.Addr{}
}

// open announces a socket to the simulator, and returns its number.
func (n *network) open(s *socket, kind string, address netip.AddrPort) (number int) {
	n.lastNumber++
	n.sockets[n.lastNumber] = s
	n.actions = append(n.actions, action{Action: kind, Socket: n.lastNumber, Process: s.owner.Name}.at(address))
	return n.lastNumber
}

// bind starts to receive connections or datagrams at the socket's local address.
func (n *network) bind(s *socket) error {
	if s.local.Port() == 0 {
		port, err := n.freePort()
		if err != nil {
			return err
		}
		s.local = netip.AddrPortFrom(s.local.Addr(), port)
	}
	if n.isTaken(s) {
		return syscall.EADDRINUSE
	}

	kind := "listen"
	if s.isUDP {
		kind = "bind"
	}
	s.number = n.open(s, kind, s.local)

	// Processes translate the private address when they send to it, but Consul's checks don't.
	host, private := s.owner.agent.Host, n.privateAddress(s.owner.agent.Host)
	if !s.remote.IsValid() && private != host && (s.local.Addr() == anyHost || s.local.Addr() == host) {
		s.privateNumber = n.open(s, kind, netip.AddrPortFrom(private, s.local.Port()))
	}
	n.listeners = append(n.listeners, s)
	n.escapes = slices.DeleteFunc(n.escapes, func(e escape) bool { return s.serves(e.address) })
	return nil
}

func (n *network) freePort() (uint16, error) {
	for range 1<<16 - firstFreePort {
		n.lastPort = max(n.lastPort+1, firstFreePort) // After 65,535, the sum wraps around.
		if !slices.ContainsFunc(n.listeners, func(l *socket) bool { return l.local.Port() == n.lastPort }) {
			return n.lastPort, nil
		}
	}
	return 0, syscall.EADDRINUSE
}

func (n *network) isTaken(s *socket) bool {
	agent, port := s.owner.agent, s.local.Port()
	return port == agent.Port || port == agent.DNSPort || slices.ContainsFunc(n.listeners, func(other *socket) bool {
		hosts := []netip.Addr{s.local.Addr(), other.local.Addr()}
		return other.owner.state != dead && other.owner.agent == agent && other.isUDP == s.isUDP &&
			other.local.Port() == port && (hosts[0] == hosts[1] || slices.Contains(hosts, anyHost))
	})
}

func (n *network) handle(e event) {
	s := n.sockets[e.Socket]
	if s == nil {
		if e.Event == "accepted" { // The listener was closed at the same instant.
			n.actions = append(n.actions, action{Action: "close", Socket: e.Connection})
		}
		return
	}

	switch e.Event {
	case "connected":
		s.isConnected, s.local = true, e.address()
	case "accepted":
		n.accept(s, e)
	case "data":
		s.input = append(s.input, e.Data...)
	case "datagram":
		if !s.remote.IsValid() || s.remote == e.address() {
			s.datagrams = append(s.datagrams, datagram{e.address(), e.Data})
		}
	case "eof":
		s.inputErr = io.EOF
	case "reset":
		s.fail(syscall.ECONNRESET, e.TimedOut)
	case "refused":
		s.fail(syscall.ECONNREFUSED, e.TimedOut)
		if e.Outside {
			n.recordEscape(outsideAddress(s.remote, s.stack))
		}
	case "unreachable":
		if s.remote.IsValid() {
			s.pendingErr = syscall.ECONNREFUSED
		}
	}
	s.changed.Broadcast()
}

func (n *network) accept(listener *socket, e event) {
	host := listener.local.Addr()
	if host == anyHost {
		host = listener.owner.sourceAddress(e.address().Addr())
	}

	s := listener.owner.newSocket(false)
	s.number, s.isConnected = e.Connection, true
	s.local, s.remote = netip.AddrPortFrom(host, listener.local.Port()), e.address()
	n.sockets[s.number] = s
	listener.backlog = append(listener.backlog, s)
}

func (n *network) recordEscape(found escape) {
	// A server may have started while the event was on its way.
	if !slices.ContainsFunc(n.listeners, func(l *socket) bool { return l.serves(found.address) }) &&
		!slices.ContainsFunc(n.escapes, func(e escape) bool { return e.address == found.address }) {
		n.escapes = append(n.escapes, found)
	}
}

// sourceAddress returns the address from which the process sends to a peer.
func (p *incarnation) sourceAddress(peer netip.Addr) netip.Addr {
	if peer == localhost {
		return localhost
	}
	return p.agent.Host
}

// InterfaceAddress returns the address of the machine's interface eth0.
func (p *incarnation) InterfaceAddress() netip.Addr {
	p.run.mu.Lock()
	defer p.run.mu.Unlock()
	return p.run.privateAddress(p.agent.Host)
}

// privateAddress returns a second address for a machine with a loopback address, which programs skip when they look for
// their own. That of 127.64.0.4 is 10.191.0.4. Machines have such addresses only if service instances share them.
func (n *network) privateAddress(host netip.Addr) netip.Addr {
	if !host.Is4() || !host.IsLoopback() {
		return host
	}
	bytes := host.As4()
	private := netip.AddrFrom4([4]byte{10, 127 + bytes[1], bytes[2], bytes[3]})
	n.machines[private] = host
	return private
}

// canonical returns the address in the simulator's terms. A machine's IPv6 loopback is the same as its IPv4 loopback.
func (n *network) canonical(address netip.AddrPort, unspecified netip.Addr) netip.AddrPort {
	switch host := address.Addr().Unmap(); {
	case !host.IsValid() || host.IsUnspecified():
		return netip.AddrPortFrom(unspecified, address.Port())
	case host == netip.IPv6Loopback():
		return netip.AddrPortFrom(localhost, address.Port())
	default:
		return netip.AddrPortFrom(cmp.Or(n.machines[host], host), address.Port())
	}
}

// Dial opens a socket with a peer.
func (p *incarnation) Dial(ctx context.Context, isUDP bool, remote netip.AddrPort) (any, error) {
	r := p.run
	r.mu.Lock()
	defer r.mu.Unlock()

	s := p.newSocket(isUDP)
	s.remote = r.canonical(remote, localhost)
	if isUDP {
		// This sends nothing. It is also the usual way to find the machine's own address.
		s.local = netip.AddrPortFrom(p.sourceAddress(s.remote.Addr()), 0)
		return s, r.bind(s)
	}

	s.stack = debug.Stack()
	s.number = r.open(s, "connect", s.remote)
	defer context.AfterFunc(ctx, s.wake)()
	for !s.isConnected && s.pendingErr == nil && ctx.Err() == nil {
		s.changed.Wait()
	}
	if s.isConnected && ctx.Err() == nil {
		return s, nil
	}

	s.close()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return nil, s.pendingErr
}

// Listen opens a socket that receives connections or datagrams.
func (p *incarnation) Listen(isUDP bool, local netip.AddrPort) (any, error) {
	p.run.mu.Lock()
	defer p.run.mu.Unlock()

	s := p.newSocket(isUDP)
	s.local = p.run.canonical(local, anyHost)
	if host := s.local.Addr(); host != anyHost && !host.IsLoopback() && host != p.agent.Host {
		return nil, syscall.EADDRNOTAVAIL
	}
	return s, p.run.bind(s)
}

// LookupHost takes the place of /etc/hosts. It returns nil for a name that the resolver must look up at the agent.
func (p *incarnation) LookupHost(name string) []string {
	address, isConsuls := p.run.lookUp(normalize(name))
	if address.IsValid() {
		return []string{address.String()}
	}
	if !isConsuls {
		p.reject(fmt.Sprintf("looked up the host %q", name), fmt.Sprintf(
			`Declare it with Hosts: map[string]string{%q: "localhost"}, or with an agent's name in place of localhost.`, name))
	}
	return nil
}

func (r *run) lookUp(name string) (_ netip.Addr, isConsuls bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	target := name
	for declared, value := range r.config.Hosts {
		if normalize(declared) == name {
			target = value
		}
	}
	if target == "localhost" {
		return localhost, false
	}
	if agent := r.agent(target); agent != nil {
		return agent.Host, false
	}

	address, _ := netip.ParseAddr(target)
	return address, slices.ContainsFunc(r.description.DNSDomains, func(domain string) bool {
		return strings.HasSuffix(name, "."+normalize(domain))
	})
}

func normalize(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }
