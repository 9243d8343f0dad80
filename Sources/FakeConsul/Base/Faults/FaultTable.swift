// SPDX-License-Identifier: MIT

/// The active faults of all kinds. The table describes the intended state; the cluster applies it.
final class FaultTable {
    private(set) var active: [ActiveFault] = []
    /// The number in the ID of the latest fault that has no owner.
    var lastNumber = 0
    /// The number of `random_faults` injections so far.
    var scheduleCount = 0
    /// The number of faults that these have started.
    var scheduledFaultCount = 0
    /// True in a simulation test, which judges the random faults of all its seeds together.
    var isPartOfRun = false
    /// True if all clients are programs in virtual time, which can reach an instance at any address.
    var hasOnlyVirtualClients = false
    var fixtures = Fixtures()
    /// The rules of the `wire` faults, with their counters.
    var rules = WireRuleTable()
    /// The pending restarts of agents and service instances, by number.
    private(set) var restarts: [Int: PendingRestart] = [:]

    /// The maximum number of active faults. Each one costs time in every lookup.
    static let maxActiveFaults = 1_000

    /// Only active faults can be changed.
    subscript(id: FaultID) -> ActiveFault? {
        get { active.first { $0.id == id } }
        set {
            if let newValue, let index = active.firstIndex(where: { $0.id == id }) {
                active[index] = newValue
            }
        }
    }

    /// The number of faults so far, with the faults of a schedule in its place.
    var injectedCount: Int { lastNumber - scheduleCount + scheduledFaultCount }

    var hasArmedTrigger: Bool { active.contains { $0.isArmed } }

    func children(of id: FaultID) -> [ActiveFault] {
        active.filter { $0.id.isChild(of: id) }
    }

    /// Returns a fault that keeps a process down or frozen for a set time. No restart may cut that time short.
    func timedOutage(of number: Int) -> ActiveFault? {
        active.first { fault in
            // The parts of a named failure end with it.
            let end = fault.until ?? (fault.isPart ? fault.id.owner.flatMap { self[$0]?.until } : nil)
            return fault.id == restarts[number]?.fault || end != nil && fault.stops(number)
        }
    }

    func insert(_ fault: ActiveFault) {
        active.append(fault)
    }

    @discardableResult
    func remove(_ id: FaultID) -> ActiveFault? {
        active.firstIndex { $0.id == id }.map { active.remove(at: $0) }
    }

    /// Removes an agent from matching faults, because it was restarted or resumed. A fault without agents ends.
    ///
    /// - Returns: the faults that have ended.
    func release(_ agent: Int, from matches: (Fault) -> Bool) -> [ActiveFault] {
        var ended: [ActiveFault] = []
        for index in active.indices where matches(active[index].fault) {
            if active[index].release(agent), active[index].agents.isEmpty {
                ended.append(active[index])
            }
        }

        active.removeAll { fault in ended.contains { $0.id == fault.id } }
        return ended
    }

    func addRestart(_ restart: PendingRestart, of number: Int) {
        restarts[number] = restart
    }

    /// Records the event that ends the downtime of a restart.
    func setRestartTimer(_ timer: EventID, of number: Int) {
        restarts[number]?.timer = timer
    }

    func removeRestart(of number: Int) -> PendingRestart? {
        restarts.removeValue(forKey: number)
    }

    /// Counts a query for the `dns` faults of an agent.
    func countDNSQuery(at agent: Int) {
        for index in active.indices where active[index].affects(agent) {
            if case .dns = active[index].fault {
                active[index].progress = .dns(brokenQueries: active[index].queryCount + 1)
            }
        }
    }

    func cutsPower(of number: Int) -> Bool {
        active.contains { $0.withoutPower.contains(number) }
    }

    func state(of agent: Int) -> AgentFaults {
        AgentFaults(active.filter { $0.affects(agent) }.map(\.fault))
    }

    /// Returns how far the agent's clock is ahead. The errors of several faults add up.
    func clockError(of agent: Int, at now: Instant) -> Duration {
        var error = Duration.zero
        for case (let since, .skewClock(_, let offset, let rate)) in skews(of: agent) {
            error += offset + (now - since) * (rate - 1)
        }
        return error
    }

    func clockRate(of agent: Int) -> Double {
        var rate = 1.0
        for case (_, .skewClock(_, _, let own)) in skews(of: agent) {
            rate += own - 1
        }
        return max(rate, Fault.rates.lowerBound)
    }

    private func skews(of agent: Int) -> [(Instant, Fault)] {
        if active.isEmpty {
            return []
        }
        return active.filter { $0.affects(agent) }.map { ($0.since, $0.fault) }
    }
}

/// A scheduled start of a process that is still stopping, or is down for a given time.
struct PendingRestart: Sendable {
    /// The downtime of a process that is started again right after its exit.
    static let defaultDowntime = Duration.seconds(1)

    /// The fault that stays active until the start; nil for an agent whose leave was undone.
    var fault: FaultID?
    var downtime = defaultDowntime
    var wipesData = false
    var hasNewAddress = false
    var replayTime: Duration?
    /// The timer for the start; nil until the old process has exited.
    var timer: EventID?
    /// True if the downtime has passed, but a crash or a leave still keeps the process down.
    var isOverdue = false
}

extension Ratio {
    func isBelow(_ other: Ratio) -> Bool {
        let a = numerator.multipliedFullWidth(by: other.denominator)
        let b = other.numerator.multipliedFullWidth(by: denominator)
        return (a.high, a.low) < (b.high, b.low)
    }
}
