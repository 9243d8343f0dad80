// SPDX-License-Identifier: MIT

/// An event reaches all connected members at once. The others get it with a later push/pull exchange.
extension LargeGossipPool {
    /// The number of members that represent all that have an event.
    private static let maxHolders = 16

    func eventTime(of member: Int) -> UInt64 {
        eventClock
    }

    func broadcast(_ event: SerfEvent, from member: Int, at now: Instant) {
        guard isKnown(member) else { return }

        eventClock = event.time + 1
        outputs.append(.event(event, member: member))
        queue.schedule(at: now + random.duration(upTo: timings.gossipSpread), .delivery(event, origin: member))
    }

    func deliver(_ event: SerfEvent, from origin: Int, at now: Instant) {
        recentEvents = recentEvents.suffix(Int(SerfEvent.bufferSize) - 1) + [event]

        var holders = [origin]
        var unreached: [Int] = []
        countTraffic(of: event, at: origin)
        for member in group(of: origin).members where member != origin && participants[member].condition != .dead {
            guard canCommunicate(member, origin) else {
                unreached.append(member)
                continue
            }

            outputs.append(.event(event, member: member))
            countTraffic(of: event, at: member)
            if holders.count < Self.maxHolders {
                holders.append(member)
            }
        }

        for member in unreached where participants[member].missedEvents.count < SerfEvent.bufferSize {
            if participants[member].missedEvents.isEmpty {
                queue.schedule(at: now + random.duration(upTo: interval(of: .pushPull, at: member)), .pushPull(member))
            }
            participants[member].missedEvents.append((event, holders))
        }
    }

    func fetchMissedEvents(of member: Int, at now: Instant) {
        for (event, holders) in participants[member].missedEvents.takeAll() {
            if holders.contains(where: { canCommunicate($0, member) }) {
                outputs.append(.event(event, member: member))
            } else if holders.contains(where: { participants[$0].condition != .dead }) {
                participants[member].missedEvents.append((event, holders))
            }
        }

        if !participants[member].missedEvents.isEmpty {
            queue.schedule(at: now + interval(of: .pushPull, at: member), .pushPull(member))
        }
    }

    /// Gives a restarted member the events since the last one in its snapshot. Those after its start were delivered.
    func replayEvents(at member: Int) {
        for event in participants[member].eventsBeforeStart.takeAll() {
            outputs.append(.event(event, member: member))
        }
    }

    /// Counts the packets of an event. Each member sends it equally often, so on average it receives as many copies.
    private func countTraffic(of event: SerfEvent, at member: Int) {
        guard log != nil, !participants[member].isAggregated else { return }

        var traffic = GossipTraffic()
        traffic.serfSent.count = timings.transmissions(members: group(of: member).members.count)
        traffic.serfSent.bytes = traffic.serfSent.count * event.size
        traffic.serfReceived = traffic.serfSent
        outputs.append(.metric(.traffic(traffic), member: member))
    }
}
