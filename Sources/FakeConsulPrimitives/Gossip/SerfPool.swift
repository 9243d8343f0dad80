// SPDX-License-Identifier: MIT

/// A gossip pool whose members exchange the protocol's messages over simulated links.
///
/// Each member is a `SerfNode`. The pool runs their timers and carries their packets. When no view can change any more,
/// it is *settled*: the nodes sleep, and the pool schedules nothing until its next input.
package final class SerfPool: GossipPool {
    /// A member's current process, or its last one.
    final class Process {
        var node: SerfNode
        var condition = MachineCondition.running
        var timers: [SerfNode.Timer: EventID] = [:]
        /// The timers that have expired, and the packets that have arrived, while the process was frozen.
        var overdueTimers: [(timer: SerfNode.Timer, event: EventID)] = []
        var inbox: [Packet] = []
        var isAsleep = true
        /// The total of the earlier periods in which it was awake and running, and the start of the current one.
        var awakeTime = Duration.zero
        var awakeSince: Instant?

        init(_ node: SerfNode) {
            self.node = node
        }

        var address: MemberAddress { MemberAddress(member: node.number, address: node.identity.address) }
        var isListening: Bool { condition != .dead && !node.isShutDown }
        var isGossiping: Bool { condition == .running && !node.isShutDown }

        func updateAwakeTime(at now: Instant) {
            awakeTime += awakeSince.map { now - $0 } ?? .zero
            awakeSince = isGossiping && !isAsleep ? now : nil
        }
    }

    var random: SeededRandom
    /// If false, the pool never settles. Tests use that to check that sleep changes nothing.
    let maySleep: Bool
    private(set) var links = GossipLinks.healthy
    private(set) var processes: [Int: Process] = [:]
    /// The keys of `processes`, in the order of their first start.
    private var numbers: [Int] = []
    private var timers = EventQueue<(member: Int, timer: SerfNode.Timer)>()
    var network = EventQueue<NetworkEvent>()
    private var outputs: [GossipOutput] = []

    package internal(set) var isSettled = true
    /// The time of the last input.
    private(set) var lastChange = Instant(nanoseconds: .min)
    /// The time by which all datagrams with news will have arrived.
    var lastNewsArrival = Instant(nanoseconds: .min)
    var nextSettleCheck = Instant(nanoseconds: .min)
    /// The attempts to reconnect that the members of a settled pool still log. They have their own random numbers,
    /// because a log must not change the run.
    var loggedReconnects = EventQueue<Int>()
    var logRandom: SeededRandom

    package init(random: SeededRandom, maySleep: Bool = true) {
        self.random = random
        self.maySleep = maySleep
        logRandom = random.fork("log")
    }

    var gossiping: [Process] {
        numbers.compactMap { processes[$0] }.filter { $0.isGossiping }
    }

    // MARK: Processes and links

    package func started(_ member: Int, as settings: GossipProcess, at now: Instant) {
        change(at: now) {
            let previous = processes[member]
            var identity = previous?.node.identity ?? MemberIdentity()
            identity.address += settings.hasNewAddress ? 1 : 0
            identity.tags += settings.hasNewTags ? 1 : 0
            identity.reconnectTimeout = settings.reconnectTimeout
            start(member, identity, settings, at: now)
        }
    }

    private func start(_ member: Int, _ identity: MemberIdentity, _ settings: GossipProcess, at now: Instant) {
        var node = SerfNode(member, identity, settings, random: SeededRandom(seed: random.next()), at: now)
        if let previous = processes[member] {
            cancelTimers(of: previous)
            // Late responses to the previous process must not match the new one's requests.
            node.sequence = previous.node.sequence
            node.ignored = previous.node.ignored
        } else {
            numbers.append(member)
        }

        let process = Process(node)
        processes[member] = process
        setAsleep(false, process, at: now)
    }

    package func stopped(_ member: Int, at now: Instant) {
        guard let process = processes[member] else { return }

        change(at: now) {
            process.condition = .dead
            process.node.connections = [:]
            process.inbox = []
            process.updateAwakeTime(at: now)
            cancelTimers(of: process)
        }
    }

    package func froze(_ member: Int, at now: Instant) {
        guard let process = processes[member], process.condition == .running else { return }

        change(at: now) {
            process.condition = .frozen
            process.updateAwakeTime(at: now)
        }
    }

    package func resumed(_ member: Int, at now: Instant) {
        guard let process = processes[member], process.condition == .frozen else { return }

        change(at: now) {
            process.condition = .running
            process.updateAwakeTime(at: now)
            for (timer, event) in process.overdueTimers where process.timers[timer] == event {
                fire(timer, of: process, at: now)
            }
            for packet in process.inbox {
                deliver(packet, at: now)
            }

            process.overdueTimers = []
            process.inbox = []
        }
    }

    package func linksChanged(_ links: GossipLinks, at now: Instant) {
        if links != self.links {
            change(at: now) { self.links = links }
        }
    }

    /// Makes all running members know each other at once, as in a cluster that was started long ago. They learn of each
    /// other in the same order as if each had joined the first.
    package func form(at now: Instant) {
        let members = gossiping
        guard let contact = members.first else { return }

        change(at: now) {
            for process in members {
                setAsleep(true, process, at: now)
            }
            for process in members.dropFirst() {
                process.node.merge(contact.node.state)
                process.node.announceJoin()
                contact.node.merge(process.node.state)
            }

            let state = contact.node.state
            for process in members {
                process.node.merge(state)
                process.node.skipAhead()
                setAsleep(false, process, at: now)
            }
        }
    }

    // MARK: Requests

    package func join(_ member: Int, to contact: Int, ignoringOldEvents: Bool, request: Int, at now: Instant) {
        let address = processes[contact]?.address ?? MemberAddress(member: contact, address: 0)
        handle(request, by: member, at: now, failure: .refused) {
            $0.join(address, ignoringOldEvents: ignoringOldEvents, request: request)
        }
    }

    package func leave(_ member: Int, request: Int, at now: Instant) {
        handle(request, by: member, at: now) { $0.leave(request: request) }
    }

    package func forceLeave(_ subject: Int, by member: Int, prune: Bool, request: Int, at now: Instant) {
        handle(request, by: member, at: now) { $0.forceLeave(subject, prune: prune, request: request) }
    }

    /// Passes a request to a node. If the node is shut down, the request completes at once with `failure`.
    private func handle(
        _ request: Int,
        by member: Int,
        at now: Instant,
        failure: ConnectionFailure? = nil,
        _ input: (inout SerfNode) -> Void
    ) {
        guard let process = processes[member], process.isListening else {
            return outputs.append(.completed(request: request, failure))
        }
        change(at: now) { run(process, at: now, input) }
    }

    package func broadcast(_ event: SerfEvent, from member: Int, at now: Instant) {
        guard let process = processes[member], process.isListening else { return }
        change(at: now) { run(process, at: now) { $0.hear(.event(event)) } }
    }

    package func setIgnored(_ members: Set<Int>, by observer: Int, at now: Instant) {
        guard let process = processes[observer], process.node.ignored != members else { return }
        change(at: now) { run(process, at: now) { $0.ignore(members) } }
    }

    /// Wakes the pool for an input, and lets it settle again if the input was harmless.
    private func change(at now: Instant, _ input: () -> Void) {
        wake(at: now)
        lastChange = now
        input()
        settleIfPossible(at: now)
    }

    // MARK: Time

    package var nextDeadline: Instant? {
        guard let timer = timers.next else { return network.next }
        return min(timer, network.next ?? timer)
    }

    package func advance(to now: Instant) {
        while let time = nextDeadline, time <= now {
            let id = timers.nextID
            if let (_, event) = network.popNext(upTo: time) {
                handle(event, at: time)
            } else if let (_, due) = timers.popNext(upTo: time), let process = processes[due.member] {
                if process.condition == .running {
                    fire(due.timer, of: process, at: time)
                } else if let id {
                    process.overdueTimers.append((due.timer, id))
                }
            }

            if time >= nextSettleCheck {
                settleIfPossible(at: time)
            }
        }
    }

    package func takeOutputs() -> [GossipOutput] {
        defer { outputs = [] }
        return outputs
    }

    private func fire(_ timer: SerfNode.Timer, of process: Process, at now: Instant) {
        process.timers[timer] = nil
        run(process, at: now) { $0.fire(timer) }
        if process.node.isShutDown {
            process.updateAwakeTime(at: now)
            cancelTimers(of: process)
        }
    }

    /// Passes an input to a node, and performs its effects.
    @discardableResult
    func run<Result>(_ process: Process, at now: Instant, _ input: (inout SerfNode) -> Result) -> Result {
        process.node.now = now
        let result = input(&process.node)
        for effect in process.node.takeEffects() where process.condition != .dead {
            perform(effect, of: process, at: now)
        }
        return result
    }

    private func perform(_ effect: SerfNode.Effect, of process: Process, at now: Instant) {
        switch effect {
        case .send(let datagram, let target):
            transmit(Packet(source: process.address, target: target, content: .datagram(datagram)), at: now)
        case .connect(let id, let target):
            transmit(Packet(source: process.address, target: target, content: .syn(connection: id)), at: now)
        case .setTimer(let timer, let time):
            let event = timers.schedule(at: time, (process.node.number, timer))
            if let old = process.timers.updateValue(event, forKey: timer) {
                timers.cancel(old)
            }
        case .cancelTimer(let timer):
            if let old = process.timers.removeValue(forKey: timer) {
                timers.cancel(old)
            }
        case .output(let output):
            outputs.append(output)
        }
    }

    private func cancelTimers(of process: Process) {
        for event in process.timers.values {
            timers.cancel(event)
        }
        process.timers = [:]
        process.overdueTimers = []
    }

    // MARK: Queries

    package func listedStatus(of subject: Int, seenBy observer: Int) -> GossipStatus {
        guard let process = processes[observer], process.condition != .dead || subject == observer else { return .none }
        return process.node.view.members[subject]?.status ?? .none
    }

    package func knownCount(by member: Int) -> Int {
        guard let process = processes[member] else { return 0 }
        return process.condition == .dead ? 1 : process.node.view.members.count
    }

    package func rejects(_ member: Int) -> Bool {
        guard let process = processes[member], process.node.identity.address > 0 else { return false }

        let views = gossiping.filter { $0 !== process }.map { $0.node.view }
        let known = views.compactMap { $0.peers[member]?.identity ?? $0.members[member]?.identity }
        return !known.isEmpty && !known.contains { $0.address == process.node.identity.address }
    }

    /// Returns true if an observer would accept another address for a member's name.
    package func acceptsNewAddress(of member: Int, seenBy observer: Int, at now: Instant) -> Bool {
        guard let process = processes[observer] else { return false }
        process.node.now = now
        return process.node.acceptsNewAddress(of: member)
    }

    package func eventTime(of member: Int) -> UInt64 {
        processes[member]?.node.view.eventTime ?? 1
    }

    package func gauges(of member: Int, at now: Instant) -> GossipGauges {
        guard let process = processes[member] else { return GossipGauges() }

        var gauges = process.isAsleep ? process.node.gaugesWhileAsleep(at: now) : process.node.gauges
        gauges.memberTime = process.node.view.memberTime
        gauges.queuedBroadcasts = process.node.broadcasts.count
        gauges.queuedIntents = process.node.intentBroadcasts.count
        gauges.queuedEvents = process.node.eventBroadcasts.count
        return gauges
    }

    package func awakeTime(of member: Int, until time: Instant) -> Duration {
        guard let process = processes[member] else { return .zero }
        return process.awakeTime + (process.awakeSince.map { max(.zero, time - $0) } ?? .zero)
    }

    package func roundTrips(from member: Int) -> [Duration] {
        processes[member]?.node.probeTargets.map { links.meanRoundTrip(member, $0.member) } ?? []
    }

    // MARK: Checkpoints

    /// True while a member is still spreading news, or working on a request.
    package var isBusy: Bool {
        gossiping.contains { $0.node.hasNewsToSend || $0.node.hasUnfinishedWork }
    }

    /// The members' views, by number. They leave out the news that is waiting or in transit.
    package var checkpoint: [Int: SerfView] {
        processes.mapValues { $0.node.view }
    }

    /// Gives processes that have just started the views of a checkpoint, without any outputs.
    package func resume(_ views: [Int: SerfView], at now: Instant) {
        change(at: now) {
            for member in numbers {
                guard let process = processes[member], let view = views[member] else { continue }
                run(process, at: now) { $0.resume(with: view) }
            }
        }
        outputs = []
    }
}
