// SPDX-License-Identifier: MIT

/// The faults of single classes of requests.
extension SingleFaults {
    mutating func addRequestFaults() {
        let all = roles.flatMap { role in role.client.requests.map { (client: role.client, requests: $0) } }

        // Nearly every outage also fails a renewal, and few programs do more than retry a request of their start.
        func rank(_ requests: ProgramProfile.Requests) -> Int {
            guard !requests.isRenewal else { return 2 }
            guard !requests.isRecurring else { return 0 }
            return requests.writesKeys ? 1 : 3
        }

        var known: Set<RequestClass> = []
        for (client, requests) in all.sorted(by: { rank($0.requests) < rank($1.requests) }) {
            guard let start = typicalTime(among: requests.times, isBlocking: requests.kind.isBlocking) else { continue }

            let isNew = known.insert(requests.kind).inserted
            addFailures(of: requests, by: client, at: start, isNew: isNew)
            if isNew {
                addRarerFailures(of: requests, by: client, at: start)
            }
        }

        known = []
        for (client, requests) in all where known.insert(requests.kind).inserted {
            addFailureAfterChange(of: requests, by: client)
            addFailureAtStart(of: requests, by: client)
        }
    }

    /// Fails the first read after the last change that the client has seen. No later change makes up for that one.
    private mutating func addFailureAfterChange(of requests: ProgramProfile.Requests, by client: ProgramProfile.Client)
    {
        guard requests.isRead, let change = client.changes.last(where: (period.start..<period.end).contains),
            let read = requests.times.first(where: (change..<period.end).contains)
        else { return }

        // A client that writes sees changes all the time.
        let priority: Priority = client.requests.contains(where: \.writesKeys) ? .normal : .first
        let failure = Injection(requests.kind.trigger(.reject, at: client.agent))
        addRequestFault(priority, .error, failure, at: period.time(before: read), needsSameSeed: true)
    }

    /// Fails the first request of a class. A process that has sent it at its start, before the period, starts again.
    private mutating func addFailureAtStart(of requests: ProgramProfile.Requests, by client: ProgramProfile.Client) {
        let kind = requests.kind
        guard let first = requests.times.min(), first < period.start + settledTime, !kind.isBlocking else { return }

        let priority: Priority = requests.isRenewal ? .normal : .first
        guard first < period.start else {
            // Without later requests, the usual faults of the class already hit this one.
            guard typicalTime(among: requests.times) != .zero else { return }
            return addRequestFault(priority, .error, Injection(kind.failure(at: nil)), at: .zero, needsSameSeed: false)
        }
        guard let process = client.process, allows(.processCrash), allows(.error) else { return }

        let failure = Injection(kind.failure(at: client.agent))
        let restart = Injection(.restart(.named(process), down: .seconds(1)))
        requestFaults.append(
            Candidate(
                fault: ScheduledFault(period: periodIndex, at: settledTime + Self.tick, injection: failure),
                kind: .error,
                priority: priority,
                companion: ScheduledFault(period: periodIndex, at: settledTime, injection: restart)
            )
        )
    }

    /// Returns the start of a fault for one of the requests, if possible not the first. Nil if none is in the period.
    private func typicalTime(among times: [Instant], isBlocking: Bool = false) -> Duration? {
        let settled = period.start + settledTime
        if times.contains(where: { ($0 >= settled || isBlocking) && $0 < period.end }) {
            return settledTime
        }
        return times.contains { $0 >= period.start && $0 < period.end } ? .zero : nil
    }

    /// Adds the faults that each role gets: the request fails, loses its response, or gets none.
    private mutating func addFailures(
        of requests: ProgramProfile.Requests,
        by client: ProgramProfile.Client,
        at start: Duration,
        isNew: Bool
    ) {
        let kind = requests.kind
        let senders = roles.filter {
            $0.client.requests.contains { $0.kind == kind && $0.isRecurring == requests.isRecurring }
        }
        let agent = senders.count > 1 || profile.clients.count == 1 ? client.agent : nil
        let firstPriority: Priority = requests.isRenewal ? .high : .first
        let priority = isNew ? firstPriority : .normal
        let success = typicalTime(among: requests.successes)
        let long = outageTime(for: client)

        func add(
            _ priority: Priority,
            _ kind: RandomFault,
            _ fault: Fault,
            at start: Duration?,
            for time: Duration? = nil
        ) {
            addRequestFault(
                priority,
                kind,
                Injection(fault, lifetime: time),
                at: start,
                needsSameSeed: senders.count > 1
            )
        }

        if !requests.isRead {
            add(
                requests.writesKeys ? priority : .normal,
                .lostResponse,
                kind.trigger(.loseResponse, at: agent),
                at: success
            )
        }
        add(requests.writesKeys ? max(.high, priority) : priority, .error, kind.failure(at: agent), at: start)
        if kind.isBlocking {
            add(priority, .halfOpen, kind.trigger(.halfOpen, at: agent), at: start)
        } else {
            let confirmsLock =
                isNew && !requests.keys.isEmpty
                && (requests.has(\.isAcquire)
                    || requests.isRead && requests.isRecurring && !profile.holdings(of: client).isEmpty)
            let delay = kind.trigger(.delayResponse, at: agent, lasting: long)
            add(confirmsLock ? .first : max(.high, priority), .slowResponse, delay, at: success)
        }

        if requests.writesKeys, isNew, let delay = timeUntilNextWrite(after: requests, by: client, from: start) {
            let isRelease = requests.has(\.freesKeys)
            let late = Injection(kind.trigger(.lateWrite, at: client.agent, lasting: delay))
            addRequestFault(isRelease ? .first : .high, .lateWrite, late, at: start, needsSameSeed: true)
        }

        let outage = Fault.overload(kind.match(at: agent), .noLeader)
        add(max(.high, priority), .overload, outage, at: start, for: long)
    }

    /// Returns the delay with which a write would land just after the client's next one to the same key.
    private func timeUntilNextWrite(
        after requests: ProgramProfile.Requests,
        by client: ProgramProfile.Client,
        from start: Duration
    ) -> Duration? {
        guard let write = requests.times.first(where: { $0 >= period.start + start }) else { return nil }

        let writes = client.requests.filter { $0.writesKeys && $0.keys.contains(where: requests.keys.contains) }
        return writes.flatMap(\.times).filter { $0 > write }.min().map {
            min($0 - write, Self.minOutage).roundedDown(to: Self.tick) + Self.tick * 3
        }
    }

    /// Adds the faults that a class gets once, whichever client sends the request.
    private mutating func addRarerFailures(
        of requests: ProgramProfile.Requests,
        by client: ProgramProfile.Client,
        at start: Duration
    ) {
        let kind = requests.kind
        let times = requests.times.filter { $0 >= period.start && $0 < period.end }
        let success = typicalTime(among: requests.successes)
        let long = outageTime(for: client)

        func add(_ priority: Priority, _ kind: RandomFault, _ fault: Fault, at start: Duration?) {
            addRequestFault(priority, kind, Injection(fault), at: start, needsSameSeed: false)
        }

        add(.normal, .error, kind.rule(requests.isRead ? .reset(afterBytes: 1) : generator.pickError()), at: start)
        // No later request makes up for the last one before the test checks the result.
        if times.count > 1, let last = times.max(), last > period.start + start {
            add(.low, .error, kind.failure(at: nil), at: period.time(before: last - .seconds(1)))
        }

        if kind.isBlocking {
            add(.normal, .earlyResponse, kind.rule(.respondEarly()), at: start)
            add(.normal, .earlyResponse, kind.rule(.indexBack(by: 1_000)), at: start)
        } else if requests.isRead, client.requests.contains(where: \.writesKeys) {
            // The client acts on data that another one has changed since, but doesn't time out.
            add(.high, .slowResponse, kind.trigger(.delayResponse, lasting: .seconds(4)), at: success)
        }
        if requests.has(\.needsRegistration) {
            add(.high, .reload, kind.trigger(.reload), at: start)
        }
        if requests.writesKeys {
            add(.normal, .lateWrite, kind.trigger(.lateWrite, lasting: .seconds(20)), at: start)
        }
        if !requests.isRead, !requests.isRenewal, roles.contains(where: \.client.allowsStaleReads) {
            add(.high, .staleRead, kind.trigger(.lag, lasting: long), at: start)
        }

        // Without a declared process, these triggers would stop the agent, which the test's kinds may not permit.
        let senders = profile.clients.filter { $0.requests.contains { $0.kind == kind } }
        guard senders.allSatisfy({ $0.process != nil }), !requests.isRenewal else { return }

        if profile.clients.count > 1 {
            add(requests.writesKeys ? .high : .normal, .processPause, kind.trigger(.pause, lasting: long), at: success)
        }
        if !requests.isRead {
            add(
                requests.writesKeys ? .high : .low,
                .processCrash,
                kind.trigger(.crash, lasting: .seconds(1)),
                at: success
            )
        }
    }

    private mutating func addRequestFault(
        _ priority: Priority,
        _ kind: RandomFault,
        _ injection: Injection,
        at start: Duration?,
        needsSameSeed: Bool
    ) {
        guard let start, allows(kind) else { return }

        let fault = ScheduledFault(period: periodIndex, at: start, injection: injection)
        requestFaults.append(Candidate(fault: fault, kind: kind, priority: priority, needsSameSeed: needsSameSeed))
    }
}

extension RequestClass {
    /// Returns a fault that responds with 500 to the next request of this class, or to a parked query.
    func failure(at agent: String?) -> Fault {
        isBlocking ? rule(.noLeader, at: agent) : trigger(.reject, at: agent)
    }

    func trigger(_ action: Fault.TriggerAction, at agent: String? = nil, lasting: Duration = .seconds(30)) -> Fault {
        .trigger(action, on: moment, lasting: lasting, matching: text, agent: agent)
    }

    fileprivate func rule(_ action: WireAction, at agent: String? = nil) -> Fault {
        .wire(WireRule(match(at: agent), action, count: 1, includesInFlight: isBlocking))
    }
}
