// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The replicas of a program in one cluster. It starts them, and samples their states and locks for a `Calibration` or
/// an `ExamRun`. It is confined to the simulation's thread.
final class ReplicaSet {
    /// Work that takes time, and then calls `next`, unless the run has ended.
    typealias Step = (_ next: @escaping () -> Void) -> Void

    let exam: Exam
    private(set) var request: ExamRun.Request
    /// True from the second schedule on.
    private(set) var hasResumed = false
    let testbed: Testbed
    let all: [Replica]
    let datacenter: String
    // These are created after the setup, whose services and requests are not the program's.
    private(set) lazy var log = RunLog(testbed, settings, options: ruleOptions)
    private(set) lazy var services = ServiceTracker(on: testbed, agent: all[0].agent, hosts: instanceHosts)
    var rivals: [Rival] = []
    /// The start of the latest state commands.
    private(set) var sampledAt: Instant
    /// True while the state is about to change, so that it is worth more samples.
    var expectsChange = false

    let host: any ProgramHost
    private var observer: (any ReplicaObserver)?
    private var waiter: (deadline: Instant, condition: () -> Bool, resume: () -> Void)?
    private var lastEarlierRequest: UInt64 = 0
    private var earlierExposure = Exposure()
    private var exposureOfSetup = Exposure()
    private var sessionsOfSetup: [String] = []
    private var indexOfLocks: UInt64?
    private var pendingQueries = 0
    private var lastEvent: Instant

    private static let setupTimeout = Duration.seconds(60)
    private static let maxHeadStart = Duration.seconds(10)
    /// High enough that a cluster that has lost its data doesn't reach it again within a run.
    private static let firstIndex: UInt64 = 10_000

    var now: Instant { testbed.now }
    var settings: RunSettings { request.settings }
    /// The client agents that no replica uses.
    var instanceHosts: [Int] {
        testbed.agents(for: nil).dropFirst(exam.replicas).filter { !testbed.agents[$0].isServer }
    }
    var requests: [JournalEntry] { testbed.journal.requests(after: lastEarlierRequest) }
    var exposure: Exposure { testbed.journal.exposure.since(earlierExposure) }
    /// A blocking query can outlast a schedule, so any success since the setup counts.
    var lackOfSuccess: String? { testbed.journal.exposure.since(exposureOfSetup).lackOfSuccess }
    var calls: [JournalEntry] { testbed.journal.calls(after: lastEarlierRequest) }

    /// The violations of the current schedule so far.
    var violations: [RuleFinding] {
        observer is ExamRun && all[0].process != nil ? log.rules.findings().filter { $0.severity == .violation } : []
    }

    /// - Parameter variables: those of each replica. The cluster must have an agent for each.
    init(of exam: Exam, _ request: ExamRun.Request, on host: any ProgramHost, variables: [[String]]) {
        self.exam = exam
        self.request = request
        self.host = host
        testbed = host.testbed
        all = variables.enumerated().map { index, variables in
            let (name, agent) = ("replica-\(index + 1)", host.testbed.agents(for: nil)[index])
            return Replica(
                name,
                command: exam.command,
                variables: variables + ProgramLaunch.variables(ofReplica: name, at: host.address(ofReplicaAt: agent)),
                tokenRules: exam.tokenRules,
                agent: agent,
                on: host
            )
        }
        datacenter = testbed.agents[all[0].agent].datacenter
        sampledAt = testbed.now
        lastEvent = testbed.now
    }

    // MARK: Starting and stopping

    /// Runs the setup, and starts the replicas. Continues when each has sent a request, or has had the time to.
    func start(for observer: any ReplicaObserver, restart: RestartPolicy, then resume: @escaping () -> Void) {
        self.observer = observer
        host.disks.isBuildingImage = !exam.setupCommand.isEmpty
        host.runCheckScripts(with: [])
        testbed.journal.setCapacity(RunningScenario.journalCapacity)
        testbed.raiseIndexes(to: Self.firstIndex)
        testbed.moveInstances(awayFrom: Array(testbed.agents(for: nil).prefix(exam.replicas)))
        testbed.after(.seconds(1), tick)
        wait(.seconds(1)) { [self] in
            setUp { [self] in
                observer.setupEnded()
                observeCluster()
                start(all[...], restart: restart.after(.seconds(5)), then: resume)
            }
        }
    }

    private func setUp(then resume: @escaping () -> Void) {
        if let rules = exam.tokenRules {
            stopOnError { try testbed.perform(.addToken(rules: rules)) }
        }
        guard !exam.setupCommand.isEmpty else { return resume() }

        all[0].run(exam.setupCommand, as: .setup, within: Self.setupTimeout) { [self] status, output in
            host.disks.isBuildingImage = false
            status == 0 ? resume() : stop(because: "the setup command exited with status \(status): \(output)")
        }
    }

    /// Begins another schedule, without stopping the replicas.
    func resume(with request: ExamRun.Request, for observer: any ReplicaObserver) {
        self.request = request
        self.observer = observer
        hasResumed = true
        testbed.raiseIndexes(to: Self.firstIndex)
        log = RunLog(testbed, settings, options: ruleOptions, after: log)
        beginSchedule()
        for replica in all {
            replica.forgetFailures()
        }
    }

    private func beginSchedule() {
        lastEarlierRequest = testbed.journal.newestRequest
        earlierExposure = testbed.journal.exposure
    }

    private var ruleOptions: RuleChecker.Options {
        // The calibration has shown that the program starts, so a crash loop violates `exits`.
        let disabled = exam.disabledRules.union(request.skippedRules).union([.neverStarts])
        return RuleChecker.Options(disabledRules: disabled, hasConstantLoad: true, acceptsLongTimeouts: true)
    }

    private func observeCluster() {
        beginSchedule()
        exposureOfSetup = testbed.journal.exposure
        sessionsOfSetup = testbed.state.locks(in: datacenter).map(\.session)
        // The first use creates the log, which begins the run.
        let rules = log.rules
        (testbed as? EmbeddedTestbed)?.socketNetwork.throttleFloods(provenBy: rules)

        testbed.holdRequests { [weak self, weak services] access in
            guard let self, let services else { return true }
            // A program that has lost its lock often acquires it again at once, and the rival must be first.
            if access.has(\.isAcquire) {
                updateLocks()
            }
            return !rivals.contains { $0.delays(access) } && (log.rules.hasHadFaults || services.prepare(for: access))
        }
        testbed.journal.observeRequests { [weak self] in self?.record($0) }
        testbed.onApplicationChange = { [weak self] process in
            self?.all.first { $0.name == process.name }?.follow(process)
            self?.recordEvent()
        }
    }

    private func start(_ waiting: ArraySlice<Replica>, restart: RestartPolicy, then resume: @escaping () -> Void) {
        guard observer != nil else { return }
        guard let replica = waiting.first else {
            let hasStarted = { [self] in all.allSatisfy { $0.firstRequest != nil || $0.quickExits > 1 } }
            return wait(max(Self.setupTimeout, exam.warmUpTime), orUntil: hasStarted, then: resume)
        }

        stopOnError { try testbed.addProgram(replica.name, at: replica.agent, restart: restart) }
        let startNext = { [self] in start(waiting.dropFirst(), restart: restart, then: resume) }
        // With a head start, the first replica wins the election in real time too.
        guard waiting.count > 1, !settings.schedule.startsAllAtOnce else { return startNext() }

        wait(Self.maxHeadStart, orUntil: { replica.firstRequest != nil }) { [self] in wait(.seconds(1), then: startNext)
        }
    }

    func stopOnError(_ work: () throws -> Void) {
        do {
            try work()
        } catch {
            stop(because: "\(error)")
        }
    }

    /// Ends the run, unless it has ended.
    ///
    /// - Parameter gap: the reason why it ends early.
    func stop(because gap: String? = nil) {
        guard let observer = observer.take() else { return }

        waiter = nil
        testbed.onApplicationChange = nil
        observer.stopped(because: gap)
        for replica in all {
            replica.detach()
        }
    }

    // MARK: Observing

    /// Continues after a time, or at the first second at which a condition holds. There is one wait at a time.
    func wait(_ limit: Duration, orUntil condition: @escaping () -> Bool = { false }, then resume: @escaping () -> Void)
    {
        assert(waiter == nil)
        waiter = observer == nil ? nil : (now + limit, condition, resume)
    }

    func perform(_ steps: [Step], until isDone: @escaping () -> Bool = { false }, then resume: @escaping () -> Void) {
        guard let step = steps.first, !isDone() else { return resume() }
        step { [self] in perform(Array(steps.dropFirst()), until: isDone, then: resume) }
    }

    /// Reading the state is expensive, so that happens every second only right after an event.
    func recordEvent() {
        lastEvent = now
    }

    private func tick() {
        guard let observer else { return }

        if all[0].process != nil {
            updateLocks()
            observer.tick()
            if let url = exam.trafficURL {
                for replica in all {
                    replica.sendTraffic(to: url)
                }
            }
        }
        if let (deadline, condition, resume) = waiter, now >= deadline || condition() {
            waiter = nil
            resume()
        }
        if self.observer?.needsStates == true {
            testbed.after(.milliseconds(500), sampleIfDue)
        }
        testbed.after(.seconds(1), tick)
    }

    private func sampleIfDue() {
        let interval = min(.seconds(30), (now - lastEvent) / (expectsChange ? 12 : 3))
        guard observer != nil, let source = exam.state, pendingQueries == 0, now - sampledAt >= interval else { return }

        let running = all.filter { $0.runningSince != nil }
        sampledAt = now
        pendingQueries = running.count
        if running.isEmpty {
            observer?.sampled()
        }
        for replica in running {
            log.rules.setProbing(true, process: replica.name)
            replica.queryState(from: source) { [weak self] in
                self?.log.rules.setProbing(false, process: replica.name)
                self?.pendingQueries -= 1
                if self?.pendingQueries == 0 {
                    self?.updateLocks()
                    self?.observer?.sampled()
                }
            }
        }
    }

    private func updateLocks() {
        let index = testbed.state.index(of: datacenter)
        guard index != indexOfLocks else { return }

        indexOfLocks = index
        let foreign = sessionsOfSetup + rivals.compactMap(\.session)
        let locks = testbed.state.locks(in: datacenter).filter { !foreign.contains($0.session) }
        for replica in all {
            let own = locks.filter { all.count == 1 || $0.node == testbed.state.nodeNames[replica.agent] }
            guard own != replica.locks else { continue }

            observer?.lost(replica.locks.filter { !own.contains($0) })
            replica.locks = own
            recordEvent()
        }
    }

    /// Lets other sessions take the locks over.
    func startRivals(for locks: [ClusterInspector.HeldLock]) {
        let agent = testbed.state.leader(of: datacenter) ?? all[0].agent
        rivals = locks.filter(\.isContended).map { Rival(for: $0, on: testbed, agent: agent) }
    }

    private func record(_ request: JournalEntry) {
        let sender =
            all.first { $0.name == request.process } ?? all.first { testbed.agents[$0.agent].name == request.agent }
        guard let replica = sender else { return }

        replica.record(request)
        if request.hasFailed, request.isAffected {
            if replica.lastFailure.map({ now - $0 > .seconds(60) }) ?? true {
                recordEvent()
            }
            replica.lastFailure = now
        }
        observer?.record(request, of: replica)
    }
}

extension RunSchedule {
    /// True if the replicas race for their locks.
    var startsAllAtOnce: Bool { seed % 4 == 0 }
}

protocol ReplicaObserver: AnyObject {
    var needsStates: Bool { get }
    /// Called before the first replica starts.
    func setupEnded()
    /// Called every second.
    func tick()
    /// Called when the state commands of all running replicas have ended.
    func sampled()
    func record(_ request: JournalEntry, of replica: Replica)
    /// Called when a replica no longer holds these locks.
    func lost(_ locks: [ClusterInspector.HeldLock])
    func stopped(because gap: String?)
}
