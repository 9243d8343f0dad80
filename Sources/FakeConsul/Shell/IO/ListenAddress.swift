// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// An address at which an agent serves HTTP or DNS.
package enum ListenAddress: Sendable {
    /// A numeric IP address. With port 0, the system chooses a port.
    case tcp(ip: String, port: UInt16)
    /// A socket file, with Consul's `unix_sockets` settings.
    case unix(path: String, UnixSocketPermissions)

    /// The maximum number of connections that wait to be accepted.
    static let backlog: Int32 = 4096

    func open() throws(IOError) -> Int32 {
        switch self {
        case .tcp(let ip, let port): try Self.openTCP(ip, port)
        case .unix(let path, let permissions): try Self.openUnix(path, permissions)
        }
    }

    /// Throws if a TCP port is in use, without listening on it.
    ///
    /// - Parameter listenerCount: the number of listeners that are about to be opened. Throws if they would use up the
    ///   process's file descriptors.
    func checkAvailability(listenerCount: Int) throws(IOError) {
        guard case .tcp(let ip, let port) = self, let address = SocketAddress(ip: ip, port: port) else { return }

        let bind = { (candidate: SocketAddress) throws(IOError) -> Int32 in
            let descriptor = try Self.bind(.stream, to: candidate, as: "tcp \(address.text)") {
                Sockets.set($0, SOL_SOCKET, SO_REUSEADDR)
            }
            close(descriptor)
            return descriptor
        }

        // A new descriptor has the lowest free number, so that many are open.
        try Self.reserveDescriptors(Int(bind(address)) + listenerCount)

        // Otherwise, the new listener would take connections from the program that has the port.
        for wildcard in Platform.sharesPortsWithWildcard ? ["0.0.0.0", "::"] : [] {
            do throws(IOError) {
                _ = try SocketAddress(ip: wildcard, port: port).map(bind)
            } catch {
                if error.isAddressInUse {
                    throw error
                }
            }
        }
    }

    /// Raises the soft limit of open files as far towards a number as the system allows, and returns it.
    ///
    /// Each blocking query needs a descriptor, and macOS allows only 256 by default. Go raises Consul's limit too.
    @discardableResult
    static func raiseOpenFileLimit(to count: Int = 1 << 16) -> Int {
        var limit = rlimit()
        guard getrlimit(Platform.openFilesResource, &limit) == 0 else { return .max }

        // macOS rejects values above a system-wide maximum, which the hard limit doesn't show.
        var raised = rlimit(rlim_cur: min(rlim_t(count), limit.rlim_max), rlim_max: limit.rlim_max)
        while raised.rlim_cur > limit.rlim_cur, setrlimit(Platform.openFilesResource, &raised) != 0 {
            raised.rlim_cur -= raised.rlim_cur / 8 + 1
        }
        return Int(clamping: max(raised.rlim_cur, limit.rlim_cur))
    }

    /// Raises the soft limit of open files if this many would leave little room for connections. Throws if they would
    /// leave so little that the control API could become unreachable.
    private static func reserveDescriptors(_ count: Int) throws(IOError) {
        var limit = rlimit()
        guard getrlimit(Platform.openFilesResource, &limit) == 0, limit.rlim_cur < count + 128 else { return }

        let raised = raiseOpenFileLimit(to: count * 2 + 1_024)
        guard raised < count + 64 else { return }

        throw IOError(
            "too many open files: each instance needs one, and the limit is \(raised). "
                + "Simulate fewer instances, or raise `ulimit -n`",
            code: EMFILE
        )
    }

    private static func openTCP(_ ip: String, _ port: UInt16) throws(IOError) -> Int32 {
        guard let address = SocketAddress(ip: ip, port: port) else {
            throw IOError("listen tcp: lookup \(ip): no such host")
        }

        return try listen(to: address, as: "tcp \(address.text)") {
            Sockets.set($0, SOL_SOCKET, SO_REUSEADDR)
            if address.family == AF_INET6 {
                Sockets.set($0, Int32(IPPROTO_IPV6), IPV6_V6ONLY, ip == "::" ? 0 : 1)
            }

            // Accepted connections inherit these options. The 30 seconds match Consul's tcpKeepAliveListener.
            Sockets.set($0, Int32(IPPROTO_TCP), TCP_NODELAY)
            Sockets.set($0, SOL_SOCKET, SO_KEEPALIVE)
            Sockets.set($0, Int32(IPPROTO_TCP), Platform.keepAliveIdleOption, 30)
            Sockets.set($0, Int32(IPPROTO_TCP), TCP_KEEPINTVL, 30)
        }
    }

    private static func openUnix(
        _ path: String,
        _ permissions: UnixSocketPermissions
    ) throws(IOError) -> Int32 {
        if unlink(path) != 0 && errno != ENOENT {
            throw IOError("error removing socket file: remove \(path): \(SystemError.last.message)")
        }

        guard let address = SocketAddress(unixPath: path) else {
            throw IOError("listen unix \(path): bind: invalid argument")
        }

        let descriptor = try listen(to: address, as: "unix \(path)") { _ in }
        do {
            try permissions.apply(to: path)
        } catch {
            close(descriptor)
            unlink(path)
            throw IOError("Failed setting up socket: \(error.message)")
        }

        return descriptor
    }

    /// Opens a socket and binds it to an address. `configure` can set options before the socket is bound.
    static func bind(
        _ kind: Sockets.Kind,
        to address: SocketAddress,
        as name: String,
        _ configure: (Int32) -> Void
    ) throws(IOError) -> Int32 {
        let descriptor: Int32
        do throws(SystemError) {
            descriptor = try Sockets.open(address.family, kind)
        } catch {
            let advice = error.code == EMFILE ? ". Raise the limit with `ulimit -n 8192` and try again" : ""
            throw IOError("listen \(name): socket: \(error.message)\(advice)", code: error.code)
        }

        configure(descriptor)
        do throws(SystemError) {
            try Sockets.bind(descriptor, to: address)
        } catch {
            close(descriptor)
            throw IOError("listen \(name): bind: \(error.message)", code: error.code)
        }

        return descriptor
    }

    private static func listen(
        to address: SocketAddress,
        as name: String,
        _ configure: (Int32) -> Void
    ) throws(IOError) -> Int32 {
        let descriptor = try bind(.stream, to: address, as: name, configure)
        let result = FakeConsulLibC.listen(descriptor, backlog)
        guard result == 0 else {
            let error = SystemError.last
            close(descriptor)
            throw IOError("listen \(name): listen: \(error.message)", code: error.code)
        }

        return descriptor
    }

    /// Converts a configured address. Returns nil if its port is out of range, such as -1 for a disabled listener.
    package init?(_ configured: ConfiguredAddress, sockets permissions: UnixSocketPermissions) {
        switch configured {
        case .ip(let ip, let port):
            guard let port = UInt16(exactly: port) else { return nil }
            self = .tcp(ip: ip.description, port: port)
        case .unix(let path):
            self = .unix(path: path, permissions)
        }
    }

    /// The address in the form that clients use.
    var text: String {
        switch self {
        case .tcp(let ip, let port): ip.withPort(port)
        case .unix(let path, _): path
        }
    }
}

/// The owner and the mode of a socket file (Consul's `unix_sockets`). Empty values change nothing.
package struct UnixSocketPermissions: Sendable {
    /// A name or a number.
    var user: String
    /// A number.
    var group: String
    /// Octal digits.
    var mode: String

    package init(user: String = "", group: String = "", mode: String = "") {
        self.user = user
        self.group = group
        self.mode = mode
    }

    /// Sets the owner and the mode like Consul (`agent/util.go setFilePermissions`).
    fileprivate func apply(to path: String) throws(IOError) {
        var owner = getuid()
        var ownersGroup = getgid()
        if !user.isEmpty {
            guard let id = UInt32(user) ?? getpwnam(user)?.pointee.pw_uid else {
                throw IOError("failed to look up user \(user): user: unknown user \(user)")
            }
            owner = id
        }

        if !group.isEmpty {
            guard let id = UInt32(group) else { throw IOError("invalid group specified: \(group)") }
            ownersGroup = id
        }

        if chown(path, owner, ownersGroup) != 0 {
            let message = "chown \(path): \(SystemError.last.message)"
            throw IOError("failed setting ownership to \(owner):\(ownersGroup) on \"\(path)\": \(message)")
        }

        if mode.isEmpty {
            return
        }

        guard let bits = UInt32(mode, radix: 8) else { throw IOError("invalid mode specified: \(mode)") }

        if chmod(path, mode_t(truncatingIfNeeded: bits)) != 0 {
            let message = "chmod \(path): \(SystemError.last.message)"
            throw IOError("failed setting permissions to \(bits) on \"\(path)\": \(message)")
        }
    }
}
