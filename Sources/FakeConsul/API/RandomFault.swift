// SPDX-License-Identifier: MIT

extension FakeConsul.Simulation {
    /// Injects faults that the seed picks for some time, and then undoes them.
    ///
    /// A fault starts about every 20 seconds and lasts from 1 to 90 seconds, so faults overlap. It can hit any agent,
    /// the leader, or all servers. A fault that isn't possible because of another one is left out.
    ///
    /// ```swift
    /// try await sim.randomFaults(for: .seconds(600))
    /// try await sim.randomFaults(RandomFault.defaults + [.failureMode(.indexGoesBack)], for: .seconds(600))
    /// ```
    ///
    /// - Parameters:
    ///   - kinds: the kinds of faults to pick from. List a kind twice to pick it twice as often.
    ///   - duration: how long to inject faults, in virtual time.
    /// - Throws: ``FakeConsulError`` if a fault does not apply to this cluster or the duration is not positive, or
    ///   `CancellationError`.
    public func randomFaults(_ kinds: [RandomFault] = RandomFault.defaults, for duration: Duration) async throws {
        try run.checkCurrentTask(waitingFor: "random faults", at: nil)
        guard !kinds.isEmpty else { throw FakeConsulError("must not be empty", field: "kinds") }
        guard duration > .zero else { throw FakeConsulError("must be greater than zero", field: "duration") }

        var picker = FaultPicker(agents: consul.agents, random: run.makeRandom())
        var handles: [FaultHandle] = []
        var rejection: FakeConsulError?
        let end = clock.now + duration
        // Even a short period gets a fault.
        var time = clock.now + picker.duration(in: .zero..<min(duration, .seconds(20)))

        try await withCleanup({ await undo(handles) }) {
            while time < end, let kind = picker.random.pick(from: kinds) {
                let fault = picker.pick(kind)
                try await clock.sleep(until: time)

                if let number = run.admitFault() {
                    switch try await consul.injectIfPossible(fault) {
                    case .success(let handle):
                        handles.append(handle)
                        run.recordFault(number, fault.summary(affecting: handle.agents))
                    case .failure(let error):
                        if case .fixed = kind.kind {
                            rejection = error
                        }
                    }
                }
                time = time + picker.duration(in: .seconds(1) ..< .seconds(40))
            }

            // A fault of the test's own that lasts all the time would otherwise hide a misspelled name.
            if handles.isEmpty, let rejection {
                throw rejection
            }
            try await clock.sleep(until: end)
        }
    }

    private func undo(_ handles: [FaultHandle]) async {
        // After a failure, the cluster keeps the state that the test may want to inspect.
        guard run.isRunning else { return }

        for handle in handles.reversed() {
            await handle.undo()
        }
    }
}

/// A kind of fault that `randomFaults` can pick.
public struct RandomFault: Sendable {
    fileprivate enum Kind {
        case crash, gracefulRestart, partition, pause, latency
        case fixed(PickedFault.Cause)
    }

    fileprivate let kind: Kind

    /// Kills agents, and later starts them again with their data.
    public static let crash = RandomFault(kind: .crash)
    /// Stops an agent with SIGTERM, and later starts it again. A client agent leaves the cluster in the meantime.
    public static let gracefulRestart = RandomFault(kind: .gracefulRestart)
    /// Cuts one or several agents off from the others. Their own clients can still reach them.
    public static let partition = RandomFault(kind: .partition)
    /// Freezes agents, so that requests to them get no response.
    public static let pause = RandomFault(kind: .pause)
    /// Adds 50 ms to 3 s of latency between an agent and all others.
    public static let latency = RandomFault(kind: .latency)

    /// Crashes, graceful restarts, partitions, pauses and latency.
    public static let defaults: [RandomFault] = [.crash, .gracefulRestart, .partition, .pause, .latency]

    /// A specific fault, such as `.crash("web-1")`, at random times and for random durations.
    public static func fault(_ fault: Fault) -> RandomFault {
        RandomFault(kind: .fixed(.fault(fault)))
    }

    /// One of Consul's known failure modes, at random times and for random durations.
    public static func failureMode(_ failure: FailureMode) -> RandomFault {
        RandomFault(kind: .fixed(.failureMode(failure)))
    }

    /// A wire rule, at random times and for random durations. Its ID and its lifetime are ignored.
    public static func wireRule(_ rule: WireRule) -> RandomFault {
        var rule = rule
        rule.name = ""
        return RandomFault(kind: .fixed(.wireRule(rule)))
    }
}

private struct PickedFault: Sendable {
    enum Cause {
        case fault(Fault)
        case failureMode(FailureMode)
        case wireRule(WireRule)
    }

    let cause: Cause
    let duration: Duration
    /// The role of the affected agents, such as `the leader`; nil if they were picked by name.
    var role: String?

    func summary(affecting agents: [String]) -> String {
        let names = agents.joined(separator: ", ")
        let target = role.map { "\($0) (\(names))" } ?? names
        let period = " for " + GoDuration.format(duration)

        switch cause {
        case .fault(.restart(_, false, false, graceful: true, down: duration)):
            return "restart \(target) gracefully, down" + period
        case .fault(.slow(_, nil, let latency, _)):
            return "add \(GoDuration.format(latency)) of latency to \(target)" + period
        case .fault(.partition(let groups)) where groups.count == 1:
            return "partition \(target) from the other agents" + period
        case .fault(let fault):
            let detail = fault.detail.isEmpty ? "" : " (\(fault.detail))"
            return "\(fault.kind) \(target)" + detail + (fault.takesLifetime ? period : "")
        case .failureMode(let failure):
            return "failure mode \(failure.name)" + period
        case .wireRule(let rule):
            return "wire rule (\(rule.detail))" + period
        }
    }
}

/// Picks faults without looking at the cluster's state, so that leaving one out doesn't change the others.
private struct FaultPicker {
    let agents: [FakeConsul.AgentInfo]
    var random: SeededRandom

    /// Shorter than an election; longer than an election or a failure detection; longer than most TTLs.
    private static let durations: [Range<Duration>] = [
        .seconds(1) ..< .seconds(5), .seconds(5) ..< .seconds(30), .seconds(30) ..< .seconds(90),
    ]

    /// Returns a duration in whole tenths of a second, which is easier to read in a report.
    mutating func duration(in range: Range<Duration>) -> Duration {
        .milliseconds(random.duration(in: range).nanoseconds / 100_000_000 * 100)
    }

    mutating func pick(_ kind: RandomFault) -> PickedFault {
        let duration = duration(in: Self.durations[Int(random.below(UInt64(Self.durations.count)))])
        let fault: Fault
        let target: (agents: AgentSelector, role: String?)

        switch kind.kind {
        case .fixed(let cause):
            return PickedFault(cause: cause, duration: duration)
        case .crash:
            target = random.chance(Ratio(1, in: 8)) ? (.servers, "all servers") : pickAgent()
            fault = .crash(target.agents)
        case .gracefulRestart:
            target = pickAgent()
            fault = .restart(target.agents, graceful: true, down: duration)
        case .partition where agents.count > 1:
            target = random.chance(Ratio(1, in: 3)) ? pickGroup() : pickAgent()
            fault = .partition([[target.agents]])
        case .latency where agents.count > 1:
            target = pickAgent()
            let latency = Duration.milliseconds(50 * (1 + random.below(60)))
            fault = .slow(target.agents, latency: latency, jitter: latency / 4)
        case .pause, .partition, .latency:
            // A single agent has no network. To its clients, the closest thing is that it doesn't respond.
            target = pickAgent()
            fault = .pause(target.agents)
        }

        return PickedFault(cause: .fault(fault), duration: duration, role: target.role)
    }

    /// Picks the leader, a server or a client agent. The code under test usually talks to a client agent.
    private mutating func pickAgent() -> (agents: AgentSelector, role: String?) {
        if random.chance(Ratio(1, in: 4)) {
            return (.leader, "the leader")
        }

        let wantsClient = random.chance(Ratio(2, in: 3)) && agents.contains { !$0.isServer }
        let agent = random.pick(from: agents.filter { $0.isServer != wantsClient }) ?? agents[0]
        return (.named(agent.name), nil)
    }

    /// Picks up to half of the agents.
    private mutating func pickGroup() -> (agents: AgentSelector, role: String?) {
        var names = agents.map(\.name)
        random.shuffle(&names)
        let count = 1 + Int(random.below(UInt64(min(names.count / 2, 20))))
        return (AgentSelector(.several(names.prefix(count).sorted().map(AgentSelector.named))), nil)
    }
}

extension FakeConsul {
    /// Injects a fault. Returns the error if the cluster rejects it while it has no leader or other faults, which is
    /// the likely reason. Throws it if the cluster is healthy, because then the fault is invalid.
    fileprivate func injectIfPossible(_ picked: PickedFault) throws -> Result<FaultHandle, FakeConsulError> {
        do {
            switch picked.cause {
            case .fault(let fault):
                return .success(try inject(fault, for: fault.takesLifetime ? picked.duration : nil))
            case .failureMode(let failure):
                return .success(try inject(failure, for: picked.duration))
            case .wireRule(let rule):
                return .success(try inject(rule, for: picked.duration))
            }
        } catch {
            let hasLeaders = Set(agents.map(\.datacenter)).allSatisfy { leader(of: $0) != nil }
            if hasLeaders, world.cluster.faults.active.isEmpty {
                throw error
            }
            return .failure(error)
        }
    }
}
