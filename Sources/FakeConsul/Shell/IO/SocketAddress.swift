// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// The address of a socket: an IP address and a port, or a path.
package struct SocketAddress: Sendable {
    private var storage = sockaddr_storage()
    private(set) var length: socklen_t

    /// Creates an empty address for the system to fill in.
    init() {
        length = socklen_t(MemoryLayout<sockaddr_storage>.size)
    }

    /// Returns nil if `ip` is not a numeric IPv4 or IPv6 address.
    package init?(ip: String, port: UInt16) {
        var v4 = sockaddr_in()
        var v6 = sockaddr_in6()
        if inet_pton(AF_INET, ip, &v4.sin_addr) == 1 {
            v4.sin_family = sa_family_t(AF_INET)
            v4.sin_port = port.bigEndian
            self.init(v4)
        } else if inet_pton(AF_INET6, ip, &v6.sin6_addr) == 1 {
            v6.sin6_family = sa_family_t(AF_INET6)
            v6.sin6_port = port.bigEndian
            self.init(v6)
        } else {
            return nil
        }
    }

    /// Returns nil if the path is too long for the system.
    package init?(unixPath path: String) {
        var address = sockaddr_un()
        let bytes = Array(path.utf8)
        guard bytes.count < MemoryLayout.size(ofValue: address.sun_path),
            !bytes.contains(0)
        else {
            return nil
        }

        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
        self.init(address)
    }

    /// - Parameter name: a path, or, after an `@`, a name in Linux's abstract namespace.
    package init?(unixName name: String) {
        guard name.hasPrefix("@") else {
            self.init(unixPath: name)
            return
        }

        let bytes = [0] + name.utf8.dropFirst()
        var address = sockaddr_un()
        guard bytes.count <= MemoryLayout.size(ofValue: address.sun_path) else { return nil }

        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
        self.init(address)

        // An abstract name is not null-terminated. The address's length determines where it ends.
        length = socklen_t((MemoryLayout<sockaddr_un>.offset(of: \.sun_path) ?? 2) + bytes.count)
    }

    private init<Address>(_ address: Address) {
        length = socklen_t(MemoryLayout<Address>.size)
        withUnsafeMutableBytes(of: &storage) { buffer in
            withUnsafeBytes(of: address) { buffer.copyMemory(from: $0) }
        }
    }

    /// Reads a `sockaddr` of any family.
    package init(bytes: [UInt8]) {
        self.init()
        length = min(length, socklen_t(bytes.count))
        memcpy(&storage, bytes, Int(length))
    }

    package var bytes: [UInt8] {
        withUnsafeBytes(of: storage) { Array(UnsafeRawBufferPointer(rebasing: $0.prefix(Int(length)))) }
    }

    /// The local address of a socket.
    init?(boundTo descriptor: Int32) {
        self.init()
        guard mutate({ getsockname(descriptor, $0, $1) }) == 0 else { return nil }
    }

    /// The remote address of a connected socket.
    init?(connectedTo descriptor: Int32) {
        self.init()
        guard mutate({ getpeername(descriptor, $0, $1) }) == 0 else { return nil }
    }

    init(copying found: UnsafePointer<sockaddr>, length: socklen_t, port: UInt16) {
        self.init()
        self.length = min(length, self.length)
        withUnsafeMutableBytes(of: &storage) {
            $0.copyMemory(from: UnsafeRawBufferPointer(start: found, count: Int(self.length)))
        }
        setPort(port)
    }

    package var family: Int32 { Int32(storage.ss_family) }

    package var isIP: Bool { family == AF_INET || family == AF_INET6 }

    /// Zero for a path.
    package var port: UInt16 {
        switch family {
        case AF_INET: read(as: sockaddr_in.self).sin_port.bigEndian
        case AF_INET6: read(as: sockaddr_in6.self).sin6_port.bigEndian
        default: 0
        }
    }

    /// The numeric IP address, or `@` for a path. IPv4 addresses look the same whether they came over IPv4 or IPv6.
    package var host: String {
        switch family {
        case AF_INET:
            return text(read(as: sockaddr_in.self).sin_addr, AF_INET)
        case AF_INET6:
            let found = text(read(as: sockaddr_in6.self).sin6_addr, AF_INET6)
            let mapped = "::ffff:"
            return found.hasPrefix(mapped) && found.utf8.contains(UInt8(ascii: "."))
                ? String(found.dropFirst(mapped.count))
                : found
        default:
            return "@"
        }
    }

    /// `127.0.0.1:8500`, `[::1]:8500` or `@`.
    package var text: String { isIP ? host.withPort(port) : host }

    func withPointer<Result>(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Result) -> Result {
        withUnsafePointer(to: storage) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, length) }
        }
    }

    mutating func mutate<Result>(
        _ body: (UnsafeMutablePointer<sockaddr>, UnsafeMutablePointer<socklen_t>) -> Result
    ) -> Result {
        withUnsafeMutablePointer(to: &storage) { storage in
            storage.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, &length) }
        }
    }

    private mutating func setPort(_ port: UInt16) {
        // The port has the same offset in both kinds of address.
        let offset = MemoryLayout<sockaddr_in>.offset(of: \.sin_port) ?? 2
        withUnsafeMutableBytes(of: &storage) {
            $0.storeBytes(of: port.bigEndian, toByteOffset: offset, as: UInt16.self)
        }
    }

    private func read<Address>(as type: Address.Type) -> Address {
        withUnsafeBytes(of: storage) { $0.loadUnaligned(as: type) }
    }

    private func text<Address>(_ address: Address, _ family: Int32) -> String {
        var buffer = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        _ = withUnsafeBytes(of: address) { inet_ntop(family, $0.baseAddress, &buffer, socklen_t(buffer.count)) }
        return String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
