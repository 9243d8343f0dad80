// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// A connected socket that sends bytes and reports what it receives, optionally over TLS.
package final class SocketStream: ReadinessHandler {
    package enum Event {
        /// The application can send and receive: after the TLS handshake, if there is one.
        case ready
        case received([UInt8])
        case ended
        /// A failure, with Go's error message.
        case failed(String)
    }

    private let kind: Sockets.Kind
    private let loop: EventLoop
    private let onEvent: (Event) -> Void
    private var descriptor: Int32
    private let session: TLSSession?
    /// The remote address. It is cached, because the system no longer reports it after a reset.
    private var peer: SocketAddress?
    /// The datagrams to send, or all bytes for a stream. With TLS, they wait here until the handshake is complete.
    private var output: [[UInt8]] = []
    /// The number of bytes of `output[0]` that have been sent.
    private var sent = 0
    /// True if the server responded to the TLS handshake in plain HTTP.
    package private(set) var gotPlainHTTP = false
    var isReady: Bool { session?.isEstablished ?? true }

    /// While this is true, nothing is read.
    package var isPaused = false {
        didSet {
            if oldValue, !isPaused {
                loop.later { [weak self] in self?.receive() }
            }
        }
    }

    /// Called whenever everything has been sent.
    package var onDrained: (() -> Void)?
    package var unsent: Int { output.reduce((session?.unsent ?? 0) - sent) { $0 + $1.count } }

    /// The maximum number of reads per loop iteration, so that a service that never stops sending does not block the
    /// loop.
    private static let maxReadsPerIteration = 16

    /// Takes ownership of the descriptor.
    package init(
        _ descriptor: Int32,
        _ kind: Sockets.Kind = .stream,
        loop: EventLoop,
        tls session: TLSSession? = nil,
        _ onEvent: @escaping (Event) -> Void
    ) {
        self.descriptor = descriptor
        self.kind = kind
        self.session = session
        self.loop = loop
        self.onEvent = onEvent
    }

    package func start() {
        peer = SocketAddress(connectedTo: descriptor)
        if !loop.watch(descriptor, self) {
            return fail("read", .last)
        }

        flush()
        if session == nil {
            onEvent(.ready)
        }
    }

    package func send(_ bytes: [UInt8]) {
        if kind == .stream && !output.isEmpty {
            if sent > output[0].count / 2 {
                output[0].removeFirst(sent)
                sent = 0
            }
            output[0] += bytes
        } else {
            output.append(bytes)
        }

        flush()
    }

    /// Stops reading, sends the remaining output for five minutes at most, and closes the connection.
    package func finish() {
        isPaused = true
        onDrained = { [weak self] in self?.close() }
        session?.sendCloseNotify()
        flush()

        if descriptor >= 0 {
            loop.schedule(after: .seconds(300)) { [weak self] in self?.close() }
        }
    }

    package func close() {
        loop.closeOnce(&descriptor)
    }

    /// Stops using the connection, and returns its descriptor. The caller takes ownership of it.
    func detach() -> Int32 {
        loop.unwatch(descriptor)
        defer { descriptor = -1 }
        return descriptor
    }

    /// Makes `close` send a RST.
    func resetsOnClose() {
        Sockets.resetOnClose(descriptor)
    }

    package func ready(_ readiness: Readiness) {
        if descriptor >= 0 {
            flush()
        }
        receive()
    }

    private func flush() {
        write()
        if unsent == 0 {
            onDrained?()
        }
    }

    private func write() {
        if let session {
            if session.isEstablished && !output.isEmpty {
                session.send(output[0])
                output = []
            }

            // Ignore errors here. The next read reports the reason.
            if descriptor >= 0 {
                _ = try? session.flush(to: descriptor)
            }

            return
        }

        while descriptor >= 0, let next = output.first {
            do throws(SystemError) {
                sent += try Sockets.send(descriptor, next, from: sent)
                if sent < next.count {
                    continue
                }
                output.removeFirst()
                sent = 0
            } catch {
                if isPending(error) {
                    return
                }

                output.removeFirst()
                sent = 0

                // Ignore write errors on a stream. The peer's last bytes can still be read, and explain the failure
                // better.
                if kind == .datagram {
                    fail("write", error)
                }
            }
        }
    }

    /// True if the socket is not ready, or still connecting.
    private func isPending(_ error: SystemError) -> Bool {
        error.isWouldBlock || error.code == ENOTCONN
    }

    private func receive() {
        for _ in 0..<Self.maxReadsPerIteration {
            if descriptor < 0 || isPaused {
                return
            }

            do throws(SystemError) {
                let bytes = try Sockets.receive(descriptor, maxBytes: kind == .stream ? 16 << 10 : 1 << 16)
                if bytes.isEmpty && kind == .stream {
                    return onEvent(.ended)
                }
                received(bytes)
            } catch {
                if !isPending(error) {
                    fail("read", error)
                }
                return
            }
        }

        loop.later { [weak self] in self?.receive() }
    }

    /// Handles bytes that were read from the socket.
    func received(_ bytes: [UInt8]) {
        guard let session else { return onEvent(.received(bytes)) }

        let wasEstablished = session.isEstablished
        if !wasEstablished && bytes.starts(with: "HTTP/".utf8) {
            gotPlainHTTP = true
        }

        var plaintext: [UInt8] = []
        let progress = bytes.withUnsafeBytes { session.receive($0) { plaintext += $0 } }
        flush()

        if !wasEstablished && session.isEstablished {
            onEvent(.ready)
        }
        if !plaintext.isEmpty && descriptor >= 0 {
            onEvent(.received(plaintext))
        }

        guard descriptor >= 0 else { return }

        switch progress {
        case .inProgress: break
        case .ended: onEvent(.ended)
        case .failed(let reason): onEvent(.failed(TLSErrorMessages.failure(reason, session)))
        }
    }

    /// Reports an error in Go's format: `read tcp 127.0.0.1:50000->127.0.0.1:80: read: connection reset by peer`.
    private func fail(_ verb: String, _ error: SystemError) {
        let localAddress = SocketAddress(boundTo: descriptor)?.text ?? ""
        let network = kind == .stream ? "tcp" : "udp"
        onEvent(.failed("\(verb) \(network) \(localAddress)->\(peer?.text ?? ""): \(verb): \(error.message)"))
    }
}
