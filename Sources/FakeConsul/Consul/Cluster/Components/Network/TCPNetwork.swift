// SPDX-License-Identifier: MIT

/// The TCP connections to the servers' RPC port, which carry Raft, RPCs and streams.
///
/// It models outcomes, not packets. A transmission succeeds if both the data and its acknowledgement get through.
/// Otherwise, the socket sends nothing more until a retransmission has succeeded, as with a congestion window of one
/// segment. On a slow link, a large message also waits for the `CongestionWindow`. A healthy, idle connection schedules
/// no events.
final class TCPNetwork {
    /// Consul's timeout for all three protocols (`pool.DefaultDialTimeout`, and the Raft transport's `Timeout`).
    private static let dialTimeout = Duration.seconds(10)

    private let machines: Machines<Cluster>
    private let links: Links
    /// The sockets of each machine that are not closed, by number.
    private var sockets: [MachineID: [Int: TCPSocket]] = [:]
    /// The numbers of the sockets that still wait for a timer, although their link has healed.
    private var recovering: Set<Int> = []
    private var lastNumber = 0

    init(on machines: Machines<Cluster>) {
        self.machines = machines
        links = machines.links
    }

    deinit {
        for socket in sockets.values.flatMap(\.values) {
            socket.invalidate()
        }
    }

    private var now: Instant { machines.now }

    // MARK: Dialing

    /// Starts to dial. The socket's callbacks report the result later. Until then, it queues messages.
    ///
    /// - Parameter isEager: true if a real agent has connected in advance, so that a healthy link needs no handshake.
    ///   The socket is then open at once, and doesn't call `onOpen`.
    func connect(
        from source: MachineID,
        to target: MachineID,
        keepAlive: TCPSocket.KeepAlive? = nil,
        isEager: Bool = false
    ) -> TCPSocket {
        let socket = addSocket(on: source, to: target, keepAlive: keepAlive, state: .dialing)
        if isEager, links.isReliable(between: source, and: target) {
            accept(socket)
        } else {
            dial(socket, attempt: 0, until: now + Self.dialTimeout)
        }
        return socket
    }

    /// Starts to dial an address that a machine no longer has. Nothing responds there.
    func connect(from source: MachineID, toFormerAddressOf target: MachineID) -> TCPSocket {
        let socket = addSocket(on: source, to: target, keepAlive: nil, state: .dialing)
        machines.schedule(at: now + Self.dialTimeout, on: source) { $0.tcp.fail(socket, .dialTimeout, in: $0) }
        return socket
    }

    private func addSocket(
        on machine: MachineID,
        to remote: MachineID,
        keepAlive: TCPSocket.KeepAlive?,
        state: TCPSocket.State
    ) -> TCPSocket {
        lastNumber += 1
        let socket = TCPSocket(number: lastNumber, on: machine, to: remote, keepAlive: keepAlive, state: state, at: now)
        sockets[machine, default: [:]][lastNumber] = socket
        return socket
    }

    private func dial(_ socket: TCPSocket, attempt: Int, until deadline: Instant) {
        guard socket.state == .dialing else { return }

        let there = packet(from: socket.machine, to: socket.remote)
        if case .rejected = there {
            return fail(socket, .refused, after: LinkQuality.local.latency)
        }

        if case .delivered(let first) = there,
            case .delivered(let second) = packet(from: socket.remote, to: socket.machine),
            now + first + second <= deadline
        {
            machines.send(to: socket.machine, after: first + second) { $0.tcp.dialed(socket, in: $0) }
        } else if now + Links.synPauses[attempt] < deadline {
            retry(socket, after: Links.synPauses[attempt]) {
                $0.tcp.dial(socket, attempt: attempt + 1, until: deadline)
            }
        } else {
            socket.isStalled = true
            machines.schedule(at: deadline, on: socket.machine) { $0.tcp.fail(socket, .dialTimeout, in: $0) }
        }
    }

    /// Opens the connection if a process listens. The kernel accepts it even while that process is frozen.
    private func dialed(_ socket: TCPSocket, in cluster: Cluster) {
        guard socket.state == .dialing else { return }
        guard links[socket.remote] != .dead else { return fail(socket, .refused, in: cluster) }

        accept(socket)
        transmit(from: socket)
        socket.onOpen.take()?(cluster)
    }

    private func accept(_ socket: TCPSocket) {
        let keepAlive = socket.keepAlive == .yamux ? socket.keepAlive : nil
        let peer = addSocket(on: socket.remote, to: socket.machine, keepAlive: keepAlive, state: .open)
        peer.peer = socket
        socket.peer = peer
        socket.state = .open
        socket.keepAliveStart = now

        if socket.keepAlive == .grpc {
            ping(from: socket)
        } else {
            watch(socket)
        }
    }

    // MARK: Sending

    /// Returns true if the size of a message matters. Sizes are expensive to compute, so senders check this first.
    func isSlow(_ socket: TCPSocket) -> Bool {
        !links.isUniform && links.maxRoundTrip(between: socket.machine, and: socket.remote) > Cluster.maxClockLead
    }

    /// Sends a message. It arrives after all earlier ones, unless the connection ends first.
    func send(
        from socket: TCPSocket,
        _ delivery: TCPSocket.Delivery = .awaited,
        size: Int = 0,
        _ arrived: @escaping (Cluster) -> Void
    ) {
        guard socket.isUsable else { return }

        let message = TCPSocket.Message(delivery: delivery, size: size, arrived: arrived)
        guard socket.losses == 0, socket.sendQueue.isEmpty, let peer = socket.peer else {
            return socket.sendQueue.append(message)
        }

        if links.isUnaffected(between: socket.machine, and: socket.remote), case .open = peer.state {
            deliver(message, from: socket, to: peer, after: LinkQuality.local.latency)
        } else {
            socket.sendQueue.append(message)
            transmit(from: socket)
        }
    }

    /// Transmits the unacknowledged data, and then the queue, until something is lost.
    private func transmit(from socket: TCPSocket) {
        guard let peer = socket.peer else { return }

        while socket.awaitsAcknowledgement || !socket.sendQueue.isEmpty {
            let delay: Duration
            switch packet(from: socket.machine, to: socket.remote) {
            case .delivered(let time): delay = time
            case .rejected: return reset(socket, after: LinkQuality.local.latency)
            case .lost: return backOff(socket)
            }

            if !socket.awaitsAcknowledgement, peer.state == .open {
                socket.awaitsAcknowledgement = true
                for message in socket.sendQueue.takeAll() {
                    let wait = waitForWindow(of: socket, size: message.size)
                    deliver(message, from: socket, to: peer, after: wait + delay, waiting: wait)
                }
            }

            guard case .delivered(let back) = packet(from: socket.remote, to: socket.machine) else {
                return backOff(socket)
            }
            guard peer.state == .open else { return reset(socket, after: delay + back) }

            socket.awaitsAcknowledgement = false
            socket.losses = 0
        }

        if socket.state == .closing {
            remove(socket)
        }
    }

    private func waitForWindow(of socket: TCPSocket, size: Int) -> Duration {
        guard size > 0 || socket.window.isInUse else { return .zero }

        let roundTrip = links.meanRoundTrip(between: socket.machine, and: socket.remote)
        // Only Raft has no keep-alive, because a real leader sends requests all the time.
        return socket.window.send(size, at: now, roundTrip: roundTrip, canPause: socket.keepAlive != nil)
    }

    private func packet(from source: MachineID, to target: MachineID) -> LinkOutcome {
        links.outcome(of: .rpc, from: source, to: target, using: &machines.random)
    }

    /// - Parameter wait: the part of the delay for which the message waits for the window.
    private func deliver(
        _ message: TCPSocket.Message,
        from socket: TCPSocket,
        to peer: TCPSocket,
        after delay: Duration,
        waiting wait: Duration = .zero
    ) {
        let now = now
        if socket.lastArrival < now + delay {
            socket.lastArrival = now + delay
        }

        let transfer = wait == .zero && socket.transfers.isEmpty ? nil : addTransfer(message, to: socket, wait: wait)
        let arrived = { (cluster: Cluster) in
            if let transfer, transfer.message.take() == nil {
                return
            }
            guard peer.state == .open || message.delivery == .buffered && peer.hasReceivedEnd else { return }
            if case .grpc? = peer.keepAlive {
                cluster.tcp.restartKeepAlive(of: peer)
            }
            message.arrived(cluster)
        }

        switch message.delivery {
        case .awaited, .buffered: machines.send(to: peer.machine, after: socket.lastArrival - now, arrived)
        case .background: machines.schedule(at: socket.lastArrival, on: peer.machine, arrived)
        case .kernel: machines.schedule(at: socket.lastArrival, arrived)
        }
    }

    /// Returns nil if the message leaves at once.
    private func addTransfer(_ message: TCPSocket.Message, to socket: TCPSocket, wait: Duration) -> TCPSocket.Transfer?
    {
        socket.transfers.removeFirst(socket.transfers.prefix { $0.departure <= now }.count)
        let departure = max(now + wait, socket.transfers.last?.departure ?? now)
        guard departure > now else { return nil }

        socket.transfers.append(TCPSocket.Transfer(message, departure: departure))
        return socket.transfers.last
    }

    /// Returns the messages that have not left before a cut to the queue, for a retransmission.
    private func interruptTransfers(of socket: TCPSocket) {
        guard !socket.transfers.isEmpty, isCut(socket) else { return }

        let messages = socket.transfers.takeAll().filter { $0.departure > now }.compactMap { $0.message.take() }
        socket.sendQueue.insert(contentsOf: messages, at: 0)
        if !messages.isEmpty, socket.losses == 0 {
            backOff(socket)
        }
    }

    private func backOff(_ socket: TCPSocket) {
        socket.losses += 1
        socket.window = CongestionWindow()
        let link = LinkEnds(source: socket.machine, target: socket.remote)
        guard let pause = links.backoff(on: link, losses: socket.losses, isOrphan: socket.state == .closing) else {
            return socket.state == .closing ? remove(socket) : fail(socket, .timeout, after: .zero)
        }

        retry(socket, after: pause) { $0.tcp.transmit(from: socket) }
    }

    /// Schedules the kernel's next attempt. On a link that only loses some packets, it counts as a message in transit.
    private func retry(_ socket: TCPSocket, after pause: Duration, _ attempt: @escaping (Cluster) -> Void) {
        if isCut(socket) {
            socket.isStalled = true
            machines.schedule(at: now + pause) { cluster in
                socket.isStalled = false
                cluster.tcp.recovering.remove(socket.number)
                attempt(cluster)
            }
        } else {
            machines.send(to: nil, after: pause, attempt)
        }
    }

    // MARK: Closing

    /// Closes a socket, without calling its callbacks. Its kernel still delivers what was sent, and then the end.
    func close(_ socket: TCPSocket) {
        guard socket.isUsable else { return }
        guard let peer = socket.peer, peer.state == .open else { return remove(socket) }

        stopKeepAlive(of: socket)
        socket.state = .closing
        recovering.remove(socket.number)

        // A frozen server must not collect the sockets of all callers that have given up.
        let delivery: TCPSocket.Delivery = peer.onFailure == nil ? .kernel : .background
        socket.sendQueue.append(TCPSocket.Message(delivery: delivery) { $0.tcp.fail(peer, .endOfFile, in: $0) })
        if socket.losses == 0 {
            transmit(from: socket)
        }
    }

    private func reset(_ socket: TCPSocket, after delay: Duration) {
        if socket.state == .closing {
            remove(socket)
        } else {
            fail(socket, .reset, after: delay)
        }
    }

    private func fail(_ socket: TCPSocket, _ failure: TCPSocket.Failure, after delay: Duration) {
        machines.send(to: socket.machine, after: delay) { $0.tcp.fail(socket, failure, in: $0) }
    }

    private func fail(_ socket: TCPSocket, _ failure: TCPSocket.Failure, in cluster: Cluster) {
        guard socket.isUsable else { return }

        socket.hasReceivedEnd = failure == .endOfFile
        let onFailure = socket.onFailure
        if failure == .timeout, socket.losses <= Links.maxLosses {
            close(socket)
        } else {
            remove(socket)
        }
        onFailure?(cluster, failure)
    }

    private func remove(_ socket: TCPSocket) {
        let peer = socket.peer
        let hasSentEnd = socket.state == .closing && socket.sendQueue.isEmpty
        stopKeepAlive(of: socket)
        recovering.remove(socket.number)
        sockets[socket.machine]?[socket.number] = nil
        socket.invalidate()

        guard let peer, peer.state == .open, !hasSentEnd else { return }
        if peer.keepAlive == nil, peer.onFailure == nil {
            // Nothing else would ever close this half of the connection.
            socket.isAbandoned = true
            remove(peer)
        } else {
            schedulePing(from: peer)
        }
    }

    /// Closes the sockets of a process that has exited. A machine without power tells its peers nothing.
    func processEnded(on machine: MachineID) {
        for socket in sockets(of: machine) {
            if links.hasPower(machine) {
                close(socket)
            } else {
                remove(socket)
            }
        }
    }

    /// Returns the sockets of a machine, or of all machines, oldest first.
    private func sockets(of machine: MachineID?) -> [TCPSocket] {
        let tables = machine.map { [sockets[$0] ?? [:]] } ?? Array(sockets.values)
        return tables.flatMap { $0.values }.sorted { $0.number < $1.number }
    }

    // MARK: Health

    /// True if a connection continues once time passes, because the cut that has stalled it is over.
    var isRecovering: Bool { !recovering.isEmpty }

    /// Returns true if the socket can't make progress until a fault ends.
    func isCut(_ socket: TCPSocket) -> Bool {
        !links.passesBothWays(.rpc, between: socket.machine, and: socket.remote)
    }

    /// Returns true if a request would get its answer in time, so that no timeout needs to be scheduled.
    func isHealthy(_ socket: TCPSocket) -> Bool {
        guard socket.losses == 0, let peer = socket.peer, peer.state == .open, peer.losses == 0 else { return false }
        guard links.isReliable(between: socket.machine, and: socket.remote) else { return false }
        return links.isHealthy
            || links.maxRoundTrip(between: socket.machine, and: socket.remote) < TCPSocket.KeepAlive.timeout
    }

    // MARK: Keep-alives

    /// Checks every connection after a change of links, or those of a machine whose process has changed.
    func linksChanged(at machine: MachineID?) {
        for socket in sockets(of: machine) {
            interruptTransfers(of: socket)
            watch(socket)
            guard socket.isStalled else { continue }

            if socket.isUsable, links[socket.machine] == .running, !isCut(socket) {
                recovering.insert(socket.number)
            } else {
                recovering.remove(socket.number)
            }
        }
    }

    private func watch(_ socket: TCPSocket) {
        guard let peer = socket.peer else { return }
        schedulePing(from: socket)
        schedulePing(from: peer)
    }

    /// Schedules the next ping, if it might fail.
    private func schedulePing(from socket: TCPSocket) {
        guard socket.keepAlive != nil, socket.keepAliveTimer == nil, socket.state == .open else { return }
        guard links[socket.machine] == .running, !isHealthy(socket) else { return }

        let interval = TCPSocket.KeepAlive.interval.nanoseconds
        let wait = Duration.nanoseconds(interval - (now - socket.keepAliveStart).nanoseconds % interval)
        socket.keepAliveTimer = machines.schedule(at: now + wait, on: socket.machine) { $0.tcp.ping(from: socket) }
    }

    private func ping(from socket: TCPSocket) {
        socket.keepAliveTimer = nil
        guard !isHealthy(socket), let peer = socket.peer else { return }

        socket.keepAliveTimer = machines.schedule(at: now + TCPSocket.KeepAlive.timeout, on: socket.machine) {
            socket.keepAliveTimer = nil
            $0.logKeepAliveTimeout(of: socket)
            $0.tcp.fail(socket, .timeout, in: $0)
        }
        send(from: socket, .background) { cluster in
            cluster.tcp.send(from: peer, .background) { $0.tcp.restartKeepAlive(of: socket) }
        }
    }

    private func restartKeepAlive(of socket: TCPSocket) {
        stopKeepAlive(of: socket)
        socket.keepAliveStart = now
        schedulePing(from: socket)
    }

    private func stopKeepAlive(of socket: TCPSocket) {
        if let timer = socket.keepAliveTimer.take() {
            machines.cancel(timer)
        }
    }
}
