// SPDX-License-Identifier: MIT

package net

import (
	"context"
	"internal/poll"
	"net/netip"
	"os"
	"runtime"
	"syscall"
	"time"
)

// simDNSConfig is a resolv.conf that names only the local agent.
var simDNSConfig = &dnsConfig{servers: []string{"127.0.0.1:53"}, ndots: 1, timeout: 5 * time.Second, attempts: 2}

type simHooks interface {
	Key() string
	InterfaceAddress() netip.Addr
	LookupHost(name string) []string
	Dial(ctx context.Context, isUDP bool, remote netip.AddrPort) (any, error)
	Listen(isUDP bool, local netip.AddrPort) (any, error)
}

// A simSocket is the driver's stand-in for the kernel. Its errors are those of poll.FD.
type simSocket interface {
	Addrs() (local, remote netip.AddrPort)
	Accept() (any, error)
	Receive(p []byte) (int, netip.AddrPort, error)
	Send(p []byte, to netip.AddrPort) (int, error)
	Shutdown(how int) error
	Close() error
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
	SetKeepAlive(KeepAliveConfig)
}

func simIsRunning() bool { return runtime.SimOwner() != nil }

func simProcess() simHooks {
	p, _ := runtime.SimOwner().(simHooks)
	return p
}

// simProcessKey returns a text that identifies the calling process, or "" outside a simulation.
func simProcessKey() string {
	if p := simProcess(); p != nil {
		return p.Key()
	}
	return ""
}

// simReject fails the run, if there is one, because the caller is about to use a real socket.
func simReject(network string) error {
	if owner, ok := runtime.SimOwner().(interface{ RejectSocket(string) error }); ok {
		return owner.RejectSocket(network)
	}
	return nil
}

// simInterfaces returns all interfaces, of which the caller picks the one with the index.
func simInterfaces(index int) ([]Interface, error) {
	p := simProcess()
	if p == nil {
		return interfaceTable(index)
	}

	mac := append(HardwareAddr{2, 0}, p.InterfaceAddress().AsSlice()[:4]...)
	return []Interface{
		{Index: 1, MTU: 65536, Name: "lo", Flags: FlagUp | FlagRunning | FlagLoopback},
		{Index: 2, MTU: 1500, Name: "eth0", Flags: FlagUp | FlagRunning | FlagBroadcast | FlagMulticast, HardwareAddr: mac},
	}, nil
}

// simInterfaceAddrs returns the addresses of one interface, or with nil, those of all.
func simInterfaceAddrs(ifi *Interface) (addrs []Addr, _ error) {
	p := simProcess()
	if p == nil {
		return interfaceAddrTable(ifi)
	}

	for i, address := range []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), p.InterfaceAddress()} {
		if ifi == nil || ifi.Index == i+1 {
			addrs = append(addrs, &IPNet{IP: ParseIP(address.String()), Mask: CIDRMask(8, address.BitLen())})
		}
	}
	return addrs, nil
}

// simLookupAddr takes the place of /etc/hosts. The resolver asks the agent about other addresses.
func simLookupAddr(address string) []string {
	if address == "127.0.0.1" || address == "::1" {
		return []string{"localhost"}
	}
	return nil
}

func simOpen(ctx context.Context, network string, laddr, raddr sockaddr) (*netFD, error) {
	address := raddr
	if raddr == nil {
		address = laddr
	}
	p := simProcess()
	withPort, ok := address.(interface{ AddrPort() netip.AddrPort })
	if p == nil || !ok {
		return nil, simReject(network)
	}

	_, isUDP := address.(*UDPAddr)
	if raddr == nil {
		socket, err := p.Listen(isUDP, withPort.AddrPort())
		if err != nil {
			return nil, os.NewSyscallError("bind", err)
		}
		return simNewFD(socket.(simSocket), network, isUDP)
	}

	socket, err := p.Dial(ctx, isUDP, withPort.AddrPort())
	if err != nil {
		return nil, wrapSyscallError("connect", mapErr(err))
	}
	return simNewFD(socket.(simSocket), network, isUDP)
}

func (fd *netFD) simAccept() (*netFD, error) {
	socket, err := fd.sim.Accept()
	if err != nil {
		return nil, wrapSyscallError("accept", err)
	}
	return simNewFD(socket.(simSocket), fd.net, false)
}

// simNewFD pairs a simulated socket with a real one, which accepts socket options. That is an unconnected TCP socket,
// so nothing can be sent through it.
func simNewFD(socket simSocket, network string, isUDP bool) (*netFD, error) {
	descriptor, err := sysSocket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		socket.Close()
		return nil, err
	}

	fd := &netFD{pfd: poll.FD{Sysfd: descriptor}, sim: socket, family: syscall.AF_INET, net: network}
	address := func(a netip.AddrPort) Addr { return TCPAddrFromAddrPort(a) }
	fd.sotype = syscall.SOCK_STREAM
	if isUDP {
		address = func(a netip.AddrPort) Addr { return UDPAddrFromAddrPort(a) }
		fd.sotype = syscall.SOCK_DGRAM
	}

	local, remote := socket.Addrs()
	fd.laddr = address(local)
	if remote.IsValid() {
		fd.raddr, fd.isConnected = address(remote), true
	}
	return fd, nil
}

// A simIO takes the place of a poll.FD. It passes each call to the simulated socket if there is one.
type simIO struct {
	*poll.FD
	socket simSocket
}

func (fd *netFD) simIO() simIO { return simIO{&fd.pfd, fd.sim} }

func (f simIO) Read(p []byte) (int, error) {
	if f.socket == nil {
		return f.FD.Read(p)
	}
	n, _, err := f.socket.Receive(p)
	return n, err
}

func (f simIO) ReadFromInet4(p []byte, from *syscall.SockaddrInet4) (int, error) {
	if f.socket == nil {
		return f.FD.ReadFromInet4(p, from)
	}
	n, sender, err := f.socket.Receive(p)
	if sender.Addr().Is4() {
		from.Addr, from.Port = sender.Addr().As4(), int(sender.Port())
	}
	return n, err
}

func (f simIO) ReadMsgInet4(p, oob []byte, flags int, from *syscall.SockaddrInet4) (int, int, int, error) {
	if f.socket == nil {
		return f.FD.ReadMsgInet4(p, oob, flags, from)
	}
	n, err := f.ReadFromInet4(p, from)
	return n, 0, 0, err
}

func (f simIO) Write(p []byte) (int, error) {
	if f.socket != nil {
		return f.socket.Send(p, netip.AddrPort{})
	}
	if err := simReject(""); err != nil {
		return 0, err
	}
	return f.FD.Write(p)
}

func (f simIO) Writev(buffers *[][]byte) (int64, error) {
	if !simIsRunning() && f.socket == nil {
		return f.FD.Writev(buffers)
	}

	var joined []byte
	for _, buffer := range *buffers {
		joined = append(joined, buffer...)
	}
	n, err := f.Write(joined)
	(*Buffers)(buffers).consume(int64(n))
	return int64(n), err
}

func (f simIO) WriteToInet4(p []byte, to *syscall.SockaddrInet4) (int, error) {
	if f.socket != nil {
		return f.socket.Send(p, netip.AddrPortFrom(netip.AddrFrom4(to.Addr), uint16(to.Port)))
	}
	if err := simReject(""); err != nil {
		return 0, err
	}
	return f.FD.WriteToInet4(p, to)
}

func (f simIO) WriteMsgInet4(p, oob []byte, to *syscall.SockaddrInet4) (int, int, error) {
	if !simIsRunning() && f.socket == nil {
		return f.FD.WriteMsgInet4(p, oob, to)
	}
	if to == nil {
		n, err := f.Write(p)
		return n, 0, err
	}
	n, err := f.WriteToInet4(p, to)
	return n, 0, err
}

func (f simIO) WriteMsg(p, oob []byte, to syscall.Sockaddr) (int, int, error) {
	if !simIsRunning() && f.socket == nil {
		return f.FD.WriteMsg(p, oob, to)
	}
	inet4, _ := to.(*syscall.SockaddrInet4)
	return f.WriteMsgInet4(p, oob, inet4)
}

func (f simIO) Shutdown(how int) error {
	if f.socket == nil {
		return f.FD.Shutdown(how)
	}
	return f.socket.Shutdown(how)
}

func (f simIO) Close() error {
	if f.socket != nil {
		f.socket.Close()
	}
	return f.FD.Close()
}

func (f simIO) SetDeadline(t time.Time) error {
	if f.socket == nil {
		return f.FD.SetDeadline(t)
	}
	f.socket.SetReadDeadline(t)
	return f.socket.SetWriteDeadline(t)
}

func (f simIO) SetReadDeadline(t time.Time) error {
	if f.socket == nil {
		return f.FD.SetReadDeadline(t)
	}
	return f.socket.SetReadDeadline(t)
}

func (f simIO) SetWriteDeadline(t time.Time) error {
	if f.socket == nil {
		return f.FD.SetWriteDeadline(t)
	}
	return f.socket.SetWriteDeadline(t)
}
