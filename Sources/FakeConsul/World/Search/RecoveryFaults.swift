// SPDX-License-Identifier: MIT

/// Finds the requests that a program sends only because of a fault, and plans runs that also fail those.
///
/// This is how Filibuster explores a program (Meiklejohn et al., "Service-Level Fault Injection Testing", 2021). A run
/// with the same seed and faults is the same up to the added fault, so that one meets its request.
struct RecoveryFaults {
    struct Candidate {
        let schedule: RunSchedule
        let priority: SingleFaults.Priority
        /// The position of the run that it extends.
        let parent: Int
    }

    private typealias Addition = (priority: SingleFaults.Priority, kind: RandomFault, Injection, at: Duration)

    private(set) var pending: [Candidate] = []
    private let faultFreeProfile: ProgramProfile
    /// The number of runs that have been extended for each request.
    private var counts: [String: Int] = [:]

    private static let maxFaults = 3
    /// Different faults can lead to the same request through different code.
    private static let maxRunsPerRequest = 3
    private static let maxRequests = 1_000

    init(faultFreeProfile: ProgramProfile) {
        self.faultFreeProfile = faultFreeProfile
    }

    /// Removes and returns the most promising schedule that stems from a run before this position.
    mutating func take(before position: Int) -> RunSchedule? {
        let known = pending.indices.filter { pending[$0].parent < position }
        return known.min { pending[$0].priority < pending[$1].priority }.map { pending.remove(at: $0).schedule }
    }

    /// - Parameter holder: the holder, if the run's fault was an outage of a waiter.
    mutating func learn(from run: RunFaults, at position: Int, holder: ProgramProfile.Client?) {
        guard let faults = run.schedule.faults, let last = faults.last, let profile = run.profile,
            faults.count < Self.maxFaults, run.injected.count == faults.count, counts.count < Self.maxRequests
        else {
            return
        }

        let period = run.periods[last.period]
        func add(_ faults: [ScheduledFault], _ priority: SingleFaults.Priority) {
            let schedule = RunSchedule(seed: run.schedule.seed, faults: faults)
            pending.append(Candidate(schedule: schedule, priority: priority, parent: position))
        }

        var additions = holder.map { Self.handovers(from: $0, after: last, in: period) } ?? []
        for client in profile.clients {
            for requests in client.requests {
                let start = period.start + last.at
                if isNew(requests.kind, for: client, in: start - run.delay..<period.end - run.delay) {
                    additions += failures(of: requests, by: client, during: start..<period.end, in: period)
                }
                if faults.count == 1,
                    let late = Self.lateResponse(to: requests, by: client, in: profile, after: last, in: period)
                {
                    add(late, late.count > 1 ? .first : .normal)
                }
            }
        }

        for (priority, kind, injection, start) in additions where period.kinds.contains(kind) && start < period.duration
        {
            add(faults + [ScheduledFault(period: last.period, at: max(start, last.at), injection: injection)], priority)
        }
    }

    /// Returns the faults that free a lock. A waiter only shows whether it has recovered when its turn comes.
    private static func handovers(
        from holder: ProgramProfile.Client,
        after outage: ScheduledFault,
        in period: FaultPeriod
    ) -> [Addition] {
        let start = outage.at + (outage.length.map { $0 + .seconds(5) } ?? min(.seconds(30), period.duration / 4))
        let priority: SingleFaults.Priority = outage.length == nil ? .first : .normal

        var additions: [Addition] = []
        if holder.usesSessions {
            additions.append((priority, .sessionLoss, sessionLoss(of: holder), start))
        }
        if let process = holder.process {
            let stop = Fault.restart(.named(process), graceful: true, down: SingleFaults.minOutage)
            additions.append((priority, .processCrash, Injection(stop), start))
        }
        return additions
    }

    /// Returns the faults for a response that arrives just before the timeout that a longer delay has shown. A holder
    /// loses its session in the meantime, so that the response is wrong by then.
    private static func lateResponse(
        to requests: ProgramProfile.Requests,
        by client: ProgramProfile.Client,
        in profile: ProgramProfile,
        after delay: ScheduledFault,
        in period: FaultPeriod
    ) -> [ScheduledFault]? {
        guard case .trigger(.delayResponse, _, _, _, requests.kind.text, _) = delay.injection.fault,
            let (sent, timeout) = requests.timeout, timeout > SingleFaults.tick * 2
        else {
            return nil
        }

        let shorter = delay.lasting(timeout.roundedDown(to: SingleFaults.tick) - SingleFaults.tick)
        let start = period.time(before: sent) + SingleFaults.tick * 2
        guard profile.isHolder(client, at: sent + timeout) || profile.isHolder(client, at: sent),
            period.kinds.contains(.sessionLoss)
        else { return [shorter] }
        return [shorter, ScheduledFault(period: delay.period, at: start, injection: sessionLoss(of: client))]
    }

    private static func sessionLoss(of client: ProgramProfile.Client) -> Injection {
        Injection(.fail(.sessionGone, agent: client.agent), lifetime: .seconds(1))
    }

    /// Returns the faults for requests that the client has sent only because of an earlier fault.
    private mutating func failures(
        of requests: ProgramProfile.Requests,
        by client: ProgramProfile.Client,
        during time: Range<Instant>,
        in period: FaultPeriod
    ) -> [Addition] {
        let kind = requests.kind
        let key = "\(client.name) \(kind.text)"
        let count = counts[key, default: 0]
        guard count < Self.maxRunsPerRequest else { return [] }

        let times = requests.times.filter(time.contains)
        guard let first = times.min().map(period.time), let last = times.max().map(period.time) else { return [] }

        counts[key] = count + 1
        let failure = Injection(kind.failure(at: client.agent))
        let firstPriority: SingleFaults.Priority = requests.keys.isEmpty ? .high : .first
        let priority = count == 0 ? firstPriority : .normal
        var additions: [Addition] = [(priority, .error, failure, first)]

        // No later request makes up for the last one, unless the client keeps sending them.
        if last > first, times.count < 10 {
            additions.append((max(.high, priority), .error, failure, last))
        }
        if count == 0 {
            let outage = Fault.overload(kind.match(at: client.agent), .noLeader)
            additions.append((.normal, .overload, Injection(outage, lifetime: SingleFaults.minOutage), first))
        }
        if count == 0, requests.has(\.needsRegistration) {
            additions.append((.high, .reload, Injection(kind.trigger(.reload, at: client.agent)), first))
        }
        if count == 0, !requests.isRead, requests.successes.contains(where: time.contains) {
            additions.append((.high, .lostResponse, Injection(kind.trigger(.loseResponse, at: client.agent)), first))
        }
        return additions
    }

    /// Returns true if the client had no such request in this time without faults. So a request of its start is new
    /// when it comes again.
    private func isNew(_ kind: RequestClass, for client: ProgramProfile.Client, in time: Range<Instant>) -> Bool {
        let usual = faultFreeProfile.clients.first { $0.name == client.name }?.requests.first { $0.kind == kind }
        return usual.map { !kind.isBlocking && !$0.times.contains(where: time.contains) } ?? true
    }
}
