// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Opens a connection like Go's `net.Dialer`: looks up the host and tries its addresses in order. If all fail, reports
/// the first error. If the host has IPv4 and IPv6 addresses, the two families race (RFC 6555).
package final class Dialer: ReadinessHandler {
    private let loop: EventLoop
    private let resolver: Resolver
    private var network: String { kind == .stream ? "tcp" : "udp" }
    private var target = ""
    private var kind = Sockets.Kind.stream
    private var candidates: ArraySlice<SocketAddress> = []
    private var current: SocketAddress?
    private var descriptor: Int32 = -1
    private var firstFailure: String?
    private var receiver: (connected: (Int32) -> Void, failed: (String) -> Void)?
    /// Tries the addresses of the other family.
    private var fallback: Dialer?
    private var fallbackTimer: EventID?
    private var attemptTimer: EventID?
    private var deadline: Instant?

    /// The time that a host's addresses share, so that a silent one leaves time for the next. The last address has no
    /// limit: the caller has its own timeout.
    var timeBudget: Duration?

    /// The default of Go's `Dialer.FallbackDelay`.
    private static let fallbackDelay = Duration.milliseconds(300)
    /// The minimum in Go's `partialDeadline`.
    private static let minimumAttemptTime = Duration.seconds(2)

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
        deadline = timeBudget.map { loop.now + $0 }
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
        firstFailure ?? "dial \(network)\(current.map { " " + $0.text } ?? ": lookup \(target)"): i/o timeout"
    }

    package func cancel() {
        receiver = nil
        candidates = []
        endAttempt()
        fallback.take()?.cancel()
        if let timer = fallbackTimer.take() {
            loop.cancel(timer)
        }
    }

    private func endAttempt() {
        if let timer = attemptTimer.take() {
            loop.cancel(timer)
        }
        loop.closeOnce(&descriptor)
    }

    private func resolved(_ result: Resolver.Addresses) {
        guard receiver != nil else { return }

        switch result {
        case .failure(let error):
            fail("dial \(network): \(error.message)")
        case .success(let addresses):
            let isPrimary = { [kind] (address: SocketAddress) in
                kind == .datagram || address.family == addresses[0].family
            }
            candidates = ArraySlice(addresses.filter(isPrimary))
            scheduleFallback(to: addresses.filter { !isPrimary($0) })
            tryNext()
        }
    }

    private func scheduleFallback(to addresses: [SocketAddress]) {
        guard !addresses.isEmpty else { return }

        let other = Dialer(loop: loop, resolver: resolver)
        other.candidates = addresses[...]
        other.deadline = deadline
        other.receiver = ({ [weak self] in self?.succeed(with: $0) }, { [weak self] _ in self?.fallbackFailed() })
        fallback = other
        fallbackTimer = loop.schedule(after: Self.fallbackDelay) { [weak self] in
            self?.fallbackTimer = nil
            self?.fallback?.tryNext()
        }
    }

    private func fallbackFailed() {
        fallback = nil
        if descriptor < 0, let firstFailure {
            fail(firstFailure)
        }
    }

    private func limitAttempt() {
        guard let deadline, !candidates.isEmpty else { return }

        let share = max((deadline - loop.now) / (candidates.count + 1), Self.minimumAttemptTime)
        attemptTimer = loop.schedule(after: share) { [weak self] in
            guard let self else { return }
            attemptTimer = nil
            firstFailure = timeoutMessage
            endAttempt()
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
                    return limitAttempt()
                }

                throw .last
            } catch {
                recordFailure(error)
            }
        }

        guard let fallback else { return fail(firstFailure ?? "dial \(network): lookup \(target): no such host") }

        if let timer = fallbackTimer.take() {
            loop.cancel(timer)
            fallback.tryNext()
        }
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
        endAttempt()
    }

    private func succeed() {
        let connected = descriptor
        descriptor = -1
        succeed(with: connected)
    }

    private func succeed(with connected: Int32) {
        let receiver = receiver
        cancel()
        receiver?.connected(connected)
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
            let fallback = host == "::" ? SocketAddress(ip: "0.0.0.0", port: port) : nil
            return completion(.success([address, fallback].compactMap { $0 }))
        }

        // The C library accepts forms such as `127.1`, but Go doesn't.
        if host.utf8.allSatisfy({ $0.isASCIIDigit || $0 == UInt8(ascii: ".") }) {
            return completion(.failure(IOError("lookup \(host): no such host")))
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

extension HostPort {
    /// Parses an address like Go's `net.Dial`, which also accepts the name of a service as the port.
    package init(_ text: String, network: String) throws(IOError) {
        do throws(FormatError) {
            let parts = try Self.split(text)
            self.init(host: parts.host, port: try Self.port(parts.port, network))
        } catch {
            throw IOError(error.message)
        }
    }

    private static func port(_ text: String, _ network: String) throws(FormatError) -> UInt16 {
        if text.isEmpty {
            return 0
        }

        let digits = text.hasPrefix("-") || text.hasPrefix("+") ? text.utf8.dropFirst() : text.utf8[...]
        guard !digits.isEmpty, digits.allSatisfy(\.isASCIIDigit) else {
            return try port(named: text, network)
        }
        guard let port = UInt16(text) else { throw Self.failure(text, "invalid port") }
        return port
    }

    /// Looks up a service name, such as `http`, in `/etc/services`.
    private static func port(named name: String, _ network: String) throws(FormatError) -> UInt16 {
        var hints = addrinfo()
        hints.ai_family = AF_INET
        hints.ai_protocol = network == "udp" ? Int32(IPPROTO_UDP) : Int32(IPPROTO_TCP)
        var found: UnsafeMutablePointer<addrinfo>?
        guard name.utf8.first?.isASCIILetter == true,
            getaddrinfo(nil, name.lowercased(), &hints, &found) == 0,
            let address = found?.pointee.ai_addr
        else {
            throw FormatError("lookup \(network)/\(name): unknown port")
        }

        defer { freeaddrinfo(found) }
        return UInt16(bigEndian: UnsafeRawPointer(address).loadUnaligned(as: sockaddr_in.self).sin_port)
    }
}
