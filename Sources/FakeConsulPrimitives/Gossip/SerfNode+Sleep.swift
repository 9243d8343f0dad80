// SPDX-License-Identifier: MIT

/// A node can sleep while its periodic tasks would change nothing. Its pool decides that, because it takes a look at
/// the links and the other nodes.
extension SerfNode {
    /// True while a request, or one of serf's decisions, is under way.
    var hasUnfinishedWork: Bool {
        !waits.isEmpty || !prunes.isEmpty || vote != nil || connections.values.contains { $0.isJoin }
    }

    /// Returns true if the node's view and score stay the same as long as its probes succeed and it hears no news.
    ///
    /// - Parameter change: the time of the last change to links or processes. An older probe may still fail.
    func isIdle(since change: Instant) -> Bool {
        view.suspicions.isEmpty && probe.map { $0.start > change } != false && !hasNewsToSend && !hasUnfinishedWork
            && (gauges.healthScore == 0 || probeTargets.isEmpty)
    }

    /// Returns true if another member's state has news for this node, now or once it has forgotten its dead members.
    func wouldLearn(from state: MemberState) -> Bool {
        var copy = self
        copy.forgetPeers(goneBefore: Instant(nanoseconds: .max))
        copy.merge(state)
        return copy.revision != revision
    }

    mutating func sleep() {
        for timer in [Timer.probe, .pushPull, .reconnect] {
            cancelTimer(timer)
        }
        for sequence in relays.keys.sorted() {
            cancelTimer(.relay(sequence: sequence))
        }
        for id in connections.keys.sorted() {
            cancelTimer(.connection(id))
        }

        probe = nil
        relays = [:]
        connections = [:]
        reportTraffic()
    }

    /// Restarts the periodic tasks in their old phases, and the probes at a random point of a pass.
    mutating func wake() {
        gauges = gaugesWhileAsleep(at: now)
        beginPass()
        probeIndex = Int(random.below(UInt64(max(1, view.order.count))))

        if timings.probeInterval > .zero {
            nextProbe = nextProbe.repeated(every: timings.probeInterval, until: now)
            setTimer(.probe, at: nextProbe)
        }

        nextPushPull = nextPushPull.repeated(every: timings.pushPullInterval(members: view.order.count), until: now)
        nextReconnect = nextReconnect.repeated(every: GossipTimings.reconnectInterval, until: now)
        setTimer(.pushPull, at: nextPushPull)
        setTimer(.reconnect, at: nextReconnect)
    }

    /// Returns the gauges as the push/pull exchanges that the node has slept through would have set them.
    func gaugesWhileAsleep(at time: Instant) -> GossipGauges {
        guard nextPushPull < time, !probeTargets.isEmpty else { return gauges }

        let interval = timings.pushPullInterval(members: view.order.count)
        let last = nextPushPull.repeated(every: interval, until: time) - interval
        var gauges = gauges
        gauges.states = states(at: last, goneSince: last - timings.gossipToTheDead)
        return gauges
    }

    /// Drops all waiting news, as if the node had been a member for a long time.
    mutating func skipAhead() {
        broadcasts = BroadcastQueue()
        intentBroadcasts = BroadcastQueue()
        nextPushPull = now + random.duration(upTo: timings.pushPullInterval(members: view.order.count))
        if view.order.count > 1 {
            gauges.states = states(at: now, goneSince: now)
        }
    }

    /// Continues with the view of a checkpoint.
    mutating func resume(with saved: SerfView) {
        view = saved
        identity = saved.peers[number]?.identity ?? identity
        skipAhead()
        scheduleReaping()
        for member in view.suspicions.keys.sorted() {
            scheduleExpiry(of: member)
        }
    }
}
