// SPDX-License-Identifier: MIT

/// Checks the rules that every client of Consul must follow, for any number of processes and under any faults.
///
/// Small observers follow each client's requests. They report some violations at once. The others are obligations,
/// which a client has until the end of the recovery to meet. The checker only observes, so it never changes a run.
package final class RuleChecker {
    /// The checker's settings for one schedule.
    package struct Options {
        package fileprivate(set) var disabledRules: Set<ClientRule>
        /// True if the clients work for as long as the run lasts. A test, in contrast, may start and stop its load.
        let hasConstantLoad: Bool
        /// True if any timeout is acceptable, however long.
        let acceptsLongTimeouts: Bool
        /// The result of `activities` without faults; nil if there was no such run.
        var activitiesWithoutFaults: Set<ClientActivity>?
        /// The same, for only the activity that a reproduction is about.
        var reproducedActivity: ClientActivity?

        package init(
            disabledRules: Set<ClientRule> = [],
            hasConstantLoad: Bool = false,
            acceptsLongTimeouts: Bool = false
        ) {
            self.disabledRules = disabledRules
            self.hasConstantLoad = hasConstantLoad
            self.acceptsLongTimeouts = acceptsLongTimeouts
        }
    }

    /// The kinds of targets that one schedule's faults have hit so far.
    package struct ScheduleFaults {
        package fileprivate(set) var hitInstances = false
        package fileprivate(set) var hitProcesses = false
        /// True for any target but an instance. `hasHadFaults` also counts a failed call to an instance.
        package fileprivate(set) var hitOthers = false
    }

    /// The time for a client's back-off, in addition to its own intervals. Kubernetes has the longest, five minutes.
    package let retryTime = Duration.seconds(330)
    /// The time after a fault by which a dead watch is overdue, even one with Consul's longest wait of ten minutes.
    package static let maxRecoveryTime = Duration.seconds(1_200)
    /// The longest blocking query whose end a run without faults waits for. A test decides its own duration.
    private(set) var maxAwaitedWait = Duration.zero
    package private(set) var options: Options
    /// The end of the test's latest random faults; nil if it has none.
    var randomFaultsEnd: Instant?
    /// Called with each finding that is reported at once, even if its rule is disabled or already has one.
    var reportObservers: [(RuleFinding) -> Void] = []

    let start: Instant
    let commits: CommitTracker
    private(set) lazy var locks = LockObserver(self)
    private lazy var history = HistoryChecker(self)
    private(set) var clients: [ObservedClient] = []
    package private(set) var scheduleFaults = ScheduleFaults()
    /// True once any fault may have affected a client, even in an earlier schedule.
    package private(set) var hasHadFaults = false
    /// True once the data has taken a form at which a client may give up, such as an empty value, in any schedule.
    private(set) var hasHadUnusualData = false

    private let driver: any WorldDriver
    private let journal: Journal
    private var clientsByName: [String: ObservedClient] = [:]
    private var inFlight: [UInt64: ObservedRequest] = [:]
    private var reported: [RuleFinding] = []
    private var permissions = PermissionObserver()
    /// The agents that have got a request of a client.
    private var usedAgents: Set<Int> = []
    private lazy var datacenters = cluster.serverAgents.map(\.identity.datacenter).unique
    private var lastOutage: Instant
    private(set) var recoveryStart: Instant?

    /// A test may stop its own tasks at its end. Only a silence that has begun this much earlier has another reason.
    private static let minSilence = Duration.seconds(70)

    var cluster: Cluster { driver.world.cluster }
    var now: Instant { cluster.now }

    init(on driver: any WorldDriver, commits: CommitTracker, options: Options) {
        self.options = options
        self.driver = driver
        self.commits = commits
        journal = driver.world.cluster.journal
        start = driver.world.cluster.now
        lastOutage = start

        driver.world.recordAccesses()
        journal.recordProposals()
        history.begin()
        journal.onProbe = { [weak self] in self?.record($0) }
        journal.onStart = { [weak self] in self?.started($0) }
        journal.onHangUp = { [weak self] in self?.ended($0) }
        journal.outcomeObservers.append { [weak self] in self?.ended($0) }
        cluster.addObserver { [weak self] in self?.observe($1) }
        driver.world.onConnectionUse = { [weak self] process, address, idleCount in
            if let self, let client = process.map(client(ofProcess:)) {
                client.connections.record(from: address, idleCount: idleCount, at: now)
            }
        }
    }

    /// A real port can't report the connections that it refuses, so a program is assumed to notice when it closes.
    func observeRealPorts() {
        journal.onPortChange = { [weak self] agent in
            if let self, !journal.hasAllRefusals, let name = driver.world.socketClients[agent] {
                client(ofProcess: name).lostConnection()
            }
        }
    }

    // MARK: Events

    func client(ofProcess name: String) -> ObservedClient {
        client(named: "the process " + name, isProcess: true)
    }

    private func client(named name: String, isProcess: Bool) -> ObservedClient {
        if let known = clientsByName[name] {
            return known
        }

        let client = ObservedClient(name, isProcess: isProcess, checker: self)
        clientsByName[name] = client
        clients.append(client)
        return client
    }

    private func started(_ record: JournalRecord) {
        let process = record.process.map(client(ofProcess:))
        process?.usesNetwork = true

        guard let access = record.access else { return }

        let client = process ?? client(named: "the client of " + cluster.name(of: record.agent), isProcess: false)
        let request = ObservedRequest(record: record, client: client, access: access)
        client.usesNetwork = true
        usedAgents.insert(record.agent)
        // Without a journal, no request has an end.
        guard journal.capacity > 0 else { return }

        if let stalled = inFlight.updateValue(request, forKey: record.number) {
            stalled.client.queries.withdraw(stalled)
        }
        client.started(request)
        locks.started(request)
        history.started(request)
    }

    private func ended(_ record: JournalRecord) {
        hasHadFaults = hasHadFaults || record.isAffected && record.isErrorOrHangUp
        guard var request = inFlight.removeValue(forKey: record.number) else { return }

        request.record = record
        request.client.ended(request)
        locks.ended(request)
        history.ended(request)
        permissions.ended(request)
    }

    /// Passes the result of a check to the client that has registered its service.
    func record(_ report: CheckReport) {
        guard let id = cluster.agents[report.agent].local.state.check(report.checkID)?.serviceID else { return }

        for client in clients {
            if let service = client.registrations.name(ofService: id, at: report.agent) {
                client.checks.record(report, of: service)
            }
        }
    }

    private func observe(_ observation: Observation) {
        switch observation {
        case .fault(let fault, _) where isOnInstances(fault):
            scheduleFaults.hitInstances = true
        case .fault(let fault, _) where !fault.fault.isSchedule && !fault.isArmed:
            hasHadFaults = true
            scheduleFaults.hitOthers = true
            scheduleFaults.hitProcesses = scheduleFaults.hitProcesses || fault.agents.contains { !isAgent($0) }
            if !fault.fault.isVariation {
                lastOutage = now
            }
        case .became, .followed:
            lastOutage = now
        case .process(let number, _) where number < Instance.first:
            if concernsClients(number) {
                lastOutage = now
            }
        case .process(let number, let state):
            guard let process = cluster.applications[number] else { return }

            let client = client(ofProcess: process.name)
            client.runningSince = state == .running ? now : .latest
            if state == .dead {
                let restarts =
                    cluster.faults.restarts[number] != nil
                    || process.restart.restarts(afterStatus: process.exit?.status ?? 0)
                let isKilled = process.exit == .forced || process.exit?.isTermination == true
                stop(client, by: isKilled ? nil : process.exit, restarts: restarts)
            }
        default:
            break
        }
    }

    func stop(_ client: ObservedClient, by exit: ApplicationProcess.Exit?, restarts: Bool) {
        inFlight = inFlight.filter { $0.value.client !== client }
        client.stopped(by: exit, restarts: restarts)
        locks.stopped(client)
        history.stopped(client)
    }

    /// Records the start or the end of a reading of a process's state. The process doesn't owe what that causes.
    package func setProbing(_ isProbing: Bool, process name: String) {
        client(ofProcess: name).probedUntil = isProbing ? .latest : now
    }

    /// Records a finding, unless its rule already has one of that severity.
    package func report(_ finding: RuleFinding) {
        for observer in reportObservers {
            observer(finding)
        }
        if !reported.contains(where: { $0.rule == finding.rule && $0.severity == finding.severity }) {
            reported.append(finding)
        }
    }

    /// Returns true if a violation has been reported at once. Unlike `findings`, this ignores the obligations.
    package func hasReported(_ rule: ClientRule) -> Bool {
        reported.contains { $0.rule == rule && $0.severity == .violation }
    }

    // MARK: The state of the run

    /// Returns a client's requests that have not ended, in order. The journal may have dropped some of them since.
    func openRequests(of client: ObservedClient) -> [ObservedRequest] {
        inFlight.keys.sorted().compactMap { inFlight[$0] }.filter { $0.client === client }
    }

    /// The time at which the test may stop its load.
    var loadEnd: Instant? { options.hasConstantLoad ? nil : randomFaultsEnd }

    /// Returns true if an attempt was close to the end of the random faults, or later. Many tests stop their load
    /// then, so the client may be idle.
    func mayLackWork(after attempt: Instant, interval: Duration) -> Bool {
        loadEnd.map { attempt > $0 - min(interval * 2, .seconds(20)) } ?? false
    }

    /// Everything that the clients are doing continuously.
    package var activities: Set<ClientActivity> { Set(clients.flatMap(\.ongoing) + locks.ongoing + history.ongoing) }

    /// The activities that are known to outlast the test.
    var expectedActivities: Set<ClientActivity> {
        (options.activitiesWithoutFaults ?? []).union(options.reproducedActivity.map { [$0] } ?? [])
    }

    /// Adds activities that the clients are known to continue without faults, and sets `maxAwaitedWait` for them.
    package func expect(_ activities: Set<ClientActivity>, maxAwaitedWait: Duration) {
        options.activitiesWithoutFaults = activities.union(options.activitiesWithoutFaults ?? [])
        self.maxAwaitedWait = maxAwaitedWait
    }

    /// Ends the obligations of the clients that are no declared processes, because their code has exited.
    package func stopOtherClients() {
        for client in clients where !client.isProcess {
            stop(client, by: nil, restarts: false)
        }
    }

    /// Returns true if an activity outlasts the test without faults; nil if that is unknown.
    func isOngoing(_ activity: ClientActivity) -> Bool? {
        activity == options.reproducedActivity ? true : options.activitiesWithoutFaults?.contains(activity)
    }

    /// Returns false for something that has begun in the second half of a test, and so may be only one of its steps.
    func hasBegunEarly(_ rhythm: Rhythm) -> Bool {
        options.hasConstantLoad || rhythm.first - start <= now - rhythm.first
    }

    /// True if there were faults, but none of a service instance or a process.
    var hasOnlyConsulFailed: Bool { hasHadFaults && !scheduleFaults.hitInstances && !scheduleFaults.hitProcesses }

    /// The longest time for which a client has waited for a late response.
    package var slowestWait: (start: Instant, time: Duration, request: String, hasGivenUp: Bool)? {
        clients.compactMap(\.timeouts.slowestWait).max { $0.time < $1.time }
    }

    /// Returns true if a process is waiting for a late response.
    package func isWaiting(process name: String) -> Bool {
        client(ofProcess: name).timeouts.waitedUntil == now
    }

    /// The time since which Consul has been healthy. During an outage, that is now.
    package var healthySince: Instant { isInOutage ? now : lastOutage }

    /// False once all faults have ended, or have met their requests.
    package var hasActiveFaults: Bool {
        !cluster.faults.restarts.isEmpty
            || cluster.faults.active.contains {
                !$0.fault.isSchedule && !cluster.faults.rules.isExhausted($0.ruleSerial)
            }
    }

    package var isInOutage: Bool {
        let state = ClusterInspector(driver: driver)
        return cluster.faults.active.contains(where: isOutage)
            || cluster.faults.restarts.keys.contains(where: isAgent)
            || datacenters.contains { state.leader(of: $0) == nil }
    }

    private func isAgent(_ number: Int) -> Bool {
        number < Instance.first
    }

    // MARK: Recovery

    /// The unmet obligations that can lead to a finding.
    package var unmet: [Obligation] {
        // A reset has replaced the cluster.
        guard cluster.journal === journal else { return [] }

        return (locks.unmet + history.unmet + clients.flatMap(\.unmet)).filter { obligation in
            guard !options.disabledRules.contains(obligation.rule) else { return false }
            guard obligation.proof != .incomplete else { return now < obligation.since }
            return severity(of: obligation) != nil && !timeouts(delaying: obligation).contains(where: \.isStuck)
        }
    }

    /// True if a rule, even a disabled one, already explains why a client gets no new data.
    package var hasStalledClient: Bool {
        clients.contains { client in
            client.timeouts.isStuck || client.rejections.hasInvalidWatch
                || client.queries.unmet.contains { $0.rule == .doesNotRecover && severity(of: $0) != nil }
        }
    }

    /// A client that waits for a response can't do anything else, unless its further requests show that it can.
    private func timeouts(delaying obligation: Obligation) -> [TimeoutObserver] {
        obligation.proof == .certain ? [] : obligation.clients.compactMap { clientsByName[$0]?.timeouts }
    }

    /// Returns the severity that an obligation has once it is overdue; nil if the client may have finished with it.
    private func severity(of obligation: Obligation) -> RuleFinding.Severity? {
        let isOngoing = obligation.activity.flatMap(isOngoing)
        let mayBeStopped = !obligation.isOfLiveProcess && (recoveryStart ?? now) - obligation.since < Self.minSilence

        switch obligation.proof {
        case .certain: return .violation
        case .incomplete: return nil
        case _ where isOngoing == false || mayBeStopped: return nil
        case .notGivenUp: return .violation
        case .silence: return isOngoing == true ? .violation : .warning
        case .suspicion: return .warning
        }
    }

    private func deadline(of obligation: Obligation) -> Instant {
        if let abandonedAt = obligation.abandonedAt {
            return abandonedAt
        }
        guard obligation.proof != .incomplete else { return obligation.since }

        let start = timeouts(delaying: obligation).compactMap(\.waitedUntil).reduce(obligation.since, max)
        return max(start, healthySince) + obligation.ownTime + retryTime
    }

    /// Returns how long the run must continue before the next call; nil once every obligation is met or overdue.
    ///
    /// It doesn't wait for a fault that the test has left active, because the test's invariants may rely on it.
    package func continueRecovery() -> Duration? {
        let began = recoveryStart ?? now
        recoveryStart = began

        let unmet = unmet
        let end = began + Self.maxRecoveryTime
        guard !unmet.isEmpty, now < end else { return nil }

        let hasPermanentFault = cluster.faults.active.contains { fault in
            let until = fault.until ?? cluster.faults[FaultID(fault.id.path[0])]?.until ?? .latest
            return isOutage(fault) && until > end
        }
        let deadlines = unmet.map(deadline).filter { $0 > now && $0 <= end }
        guard !hasPermanentFault, let next = deadlines.min() else { return nil }

        return max(.seconds(1), min(next - now, (now - began) / 4).roundedDown(to: .seconds(1)))
    }

    /// Ends the observation now. `findings` then also lists the obligations that are not overdue, as not checked.
    ///
    /// - Returns: those that become violations if the clients go on as they are, although Consul is healthy.
    package func endRecovery() -> [(rule: ClientRule, problem: String, deadline: Instant)] {
        recoveryStart = now
        guard !isInOutage else { return [] }

        let possible = unmet.filter { severity(of: $0) == .violation }
        return possible.map { ($0.rule, $0.problem, deadline(of: $0)) }.filter { $0.deadline > now }
    }

    /// Records that the data has been unusual, so that the clients need another recovery.
    package func recordUnusualData() {
        hasHadUnusualData = true
        restartRecovery()
    }

    /// Gives the clients another recovery, which doesn't wait for their blocking queries to end.
    package func restartRecovery() {
        recoveryStart = nil
        maxAwaitedWait = .zero
    }

    /// Continues with another schedule of the same clients.
    func beginSchedule(with options: Options) {
        self.options = options
    }

    /// Forgets the faults and the findings so far, so that another schedule can follow.
    ///
    /// - Parameter longestPause: that between two requests without faults. A longer one would excuse a later silence.
    /// - Returns: false if a fault, an obligation or a violation remains, even of a disabled rule.
    package func endSchedule(longestPause: Duration) -> Bool {
        options.disabledRules = []
        reported = []
        for client in clients {
            client.timeouts.forgetSlowestWait()
            client.queries.forgetPauses(above: longestPause)
        }
        guard cluster.faults.active.isEmpty, !isInOutage, unmet.isEmpty, !hasStalledClient else { return false }

        scheduleFaults = ScheduleFaults()
        recoveryStart = nil
        return !findings().contains { $0.severity == .violation }
    }

    /// Returns the findings so far, in the order of the rules.
    package func findings() -> [RuleFinding] {
        let observed = clients.flatMap(\.findings).filter { finding in
            !reported.contains { $0.rule == finding.rule && $0.message == finding.message }
        }
        let ofRequests = (reported + history.findings).map(includingResponse)
        let all = Array([ofRequests, permissions.findings, observed, unmet.compactMap(finding)].joined())
        guard !all.isEmpty else { return [] }

        return ClientRule.all.filter { !options.disabledRules.contains($0) }.flatMap { rule in
            all.filter { $0.rule == rule }
        }
    }

    /// Moves a finding to the response that follows at once, so that its timeline doesn't end with an open request.
    private func includingResponse(_ finding: RuleFinding) -> RuleFinding {
        guard let time = finding.time, let end = finding.request.flatMap(journal.record)?.endedAt,
            (time..<time + .seconds(1)).contains(end)
        else { return finding }
        return finding.at(end, request: finding.request)
    }

    private func finding(of obligation: Obligation) -> RuleFinding? {
        let deadline = deadline(of: obligation)
        guard now >= deadline, let severity = severity(of: obligation) else {
            guard recoveryStart != nil, obligation.isOfLiveProcess else { return nil }

            let reason =
                isInOutage ? "Consul has not recovered; end the fault earlier" : "its time to recover outlasts the run"
            return RuleFinding(obligation.rule, .notChecked, "\(obligation.problem), but \(reason)")
        }

        var finding = RuleFinding(obligation.rule, severity, obligation.problem)
        // Which of several queries a fault hits is a matter of chance.
        if let activity = obligation.activity, [.service, .health, .lock].contains(activity.kind) {
            finding = finding.about(activity.subject)
        }
        if obligation.proof == .silence {
            assert(obligation.activity != nil, "only the run without faults can make silence a violation")
            finding.activity = obligation.activity
        }
        return finding.at(deadline, request: obligation.request)
    }
}

/// The faults that excuse a client.
extension RuleChecker {
    /// Returns false for a service instance, and for a client agent that the code under test doesn't use.
    private func concernsClients(_ number: Int) -> Bool {
        guard isAgent(number) else { return number >= ApplicationProcess.first }
        return usedAgents.isEmpty || usedAgents.contains(number) || cluster.agents[number].identity.isServer
    }

    /// Returns true if a fault hits only service instances, alone or with their machines.
    private func isOnInstances(_ fault: ActiveFault) -> Bool {
        switch fault.fault {
        case .scale, .untidy(.failedNode, _), .untidy(.serviceMaintenance, _?): true
        default: !fault.agents.allSatisfy(isAgent) && !fault.agents.contains(where: concernsClients)
        }
    }

    /// Returns true if the fault itself can keep a correct client from recovering. Its parts are separate faults.
    private func isOutage(_ fault: ActiveFault) -> Bool {
        switch fault.fault {
        case .randomFaults, .untidy: false
        case .wire(let rule): rule.count == nil
        case .fail(let failure, _): failure == .gossipFlap || !fault.undoRequests.isEmpty
        default: !fault.isArmed && !isOnInstances(fault)
        }
    }
}
