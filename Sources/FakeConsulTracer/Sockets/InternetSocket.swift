// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// A TCP or UDP socket of a program. Its addresses are those that the program sees.
class InternetSocket: Channel {
    struct Option: Hashable {
        let level: Int32
        let name: Int32

        private static let simulated: [Int32: [Int32]] = [
            SOL_SOCKET: [SO_REUSEADDR, SO_REUSEPORT, SO_KEEPALIVE, SO_RCVTIMEO, SO_SNDTIMEO, SO_TIMESTAMP],
            SOL_TCP: [TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT, TCP_USER_TIMEOUT, TCP_SYNCNT],
            SOL_IP: [IP_FREEBIND, IP_PKTINFO, IP_RECVTTL, IP_RECVTOS],
            SOL_IPV6: [IPV6_RECVPKTINFO, IPV6_RECVHOPLIMIT, IPV6_RECVTCLASS],
        ]
        /// These are only stored. They tune packets and buffers, which the simulated network doesn't have.
        private static let harmless: [Int32: [Int32]] = [
            SOL_SOCKET: [
                SO_SNDBUF, SO_RCVBUF, SO_SNDBUFFORCE, SO_RCVBUFFORCE, SO_BROADCAST, SO_LINGER, SO_OOBINLINE,
                SO_PRIORITY,
                SO_DEBUG, SO_DONTROUTE, SO_MARK, SO_BINDTODEVICE, SO_RCVLOWAT,
            ],
            SOL_TCP: [
                TCP_NODELAY, TCP_CORK, TCP_QUICKACK, TCP_MAXSEG, TCP_DEFER_ACCEPT, TCP_FASTOPEN, TCP_CONGESTION,
                TCP_LINGER2, TCP_WINDOW_CLAMP, TCP_NOTSENT_LOWAT, TCP_FASTOPEN_CONNECT,
            ],
            SOL_IP: [
                IP_TOS, IP_TTL, IP_RECVERR, IP_MTU_DISCOVER, IP_BIND_ADDRESS_NO_PORT,
                IP_MULTICAST_IF, IP_MULTICAST_TTL, IP_MULTICAST_LOOP, IP_MULTICAST_ALL, IP_ADD_MEMBERSHIP,
                IP_DROP_MEMBERSHIP,
            ],
            SOL_IPV6: [
                IPV6_V6ONLY, IPV6_TCLASS, IPV6_UNICAST_HOPS, IPV6_RECVERR,
                IPV6_MTU_DISCOVER, IPV6_MULTICAST_IF, IPV6_MULTICAST_HOPS, IPV6_MULTICAST_LOOP, IPV6_JOIN_GROUP,
                IPV6_LEAVE_GROUP, ipv6MulticastAll, IPV6_DONTFRAG,
            ],
        ]
        private static let ipv6MulticastAll: Int32 = 29

        var isSupported: Bool { [Self.simulated, Self.harmless].contains { $0[level]?.contains(name) == true } }
    }

    let family: Int32
    var local: VirtualAddress?
    var peer: VirtualAddress?
    var options: [Option: [UInt8]] = [:]
    /// The error that the next call gets.
    var error: Int32?
    /// Its ID among the listeners of the simulated network.
    var listenerID: Int?

    init(family: Int32, of program: TracedProgram) {
        self.family = family
        super.init(of: program)
    }

    var agent: Int { program.launch.agent }
    var network: ProgramNetwork { tracer.network }
    var anyAddress: VirtualAddress { VirtualAddress(host: family == AF_INET ? VirtualAddress.anyHost : "::", port: 0) }

    /// The address at which it receives in the simulated network, which has one address per machine, and localhost.
    var simulatedAddress: VirtualAddress {
        let isLocal = local?.host == VirtualAddress.localhost || local?.host == "::1"
        return VirtualAddress(host: isLocal ? VirtualAddress.localhost : VirtualAddress.anyHost, port: local?.port ?? 0)
    }

    func option(_ level: some BinaryInteger, _ name: Int32) -> Int? {
        guard let bytes = options[Option(level: Int32(level), name: name)], bytes.count >= 4 else { return nil }
        return Int(bytes.withUnsafeBytes { $0.loadUnaligned(as: Int32.self) })
    }

    func bind(to address: VirtualAddress) throws {
        guard local == nil else { throw SystemError(EINVAL) }
        guard address.host == anyAddress.host || option(SOL_IP, IP_FREEBIND) == 1 || network.canBind(address, at: agent)
        else {
            throw SystemError(EADDRNOTAVAIL)
        }

        let port = address.port == 0 ? try network.freePort(for: self) : address.port
        let reusePort = option(SOL_SOCKET, SO_REUSEPORT) ?? 0
        let reuseAddress = option(SOL_SOCKET, SO_REUSEADDR) ?? 0
        let sharesPort = reusePort != 0 || !isStream && reuseAddress != 0
        let isTaken =
            address.port != 0
            && network.sockets(at: port, beside: self).contains { other in
                other.listenerID != nil && other.family == family
                    && (address.host == anyAddress.host || [address.host, anyAddress.host].contains(other.local?.host))
            }
        guard !isTaken || sharesPort, port != network.simulated.agentPort else { throw SystemError(EADDRINUSE) }

        local = VirtualAddress(host: address.host, port: port)
    }

    func bindIfNeeded() throws {
        if local == nil {
            try bind(to: anyAddress)
        }
    }

    /// Sets the peer, and the local address that the kernel would choose for it.
    func connect(to address: VirtualAddress) throws {
        try bindIfNeeded()
        peer = address
        if let bound = local, bound.host == anyAddress.host {
            let isLocal = address.host == VirtualAddress.localhost || address.host == "::1"
            local = VirtualAddress(
                host: isLocal ? address.host : network.simulated.machine(of: agent).address,
                port: bound.port
            )
        }
    }

    /// Returns an address as a `sockaddr` of this socket's family.
    func encode(_ address: VirtualAddress) -> [UInt8] {
        let isV6 = address.host.contains(":")
        let inOtherFamily = isV6 ? VirtualAddress.localhost : "::ffff:" + address.host
        let host = isV6 == (family == AF_INET6) ? address.host : inOtherFamily
        return SocketAddress(ip: host, port: UInt16(address.port))?.bytes ?? []
    }

    override func close() {
        listenerID.take().map(network.simulated.removeListener)
        super.close()
    }
}

/// A UDP socket. The tracer takes datagrams from the program's memory, because the channel has no addresses.
final class DatagramSocket: InternetSocket {
    private var simulated: VirtualDatagramSocket?
    /// The sender of each unread message; nil if the message stands for an ICMP error.
    var senders: [VirtualAddress?] = []
    /// The address that the program has used for each destination, from which it expects the response.
    private var aliases: [VirtualAddress: VirtualAddress] = [:]

    private static let maxUnread = 1_000

    override func bind(to address: VirtualAddress) throws {
        try super.bind(to: address)

        let id = network.nextListenerID()
        listenerID = id
        simulated = .init(id: id, at: simulatedAddress, of: program.owner, on: network.simulated) { [weak self] event in
            self?.program.whenRunning { self?.handle(event) }
        }
    }

    func send(_ bytes: [UInt8], to address: VirtualAddress?) throws {
        guard let address = address ?? peer else { throw SystemError(EDESTADDRREQ) }
        try bindIfNeeded()

        let destination = network.destination(for: address)
        aliases[destination] = destination == address ? nil : address
        let isForAgent = network.simulated.isAgentDNS(destination, for: program.owner)
        if isForAgent, let host = network.simulated.outsideHost(in: bytes) {
            tracer.recordMissingServer(ProgramNetwork.gap(forServer: host))
        } else if !network.simulated.isInside(destination, isUDP: true) {
            tracer.recordNote("the datagrams to \(address.text) were lost, because that is outside the simulation")
        }
        simulated?.send(bytes, to: destination)
    }

    /// Returns the control messages that its options ask for, each with its `cmsghdr`, for a datagram from a sender.
    func controlMessages(for sender: VirtualAddress, on kernel: Kernel) -> [[UInt8]] {
        // A datagram from localhost was sent to localhost, and any other to the machine's address.
        let isLocal = sender.host == VirtualAddress.localhost
        let host = isLocal ? sender.host : network.simulated.machine(of: agent).address
        let index = [UInt8](contentOf: (isLocal ? nil : kernel.interface?.index) ?? NetworkInterface.loopbackIndex)
        let v4 = IPAddress(host)?.bytes.suffix(4).map { $0 } ?? []
        let v6 = [UInt8](repeating: 0, count: 10) + [0xff, 0xff] + v4
        let hops = [UInt8](contentOf: Int32(64))
        let now = timespec(kernel.clock.wallTime)

        let all: [(level: Int32, option: Int32, type: Int32, data: [UInt8])] = [
            (SOL_SOCKET, SO_TIMESTAMP, SO_TIMESTAMP, [UInt8](contentOf: (now.tv_sec, now.tv_nsec / 1_000))),
            (SOL_IP, IP_PKTINFO, IP_PKTINFO, index + v4 + v4),
            (SOL_IP, IP_RECVTTL, IP_TTL, hops),
            (SOL_IP, IP_RECVTOS, IP_TOS, [0]),
            (SOL_IPV6, IPV6_RECVPKTINFO, IPV6_PKTINFO, v6 + index),
            (SOL_IPV6, IPV6_RECVHOPLIMIT, IPV6_HOPLIMIT, hops),
            (SOL_IPV6, IPV6_RECVTCLASS, IPV6_TCLASS, [0, 0, 0, 0]),
        ]
        return all.filter { (option($0.level, $0.option) ?? 0) != 0 }.map { level, _, type, data in
            [UInt8](contentOf: (MemoryLayout<cmsghdr>.size + data.count, level, type)) + data
        }
    }

    private func handle(_ event: VirtualDatagramSocket.Event) {
        guard senders.count < Self.maxUnread else { return }

        if case .datagram(let bytes, let sender) = event {
            senders.append(aliases[sender] ?? sender)
            deliver(bytes)
        } else if peer != nil {
            senders.append(nil)
            deliver([0])
        }
    }

    override func close() {
        simulated.take()?.close()
        super.close()
    }
}
#endif
