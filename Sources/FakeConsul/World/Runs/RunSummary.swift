// SPDX-License-Identifier: MIT

/// The requests, faults and goals of one run, or of all runs of a test.
struct RunSummary: Equatable, Sendable {
    /// Something that must happen in at least one run of a test.
    enum Goal: Hashable, Comparable, Sendable {
        /// The condition with this description is true.
        case sometimes(String)
        /// A schedule injects a fault. The schedules of a run are numbered from 0.
        case randomFault(schedule: Int)
    }

    var runs = 0
    var clients = ClientCounts()
    /// The number of requests with which the test has set up and inspected data.
    var helperRequests = 0
    var faults = 0
    var elections = 0
    var processFreezes = 0
    var processKills = 0
    /// The number of runs that have left a task behind. It may have been waiting outside the simulation, unnoticed.
    var runsWithLeftovers = 0
    /// The declared goals, and whether each has been reached.
    private var goals: [Goal: Bool] = [:]

    mutating func declare(_ goal: Goal) {
        goals[goal] = hasReached(goal)
    }

    mutating func reach(_ goal: Goal) {
        goals[goal] = true
    }

    func hasReached(_ goal: Goal) -> Bool {
        goals[goal] == true
    }

    mutating func add(_ other: Self) {
        runs += other.runs
        clients.add(other.clients)
        helperRequests += other.helperRequests
        faults += other.faults
        elections += other.elections
        processFreezes += other.processFreezes
        processKills += other.processKills
        runsWithLeftovers += other.runsWithLeftovers
        goals.merge(other.goals) { $0 || $1 }
    }

    /// Decides a run that has not failed. A missed goal is only a gap, because another seed may reach it.
    ///
    /// - Parameter gaps: the reasons why the run could have missed a violation.
    func verdictOfRun(gaps: [String], invariantCount: Int) -> Verdict {
        let detail = "\(counted(faults, "fault")), \(counted(invariantCount, "invariant"))"
        return Verdict(
            violation: nil,
            gaps: gaps + faultGaps + missedConditions.map { "\($0) was never true" },
            evidence: Verdict.Evidence(requests, "request", detail: detail),
            otherwise: Self.noRequest
        )
    }

    /// Decides a test of which no run has failed.
    ///
    /// - Parameter hasAllSeeds: false if seeds were left out, which might have reached the missed goals.
    func verdictOfTest(hasAllSeeds: Bool) -> Verdict {
        let missed = hasAllSeeds ? missedConditions : []
        let violation = abbreviated(missed) { $0 } + (missed.count == 1 ? " was" : " were") + " true in no seed"
        return Verdict(
            violation: missed.isEmpty ? nil : violation,
            gaps: hasAllSeeds ? faultGaps : [],
            evidence: Verdict.Evidence(requests, "request"),
            otherwise: Self.noRequest
        )
    }

    /// One line, such as `2 seeds, 90 requests (4 errors, 1 refused), 7 faults, 2 elections`.
    var text: String {
        let outcomes = Self.list(
            (clients.errors, "error", nil),
            (clients.refusals, "refused", "refused"),
            (clients.disconnects, "timed out or cancelled", "timed out or cancelled")
        )
        let events = Self.list(
            (elections, "election", nil),
            (clients.lostSessions, "session lost", "sessions lost"),
            (processFreezes, "process frozen", "processes frozen"),
            (processKills, "process killed", "processes killed")
        )
        let parts = [
            counted(runs, "seed"),
            counted(requests, "request") + (outcomes.isEmpty ? "" : " (\(outcomes))"),
            counted(faults, "fault"),
            events,
            runsWithLeftovers == 0 ? "" : "a task never ended in \(counted(runsWithLeftovers, "seed"))",
            missedConditions.isEmpty ? "" : "never true: " + abbreviated(missedConditions) { $0 },
        ]
        return parts.filter { !$0.isEmpty }.joined(separator: ", ")
    }

    /// Setting up data shows nothing about how the code under test handles faults.
    private var requests: Int { clients.requests + (faults == 0 && faultGaps.isEmpty ? helperRequests : 0) }

    private var missedGoals: [Goal] { goals.filter { !$0.value }.keys.sorted() }

    private var missedConditions: [String] {
        missedGoals.compactMap { if case .sometimes(let condition) = $0 { condition } else { nil } }
    }

    private var faultGaps: [String] {
        let isMissed = missedGoals.contains { if case .randomFault = $0 { true } else { false } }
        return isMissed ? ["randomFaults injected no fault: await it in the body, with kinds that apply"] : []
    }

    static let missedGoalAdvice = "Try more seeds, longer runs or other faults."

    private static let noRequest =
        "the code under test sent no request: start it with sim.spawn, and connect it to an agent"

    /// Lists the counts that aren't zero.
    private static func list(_ items: (count: Int, noun: String, plural: String?)...) -> String {
        items.filter { $0.count > 0 }.map { counted($0.count, $0.noun, plural: $0.plural) }.joined(separator: ", ")
    }
}

/// What has happened to the clients of a cluster.
struct ClientCounts: Equatable, Sendable {
    /// The number of requests that are not the simulation's own.
    var requests = 0
    /// The number of those that got an error response, or whose connection broke.
    var errors = 0
    /// The number of those that found the port closed.
    var refusals = 0
    /// The number of those whose client didn't wait for the response.
    var disconnects = 0
    /// The number of sessions that have ended because of their TTL, their node or a health check.
    var lostSessions = 0

    mutating func add(_ other: Self) {
        requests += other.requests
        errors += other.errors
        refusals += other.refusals
        disconnects += other.disconnects
        lostSessions += other.lostSessions
    }
}
