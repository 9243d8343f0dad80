// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The system calls that open and configure sockets. No program ever gets a real Internet socket.
extension Tracee {
    /// The services that the C library asks for names, and can do without.
    private static let systemServices = [
        "/run/nscd/", "/run/systemd/", "/run/dbus/", "/run/avahi-daemon/", "/lib/sss/",
    ]

    func address(at pointer: Int, length: Int32) throws -> VirtualAddress {
        let address = SocketAddress(bytes: try bytes(Int(length), at: pointer))
        guard address.isIP else { throw SystemError(EAFNOSUPPORT) }
        return VirtualAddress(host: address.host, port: Int(address.port))
    }

    /// Returns the path or the abstract name in the arguments of `bind` or `connect`; nil for another kind of address.
    private func unixPath() throws -> String? {
        let (pointer, size) = (self[1], int(2))
        let address = try bytes(Int(size), at: pointer)
        guard SocketAddress(bytes: address).family == AF_UNIX else { return nil }
        return String(decoding: address.dropFirst(2).drop { $0 == 0 }.prefix { $0 != 0 }, as: UTF8.self)
    }

    /// Fills a buffer, and replaces its capacity with the length of the value, as `getsockname` does.
    func write(_ value: [UInt8], to buffer: Int, lengthAt length: Int, capacity: UInt32? = nil) throws {
        guard buffer != 0 else { return }

        try write(bytes: Array(value.prefix(Int(capacity ?? read(UInt32.self, at: length)))), to: buffer)
        try write(UInt32(value.count), to: length)
    }

    func createSocket() throws -> SystemCall.Action {
        let (type, transport) = (int(1), int(2))
        let family = int(0)
        if family == AF_NETLINK {
            tracer.machines.updateNetwork(of: program.machine, at: program.launch.agent)
        }
        guard ![AF_UNIX, AF_NETLINK, AF_ALG].contains(family) else { return .proceed }
        guard family == AF_INET || family == AF_INET6 else {
            throw family == AF_PACKET ? deny("a packet socket", with: EAFNOSUPPORT) : SystemError(EAFNOSUPPORT)
        }

        let flags = type & (O_NONBLOCK | O_CLOEXEC)
        let socket: InternetSocket
        switch (__socket_type(UInt32(bitPattern: type ^ flags)), Int(transport)) {
        case (SOCK_STREAM, 0), (SOCK_STREAM, IPPROTO_TCP):
            socket = StreamSocket(family: family, of: program)
        case (SOCK_DGRAM, 0), (SOCK_DGRAM, IPPROTO_UDP):
            socket = DatagramSocket(family: family, of: program)
        case (SOCK_RAW, _), (SOCK_DGRAM, IPPROTO_ICMP), (SOCK_DGRAM, IPPROTO_ICMPV6):
            throw deny("a raw or ICMP socket", with: EPERM)
        default:
            // Runtimes try Multipath TCP and SCTP.
            throw SystemError(EPROTONOSUPPORT)
        }
        return .result(try tracer.channels.open(socket, in: self, flags: flags))
    }

    func bindSocket() throws -> SystemCall.Action {
        let (pointer, length) = (self[1], int(2))
        guard let socket = channel as? InternetSocket else { return try bindUnixSocket() }

        try socket.bind(to: address(at: pointer, length: length))
        return .result(0)
    }

    /// A name that is not abstract becomes a file.
    private func bindUnixSocket() throws -> SystemCall.Action {
        let address = try bytes(Int(int(2)), at: self[1])
        let path = Array(address.dropFirst(2).prefix { $0 != 0 })
        guard SocketAddress(bytes: address).family == AF_UNIX, !path.isEmpty else { return .proceed }

        do {
            try requirePermission(to: .create, path, from: AT_FDCWD, followsLink: false)
        } catch {
            throw error.code == EEXIST ? SystemError(EADDRINUSE) : error
        }
        return .proceed
    }

    func listenOnSocket() throws -> SystemCall.Action {
        guard let socket = channel as? StreamSocket else { return .proceed }

        tracer.recordListening(of: program)
        guard tracer.testbed.now >= program.listensAt else { return .restart(at: program.listensAt) }

        try socket.listen()
        return .result(0)
    }

    func acceptConnection(flags: Int32) throws -> SystemCall.Action {
        let (buffer, length) = (self[1], self[2])
        guard let file = file(descriptor) else { return .proceed }

        var call = socketCall(on: file.st_ino, timeout: SO_RCVTIMEO)
        guard let listener = tracer.channels[file] as? StreamSocket else { return .observe(call) }
        guard listener.state == .listening else { throw SystemError(EINVAL) }

        call.number = SYS_read
        call.arguments = [1: process.scratch + TracedProcess.scratchSize - 1, 2: 1]
        call.finish = { [self] result in
            guard result >= 0 else { return result }
            guard result > 0, !listener.backlog.isEmpty else { throw SystemError(EINVAL) }

            let socket = listener.backlog.removeFirst()
            do {
                try write(socket.encode(socket.peer ?? socket.anyAddress), to: buffer, lengthAt: length)
                let descriptor = try tracer.channels.open(socket, in: self, flags: flags)
                tracer.channels.timeouts[socket.inode] = tracer.channels.timeouts[listener.inode]
                return descriptor
            } catch {
                socket.close()
                throw error
            }
        }
        return .observe(call)
    }

    func getSocketName(ofPeer: Bool) throws -> SystemCall.Action {
        let (buffer, length) = (self[1], self[2])
        guard let socket = channel as? InternetSocket else { return .proceed }

        let state = (socket as? StreamSocket)?.state ?? .connected
        let peer = state == .connected ? socket.peer : nil
        guard let address = ofPeer ? peer : socket.local ?? socket.anyAddress else { throw SystemError(ENOTCONN) }

        try write(socket.encode(address), to: buffer, lengthAt: length)
        return .result(0)
    }

    /// Asks a real socket about the network interfaces, because a Unix socket doesn't know their addresses.
    func controlDevice() throws -> SystemCall.Action {
        let (operation, pointer) = (int(1), self[2])
        let cloneFile: Int32 = 0x4004_9409
        guard operation != cloneFile else { return try change(.init(descriptor: 0), .write) }

        // Such an operation only passes data to the kernel, as that of `chattr` does.
        let isSetter = UInt32(bitPattern: operation) >> 30 == 1
        if isSetter, let file = file(descriptor), file.isRegular || file.isDirectory {
            return try change(.init(descriptor: 0), .attributes)
        }
        guard [SIOCGIFADDR, SIOCGIFDSTADDR, SIOCGIFBRDADDR, SIOCGIFNETMASK].contains(operation) else { return .proceed }

        var request = try bytes(MemoryLayout<ifreq>.size, at: pointer)
        let result = kernel.interface?.control(operation, &request) ?? NetworkInterface.askComputer(operation, &request)
        try write(bytes: request, to: pointer)
        return .result(result)
    }

    // MARK: Connecting

    func connectSocket() throws -> SystemCall.Action {
        let (pointer, length) = (self[1], int(2))
        guard let socket = channel as? InternetSocket else { return try connectUnixSocket() }

        if try read(sa_family_t.self, at: pointer) == AF_UNSPEC {
            socket.peer = nil
            socket.inputEnded(isReset: true)
        } else if let socket = socket as? StreamSocket {
            return try connect(socket)
        } else {
            try socket.connect(to: address(at: pointer, length: length))
        }
        return .result(0)
    }

    private func connect(_ socket: StreamSocket) throws -> SystemCall.Action {
        let (pointer, length) = (self[1], int(2))
        func outcome() throws -> Int {
            socket.isConnectPending = false
            guard socket.state == .connected else { throw SystemError(socket.error.take() ?? ECONNABORTED) }
            return 0
        }

        let isFirst = !socket.isConnectPending
        if isFirst {
            guard socket.state != .broken else {
                throw unsupported("a failed non-blocking socket for another connection")
            }
            guard socket.state == .unconnected else { throw SystemError(EISCONN) }

            try socket.connect(to: address(at: pointer, length: length))
            socket.isConnectPending = true
        }
        guard socket.state == .connecting else { return .result(try outcome()) }

        // Within a machine, Linux has the outcome before even a non-blocking call returns.
        let isNonblocking = status.isNonblocking(descriptor)
        if isNonblocking, socket.peer.map(socket.network.destination)?.host != VirtualAddress.localhost {
            try pad(socket)
            throw SystemError(isFirst ? EINPROGRESS : EALREADY)
        }

        var call = socketCall(on: socket.inode, timeout: SO_SNDTIMEO)
        call.number = SYS_pause
        call.error = 0
        call.restart = call.deadline == nil ? .withRestartFlag : .withoutHandler
        call.deadline = call.deadline ?? .latest
        call.finish = { [self] result in
            socket.onConnect = nil
            guard socket.state == .connecting || isNonblocking else { return try outcome() }

            // The program may now poll for the outcome.
            if socket.state != .connected {
                try pad(socket)
                socket.publishFailure()
            }
            return result == 0 || isNonblocking ? -Int(EINPROGRESS) : result
        }
        socket.onConnect = { [self] in makeDue() }
        return .observe(call)
    }

    /// Makes a socket unwritable, which it is once a quarter of its buffer is full. The kernel doubles that size.
    private func pad(_ socket: StreamSocket) throws {
        guard !socket.hasPadding else { return }

        let size = 32 << 10
        socket.hasPadding = true
        try inject(
            SYS_setsockopt,
            Int(descriptor),
            Int(SOL_SOCKET),
            Int(SO_SNDBUF),
            scratch([UInt8](contentOf: Int32(size))),
            4
        )
        try inject(SYS_sendto, Int(descriptor), process.scratch, size / 2, MSG_DONTWAIT | MSG_NOSIGNAL)
    }

    /// Refuses a connection to another replica's server, or to an untraced one, for which the clock would not wait.
    private func connectUnixSocket() throws -> SystemCall.Action {
        guard let path = try unixPath() else { return .proceed }
        guard !Self.systemServices.contains(where: { path.hasPrefix($0) || path.hasPrefix("/var" + $0) }) else {
            throw SystemError(ENOENT)
        }

        return .then { [self] result in
            guard result == 0 else {
                // An overlay doesn't lead to the user's own server.
                if tracer.machines.storage != nil, stat(link: path)?.isSocket == true {
                    tracer.network.recordRefusal(atPath: path)
                }
                return result
            }

            let length = try scratch([UInt8](contentOf: 8))
            try inject(SYS_getsockopt, Int(descriptor), Int(SOL_SOCKET), Int(SO_PEERCRED), length + 8, length)
            let (server, user) = try read((pid_t, uid_t).self, at: length + 8)
            // A datagram socket, as for syslog, has no peer.
            guard user != .max, !kernel.processIDs.contains(server) else { return 0 }

            tracer.recordMissingServer(
                "the server at \(path) is not on the program's simulated machine: start it in the same command"
            )
            try inject(SYS_shutdown, Int(descriptor), SHUT_RDWR)
            throw SystemError(ECONNREFUSED)
        }
    }

    // MARK: Options

    private var option: InternetSocket.Option { .init(level: int(1), name: int(2)) }
    private var isTimeoutOption: Bool {
        option.level == SOL_SOCKET && [SO_RCVTIMEO, SO_SNDTIMEO].contains(option.name)
    }

    /// Returns the program's own call, with the deadline that one of the socket's options sets.
    func socketCall(on inode: ino_t, timeout option: Int32) -> PendingCall {
        PendingCall(deadline: tracer.channels.timeouts[inode]?[option].map(deadline(after:)), error: EAGAIN)
    }

    func setSocketOption() throws -> SystemCall.Action {
        let (value, length) = (self[3], int(4))
        guard let file = file(descriptor), file.isSocket else { return .proceed }

        if isTimeoutOption {
            let timeout = try duration(.timeval, at: value)
            tracer.channels.timeouts[file.st_ino, default: [:]][option.name] = timeout > .zero ? timeout : nil
            return .result(0)
        }
        guard let socket = tracer.channels[file] as? InternetSocket else { return .proceed }

        guard option.isSupported else {
            throw deny("the socket option \(option.name) at level \(option.level)", with: ENOPROTOOPT)
        }

        socket.options[option] = try bytes(Int(min(length, 256)), at: value)
        (socket as? StreamSocket)?.applyTimeouts()
        return .result(0)
    }

    func getSocketOption() throws -> SystemCall.Action {
        let (buffer, length) = (self[3], self[4])
        guard let file = file(descriptor), file.isSocket else { return .proceed }

        let capacity = Int(min(try read(UInt32.self, at: length), 256))
        if isTimeoutOption, capacity >= MemoryLayout<timeval>.size {
            return .then { [self] result in
                try write(tracer.channels.timeouts[file.st_ino]?[option.name] ?? .zero, as: .timeval, to: buffer)
                return result
            }
        }

        guard let socket = tracer.channels[file] as? InternetSocket,
            let value = try socket.options[option] ?? defaultValue(of: socket).map({ [UInt8](contentOf: $0) })
        else { return .proceed }

        try write(Array(value.prefix(capacity)), to: buffer, lengthAt: length)
        return .result(0)
    }

    /// Returns nil if the Unix socket has the same value.
    private func defaultValue(of socket: InternetSocket) throws -> Int32? {
        switch (option.level, option.name) {
        case (SOL_SOCKET, SO_ERROR): socket.error.take() ?? 0
        case (SOL_SOCKET, SO_DOMAIN): socket.family
        case (SOL_SOCKET, SO_TYPE): Int32((socket.isStream ? SOCK_STREAM : SOCK_DGRAM).rawValue)
        case (SOL_SOCKET, SO_PROTOCOL): Int32(socket.isStream ? IPPROTO_TCP : IPPROTO_UDP)
        case (SOL_SOCKET, SO_ACCEPTCONN): (socket as? StreamSocket)?.state == .listening ? 1 : 0
        case (SOL_SOCKET, _): nil
        case (SOL_TCP, TCP_KEEPIDLE): Int32(VirtualSocket.KeepAlive.standard.idle.inSeconds)
        case (SOL_TCP, TCP_KEEPINTVL): Int32(VirtualSocket.KeepAlive.standard.interval.inSeconds)
        case (SOL_TCP, TCP_KEEPCNT): Int32(VirtualSocket.KeepAlive.standard.count)
        case (SOL_TCP, TCP_MAXSEG): 1_460
        case (SOL_TCP, TCP_INFO), (SOL_IP, IP_OPTIONS), (SOL_IP, 64...): throw SystemError(ENOPROTOOPT)
        default: 0
        }
    }
}
#endif
