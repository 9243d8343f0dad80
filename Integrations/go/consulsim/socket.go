// SPDX-License-Identifier: MIT

package consulsim

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	maxDatagramBytes = 65_507
	// maxUnsentBytes keeps a step well below the protocol's limit for a line.
	maxUnsentBytes = 8 << 20
)

type datagram struct {
	sender netip.AddrPort
	data   []byte
}

// A socket is a TCP connection, a listener or a UDP socket. The edited package net calls its exported methods, which
// return the errors of a real one. The run's mutex guards it.
type socket struct {
	owner   *incarnation
	run     *run
	isUDP   bool
	changed *sync.Cond

	number                      int
	privateNumber               int // of a listener at its machine's private address, or 0
	local, remote               netip.AddrPort
	isConnected, isClosed       bool
	hasSent                     bool
	readDeadline, writeDeadline time.Time
	stack                       []byte // of the call that has opened the connection

	input     []byte
	datagrams []datagram
	backlog   []*socket
	// The next call reports pendingErr. Afterwards, reads get inputErr, and writes get outputErr.
	pendingErr, inputErr, outputErr error
}

func (p *incarnation) newSocket(isUDP bool) *socket {
	return &socket{owner: p, run: p.run, isUDP: isUDP, changed: sync.NewCond(&p.run.mu)}
}

// serves returns true if the listener could receive what is sent to the address.
func (s *socket) serves(address netip.AddrPort) bool {
	return address == s.local || address == netip.AddrPortFrom(localhost, s.local.Port())
}

// fail breaks the connection. As on Linux, a read still gets the data and the EOF that have arrived before.
func (s *socket) fail(errno syscall.Errno, timedOut bool) {
	if timedOut {
		errno = syscall.ETIMEDOUT
	}
	if s.inputErr == nil {
		s.pendingErr = errno
	}
	s.inputErr, s.outputErr = io.EOF, syscall.EPIPE
}

func (s *socket) takePendingErr() error {
	err := s.pendingErr
	s.pendingErr = nil
	return err
}

func (s *socket) act(a action) {
	a.Socket = s.number
	s.run.actions = append(s.run.actions, a)
}

func (s *socket) wake() {
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	s.changed.Broadcast()
}

func (s *socket) usable(deadline time.Time) error {
	if s.isClosed {
		return net.ErrClosed
	}
	if !deadline.IsZero() && !time.Now().Before(deadline) {
		return os.ErrDeadlineExceeded
	}
	return nil
}

// awaitInput returns nil once there are bytes, a datagram or a connection.
func (s *socket) awaitInput() error {
	for {
		if err := s.usable(s.readDeadline); err != nil {
			return err
		}
		if len(s.input)+len(s.datagrams)+len(s.backlog) > 0 {
			return nil
		}
		if err := cmp.Or(s.takePendingErr(), s.inputErr); err != nil {
			return err
		}

		if s.readDeadline.IsZero() {
			s.changed.Wait()
		} else {
			timer := time.AfterFunc(time.Until(s.readDeadline), s.wake)
			s.changed.Wait()
			timer.Stop()
		}
	}
}

func (s *socket) Addrs() (local, remote netip.AddrPort) {
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	return s.local, s.remote
}

func (s *socket) Accept() (any, error) {
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	if err := s.awaitInput(); err != nil {
		return nil, err
	}

	first := s.backlog[0]
	s.backlog = s.backlog[1:]
	return first, nil
}

func (s *socket) Receive(p []byte) (int, netip.AddrPort, error) {
	if err := s.checkReader(); err != nil {
		return 0, netip.AddrPort{}, err
	}

	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	if len(p) == 0 && !s.isUDP && !s.isClosed {
		return 0, s.remote, nil
	}
	if err := s.awaitInput(); err != nil {
		return 0, netip.AddrPort{}, err
	}

	if s.isUDP {
		first := s.datagrams[0]
		s.datagrams = s.datagrams[1:]
		return copy(p, first.data), first.sender, nil
	}
	n := copy(p, s.input)
	s.input = s.input[n:]
	return n, s.remote, nil
}

// checkReader fails the run if a process reads from another one's connection, whose packets take the other's links.
// Writes are allowed, because a global pool may close any TLS connection, and a global sink may send any metrics.
func (s *socket) checkReader() error {
	reader := caller()
	if reader == nil || reader == s.owner || reader.Name == "" || s.owner.Name == "" {
		return nil
	}

	action := fmt.Sprintf("used a connection of %v in %v", s.owner, reader)
	if reader.Process == s.owner.Process {
		action = fmt.Sprintf("used a connection of %v from before its restart", reader)
	}
	return reader.reject(action, sharedGlobals+" Create the client in the process.")
}

// Send never blocks, because the simulated network has no flow control. Without an address, it sends to the peer.
func (s *socket) Send(p []byte, to netip.AddrPort) (int, error) {
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	if err := s.usable(s.writeDeadline); err != nil {
		return 0, err
	}
	if err := cmp.Or(s.takePendingErr(), s.outputErr); err != nil {
		return 0, err
	}

	if s.isUDP {
		return s.sendDatagram(p, cmp.Or(to, s.remote))
	}
	if !s.hasSent && s.startsTLSWithAgent(p) {
		found := escape{action: fmt.Sprintf("started a TLS handshake with the agent at %v", s.remote), advice: avoidTLS, stack: s.stack}
		s.run.outcome.Failure = cmp.Or(s.run.outcome.Failure, found.failure())
	}

	s.hasSent = true
	for chunk := range slices.Chunk(p, maxUnsentBytes) {
		s.act(action{Action: "send", Data: slices.Clone(chunk)})
		if s.run.unsentBytes += len(chunk); s.run.unsentBytes >= maxUnsentBytes {
			s.run.catchUp()
			s.run.step(s.run.simulated)
		}
	}
	return len(p), nil
}

func (s *socket) sendDatagram(p []byte, to netip.AddrPort) (int, error) {
	if !to.IsValid() {
		return 0, syscall.EDESTADDRREQ
	}
	if len(p) > maxDatagramBytes {
		return 0, syscall.EMSGSIZE
	}

	to = s.run.canonical(to, localhost)
	if s.run.datagramStacks[to] == nil {
		s.run.datagramStacks[to] = debug.Stack()
	}
	s.act(action{Action: "send_to", Data: append([]byte{}, p...)}.at(to))
	return len(p), nil
}

func (s *socket) Shutdown(how int) error {
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	switch {
	case s.isClosed:
		return net.ErrClosed
	case how == syscall.SHUT_RD:
		s.inputErr = io.EOF
		s.changed.Broadcast()
	case s.outputErr == nil:
		s.outputErr = syscall.EPIPE
		s.act(action{Action: "shutdown"})
	}
	return nil
}

func (s *socket) Close() error {
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	s.close()
	return nil
}

func (s *socket) close() {
	if s.isClosed {
		return
	}

	s.isClosed = true
	s.act(action{Action: "close"})
	delete(s.run.sockets, s.number)
	if s.privateNumber != 0 {
		s.run.actions = append(s.run.actions, action{Action: "close", Socket: s.privateNumber})
		delete(s.run.sockets, s.privateNumber)
	}
	s.run.listeners = slices.DeleteFunc(s.run.listeners, func(other *socket) bool { return other == s })
	for _, unaccepted := range s.backlog {
		unaccepted.close()
	}
	s.changed.Broadcast()
}

func (s *socket) SetReadDeadline(t time.Time) error { return s.setDeadline(&s.readDeadline, t) }

func (s *socket) SetWriteDeadline(t time.Time) error { return s.setDeadline(&s.writeDeadline, t) }

func (s *socket) setDeadline(deadline *time.Time, t time.Time) error {
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	if s.isClosed {
		return net.ErrClosed
	}

	*deadline = t
	s.changed.Broadcast()
	return nil
}

// SetKeepAlive applies Go's defaults to the fields that are zero, and Linux's to those that are negative.
func (s *socket) SetKeepAlive(config net.KeepAliveConfig) {
	s.run.mu.Lock()
	defer s.run.mu.Unlock()
	if s.isClosed {
		return
	}
	if !config.Enable {
		s.act(action{Action: "keep_alive"})
		return
	}

	settings := map[string]int{}
	for name, d := range map[string]time.Duration{"idle": config.Idle, "interval": config.Interval} {
		if d >= 0 {
			settings[name] = int(min((cmp.Or(d, 15*time.Second)-1)/time.Second+1, 32_767))
		}
	}
	if config.Count >= 0 {
		settings["count"] = min(cmp.Or(config.Count, 9), 127)
	}
	s.act(action{Action: "keep_alive", KeepAlive: settings})
}
