// SPDX-License-Identifier: MIT

package consulsim

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"time"
)

// This file is the client of the lockstep protocol, which docs/reference/lockstep.md describes.

const protocolVersion = 2

type object = map[string]any

type runDescription struct {
	Seed         string
	Start        time.Time
	Final        bool
	Token        string
	DefaultAgent string   `json:"default_agent"`
	DNSDomains   []string `json:"dns_domains"`
	Agents       []*agentDescription
}

type agentDescription struct {
	Name, Node, Datacenter string
	Server                 bool
	Host                   netip.Addr
	Port                   uint16
	DNSPort                uint16 `json:"dns_port"`
}

// A proceeding is the response to begin, next and end. If it has neither a run nor a result, no run can start yet.
type proceeding struct {
	Progress string
	Trace    string
	Rule     string
	Found    []string
	Run      *runDescription
	Result   *result
}

type stepRequest struct {
	Op      string        `json:"op"`
	Until   time.Duration `json:"until"`
	Actions []action      `json:"actions,omitempty"`
}

type stepResponse struct {
	Stop      bool
	Now       time.Duration
	NextEvent time.Duration `json:"next_event"`
	Events    []event
}

type action struct {
	Action    string         `json:"action"`
	Socket    int            `json:"socket"`
	Host      string         `json:"host,omitempty"`
	Port      *uint16        `json:"port,omitempty"`
	Process   string         `json:"process,omitempty"`
	Data      []byte         `json:"data,omitzero"`
	KeepAlive map[string]int `json:"keep_alive,omitzero"`
}

func (a action) at(address netip.AddrPort) action {
	port := address.Port()
	a.Host, a.Port = address.Addr().String(), &port
	return a
}

type event struct {
	Event                      string
	Socket, Connection         int
	Host, Name, State, Message string
	Port                       uint16
	Data                       []byte
	Outside                    bool
	TimedOut                   bool `json:"timed_out"`
}

func (e event) address() netip.AddrPort {
	host, _ := netip.ParseAddr(e.Host) // Most events have no address.
	return netip.AddrPortFrom(host, e.Port)
}

// An ending holds the fields of the operation end.
type ending struct {
	Op         string          `json:"op"`
	Failure    *failure        `json:"failure,omitempty"`
	Gaps       []string        `json:"gaps,omitempty"`
	Invariants []invariantName `json:"invariants,omitempty"`
	Sometimes  []string        `json:"sometimes,omitempty"`
	Reached    []string        `json:"reached,omitempty"`
}

type invariantName struct {
	Name  string        `json:"name"`
	Since time.Duration `json:"since"`
}

type failure struct {
	Message string `json:"message"`
	// Identity is equal for runs that fail in the same way.
	Identity string `json:"identity"`
}

// A rejection is the simulator's response to an invalid operation.
type rejection string

func (r rejection) Error() string { return string(r) }

// A connection serves one run at a time. Its socket is blocking, so no goroutine of a run can proceed during a call.
type connection struct {
	socket *os.File
	reader *bufio.Reader
}

func newConnection(socket *os.File) *connection {
	return &connection{socket, bufio.NewReaderSize(socket, 1<<16)}
}

// call performs an operation, and decodes the response unless that is nil.
func (c *connection) call(request, response any) error {
	if err := json.NewEncoder(c.socket).Encode(request); err != nil {
		return fmt.Errorf("the simulator is unreachable: %w", err)
	}
	line, err := c.reader.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("the simulator did not respond: %w", err)
	}

	if bytes.HasPrefix(line, []byte(`{"error":`)) {
		var rejected struct{ Error rejection }
		if err := json.Unmarshal(line, &rejected); err != nil {
			return err
		}
		return rejected.Error
	}
	if response == nil {
		return nil
	}
	return json.Unmarshal(line, response)
}

// resynchronize discards what a process has left behind that died in the middle of an operation.
func (c *connection) resynchronize() error {
	if _, err := c.socket.WriteString("\n" + `{"op":"resynchronize"}` + "\n"); err != nil {
		return err
	}
	for {
		// The error quotes the unknown operation.
		if line, err := c.reader.ReadBytes('\n'); err != nil || bytes.Contains(line, []byte("resynchronize")) {
			return err
		}
	}
}
