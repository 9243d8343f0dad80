// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Forwards a client's connection to a program, including half-closes and resets.
///
/// Reading from one side pauses until the other has accepted everything, which bounds memory use.
final class Tunnel {
    enum End: Equatable, Sendable {
        /// The side that closed the connection first.
        case closed(byClient: Bool)
        case reset(byClient: Bool)
        /// The program cannot be reached, with Go's error message: `dial tcp 127.0.0.1:1: connect: connection refused`.
        case unreachable(String)
    }

    /// The latency added to the client's bytes.
    var delay = Duration.zero

    /// While this is true, the connection stays open, but nothing is forwarded.
    var isPaused = false {
        didSet {
            if oldValue && !isPaused {
                loop.later(proceed)
            }
        }
    }

    private let loop: EventLoop
    private let target: String
    private let dialer: Dialer
    private let client = Side(isClient: true), program = Side(isClient: false)
    private var isDialing = false
    private var onClose: ((End) -> Void)?

    /// The maximum number of reads from one side per loop iteration, so that one connection does not starve the others.
    private static let maxReadsPerIteration = 8

    /// Takes ownership of the client's descriptor.
    ///
    /// - Parameters:
    ///   - target: the program's address, `host:port`.
    ///   - onClose: called once when the connection ends, but not after `reset`.
    init(_ descriptor: Int32, to target: String, on loop: EventLoop, onClose: @escaping (End) -> Void) {
        self.loop = loop
        self.target = target
        self.onClose = onClose
        dialer = Dialer(loop: loop, resolver: Resolver(loop: loop))
        watch(descriptor, as: client)
    }

    /// Ends the connection with a RST to both sides.
    func reset() {
        onClose = nil
        close(resets: true)
    }

    private func watch(_ descriptor: Int32, as side: Side) {
        side.descriptor = descriptor
        side.tunnel = self
        // The first event follows immediately, because the socket is writable.
        if !loop.watch(descriptor, side) {
            end(.unreachable("epoll_ctl: \(SystemError.last.message)"))
        }
    }

    fileprivate func ready(_ side: Side, _ readiness: Readiness) {
        let isEnding = readiness.hasInputEnded || readiness.hasFailed
        // A client that has only half-closed is still waiting for the response.
        if isPaused && side.isClient && readiness.hasFailed {
            return end(.closed(byClient: true))
        }
        if side.hasEnded && readiness.hasFailed {
            return end(.reset(byClient: side.isClient))
        }

        side.isEnding = isEnding
        if isEnding || readiness.isReadable {
            if side.isClient && delay > .zero {
                loop.schedule(after: delay) { [self] in
                    side.canRead = true
                    proceed()
                }
            } else {
                side.canRead = true
            }
        }

        proceed()
    }

    private func proceed() {
        if isPaused || client.tunnel == nil {
            return
        }

        if program.tunnel != nil {
            forward(from: client, to: program)
            forward(from: program, to: client)
        } else if !isDialing {
            isDialing = true
            dialer.dial(.stream, target) { [self] in
                Sockets.set($0, Int32(IPPROTO_TCP), TCP_NODELAY)
                watch($0, as: program)
            } failed: { [self] in
                end(.unreachable($0))
            }
        }
    }

    private func forward(from source: Side, to target: Side) {
        for _ in 0..<Self.maxReadsPerIteration {
            guard !isPaused, target.flush(), source.canRead, source.tunnel != nil else { return }

            do throws(SystemError) {
                let count = try Sockets.receive(source.descriptor, into: loop.scratch)
                // After a short read, the socket is empty. But detecting EOF takes another read.
                source.canRead = count == loop.scratch.count || source.isEnding && count > 0
                target.send(UnsafeRawBufferPointer(rebasing: loop.scratch[..<count]))

                if count > 0 {
                    continue
                }

                source.hasEnded = true
                Sockets.endOutput(target.descriptor)

                if target.hasEnded {
                    end(.closed(byClient: target.isClient))
                }
            } catch {
                source.canRead = false
                if !error.isWouldBlock {
                    end(.reset(byClient: source.isClient))
                }
            }

            return
        }

        loop.later { [self] in forward(from: source, to: target) }
    }

    fileprivate func end(_ end: End) {
        if case .closed = end {
            close(resets: false)
        } else {
            close(resets: true)
        }
        onClose.take()?(end)
    }

    private func close(resets: Bool) {
        dialer.cancel()
        for side in [client, program] where side.tunnel != nil {
            if resets {
                Sockets.resetOnClose(side.descriptor)
            }
            loop.closeOnce(&side.descriptor)
            side.tunnel = nil
        }
    }
}

/// One of a tunnel's sockets.
private final class Side: ReadinessHandler {
    let isClient: Bool
    var descriptor: Int32 = -1
    /// Nil before the connection is open and after it has closed.
    var tunnel: Tunnel?
    var canRead = false
    /// `isEnding` is true once the system has reported EOF, and `hasEnded` once EOF has been read.
    var isEnding = false, hasEnded = false
    /// Bytes that the socket has not accepted yet.
    private var unsent: [UInt8] = []

    init(isClient: Bool) {
        self.isClient = isClient
    }

    func ready(_ readiness: Readiness) {
        tunnel?.ready(self, readiness)
    }

    /// Returns true if nothing is left to send.
    func flush() -> Bool {
        let waiting = unsent
        if !waiting.isEmpty {
            waiting.withUnsafeBytes(send)
        }
        return unsent.isEmpty
    }

    func send(_ bytes: UnsafeRawBufferPointer) {
        var sent = bytes.count
        do throws(SystemError) {
            sent = try Sockets.send(descriptor, bytes)
        } catch {
            if error.isWouldBlock {
                sent = 0
            } else if hasEnded {
                tunnel?.end(.reset(byClient: isClient))
            }
        }

        unsent = sent < bytes.count ? Array(bytes[sent...]) : []
    }
}
