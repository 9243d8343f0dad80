// SPDX-License-Identifier: MIT

/// Adding events to the common order, and applying them.
extension Sharing {
    /// Adds an event of this process. It takes effect when most of the processes know it.
    mutating func propose(_ event: SharedEvent) {
        // Until it has joined, a process has no numbers.
        if case .fact(.joined) = event {
            return submit(SharedEntry(event: event.binaryForm))
        }

        guard let mark else { return }
        guard outbox.items.count < Outbox.limit else { return event.client.map { emit(.fail($0)) } ?? () }

        let last = outbox.items.last?.number ?? lastNumber
        outbox.add(event.marked(mark), at: now)
        submit(outbox.items[outbox.items.count - 1], after: last)
    }

    /// Adds an event that the leading process alone decides about.
    mutating func append(_ event: SharedEvent) {
        if leads {
            submit(SharedEntry(event: event.binaryForm))
        }
    }

    /// The number of this process's last event in the common order.
    var lastNumber: UInt64 { order.members[own.name]?.lastNumber ?? 0 }

    private mutating func submit(_ item: Outbox.Item, after previous: UInt64) {
        let mark = mark ?? 0
        submit(
            SharedEntry(
                sender: own.name,
                mark: mark,
                number: item.number,
                previous: previous,
                event: item.bytes
            )
        )
    }

    private mutating func submit(_ entry: SharedEntry) {
        if leads {
            order.lastTime = max(order.lastTime, worldTime)
            var entry = entry
            entry.time = order.lastTime
            return tell { [entry] in _ = try? $0.propose(entry) }
        }

        var target = order.raft.leader?.name
        if case .entering(let way) = phase, target == nil {
            target = way.guide?.name
        }
        if let target, let contact = contact(target) {
            emit(.send(.proposal(entry), over: contact.id))
        }
    }

    /// Sends all events again that have no place yet. Those that have one after all are skipped.
    mutating func submitAgain() {
        outbox.lastRetry = now
        outbox.isDue = false
        var previous = lastNumber
        for item in outbox.items {
            submit(item, after: previous)
            previous = item.number
        }
    }

    /// Handles another process's event.
    mutating func received(_ entry: SharedEntry, from sender: PeerHello, over link: LinkID) {
        guard let event = try? SharedEvent(binaryForm: entry.event) else { return close(link) }

        switch event {
        case .fact(.joined(let process, _)):
            if case .alone = phase {
                found()
            }
            endPredecessors(of: process)
            // The process would have to repeat all events.
            if order.newBytes > max(Self.bytesToRepeat, order.snapshot?.world.count ?? 0) {
                append(.checkpoint)
            }
            guard case .entering(var way) = phase else { return submit(entry) }
            way.guests.append(entry)
            phase = .entering(way)
        case .world, .continued, .time, .checkpoint, .fact(.checkpoint):
            close(link)
        case .fact, .reset:
            if leads, sender.since == own.since, entry.sender == sender.name {
                submit(entry)
            }
        }
    }

    /// Reports the end of processes that had a new one's node name at another address, and have lost their connection.
    /// If such an address no longer exists, attempts to connect take long to fail, and the new agent would count as a
    /// duplicate meanwhile.
    private mutating func endPredecessors(of process: PeerHello) {
        for other in order.processes where other.nodeName == process.nodeName && other.name != process.name {
            guard other.datacenter == process.datacenter,
                order.members[other.name]?.hasEnded == false,
                contact(other.name) == nil,
                failures[other.name] != nil
            else {
                continue
            }

            append(.fact(.ended(process: other.name)))
        }
    }

    // MARK: Applying

    private mutating func apply(upTo last: LogIndex) {
        while order.applied < last {
            order.applied += 1
            if case .command(let entry)? = order.raft.log[order.applied]?.kind {
                apply(entry)
            }
        }
    }

    private mutating func apply(_ entry: SharedEntry) {
        order.lastTime = max(order.lastTime, entry.time)
        order.newBytes += entry.event.count + Self.bytesOfEntry

        if !entry.sender.isEmpty {
            guard let member = order.members[entry.sender],
                member.mark == entry.mark,
                member.lastNumber == entry.previous
            else {
                return
            }

            order.members[entry.sender]?.lastNumber = entry.number
            if member.mark == mark {
                outbox.items.removeAll { $0.number == entry.number }
            }
        }

        let event: SharedEvent
        do {
            event = try SharedEvent(binaryForm: entry.event)
        } catch {
            return emit(.skipped(error.message))
        }

        switch event {
        case .world(let seed):
            order.members = [:]
            order.lastMark = 0
            order.seed = seed
            return emit(.begin(seed: seed, at: entry.time))
        case .reset:
            return emit(.reset(order.processes, seed: order.seed, at: entry.time))
        case .checkpoint:
            let snapshot = OrderSnapshot(
                index: order.applied,
                time: entry.time,
                seed: order.seed,
                lastMark: order.lastMark,
                members: order.members
            )
            return emit(.save(snapshot))
        case .continued(let since):
            if case .member = phase {
                continued(since)
            }
        case .time:
            order.isTimeUnderWay = false
        // The process has asked twice.
        case .fact(.joined(let process, _)) where order.members[process.name]?.hello.start == process.start:
            return
        case .fact:
            break
        }

        emit(.apply(event, at: entry.time, index: order.applied))
        if case .fact(.joined(let process, _)) = event {
            joined(process)
        }

        guard case .fact(.ended(let name)) = event else { return }

        order.members[name]?.hasEnded = true
        if name == own.name {
            missed()
        }
    }

    /// The others had lost contact with this process, but it lives.
    private mutating func missed() {
        if case .returning(let mark, _) = phase {
            phase = .returning(mark: mark, isMissing: true)
        }
        if case .member = phase {
            rejoin()
        }
    }

    /// The world has another identity, because this process decides alone since then.
    private mutating func continued(_ since: Instant) {
        // If processes of the former world live after all, that has no leader.
        for position in contacts.indices where contacts[position].hello?.since == own.since {
            contacts[position].hello?.company = 0
        }

        own.since = since
        answers.aloneSince = order.applied
        introduceAgain()
        mustCompareWorlds = true
    }

    private mutating func joined(_ process: PeerHello) {
        order.lastMark += 1
        order.members[process.name] = CommonOrder.Member(hello: process, mark: order.lastMark)
        placed(process, mark: order.lastMark)
    }

    private mutating func placed(_ process: PeerHello, mark: UInt64) {
        let isOwn = process.name == own.name && process.start == own.start
        switch phase {
        case .entering(let way) where isOwn:
            phase = .member(mark: mark)
            outbox = Outbox()
            emit(.serve)
            for guest in way.guests {
                submit(guest)
            }
            mustCompareWorlds = true
        case .returning where isOwn:
            phase = .returning(mark: mark, isMissing: false)
            emit(.serve)
        // An earlier request to join has come late.
        case .member where process.name == own.name:
            return rejoin()
        default:
            break
        }

        guard case .member = phase else { return }

        own.company = order.members.count
        introduceAgain()

        if leads {
            emit(.review)
        }
    }

    /// Returns to the common order, which has gone on without this process. What has happened here since is undone.
    private mutating func returnToOthers(_ mark: UInt64) {
        phase = .returning(mark: mark, isMissing: false)
        emit(.repeatEvents)
        let known = order.applied
        order.applied = 0
        order.newBytes = 0
        loadSnapshot()
        apply(upTo: known)
        emit(.returned)
        guard case .returning(let mark, let isMissing) = phase else { return }

        phase = .member(mark: mark)
        introduceAgain()

        if isMissing {
            rejoin()
        }
    }

    // MARK: Snapshots

    /// The memory that an entry needs beside its event.
    private static let bytesOfEntry = 200
    /// The size of the events that a process repeats without a delay worth mentioning: about 700 requests.
    private static let bytesToRepeat = 256 << 10
    /// The size of the events, and the time since the last checkpoint, after which the next one is due. Checkpoints
    /// restart some timers of the world, so they must not come more often than those fire.
    private static let mostBytes = 4 << 20, checkpointInterval = Duration.seconds(60)

    /// Asks the world for a checkpoint if the events take much more memory than that would.
    mutating func reviewSize() {
        guard order.newBytes > max(Self.mostBytes, 2 * (order.snapshot?.world.count ?? 0)) else { return }
        // A process that has joined while the world was not calm may still repeat events.
        let isAwaited = order.raft.followers.contains {
            contact($0.id.name) != nil && $0.match + 10_000 < order.applied
        }

        if isAwaited || now - order.savedAt > Self.checkpointInterval {
            append(.checkpoint)
        }
    }

    mutating func saved(_ snapshot: OrderSnapshot) {
        // This process may have moved to another order since.
        guard case .command(let entry)? = order.raft.log[snapshot.index]?.kind,
            entry.time == snapshot.time
        else {
            return
        }

        order.keep(snapshot)
        order.newBytes = 0
        order.savedAt = now
        tell { _ = try? $0.compact(upTo: snapshot.index) }
    }

    /// Raft repeats its message until it has an answer. The content is large, so it is sent only once.
    private mutating func sendSnapshot(over link: LinkID) {
        guard let snapshot = order.snapshot,
            let position = contacts.firstIndex(where: { $0.id == link }),
            contacts[position].sentSnapshot < snapshot.index
        else {
            return
        }

        contacts[position].sentSnapshot = snapshot.index
        emit(.send(.snapshot(snapshot), over: link))
    }

    private mutating func loadSnapshot() {
        guard let snapshot = order.snapshot else { return }

        order.members = snapshot.members
        order.lastMark = snapshot.lastMark
        order.seed = snapshot.seed
        order.applied = snapshot.index
        order.lastTime = max(order.lastTime, snapshot.time)
        order.newBytes = 0
        order.savedAt = now
        emit(.load(snapshot))
        guard let member = order.members[own.name], member.hello.start == own.start else { return }

        outbox.items.removeAll { $0.number <= member.lastNumber }
        placed(member.hello, mark: member.mark)

        if member.hasEnded {
            missed()
        }
    }

    // MARK: Raft

    typealias RaftFact = (inout RaftNode<SharedEntry>) -> Void

    /// Passes a fact to Raft. If that is still busy with an earlier one, the new one waits.
    mutating func tell(_ fact: @escaping RaftFact) {
        raftFacts.append(fact)
        guard raftFacts.count == 1 else { return }

        while let fact = raftFacts.first {
            order.raft.now = now
            fact(&order.raft)
            for effect in order.raft.effects.takeAll() {
                carryOut(effect)
            }
            raftFacts.removeFirst()
        }
    }

    mutating func received(_ message: RaftMessage<SharedEntry>, from sender: PeerHello) {
        guard isShared else { return }

        if case .entering(var way) = phase, way.guide != nil {
            // A process without a copy of the order must not help to elect a leader that lacks some of it.
            if case .requestVote = message {
                return
            }
            way.lastNews = now
            phase = .entering(way)
        }

        tell { $0.receive(message, from: ServerID(sender.name)) }
    }

    mutating func fireTimers() {
        while let next = order.timers.min(by: { $0.deadline < $1.deadline }), next.deadline <= now {
            order.set(next.timer, at: nil)
            if next.timer == .heartbeatTimeout, case .entering(let way) = phase, way.guide != nil {
                // Nor may it stand for election, because the beginning of the order may show it as the only member.
                order.set(next.timer, at: now + Self.reviewInterval)
            } else {
                tell { $0.timerFired(next.timer) }
            }
        }
    }

    private mutating func carryOut(_ effect: RaftEffect<SharedEntry>) {
        switch effect {
        case .send(let message, let target):
            if let contact = contact(target.name) {
                if case .installSnapshot = message {
                    sendSnapshot(over: contact.id)
                }
                emit(.send(.raft(message), over: contact.id))
            } else if let member = order.members[target.name] {
                connect(to: member.hello)
            }
        case .setTimer(let timer, let deadline):
            order.set(timer, at: deadline)
        case .cancelTimer(let timer):
            order.set(timer, at: nil)
        case .apply(let range):
            if case .cutOff = phase {
            } else {
                apply(upTo: range.upperBound)
            }
        case .restore(let snapshot) where order.applied < snapshot.index:
            if let mark {
                returnToOthers(mark)
            } else {
                loadSnapshot()
            }
        // An event of an earlier leadership may be lost.
        case .became(.leader, _), .leadershipTransferEnded:
            order.isTimeUnderWay = false
        case .leaderChanged(nil):
            order.leaderlessSince = now
        case .leaderChanged(_?):
            order.leaderlessSince = nil
            if case .cutOff(let mark) = phase {
                returnToOthers(mark)
            }
            guard case .member = phase else { return }
            outbox.isDue = true
            emit(.review)
        default:
            break
        }
    }
}
