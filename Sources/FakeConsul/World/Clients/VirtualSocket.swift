// SPDX-License-Identifier: MIT

/// One end of a TCP connection on the `ClientNetwork`. Its events reach the other end in order.
///
/// It sends nothing new after a loss until a retransmission has been acknowledged, as in `TCPNetwork`.
package final class VirtualSocket {
    package enum Event {
        case connected(from: VirtualAddress)
        case data([UInt8])
        /// The other end will send nothing more.
        case eof
        case failed(ClientNetwork.Failure)
    }

    /// The machine and the process of a socket.
    package struct Owner {
        /// The agent on the same machine; nil outside the cluster, as for the test itself.
        package var agent: Int?
        var sender: Request.Sender?
        /// True if its requests are not those of the code under test, as for a health check.
        var isOwn: Bool

        package init(agent: Int? = nil, sender: Request.Sender? = nil, isOwn: Bool = false) {
            self.agent = agent
            self.sender = sender
            self.isOwn = isOwn
        }
    }

    /// TCP's keep-alive, with Linux's defaults.
    package struct KeepAlive: Sendable {
        /// The silence before the first probe.
        package var idle = Duration.seconds(7_200)
        package var interval = Duration.seconds(75)
        /// The number of unanswered probes after which the connection times out.
        package var count = 9

        package static let standard = KeepAlive()

        /// The settings of an agent's HTTP server.
        fileprivate static let server = KeepAlive(idle: .seconds(30), interval: .seconds(15))
    }

    private enum State {
        case open
        /// The process has closed the socket, but its kernel still delivers what was sent.
        case closed
        /// The kernel has dropped the connection.
        case broken
    }

    let owner: Owner
    let connection: ClientConnection
    /// Nil once this end is closed.
    package var onEvent: ((Event) -> Void)?
    package var keepAlive: KeepAlive? { didSet { scheduleProbe(after: keepAlive?.idle) } }
    /// `TCP_USER_TIMEOUT`: the longest time for which data or a keep-alive probe may go without an acknowledgement.
    package var userTimeout: Duration?
    /// True if the handshake has completed, even if the connection has ended since.
    package private(set) var hasConnected = false

    private let network: ClientNetwork
    private let isClient: Bool
    private weak var peer: VirtualSocket?
    private var link: LinkEnds?
    /// The machine's number of power losses when the connection was opened; nil if they don't affect this end.
    private var powerLossCount: Int?
    private var state = State.open
    private var unsent: [Event] = []
    private var awaitsAcknowledgement = false
    private var losses = 0
    /// The time of the first of these losses.
    private var firstLoss = Instant(nanoseconds: 0)
    private var hasSentEOF = false
    /// The time at which the latest event has reached this end, or will.
    private var lastArrival = Instant(nanoseconds: 0)
    private var probeTimer: EventID?

    private var links: Links { network.cluster.links }
    private var now: Instant { network.cluster.now }

    init(clientOf connection: ClientConnection, on network: ClientNetwork) {
        self.connection = connection
        self.network = network
        owner = connection.owner
        isClient = true
    }

    private init(_ owner: Owner, accepting client: VirtualSocket) {
        self.owner = owner
        connection = client.connection
        network = client.network
        isClient = false
        peer = client
        link = client.link?.reversed
        hasConnected = true
    }

    /// Creates the server's end of the connection.
    ///
    /// - Parameter listener: the owner of the user's listener; nil for an agent or a service instance.
    func makePeer(_ listener: Owner? = nil) -> VirtualSocket {
        link = connection.destination?.link
        if owner.agent == nil, let machine = listener?.agent.map(MachineID.init) {
            // No fault cuts this link, but the machine can lose power.
            link = LinkEnds(source: machine, target: machine)
        }

        let server = VirtualSocket(listener ?? Owner(), accepting: self)
        peer = server
        guard let link, link.source != .outside else { return server }

        if owner.agent != nil {
            powerLossCount = links.powerLossCount(of: link.source)
        }
        server.powerLossCount = links.powerLossCount(of: link.target)
        if listener == nil {
            server.keepAlive = .server
        }
        return server
    }

    /// False if the kernel has dropped the connection, or has lost it with its power.
    private var isKnownToKernel: Bool {
        guard let link, let powerLossCount else { return state != .broken }
        return state != .broken && links.powerLossCount(of: link.source) == powerLossCount
    }

    /// True if the other end's kernel answers packets with a reset.
    private var isPeerGone: Bool {
        guard let peer else { return true }
        return !peer.isKnownToKernel || peer.state == .closed && peer.unsent.isEmpty
    }

    // MARK: Sending

    package func send(_ event: Event) {
        guard state == .open else { return }

        switch event {
        case .data where hasSentEOF, .eof where hasSentEOF: return
        case .eof: hasSentEOF = true
        default: break
        }

        unsent.append(event)
        if losses == 0 {
            transmit()
        } else {
            recordStall(of: event)
        }
    }

    private func transmit() {
        while awaitsAcknowledgement || !unsent.isEmpty {
            guard isKnownToKernel else { return recordStall(of: unsent.takeAll().first) }

            switch network.transmit(over: link) {
            case .rejected:
                recordStall(of: unsent.first)
                if link?.target == .outside {
                    // Real sockets are reset by an instance's firewall, too.
                    peer?.abort(.reset)
                }
                return abort(.reset)
            case .lost:
                recordStall(of: unsent.first)
                return backOff()
            case .delivered(let there, let back):
                if !awaitsAcknowledgement {
                    for event in unsent.takeAll() {
                        deliver(event, after: there)
                    }
                } else if let back, isPeerGone {
                    return abort(.reset, after: back)
                }

                awaitsAcknowledgement = back == nil
                guard back != nil else { return backOff() }
                losses = 0
            }
        }
    }

    private func backOff() {
        firstLoss = losses == 0 ? now : firstLoss
        losses += 1
        guard let link else { return abort(.timedOut) }

        if let userTimeout {
            // It replaces the limit on retransmissions.
            let pause = links.retransmissionTimeout(from: link.source, to: link.target, losses: min(losses, 30))
            let rest = max(.zero, firstLoss + userTimeout - now)
            return pause < rest ? network.after(pause, transmit) : abort(.timedOut, after: rest)
        }
        guard let pause = links.backoff(on: link, losses: losses, isOrphan: state == .closed) else {
            return abort(.timedOut)
        }
        network.after(pause, transmit)
    }

    private func recordStall(of event: Event?) {
        if isClient, case .data(let bytes)? = event {
            connection.recordStalledRequest(bytes)
        } else if !isClient, event != nil {
            connection.recordStalledResponse()
        }
    }

    private func deliver(_ event: Event, after delay: Duration) {
        if delay > .zero {
            recordStall(of: event)
        }

        network.after(peer?.timeUntilArrival(after: delay) ?? delay + network.nextLatency()) { [self] in
            if let peer, peer.state == .open, peer.isKnownToKernel {
                return peer.handle(event)
            }
            guard case .data = event, state == .open else { return }

            // Nothing acknowledges the data, so the sender gets a reset as soon as one can reach it.
            if link != nil {
                recordStall(of: event)
            }
            awaitsAcknowledgement = true
            if losses == 0 {
                transmit()
            }
        }
    }

    // MARK: Receiving

    /// Passes an event to this end, after all earlier ones.
    func receive(_ event: Event, after delay: Duration) {
        network.after(timeUntilArrival(after: delay)) { [self] in handle(event) }
    }

    private func timeUntilArrival(after delay: Duration) -> Duration {
        let now = now
        lastArrival = max(lastArrival, now + delay + network.nextLatency(to: owner))
        return lastArrival - now
    }

    private func handle(_ event: Event) {
        guard state == .open else { return }

        if case .connected = event {
            hasConnected = true
            scheduleProbe(after: keepAlive?.idle)
        } else if isClient, peer?.unsent.isEmpty != false {
            connection.recordResponse()
        }

        if case .failed(let failure) = event {
            if isClient {
                connection.recordFailure(failure)
            }
            state = .broken
            scheduleProbe(after: nil)
        }
        onEvent?(event)
    }

    // MARK: Keep-alive

    private func scheduleProbe(after delay: Duration?, unanswered: Int = 0) {
        probeTimer.take().map(network.driver.cancel)
        if let delay, hasConnected, state == .open {
            probeTimer = network.driver.after(delay) { [self] in probe(unanswered: unanswered) }
        }
    }

    private func probe(unanswered: Int) {
        probeTimer = nil
        guard let keepAlive, isKnownToKernel else { return }

        // While data is unacknowledged, the limit of retransmissions applies instead.
        guard losses == 0 else { return scheduleProbe(after: keepAlive.idle) }

        let silence = now - lastArrival
        guard silence >= keepAlive.idle + keepAlive.interval * unanswered else {
            return scheduleProbe(after: max(.zero, keepAlive.idle - silence))
        }
        let hasExpired = userTimeout.map { unanswered > 0 && silence >= $0 } ?? (unanswered >= keepAlive.count)
        guard !hasExpired else { return abort(.timedOut) }

        switch isClient && connection.isHalfOpen ? .lost : network.transmit(over: link) {
        case .rejected: abort(.reset)
        case .delivered(let there, let back?) where isPeerGone: abort(.reset, after: there + back)
        case .delivered(_, .some): scheduleProbe(after: keepAlive.idle)
        case .delivered, .lost: scheduleProbe(after: keepAlive.interval, unanswered: unanswered + 1)
        }
    }

    // MARK: Closing

    /// Closes this end. The other end gets `last` after all data.
    package func close(with last: Event = .eof) {
        onEvent = nil
        if isClient {
            connection.close()
        }
        if peer != nil {
            send(last)
        }

        state = state == .open ? .closed : state
        scheduleProbe(after: nil)
    }

    /// Closes this end without sending anything.
    func discard() {
        state = .broken
        close()
    }

    /// Ends the connection with an error of this end's own kernel.
    private func abort(_ failure: ClientNetwork.Failure, after delay: Duration = .zero) {
        // Nothing more is transmitted until the error is reported.
        losses += 1
        unsent = []
        network.after(timeUntilArrival(after: delay)) { [self] in
            if isClient {
                connection.recordFailure(failure)
            } else if state == .open, link != nil {
                connection.recordStalledResponse()
            }

            // Linux sends a last reset, which only arrives if the link itself is intact.
            if failure == .timedOut, isClient, connection.isHalfOpen {
                peer?.receive(.failed(.reset), after: .zero)
            }
            handle(.failed(failure))
        }
    }
}
