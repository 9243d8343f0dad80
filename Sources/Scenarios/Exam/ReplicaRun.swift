// SPDX-License-Identifier: MIT

import FakeConsul

/// One run of the exam's search. The replicas start, go through the faults that the search has chosen, and recover.
///
/// It is confined to the simulation's thread, and its timers keep it alive.
final class ReplicaRun {

    private final class Replica {
        let machine: ExamMachine
        var process: ApplicationProcess?
        var handle: (any ProgramHandle)?
        /// The latest output of the state command; nil if it has failed, or the replica isn't running.
        var state: String?
        /// The time of its first request, and of the first success since its latest start.
        var firstRequest: Instant?
        var firstSuccess: Instant?
        /// True if it has claimed the leadership ever since a restart. Its state may be a leftover file.
        var hasInheritedClaim = false
        /// The number of times that the state command has failed since a claim; nil if the last state had none.
        var failuresSinceClaim: Int?

        init(_ machine: ExamMachine) {
            self.machine = machine
        }
    }

    var isCancelled: () -> Bool = { false }

    private let exam: Exam
    private let settings: RunSettings
    private let host: any ProgramHost
    private let replicas: [Replica]
    private var finish: ((SimulationOutcome) -> Void)?

    // These are created after the setup, whose services and requests are not the program's.
    private lazy var log = RunLog(testbed, settings)
    private lazy var services = ServiceTracker(on: testbed, agent: firstAgent)
    /// The rules for the state of the first replica; nil if they don't apply.
    private var data: StateRules?
    private var leaders = ReplicaLeaders()

    private var phase = ExamPhase.setup
    private var phaseStart: Instant
    private var lastRequest: UInt64 = 0
    private var locks: [ClusterInspector.HeldLock] = []
    private var hasSeenLock = false
    /// The latest exit of a replica, and the latest error of the state command, for messages.
    private var lastExit = ""
    private var lastStateError = ""
    private var earlyExit: RuleFinding?
    private var unknownClaim: RuleFinding?
    private var pendingQueries = 0
    private var sampledAt: Instant
    /// The latest change of a lock or a process.
    private var changedAt: Instant
    private var nextRecoveryCheck: Instant

    private static let faultDuration = Duration.seconds(120)
    private static let dataChanges = [25, 65, 105].map { Duration.seconds($0) }
    private static let startupTimeout = Duration.seconds(60)
    private static let maxHeadStart = Duration.seconds(10)
    /// Covers Consul's default wait of five minutes, with its jitter.
    private static let maxAwaitedWait = Duration.seconds(320)
    private static let restartDelay = Duration.seconds(5)
    /// The state command is expensive, so it runs every second only for this long after a change.
    private static let attentionTime = Duration.seconds(6)
    private static let quietInterval = Duration.seconds(5)

    private var testbed: Testbed { host.testbed }
    private var firstAgent: Int { replicas[0].machine.agent(in: testbed) }
    private var datacenter: String { testbed.agents[firstAgent].datacenter }
    private var timeInPhase: Duration { testbed.now - phaseStart }
    private var isBeforeFaults: Bool { [.starting, .baseline, .learning].contains(phase) }

    init(
        of exam: Exam,
        _ settings: RunSettings,
        on machines: [ExamMachine],
        _ host: any ProgramHost,
        finish: @escaping (SimulationOutcome) -> Void
    ) {
        self.exam = exam
        self.settings = settings
        self.host = host
        self.finish = finish
        replicas = machines.map(Replica.init)
        phaseStart = host.testbed.now
        sampledAt = phaseStart
        changedAt = phaseStart
        nextRecoveryCheck = phaseStart
    }

    func begin() {
        let agents = testbed.agents(for: nil).prefix { testbed.agents[$0].datacenter == datacenter }
        guard agents.count >= replicas.count else {
            return end(
                because: "each replica needs a client agent in \(datacenter): use fewer replicas, or a larger cluster"
            )
        }

        replicas[0].machine.setUp(on: host) { [self] error in
            error == nil && phase == .setup ? startReplicas() : end(because: error)
        }
        tick()
    }

    private func enter(_ next: ExamPhase) {
        phase.advance(to: next)
        phaseStart = testbed.now
    }

    // MARK: Processes

    private func startReplicas() {
        enter(.starting)
        lastRequest = testbed.journal.newestRequest
        locks = testbed.state.locks(in: datacenter)
        log.rules.maxAwaitedWait = Self.maxAwaitedWait
        log.rules.disabledRules = exam.disabledRuleSet.union(settings.knownRules)
        (testbed as? EmbeddedTestbed)?.socketNetwork.throttleFloods(provenBy: log.rules)

        testbed.holdRequests { [weak self, weak services] access in
            guard self?.isBeforeFaults == true, let lookup = Lookup(access) else {
                return true
            }
            return services?.prepare(for: lookup) ?? true
        }
        testbed.journal.observeRequests { [weak self] in self?.record($0) }
        testbed.onApplicationChange = { [weak self] in self?.follow($0) }

        // With a head start, the first replica wins the election in real time too. Some seeds try the race instead.
        replicas.prefix(settings.schedule.seed % 4 == 0 ? replicas.count : 1).forEach(start)
    }

    private func start(_ replica: Replica) {
        phaseStart = testbed.now
        do throws(FakeConsulError) {
            try testbed.addProgram(
                replica.machine.name,
                at: replica.machine.agent(in: testbed),
                restart: .onFailure.after(Self.restartDelay)
            )
        } catch {
            end(because: error.description)
        }
    }

    private func record(_ request: JournalEntry) {
        guard let replica = replicas.first(where: { $0.process.map { testbed.agents[$0.agent].name } == request.agent })
        else { return }

        replica.firstRequest = replica.firstRequest ?? testbed.now
        replica.firstSuccess = replica.firstSuccess ?? (request.hasFailed ? nil : testbed.now)
        if replica === replicas[0] {
            data?.record(request)
        }
    }

    private func follow(_ process: ApplicationProcess) {
        guard phase != .finished, let replica = replicas.first(where: { $0.machine.name == process.name }) else {
            return
        }

        let before = replica.process
        replica.process = process
        replica.state = nil
        changedAt = testbed.now

        if process.state == .dead {
            replica.handle.take()?.kill()
        } else if process.incarnation != before?.incarnation {
            replica.hasInheritedClaim = before != nil
            replica.firstSuccess = nil
            replica.failuresSinceClaim = nil
            replica.handle = replica.machine.startProgram(
                on: host,
                as: process.sender,
                notesOutput: settings.recordsTimeline
            ) { [weak self] in
                self?.exited(process, with: $0, $1)
            }
        } else if process.state != before?.state {
            replica.handle?.setFrozen(process.state == .frozen)
        } else if process.isTerminating {
            replica.handle?.terminate()
        }
    }

    private func exited(_ process: ApplicationProcess, with status: Int32, _ output: String) {
        guard phase != .finished, replicas.contains(where: { $0.process?.sender == process.sender && $0.handle != nil })
        else { return }

        let reason = String(output.lastLine?.prefix(200) ?? "")
        lastExit = " (\(process.name) exited with status \(status): \(reason))"
        if status == 0, isBeforeFaults {
            let message = "\(process.name) had finished before the first fault: keep a daemon in the foreground"
            earlyExit = RuleFinding(.exits, .notChecked, message)
        }
        _ = try? testbed.perform(.exitApplication(process.name, status: Int(status), reason: reason))
    }

    // MARK: States

    /// True if the faults so far have only hit instances, and have left a healthy one. That excuses no outdated state.
    private var hasOnlyInstanceFaults: Bool {
        guard phase == .faults, log.rules.hasHadInstanceFaults, !log.rules.hasHadFaults else { return false }

        return services.lookedUp.allSatisfy { service in
            services.instanceNames(of: service).isEmpty
                || services.datacenters(of: service).allSatisfy { testbed.state.passingCount(service, in: $0) > 0 }
        }
    }

    private var comparesData: Bool { phase != .faults || hasOnlyInstanceFaults }

    private var needsSample: Bool {
        guard !exam.stateCommand.isEmpty, pendingQueries == 0, phase != .setup else { return false }

        let watchesLeaders = hasSeenLock || leaders.hasSeenClaim
        let isUrgent =
            phase == .learning || phase == .lastChange && timeInPhase < Self.attentionTime
            || watchesLeaders && (isBeforeFaults || leaders.hasTwo || testbed.now - changedAt < Self.attentionTime)
        let isNeeded = isBeforeFaults || watchesLeaders || data != nil && comparesData
        return isUrgent || isNeeded && testbed.now - sampledAt >= Self.quietInterval
    }

    private func sample() {
        let running = replicas.filter { $0.process?.state == .running }
        sampledAt = testbed.now
        pendingQueries = running.count
        if running.isEmpty {
            compareStates()
        }

        for replica in running {
            let process = replica.process
            replica.machine.queryState(on: host) { [weak self] status, output in
                if status != 0 {
                    self?.lastStateError =
                        " with status \(status) and the output \(GoQuote.quote(String(output.suffix(200))))"
                }
                let isValid = status == 0 && replica.process == process
                self?.record(
                    isValid ? output.asOneLine : nil,
                    of: replica
                )
            }
        }
    }

    private func record(_ state: String?, of replica: Replica) {
        guard phase != .finished else { return }

        if let state, state != replica.state {
            testbed.note("has the state " + state, from: replica.machine.name)
        }
        replica.state = state
        if let state {
            replica.failuresSinceClaim = StateText.claimsLock(state) ? 0 : nil
        } else {
            replica.failuresSinceClaim? += 1
        }

        replica.hasInheritedClaim = replica.hasInheritedClaim && state.map(StateText.claimsLock) != false

        pendingQueries -= 1
        if pendingQueries == 0 {
            compareStates()
        }
    }

    private func compareStates() {
        // A restarted program gets the time to learn its role.
        let settled = testbed.now - Self.attentionTime
        let claims = replicas.filter {
            let firstSuccess = $0.firstSuccess ?? .latest
            return $0.state.map(StateText.claimsLock) == true && (!$0.hasInheritedClaim || firstSuccess < settled)
        }
        leaders.record(
            claims.map { ($0.machine.name, $0.hasInheritedClaim) },
            at: sampledAt,
            hasHadFaults: !isBeforeFaults
        )

        if !claims.isEmpty,
            let silent = replicas.first(where: {
                guard let process = $0.process, let failures = $0.failuresSinceClaim else { return false }
                return process.state == .running && !process.isTerminating && failures > 1
            })
        {
            let message =
                "the state command of the former leader \(silent.machine.name) has failed: let it respond even while Consul doesn't"
            unknownClaim = RuleFinding(.twoLeaders, .notChecked, message)
        }

        if let state = replicas[0].state, comparesData {
            data?.compare(state, isPortClosed: false)
        } else {
            data?.forgetReads()
        }
    }

    // MARK: Phases

    private func tick() {
        guard phase != .finished else { return }
        guard !isCancelled() else { return end(because: "the exam was interrupted") }

        let held = testbed.state.locks(in: datacenter)
        if held != locks, phase != .setup {
            locks = held
            hasSeenLock = true
            changedAt = testbed.now
        }

        // The timeline then ends with the violation.
        if log.flood != nil || ownFindings.contains(where: { $0.severity == .violation }) {
            return end()
        }

        switch phase {
        case .starting: awaitFirstRequest()
        case .baseline: awaitEndOfBaseline()
        case .learning where data?.isPending != true: startFaults()
        case .faults where timeInPhase >= Self.faultDuration: startRecovery()
        case .recovery, .lastChange: awaitRecovery()
        default: break
        }

        if hasOnlyInstanceFaults {
            data?.updateItems()
        }
        if phase != .finished, needsSample {
            sample()
        }
        testbed.after(.seconds(1), tick)
    }

    private func awaitFirstRequest() {
        let firstRequest = replicas.last { $0.process != nil }?.firstRequest ?? .latest
        guard firstRequest < testbed.now - .milliseconds(500) || timeInPhase >= Self.maxHeadStart else { return }

        if let next = replicas.first(where: { $0.process == nil }) {
            start(next)
        } else if !testbed.journal.requests(after: lastRequest).isEmpty {
            enter(.baseline)
        } else if timeInPhase > max(Self.startupTimeout, exam.baselineDuration) {
            end(because: "the program sent no request" + lastExit)
        }
    }

    private func awaitEndOfBaseline() {
        guard timeInPhase >= exam.baselineDuration else { return }

        if !exam.stateCommand.isEmpty, let silent = replicas.first(where: { $0.state == nil && $0.handle != nil }) {
            if timeInPhase > exam.baselineDuration + Self.startupTimeout {
                end(
                    because: "the state command of \(silent.machine.name) fails before the first fault" + lastStateError
                        + lastExit
                )
            }
            return
        }

        // A standby need not show the data.
        guard let state = replicas[0].state, !hasSeenLock, let interval = log.rules.longestInterval else {
            return startFaults()
        }

        let requests = testbed.journal.requests(after: lastRequest).filter {
            $0.agent == testbed.agents[firstAgent].name
        }
        data = StateRules(on: testbed, services: services, checker: log.rules)
        data?.interval = interval
        data?.begin(with: state, after: requests, values: exam.secondValues)
        data?.change(includingInstances: true)
        enter(.learning)
    }

    private func startFaults() {
        data?.endLearning()
        enter(.faults)
        for time in Self.dataChanges {
            testbed.after(time, changeData)
        }

        do throws(FakeConsulError) {
            try log.playDefaultFaults(for: Self.faultDuration)
        } catch {
            end(because: error.description)
        }
    }

    private func changeData() {
        // The test case untidy-data covers unusual data, which a program may show in any form.
        if testbed.state.hasVariations || phase == .finished {
            data = nil
        }
        // Another change of the state would hide that it has kept an unhealthy instance.
        if !hasOnlyInstanceFaults {
            data?.change(includingInstances: data?.followsInstances == true)
        }
    }

    private func startRecovery() {
        data = testbed.state.hasVariations ? nil : data
        data?.forgetReads()
        enter(.recovery)
    }

    private func awaitRecovery() {
        guard testbed.now >= nextRecoveryCheck else { return }

        if let time = log.continueRecovery() {
            nextRecoveryCheck = testbed.now + time
            return
        }

        let isPending = leaders.hasTwo || lacksLeader && !isLeaderOverdue || data?.isPending == true
        guard !isPending || timeInPhase > log.rules.maxRecoveryTime else { return }
        guard phase == .recovery, data != nil else { return end() }

        enter(.lastChange)
        changeData()
    }

    // MARK: The outcome

    private var lacksLeader: Bool {
        leaders.isVacant && !log.rules.disabledRules.contains(.doesNotReacquireItsLock)
            && replicas.contains { $0.handle != nil }
    }

    private var isLeaderOverdue: Bool {
        phase == .recovery && testbed.now - max(phaseStart, log.rules.healthySince) > log.rules.retryTime
    }

    /// The findings of the rules that need the state.
    private var ownFindings: [RuleFinding] {
        guard phase != .setup else { return [] }

        var findings = (data?.findings ?? []) + [leaders.violation, earlyExit, unknownClaim].compactMap { $0 }
        if hasSeenLock, !leaders.hasSeenClaim, replicas.count > 1 {
            findings.append(RuleFinding(.twoLeaders, .notChecked, "print leader=true or leader=false with -state"))
        }
        if lacksLeader, isLeaderOverdue, log.rules.unmet.isEmpty, !log.rules.hasStalledClient {
            let message = "no replica reports that it is the leader, \(timeInPhase.roughText) after the faults"
            findings.append(RuleFinding(.doesNotReacquireItsLock, .violation, message))
        }
        // Only the first finding of each rule counts.
        findings.sort { $0.severity == .violation && $1.severity != .violation }
        return findings.filter { !log.rules.disabledRules.contains($0.rule) }
    }

    /// Ends the run, unless it has ended.
    ///
    /// - Parameter gap: the reason why it is inconclusive.
    func end(because gap: String? = nil) {
        guard let finish = finish.take() else { return }

        var outcome = log.finishExam(adding: ownFindings)
        outcome.add(gaps: [gap].compactMap { $0 })
        enter(.finished)
        host.terminateAll { [outcome] in finish(outcome) }
    }
}
