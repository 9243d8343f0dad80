// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Opens a connection like Go's `net.Dialer`: looks up the host and tries its addresses in order. If all fail, reports
/// the first error.
package final class Dialer: ReadinessHandler {
    private let loop: EventLoop
    private let resolver: Resolver
    private var network = ""
    private var target = ""
    private var kind = Sockets.Kind.stream
    private var candidates: ArraySlice<SocketAddress> = []
    private var current: SocketAddress?
    private var descriptor: Int32 = -1
    private var firstFailure: String?
    private var receiver: (connected: (Int32) -> Void, failed: (String) -> Void)?

    package init(loop: EventLoop, resolver: Resolver) {
        self.loop = loop
        self.resolver = resolver
    }

    /// Starts to connect. Calls one of the closures once, possibly before this returns, unless it is cancelled.
    ///
    /// - Parameters:
    ///   - connected: receives the descriptor, and takes ownership of it.
    ///   - failed: receives Go's error message: `dial tcp 127.0.0.1:1: connect: connection refused`.
    package func dial(
        _ kind: Sockets.Kind,
        _ target: String,
        _ connected: @escaping (Int32) -> Void,
        failed: @escaping (String) -> Void
    ) {
        self.kind = kind
        self.target = target
        receiver = (connected, failed)
        network = kind == .stream ? "tcp" : "udp"
        firstFailure = nil
        current = nil
        let address: HostPort

        do throws(IOError) {
            address = try HostPort(target, network: network)
        } catch {
            return fail("dial \(network): \(error.message)")
        }

        resolver.resolve(address.host, port: address.port) { [weak self] in self?.resolved($0) }
    }

    var timeoutMessage: String {
        "dial \(network)\(current.map { " " + $0.text } ?? ": lookup \(target)"): i/o timeout"
    }

    package func cancel() {
        receiver = nil
        candidates = []
        loop.closeOnce(&descriptor)
    }

    private func resolved(_ result: Resolver.Addresses) {
        guard receiver != nil else { return }

        switch result {
        case .failure(let error):
            fail("dial \(network): \(error.message)")
        case .success(let addresses):
            candidates = addresses[...]
            tryNext()
        }
    }

    private func tryNext() {
        while let address = candidates.popFirst() {
            current = address
            do throws(SystemError) {
                descriptor = try Sockets.open(address.family, kind)
                if try Sockets.connect(descriptor, to: address) {
                    return succeed()
                }
                if loop.watch(descriptor, self) {
                    return
                }

                throw .last
            } catch {
                recordFailure(error)
            }
        }

        fail(firstFailure ?? "dial \(network): lookup \(target): no such host")
    }

    package func ready(_ readiness: Readiness) {
        guard descriptor >= 0 else { return }

        if let error = Sockets.pendingError(descriptor) {
            recordFailure(error)
            return tryNext()
        }

        if readiness.isWritable {
            loop.unwatch(descriptor)
            succeed()
        }
    }

    private func recordFailure(_ error: SystemError) {
        let address = current.map { $0.host == "127.0.0.1" && target.hasPrefix(":") ? target : $0.text } ?? target
        if firstFailure == nil {
            firstFailure = "dial \(network) \(address): connect: \(error.message)"
        }
        loop.closeOnce(&descriptor)
    }

    private func succeed() {
        let connected = descriptor
        descriptor = -1
        receiver.take()?.connected(connected)
    }

    private func fail(_ message: String) {
        receiver.take()?.failed(message)
    }
}

/// Resolves host names without blocking the event loop. The system's resolver blocks, so each lookup has its own
/// thread.
package final class Resolver: @unchecked Sendable {
    /// The addresses, or Go's error if there are none: `lookup db: no such host`.
    package typealias Addresses = Result<[SocketAddress], IOError>

    private let loop: EventLoop
    private var waiting: [UInt64: (Addresses) -> Void] = [:]
    private var lastLookupID: UInt64 = 0

    package init(loop: EventLoop) {
        self.loop = loop
    }

    /// Resolves a host name or a numeric address. Reports the result on the loop, possibly before this returns.
    package func resolve(_ host: String, port: UInt16, _ completion: @escaping (Addresses) -> Void) {
        // Without a host, Go dials the local machine.
        if let address = SocketAddress(ip: host.isEmpty ? "127.0.0.1" : host, port: port) {
            return completion(.success([address]))
        }

        lastLookupID += 1
        let lookupID = lastLookupID
        waiting[lookupID] = completion
        Threads.start { [self] in
            let result = Self.lookUp(host, port)
            loop.perform { [self] in waiting.removeValue(forKey: lookupID)?(result) }
        }
    }

    /// Resolves a host name on the calling thread, which it blocks.
    package static func lookUp(_ host: String, _ port: UInt16) -> Addresses {
        var hints = addrinfo()
        hints.ai_family = AF_UNSPEC

        // One entry for each address, not one for each kind of socket.
        hints.ai_protocol = Int32(IPPROTO_TCP)
        var found: UnsafeMutablePointer<addrinfo>?
        let failure = getaddrinfo(host, nil, &hints, &found)
        guard failure == 0,
            let first = found
        else {
            return .failure(IOError("lookup \(host): \(errorMessage(failure))"))
        }
        defer { freeaddrinfo(first) }
        var addresses: [SocketAddress] = []

        for entry in sequence(first: first, next: { $0.pointee.ai_next }) {
            guard let address = entry.pointee.ai_addr else { continue }

            addresses.append(
                SocketAddress(
                    copying: address,
                    length: entry.pointee.ai_addrlen,
                    port: port
                )
            )
        }

        return .success(addresses)
    }

    /// `EAI_NODATA` of glibc, which Swift does not import. On macOS, no error has this number.
    private static let noAddress: Int32 = -5

    private static func errorMessage(_ failure: Int32) -> String {
        if failure == EAI_NONAME || failure == noAddress {
            return "no such host"
        }
        return gai_strerror(failure).map { String(cString: $0) } ?? "server misbehaving"
    }
}

/// A `host:port`, parsed like in Go's `net.Dial`. Errors have Go's messages: `address db: missing port in address`.
package struct HostPort {
    package let host: String
    package let port: UInt16

    package init(_ text: String, network: String) throws(IOError) {
        let parts = try Self.split(text)
        host = parts.host
        port = try Self.port(parts.port, network)
    }

    /// Splits an address like Go's `net.SplitHostPort`. The port can be any string.
    package static func split(_ text: String) throws(IOError) -> (host: String, port: String) {
        let bytes = Array(text.utf8)
        guard let colon = bytes.lastIndex(of: UInt8(ascii: ":")) else {
            throw failure(text, "missing port in address")
        }

        var host = bytes[..<colon]
        if host.first == UInt8(ascii: "[") {
            guard let close = bytes.firstIndex(of: UInt8(ascii: "]")) else {
                throw failure(text, "missing ']' in address")
            }

            if close + 1 > colon {
                throw failure(text, "missing port in address")
            }
            if close + 1 < colon {
                throw failure(text, "too many colons in address")
            }

            host = bytes[1..<close]
        } else if host.contains(UInt8(ascii: ":")) {
            throw failure(text, "too many colons in address")
        }

        return (String(decoding: host, as: UTF8.self), String(decoding: bytes[(colon + 1)...], as: UTF8.self))
    }

    private static func port(_ text: String, _ network: String) throws(IOError) -> UInt16 {
        if text.isEmpty {
            return 0
        }

        let digits = text.hasPrefix("-") || text.hasPrefix("+") ? text.utf8.dropFirst() : text.utf8[...]
        guard !digits.isEmpty, digits.allSatisfy(\.isASCIIDigit) else {
            throw IOError("lookup \(network)/\(text): unknown port")
        }
        guard let port = UInt16(text) else { throw Self.failure(text, "invalid port") }
        return port
    }

    private static func failure(_ address: String, _ message: String) -> IOError {
        IOError(address.isEmpty ? message : "address \(address): \(message)")
    }
}
