// SPDX-License-Identifier: MIT

/// One end of a TCP connection in virtual time. Its events reach the other end in order, after a latency.
final class VirtualSocket {
    enum Event {
        case connected(from: VirtualAddress)
        /// `isOutside` is true if nothing in the simulation has ever had the address.
        case refused(isOutside: Bool)
        case data([UInt8])
        /// The other end will send nothing more.
        case eof
        case reset
    }

    /// The machine and the process of a socket.
    struct Owner {
        /// The agent on the same machine; nil for the test itself, which no fault reaches.
        var agent: Int?
        var sender: Request.Sender?
    }

    let owner: Owner
    /// Nil once this end is closed.
    var onEvent: ((Event) -> Void)?
    private(set) var peer: VirtualSocket?
    /// True if the handshake has completed, even if the connection has ended since.
    private(set) var hasConnected = false

    private let transit: Transit
    private var route: Transit.Route?
    /// The events that wait for a broken link.
    private var unsent: [Event] = []
    private var lastArrival = Instant(nanoseconds: 0)
    private var hasSentEOF = false

    init(_ owner: Owner, on transit: Transit) {
        self.owner = owner
        self.transit = transit
    }

    /// Creates the other end of the connection.
    ///
    /// - Parameter route: the link whose faults apply; nil for none.
    func makePeer(_ owner: Owner, over route: Transit.Route?) -> VirtualSocket {
        let other = VirtualSocket(owner, on: transit)
        other.peer = self
        other.hasConnected = true
        other.route = route.map { ($0.to, $0.from) }
        peer = other
        self.route = route
        return other
    }

    func send(_ event: Event) {
        guard let peer else { return }

        switch event {
        case .data where hasSentEOF, .eof where hasSentEOF: return
        case .eof: hasSentEOF = true
        default: break
        }

        unsent.append(event)
        guard unsent.count == 1 else { return }

        transit.whenPassable(route) { [self] isRejected in
            let events = unsent.takeAll()
            guard !isRejected else { return deliver(.reset, to: self) }

            for event in events {
                deliver(event, to: peer)
            }
        }
    }

    private func deliver(_ event: Event, to receiver: VirtualSocket) {
        lastArrival = max(lastArrival, transit.now + transit.latency(over: route))
        transit.after(lastArrival - transit.now) { [self] in
            if case .connected = event {
                receiver.hasConnected = true
            }

            if let onEvent = receiver.onEvent {
                onEvent(event)
            } else if case .data = event {
                receiver.deliver(.reset, to: self)
            }
        }
    }

    /// Closes this end. The other end gets `last` after all data.
    func close(with last: Event = .eof) {
        send(last)
        onEvent = nil
        peer = nil
    }
}

/// An IP address and a port.
struct VirtualAddress: Hashable {
    let host: String
    let port: Int

    static let localhost = "127.0.0.1"
    static let anyHost = "0.0.0.0"

    var text: String { "\(host):\(port)" }

    /// The address with 127.0.0.1 in place of the other names by which a client reaches its own machine.
    var asDestination: Self {
        ["localhost", "::1", "", Self.anyHost].contains(host) ? Self(host: Self.localhost, port: port) : self
    }
}

/// Decides when the packets of virtual sockets arrive.
final class Transit {
    typealias Route = (from: MachineID, to: MachineID)

    private let driver: EmbeddedWorld
    /// Restarts at every instant, so that leaving out a fault doesn't shift all later latencies.
    private var random = SeededRandom(seed: 0)
    private var seededAt: Instant?

    /// Linux's `TCP_RTO_MIN` and `TCP_RTO_MAX`.
    private static let retransmissionTimeouts = Duration.milliseconds(200)...Duration.seconds(120)

    init(_ driver: EmbeddedWorld) {
        self.driver = driver
    }

    var now: Instant { driver.now }

    func after(_ delay: Duration, _ work: @escaping () -> Void) {
        driver.after(delay, work)
    }

    /// Returns a latency. It is never zero, so a client that retries without a delay doesn't stop the clock.
    func latency(over route: Route?) -> Duration {
        let cluster = driver.world.cluster
        if seededAt != now {
            seededAt = now
            random = SeededRandom(seed: cluster.random.seed &+ UInt64(truncatingIfNeeded: now.nanoseconds))
        }

        let base = random.duration(in: RunLog.clientLatency)
        guard let route, !cluster.links.isUniform else { return base }
        return base + cluster.links.travelTime(from: route.from, to: route.to, using: &random)
    }

    /// Calls `action` when a transmission gets through, or a firewall rejects it.
    func whenPassable(
        _ route: Route?,
        retryingAfter timeout: Duration = retransmissionTimeouts.lowerBound,
        _ action: @escaping (_ isRejected: Bool) -> Void
    ) {
        let links = driver.world.cluster.links
        guard let route, !links.passesBothWays(.other, between: route.from, and: route.to) else { return action(false) }
        guard !links.rejects(.other, from: route.from, to: route.to) else { return action(true) }

        after(timeout) { [self] in
            whenPassable(route, retryingAfter: min(timeout * 2, Self.retransmissionTimeouts.upperBound), action)
        }
    }
}
