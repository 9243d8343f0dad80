// SPDX-License-Identifier: MIT

/// The interface through which `StreamNetwork` accesses the rest of the cluster.
protocol StreamNetworkDelegate: AnyObject {
    var agents: [Agent] { get }
    var serverAgents: [Agent] { get }

    func canHandleLocally(_ operation: Operation, at agent: Agent, _ server: Server) -> Bool
    func rateLimitError(of operation: Operation, at agent: Agent, for replyTarget: ReplyTarget) -> ConsulError?
    /// Handles a result of a view's subscription, or the error that ends it.
    func received(_ event: Subscription.Event, for view: MaterializedView, at agent: Agent)
}

/// The gRPC streams over which servers send changes to agents' materialized views
/// (`consul agent/grpc-internal/services/subscribe`). A stream stays with its server until it fails.
final class StreamNetwork {
    unowned var delegate: (any StreamNetworkDelegate)!

    private let machines: Machines<Cluster>
    private let tcp: TCPNetwork
    private let membership: ClusterMembership
    private let requests: PendingRequests
    private let parked: ParkedQueries
    private let random: RandomStreams

    init(
        on machines: Machines<Cluster>,
        tcp: TCPNetwork,
        membership: ClusterMembership,
        requests: PendingRequests,
        parked: ParkedQueries,
        random: RandomStreams
    ) {
        self.machines = machines
        self.tcp = tcp
        self.membership = membership
        self.requests = requests
        self.parked = parked
        self.random = random
    }

    private var now: Instant { machines.now }
    private var links: Links { machines.links }
    private var agents: [Agent] { delegate.agents }

    // MARK: At the subscriber

    /// Subscribes to the results of a view's read. The delegate receives them.
    func subscribe(_ view: MaterializedView, at agent: Agent) {
        let subscription = Subscription(at: agent, to: view.read, in: agent.identity.datacenter)
        subscription.view = view
        view.subscription = subscription
        attempt(subscription)
    }

    /// Opens a stream to the agent's current server.
    private func attempt(_ subscription: Subscription) {
        guard !subscription.isCancelled else { return }

        let agent = subscription.agent
        subscription.attempts += 1
        guard let server = streamingServer(of: agent, in: subscription.datacenter) else {
            return retry(subscription, after: .noServerAddresses)
        }

        let socket = server === agent ? nil : socket(from: agent, to: server)
        let stream = SubscriptionStream(of: subscription, to: server, over: socket)
        subscription.stream = stream
        agent.streamConnections.streams.append(stream)
        guard let socket else { return accept(stream) }

        sendMessage(of: stream, from: socket) { $0.streams.accept(stream) }
    }

    private func socket(from agent: Agent, to server: Agent) -> TCPSocket {
        let sibling = agent.streamConnections.streams.first { $0.server === server && $0.socket?.isUsable == true }
        if let socket = sibling?.socket {
            return socket
        }

        let socket = tcp.connect(from: agent.machine, to: server.machine, keepAlive: .grpc, isEager: true)
        socket.onFailure = { cluster, failure in
            let reason = failure.message(from: agent.identity, to: server.identity, localPort: socket.localPort)
            cluster.logGRPCFailure(failure, reason: reason, to: server, of: agent)
            for stream in agent.streamConnections.streams where stream.socket === socket {
                cluster.streams.fail(stream, failure, reason: reason)
            }
        }
        return socket
    }

    private func fail(_ stream: SubscriptionStream, _ failure: TCPSocket.Failure, reason: String) {
        let error = ConsulError.stream(failure, reason: reason)
        guard failure == .refused || failure == .dialTimeout, let subscription = stream.subscription else {
            return received(.failure(error), on: stream)
        }

        // A failed dial does not make the agent choose another server. Gossip has to remove this one.
        close(stream)
        retry(subscription, after: error)
    }

    func cancel(_ subscription: Subscription) {
        subscription.isCancelled = true
        if let stream = subscription.stream {
            close(stream)
        }
    }

    /// Returns the server for a new stream. A server uses itself until its first rebalance.
    private func streamingServer(of agent: Agent, in datacenter: String) -> Agent? {
        let known = knownServers(of: agent, in: datacenter)
        var servers = agent.streamConnections.servers[datacenter] ?? ServerList()
        for number in servers.order where !known.contains(number) {
            servers.remove(number)
        }

        for number in known {
            servers.add(number)
        }

        let firstRebalance = agent.server == nil ? now : agent.startedAt + ServerList.minRebalanceDelay
        let nextRebalance = servers.rebalanceAt ?? firstRebalance
        if nextRebalance <= now {
            servers.shuffle(using: &random.streams)
            let delay = servers.rebalanceDelay(
                members: membership.memberCount(seenBy: agent),
                using: &random.streams
            )
            servers.rebalanceAt = now + delay
        }

        agent.streamConnections.servers[datacenter] = servers.isEmpty ? nil : servers
        return servers.first.map { agents[$0] }
    }

    private func knownServers(of agent: Agent, in datacenter: String) -> [Int] {
        guard datacenter == agent.identity.datacenter else {
            return agent.remoteServers[datacenter]?.order ?? []
        }
        guard agent.server != nil else { return agent.servers.order }

        let peers = delegate.serverAgents.filter { peer in
            peer !== agent && peer.identity.datacenter == datacenter && membership.canLookUp(peer, from: agent)
        }
        return [agent.number] + peers.map(\.number)
    }

    private func received(_ event: Subscription.Event, on stream: SubscriptionStream) {
        guard let subscription = stream.subscription else { return }

        let agent = subscription.agent
        switch event {
        case .success:
            subscription.hasReceived = true
            deliver(event, to: subscription)
        case .failure(let error):
            close(stream)
            agent.streamConnections.servers[subscription.datacenter]?.failed(stream.server.number)
            retry(subscription, after: error)
        }
    }

    /// Passes an event to the subscriber. An error is always the last one.
    private func deliver(_ event: Subscription.Event, to subscription: Subscription) {
        if let downstream = subscription.downstream {
            send(event, on: downstream)
        } else if let view = subscription.view, view.subscription === subscription {
            delegate.received(event, for: view, at: subscription.agent)
        }
    }

    /// Retries a subscription that has had no result yet. Otherwise, the subscriber gets the error.
    private func retry(_ subscription: Subscription, after error: ConsulError) {
        guard !subscription.hasReceived, subscription.attempts < Subscription.maxAttempts else {
            return deliver(.failure(error), to: subscription)
        }
        let delay = subscription.retryDelay(using: &random.streams)
        machines.runAfter(delay, at: subscription.agent) { $0.streams.attempt(subscription) }
    }

    private func close(_ stream: SubscriptionStream) {
        guard let subscription = stream.subscription else { return }

        stream.deliveredIndex = stream.appliedIndex
        stream.subscription = nil
        stream.pendingEvent = nil
        subscription.stream = nil
        subscription.agent.streamConnections.streams.removeAll { $0 === stream }

        // gRPC keeps a connection without streams, but doesn't ping it. So it is as good as a new one.
        let others = subscription.agent.streamConnections.streams
        if let socket = stream.socket, !others.contains(where: { $0.socket === socket }) {
            tcp.close(socket)
        }

        stopPublishing(to: stream)
    }

    // MARK: At the server

    private func accept(_ stream: SubscriptionStream) {
        guard isServed(stream) else { return }

        if stream.server.isTerminating {
            return send(.failure(.publisherShuttingDown), on: stream)
        }

        switch stream.server.faults.gray {
        case nil: start(stream)
        case .error(let text)?: send(.failure(.internal(text)), on: stream)
        case .stall(let time?)?: machines.runAfter(time, at: stream.server) { $0.streams.start(stream) }
        case .stall(nil)?: stream.isStalled = true
        }
    }

    /// Handles the streams that a server has stalled, after its faults have changed. Unlike RPCs, they have no timeout.
    func resumeStalledStreams(at server: Agent) {
        for agent in agents {
            for stream in agent.streamConnections.streams where stream.server === server && stream.isStalled {
                stream.isStalled = false
                machines.runAfter(.zero, at: server) { $0.streams.accept(stream) }
            }
        }
    }

    /// Returns the number of streams that a server serves.
    func count(at server: Agent) -> Int {
        agents.flatMap(\.streamConnections.streams).count {
            $0.server === server && ($0.query != nil || $0.forwarded != nil)
        }
    }

    /// Returns true if the stream is open at both ends.
    private func isServed(_ stream: SubscriptionStream) -> Bool {
        stream.subscription != nil && !stream.hasFailed
    }

    private func start(_ stream: SubscriptionStream) {
        guard isServed(stream), let subscription = stream.subscription else { return }

        let server = stream.server
        server.metrics.count(.grpcServerStreams, ["internal"], at: now)
        let release = server.identity.release
        var read = subscription.read
        if release < subscription.agent.identity.release {
            read.oldestHopRelease = min(release, read.oldestHopRelease ?? release)
        }

        let caller = requests.internalCaller(subscription.agent, purpose: "subscribe")

        if let error = delegate.rateLimitError(of: .read(read), at: server, for: ReplyTarget(caller: caller)) {
            return send(.failure(error), on: stream)
        }

        guard read.options.datacenter != server.identity.datacenter else {
            return startPublishing(
                read,
                to: stream,
                until: now + server.configuration.performance.rpcHoldTimeout
            )
        }

        read.options.token = server.tokenForOtherDatacenter(read.options.token, at: now)
        let forwarded = Subscription(at: server, to: read, in: read.options.datacenter)
        forwarded.downstream = stream
        forwarded.view = subscription.view
        stream.forwarded = forwarded
        attempt(forwarded)
    }

    /// Sends the first result, and watches for changes. A server that has never had a leader waits for one first.
    private func startPublishing(_ read: Read, to stream: SubscriptionStream, until limit: Instant) {
        let agent = stream.server
        guard isServed(stream),
            let subscriber = stream.subscription?.agent,
            let server = agent.server
        else {
            return
        }
        guard delegate.canHandleLocally(.read(read), at: agent, server) else {
            guard now < limit else { return send(.failure(.noClusterLeader), on: stream) }
            machines.runAfter(agent.firstRetryDelay, at: agent) {
                $0.streams.startPublishing(read, to: stream, until: limit)
            }
            return
        }

        parked.startPublishing(read, to: stream, of: subscriber)
    }

    private func stopPublishing(to stream: SubscriptionStream) {
        parked.stopPublishing(to: stream)
        if let forwarded = stream.forwarded.take() {
            cancel(forwarded)
        }
    }

    /// Ends all streams that a server serves.
    func failStreams(to server: Agent, with error: ConsulError) {
        for agent in agents {
            for stream in agent.streamConnections.streams where stream.server === server {
                send(.failure(error), on: stream)
            }
        }
    }

    /// Sends an event to the subscriber. An error ends the stream.
    func send(_ event: Subscription.Event, on stream: SubscriptionStream) {
        guard let agent = stream.subscription?.agent, !stream.hasFailed else { return }

        var event = event
        switch event {
        case .success(var update):
            let release = stream.server.identity.release
            if release < agent.identity.release {
                update.reply.oldestHopRelease = min(release, update.reply.oldestHopRelease ?? release)
                event = .success(update)
            }
        case .failure:
            stopServing(stream)
        }

        guard let socket = stream.socket else { return received(event, on: stream) }
        guard let serverEnd = socket.peer else { return }
        guard stream.pendingEvent == nil else {
            stream.pendingEvent = event
            return
        }

        let index = stream.server.server?.lastApplied ?? 0
        if stream.eventsInTransit == 0, !stream.hasFailed {
            stream.deliveredIndex = max(index, 1) - 1
        }

        // Only the first result is sent in full, and later ones as changes. Protobuf has no field names, which are
        // about half of the JSON.
        var size = 0
        if tcp.isSlow(serverEnd), stream.eventsInTransit == 0, stream.subscription?.hasReceived == false,
            case .success(let update) = event
        {
            size = update.reply.estimateMessageSize() / 2
        }

        let isHeldUp = serverEnd.losses > 0 || links[agent.machine] == .frozen
        stream.pendingEvent = isHeldUp ? event : nil
        stream.eventsInTransit += 1
        sendMessage(of: stream, from: serverEnd, size: size) { [event] cluster in
            guard stream.subscription != nil else { return }
            stream.eventsInTransit -= 1
            stream.deliveredIndex = index
            cluster.streams.received(isHeldUp ? stream.pendingEvent.take() ?? event : event, on: stream)
        }
    }

    private func stopServing(_ stream: SubscriptionStream) {
        stream.deliveredIndex = stream.appliedIndex
        stream.hasFailed = true
        stopPublishing(to: stream)
    }

    /// Sends a message on a stream. A paused clock advances until it arrives if the delay is short, or if a client is
    /// waiting for it.
    private func sendMessage(
        of stream: SubscriptionStream,
        from socket: TCPSocket,
        size: Int = 0,
        _ arrived: @escaping (Cluster) -> Void
    ) {
        tcp.send(from: socket, .awaited, size: size, arrived)

        let isAwaited = stream.subscription?.view.map { $0.latest == nil || parked.hasQueries(for: $0) } ?? false
        if isAwaited || socket.lastArrival - now <= Cluster.maxClockLead {
            requests.expectEvent(at: socket.lastArrival)
        }
    }

    /// Ends the streams of a process that has exited. Its subscribers only learn of that from their connections.
    func processEnded(_ ended: Agent) {
        for stream in ended.streamConnections.streams {
            close(stream)
        }

        guard ended.identity.isServer else { return }
        for agent in agents {
            for stream in agent.streamConnections.streams where stream.server === ended {
                // A dial may still reach the next process.
                if stream.socket?.state == .open {
                    stopServing(stream)
                }
            }
        }
    }
}
