// SPDX-License-Identifier: MIT

/// Periodic checks for timeouts, lost events and failed peers.
extension Sharing {
    static let reviewInterval = Duration.milliseconds(200)
    /// How long a client's request waits for the processes to elect a leader before it fails. This matches Consul's
    /// `rpc_hold_timeout`.
    static let patience = Duration.seconds(7)
    /// How long a process waits for a leader before it runs on its own, if its peers are still alive.
    private static let loneliness = Duration.seconds(3)
    /// How long a process waits for a leader before it takes over, if all processes that could lead have exited.
    private static let mourning = Duration.milliseconds(500)
    /// The time after which an event or a join request is considered lost, for example because the leader died.
    private static let retryInterval = Duration.seconds(1)
    /// How long a process may be unresponsive before it is considered hung.
    private static let hangTime = Duration.milliseconds(600)
    /// How long a joining process waits for progress before it gives up.
    private static let longestWay = Duration.seconds(10)

    mutating func review(_ processes: [String: ProcessState]) {
        if now - reviewedAt > Self.hangTime {
            wokeAt = now
        }

        reviewedAt = now
        for contact in contacts where contact.hello == nil && now - contact.openedAt > Self.longestWay {
            emit(.close(contact.id))
            lost(contact.id)
        }

        failLateRequests()
        switch phase {
        case .alone, .returning: break
        case .entering(let way): review(way)
        case .member, .cutOff: reviewLeadership(processes)
        }

        reviewOthers(processes)
        // Resend events only after exited processes have been reported, because the events may concern those processes.
        guard let first = outbox.items.first else { return }

        if outbox.isDue || now - max(first.since, outbox.lastRetry) > Self.retryInterval {
            submitAgain()
        }
    }

    private mutating func reviewOthers(_ processes: [String: ProcessState]) {
        guard case .member = phase else { return }
        // An election must not wait for new connections.
        for name in order.voters where name != own.name {
            order.members[name].map { connect(to: $0.hello) }
        }

        guard leads else { return }

        reviewSize()
        // The previous leader may have marked this process as hung.
        if processes[own.name]?.isHung == true {
            append(.fact(.hung(process: own.name, isOver: true)))
        }

        for process in order.processes where process.name != own.name {
            // The world may not yet know a process that has just joined.
            if let state = processes[process.name] {
                review(process, state)
            }
        }

        if processes[own.name]?.isRetired == true {
            handOverLeadership(processes)
        }
    }

    /// Transfers leadership to another process, which then demotes this one to a non-voter.
    private mutating func handOverLeadership(_ processes: [String: ProcessState]) {
        let successor = order.voters.first { name in
            guard let state = processes[name], contact(name) != nil else { return false }
            return state.isRunning && !state.isHung && !state.isRetired
        }
        guard let successor, order.raft.canChangeMembership else { return }
        tell { try? $0.transferLeadership(to: ServerID(successor)) }
    }

    private mutating func failLateRequests() {
        let limit = now - Self.patience
        let late = outbox.items.filter { $0.since < limit && $0.event.client != nil }.map(\.number)
        for item in outbox.items where late.contains(item.number) {
            item.event.client.map { emit(.fail($0)) }
        }

        outbox.items.removeAll { late.contains($0.number) }
        while let first = answers.waiting.first, first.since < limit {
            answers.waiting.removeFirst()
            emit(.fail(first.id))
        }
    }

    private mutating func review(_ way: Entry) {
        if now - way.since > Self.patience {
            emit(.failWaiting)
        }
        if now - way.lastRequest > Self.retryInterval {
            askForPlace()
        }

        guard !leads else { return }

        if let guide = way.guide, order.raft.leader == nil {
            if let present = contact(guide.name)?.hello {
                // The seed peer has no world either.
                if present.company == 0, now - way.since > Self.retryInterval {
                    return comeBack()
                }
            } else {
                if hasEnded(guide) {
                    return comeBack()
                }
                connect(to: guide)
            }
        }

        if now - way.lastNews > Self.longestWay {
            comeBack()
        }
    }

    /// Gives up joining, and bootstraps a new world with this process's agents.
    private mutating func comeBack() {
        own.company = 1
        own.since = now
        found()
        introduceAgain()
    }

    private mutating func reviewLeadership(_ processes: [String: ProcessState]) {
        guard let since = order.leaderlessSince else { return }

        for process in order.processes where process.name != own.name {
            connect(to: process)
        }

        if mustTakeOver, now - since > Self.mourning {
            goOnAlone(processes)
        } else if case .member(let mark) = phase, now - since > Self.loneliness {
            failAnswers()
            phase = .cutOff(mark: mark)
            emit(.leaveOthers)

            // The peers may have marked this process as hung.
            let events = [.fact(.hung(process: own.name, isOver: true))] + outbox.items.map(\.event)
            for event in events {
                emit(.apply(event, at: worldTime, index: order.applied))
            }

            outbox.items = []
            introduceAgain()
            mustCompareWorlds = true
        }
    }

    /// True if all other voters have exited.
    ///
    /// Also true for the first remaining voter if half of the voters have exited but a datacenter still has its quorum.
    /// Once that voter has a new world, the others consider it exited, so they follow one by one. This restarts their
    /// servers, which is only worthwhile if they can then elect a leader.
    private var mustTakeOver: Bool {
        let voters = order.voters
        let remaining = voters.filter { name in
            name == own.name || order.members[name].map { !hasEnded($0.hello) } ?? false
        }

        if remaining.allSatisfy({ $0 == own.name }) {
            return true
        }

        guard remaining.count <= voters.count / 2, remaining.min() == own.name else { return false }

        return remaining.contains { name in
            let datacenter = order.members[name]?.hello.datacenter
            let local = voters.filter { order.members[$0]?.hello.datacenter == datacenter }
            return local.count(where: remaining.contains) > local.count / 2
        }
    }

    /// Takes over the world from processes that have exited. If they turn out to be alive, they are in a different
    /// world from now on.
    private mutating func goOnAlone(_ processes: [String: ProcessState]) {
        // Hold client requests until the peers' agents have stopped in this world, because a server may only run in one
        // world.
        let waiting = outbox.items.takeAll()
        failAnswers()
        tell { [own] in $0.recoverAlone(address: own.name) }
        append(.continued(since: now))

        for process in order.processes where process.name != own.name {
            // A client agent has no vote, so it can keep its in-memory state until its process follows.
            let isConnected = contact(process.name)?.hello?.launchedAt == process.launchedAt
            if isConnected, processes[process.name]?.hasServer == false {
                continue
            }
            append(.fact(.ended(process: process.name)))
        }

        // Some events may already be in the log, and are applied from there.
        outbox.items = waiting.filter { $0.number > lastNumber }
        submitAgain()
    }

    /// Reconciles a process's Raft membership with its state in the world, and reports to the world if it hangs or has
    /// exited.
    private mutating func review(_ process: PeerHello, _ state: ProcessState) {
        let id = ServerID(process.name)
        let isThere = contact(process.name) != nil
        let hasLeft = !isThere && state.hasLeft
        if order.raft.canChangeMembership, let change = membershipChange(for: process, state) {
            tell { _ = try? $0.changeMembership(change) }
        }

        // If this process was itself hung, the peers' responses may still be unread in their sockets.
        if let position = order.raft.position(of: id),
            isThere,
            state.isRunning,
            now - wokeAt >= Self.reviewInterval
        {
            let isSilent = now - order.raft.followers[position].lastContact > Self.hangTime
            if isSilent != state.isHung {
                append(.fact(.hung(process: process.name, isOver: !isSilent)))
            }
        }

        if isThere || hasLeft {
            return
        }

        connect(to: process)
        if state.isRunning, hasEnded(process) {
            append(.fact(.ended(process: process.name)))
        }
    }

    /// Returns the change that the Raft group needs for a process, if any. The name serves as the address, because
    /// Raft rejects two members with one address.
    private func membershipChange(for process: PeerHello, _ state: ProcessState) -> MembershipChange? {
        let id = ServerID(process.name)
        let member = order.raft.membership.latest.server(id)
        guard contact(process.name) != nil else {
            return member != nil && (state.hasLeft || isReplaced(process)) ? .remove(id) : nil
        }

        let mayVote = state.hasServer && !state.isRetired
        guard let member else {
            return mayVote ? .addVoter(id, address: process.name) : .addNonvoter(id, address: process.name)
        }

        // Processes that leave give up their votes in time, so that the others keep a quorum.
        if member.suffrage == .voter {
            return state.isRetired ? .demoteVoter(id) : nil
        }

        return mayVote && state.isRunning ? .addVoter(id, address: process.name) : nil
    }

    // MARK: Responses to writes

    /// Releases the responses to writes that the leader's process and a majority of the servers' processes have stored.
    mutating func releaseAnswers() {
        let voters = order.voters.filter { order.members[$0]?.hello.datacenter == own.datacenter }
        for answer in answers.waiting.takeAll() {
            let count = voters.count { answers.stored[$0, default: 0] >= answer.change }
            let isAcknowledged =
                answer.leader.map { $0 == own.name || answers.stored[$0, default: 0] >= answer.event } ?? true
            let isStored = isAcknowledged && count > voters.count / 2

            if case .member = phase, !voters.isEmpty, !isStored {
                answers.waiting.append(answer)
            } else {
                emit(.release(answer.id))
            }
        }
    }

    /// Fails the pending responses that depend on this leader, or on any leader if it is nil. It is unknown whether the
    /// leader would have acknowledged these writes.
    mutating func failAnswers(of leader: String? = nil) {
        for answer in answers.waiting.takeAll() {
            if leader == nil || answer.leader == leader {
                emit(.loseLeader(answer.id))
            } else {
                answers.waiting.append(answer)
            }
        }
    }
}
