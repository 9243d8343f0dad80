// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// A socket that accepts connections.
package final class Listener: ReadinessHandler {
    private let loop: EventLoop
    private let descriptor: Int32
    private let address: ListenAddress
    /// Receives each connection, and takes ownership of its descriptor.
    private let onAccept: (_ accepted: Int32, _ client: SocketAddress) -> Void
    private var isClosed = false
    /// Our own connections, which fill the accept queue while the listener is unreachable.
    private var fillers: [Int32] = []

    /// The maximum number of connections to accept per loop iteration, so that a burst does not starve other work.
    private static let maxAcceptsPerIteration = 128
    /// The delay before accepting again when the process has run out of descriptors.
    private static let exhaustionDelay = Duration.milliseconds(50)

    package init(
        _ address: ListenAddress,
        on loop: EventLoop,
        _ onAccept: @escaping (Int32, SocketAddress) -> Void
    ) throws(IOError) {
        descriptor = try address.open()
        self.address = address
        self.loop = loop
        self.onAccept = onAccept

        if loop.watch(descriptor, self) {
            return
        }

        let message = SystemError.last.message
        close()
        throw IOError("epoll_ctl: \(message)")
    }

    /// The actual port; zero for the path of a socket.
    var port: UInt16 { SocketAddress(boundTo: descriptor)?.port ?? 0 }

    /// While this is false, connection attempts get no response, as if the machine were unreachable. Attempts that are
    /// still pending when it becomes true again succeed.
    var isReachable = true {
        didSet {
            if isClosed || isReachable == oldValue {
                return
            }

            if isReachable {
                emptyQueue()
                _ = listen(descriptor, ListenAddress.backlog)
                acceptAll()
            } else {
                acceptAll()
                fillQueue()
            }
        }
    }

    /// Makes the system ignore all connection attempts. A backlog of 1 holds two connections on Linux, and one on
    /// macOS, where a backlog of 0 stands for the maximum.
    private func fillQueue() {
        guard let own = SocketAddress(boundTo: descriptor) else { return }

        _ = listen(descriptor, 1)
        fillers = (0..<2).compactMap { _ in try? Sockets.open(own.family, .stream) }
        for filler in fillers {
            _ = try? Sockets.connect(filler, to: own)
        }
    }

    private func emptyQueue() {
        let ports: [UInt16?] = fillers.map { SocketAddress(boundTo: $0)?.port }
        fillers.takeAll().forEach(closeDescriptor)
        for _ in ports {
            var client = SocketAddress()
            guard let accepted = try? Sockets.accept(descriptor, from: &client) else { return }
            ports.contains(client.port) ? closeDescriptor(accepted) : onAccept(accepted, client)
        }
    }

    package func close() {
        if isClosed {
            return
        }

        isClosed = true
        fillers.takeAll().forEach(closeDescriptor)
        loop.unwatch(descriptor)
        closeBoundSocket(descriptor)

        if case .unix(let path, _) = address {
            unlink(path)
        }
    }

    package func ready(_ readiness: Readiness) {
        acceptAll()
    }

    private func acceptAll() {
        for _ in 0..<Self.maxAcceptsPerIteration {
            if isClosed || !fillers.isEmpty {
                return
            }

            var client = SocketAddress()
            do throws(SystemError) {
                let accepted = try Sockets.accept(descriptor, from: &client)
                onAccept(accepted, client)
            } catch {
                if error.isExhaustion {
                    ConfigurationLoader.printOnce(
                        "cannot accept connections: \(error.message). Clients wait until others disconnect; "
                            + "to allow more, raise the hard limit of `ulimit -n`"
                    )
                    loop.schedule(after: Self.exhaustionDelay) { [weak self] in self?.acceptAll() }
                    return
                }

                // Other errors concern only one client, for example if it has already disconnected. Continue with the
                // next.
                if error.isWouldBlock || error.code == EBADF || error.code == EINVAL {
                    return
                }
            }
        }

        loop.later { [weak self] in self?.acceptAll() }
    }
}

/// Calls the system's `close`. Needed in types that have their own `close`.
package func closeDescriptor(_ descriptor: Int32) {
    _ = close(descriptor)
}

/// Closes a socket whose address must be free, and refuse clients, when this returns.
///
/// A command that another thread is starting has a copy of the descriptor, so this waits for its `exec`.
package func closeBoundSocket(_ descriptor: Int32) {
    ChildProcess.spawnLock { _ in closeDescriptor(descriptor) }
}
