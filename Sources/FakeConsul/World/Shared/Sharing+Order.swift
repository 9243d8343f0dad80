// SPDX-License-Identifier: MIT

/// Appending events to the replicated log, and applying them.
extension Sharing {
    /// Proposes an event from this process. It takes effect once a majority of the processes have it.
    mutating func propose(_ event: SharedEvent) {
        // A process has no sequence numbers until it has joined.
        if case .fact(.joined) = event {
            return submit(SharedEntry(event: event.binaryForm))
        }

        guard let mark else { return }
        guard outbox.items.count < Outbox.limit else { return event.client.map { emit(.fail($0)) } ?? () }

        let last = outbox.items.last?.number ?? lastNumber
        outbox.add(event.marked(mark), at: now)
        submit(outbox.items[outbox.items.count - 1], after: last)
    }

    /// Appends an event that only the leader may create. Does nothing on a follower.
    mutating func append(_ event: SharedEvent) {
        if leads {
            submit(SharedEntry(event: event.binaryForm))
        }
    }

    /// The sequence number of this process's last event in the replicated log.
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

    /// Resends all events that have not been applied yet. Duplicates are skipped when the log is applied.
    mutating func submitAgain() {
        outbox.lastRetry = now
        outbox.isDue = false
        var previous = lastNumber
        for item in outbox.items {
            submit(item, after: previous)
            previous = item.number
        }
    }

    /// Handles an event proposed by a peer.
    mutating func received(_ entry: SharedEntry, from sender: PeerHello, over link: LinkID) {
        guard let event = try? SharedEvent(binaryForm: entry.event) else { return close(link) }

        switch event {
        case .fact(.joined(let process, _)):
            if case .alone = phase {
                found()
            }
            endPredecessors(of: process)
            // Without a checkpoint, the new process would have to replay all events.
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

    /// Reports disconnected processes as exited if they have the new process's node name at a different address. If
    /// that address no longer exists, connection attempts take a long time to fail, and until then the new agent would
    /// be treated as a duplicate.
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
        // A duplicate join request.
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

    /// Handles the case that the peers declared this process dead although it is still running.
    private mutating func missed() {
        if case .returning(let mark, _) = phase {
            phase = .returning(mark: mark, isMissing: true)
        }
        if case .member = phase {
            rejoin()
        }
    }

    /// Gives the world a new identity after this process has taken it over.
    private mutating func continued(_ since: Instant) {
        // If processes of the previous world are still alive, that world has no leader.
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
        // An earlier join request arrived late.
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

    /// Catches up with the log after a partition. Everything that this process applied on its own is discarded.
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

    /// The memory that an entry uses in addition to its event, in bytes.
    private static let bytesOfEntry = 200
    /// The total size of events that a process can replay without a noticeable delay: about 700 requests.
    private static let bytesToRepeat = 256 << 10
    /// The total size of events, and the time since the last checkpoint, after which the next checkpoint is due. A
    /// checkpoint restarts some of the world's timers, so checkpoints must be less frequent than those timers.
    private static let mostBytes = 4 << 20, checkpointInterval = Duration.seconds(60)

    /// Requests a checkpoint if the events use much more memory than a checkpoint would.
    mutating func reviewSize() {
        guard order.newBytes > max(Self.mostBytes, 2 * (order.snapshot?.world.count ?? 0)) else { return }
        // A process that joined while the world was not quiescent may still be replaying events.
        let isAwaited = order.raft.followers.contains {
            contact($0.id.name) != nil && $0.match + 10_000 < order.applied
        }

        if isAwaited || now - order.savedAt > Self.checkpointInterval {
            append(.checkpoint)
        }
    }

    mutating func saved(_ snapshot: OrderSnapshot) {
        // This process may have switched to another world's log in the meantime.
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

    /// Sends the snapshot's payload. It is large, so it is sent only once, although Raft retries its own message.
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

    /// Passes an input to Raft. The input is queued if Raft is still handling an earlier one.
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
            // A process without a copy of the log must not vote, or it could help elect a leader that lacks entries.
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
                // A joining process must not start an election, because a prefix of the log may list it as the only
                // member.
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
        // A time event from an earlier term may have been lost.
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
