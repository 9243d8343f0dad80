// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// Tests the rules by mutation, in simulation tests and in exams.
///
/// It tries a few combinations of switches for each role and flaw. From an effort of 10, it tries all of them.
struct RuleMatrixTests {
    private typealias Style = ReferenceClient.Style
    private typealias Switches = ReferenceClient.Switches

    /// - Returns: also the test case and the kind of fault that show the flaw. The kind is nil if only an exam does.
    private func expectation(
        of flaw: ReferenceClient.Flaw
    ) -> (ReferenceClient.Role, ClientRule, testCase: String, RandomFault?) {
        switch flaw {
        case .retriesAtOnce: (.keyWatcher, .noBackOff, "no-leader", .overload)
        case .retriesEvery25ms: (.balancer, .noBackOff, "rpc-limit", .overload)
        case .hasNoTimeout: (.keyWatcher, .noTimeout, "frozen", .pause)
        case .stopsAtAnError, .backsOffForAnHour: (.prefixWatcher, .doesNotRecover, "one-rejection", .error)
        case .stopsAtABrokenConnection: (.balancer, .doesNotRecover, "connection-refused", .crash)
        case .timesOutTooEarly: (.keyWatcher, .timesOutTooEarly, "no-faults", .error)
        case .omitsTheIndex: (.keyWatcher, .sendsTooManyRequests, "no-faults", .error)
        case .exitsForGood: (.keyWatcher, .exits, "rpc-limit", .error)
        case .registersOnce, .forgetsItsPort, .forgetsItsTags:
            (.ttlService, .registersOnce, "unknown-service", .replacement)
        case .registersOnceWithHTTPCheck: (.httpService, .registersOnce, "unknown-service", .replacement)
        case .forgetsItsCheck: (.httpService, .doesNotRestoreItsChecks, "unknown-service", .replacement)
        case .usesNewIDs: (.ttlService, .leaksRegistrations, "one-rejection", .error)
        case .stopsHeartbeats: (.ttlService, .doesNotRestoreItsChecks, "one-rejection", .error)
        case .beatsTooRarely, .neverBeats: (.ttlService, .missesHeartbeats, "no-faults", .error)
        case .misspellsAPath: (.httpService, .sendsFailingRequests, "no-faults", .error)
        case .neverRenews: (.leader, .missesRenewals, "no-faults", .error)
        case .keepsADeadSession, .givesUpItsLock: (.leader, .doesNotReacquireItsLock, "session-gone", .sessionLoss)
        case .stopsItsJobs: (.job, .doesNotReacquireItsLock, "no-leader", .error)
        case .leaksSessions: (.job, .leaksSessions, "no-faults", .error)
        case .omitsTheUnitOfItsWait: (.balancer, .sendsFailingRequests, "no-faults", .error)
        case .watchesAnUncleanPath: (.prefixWatcher, .sendsFailingRequests, "no-faults", .error)
        case .ignoresJitter: (.keyWatcher, .timesOutTooEarly, "no-faults", .error)
        case .stopsAtAShortList: (.balancer, .doesNotRecover, "dead-instance", .instance)
        case .retriesWithNewNames: (.auditLog, .noBackOff, "rpc-limit", .overload)
        case .neverPasses: (.ttlService, .neverBecomesHealthy, "no-faults", .error)
        case .failsWithConsul: (.ttlService, .failsWithConsul, "no-leader", .overload)
        case .contendsWithoutATimeout: (.job, .noTimeout, "frozen", .pause)
        case .countsWithoutCAS: (.counter, .losesUpdates, "search", .error)
        case .editsWithoutCAS: (.memberList, .losesUpdates, "search", .error)
        case .deletesTheLock, .destroysTheHolder: (.leader, .breaksALock, "no-faults", .error)
        case .keepsDeadHolders: (.semaphore, .doesNotReacquireItsLock, "session-gone", .sessionLoss)
        case .evictsLiveHolders: (.semaphore, .breaksALock, Self.crashes, .processCrash)
        case .waitsForADeadCreator: (.mutex, .doesNotReacquireItsLock, "search", .processCrash)
        case .keepsAHigherIndex: (.keyWatcher, .ignoresAnIndexThatGoesBack, "starts-empty", nil)
        case .fallsBackToADefault: (.keyWatcher, .forgetsState, "rpc-limit", nil)
        case .clearsItsInstances: (.balancer, .forgetsState, "no-leader", nil)
        case .keepsItsFirstValue, .ignoresDataAfterAnError: (.keyWatcher, .missesUpdates, "rpc-limit", nil)
        case .keepsDeletedKeys: (.prefixWatcher, .missesUpdates, "no-faults", nil)
        case .addsNoInstance: (.balancer, .missesUpdates, "no-faults", nil)
        case .dropsNoInstance: (.balancer, .trustsDeadInstances, "no-faults", nil)
        case .rejectsRepeatedTags: (.balancer, .missesUpdates, "untidy-data", nil)
        case .ignoresHealth: (.balancer, .ignoresHealthChecks, "dead-instance", nil)
        case .neverStepsDown: (.leader, .keepsLostLock, "session-gone", nil)
        }
    }

    private static let flawsOfReplicas: [ReferenceClient.Flaw?] = [
        .countsWithoutCAS, .editsWithoutCAS, .deletesTheLock, .destroysTheHolder, .keepsDeadHolders, .evictsLiveHolders,
        .waitsForADeadCreator,
    ]

    private static let flawsOfWatches: [ReferenceClient.Flaw?] = [
        .timesOutTooEarly, .ignoresJitter, .keepsAHigherIndex, .omitsTheUnitOfItsWait, .watchesAnUncleanPath,
    ]

    /// Returns the endpoints through which a role can work, and can have the flaw.
    private func endpoints(of role: ReferenceClient.Role, _ flaw: ReferenceClient.Flaw?) -> [ReferenceClient.Endpoint] {
        let all: [ReferenceClient.Endpoint] =
            switch role {
            case .balancer: [.plain, .preparedQuery, .dns, .otherDatacenter]
            case .ttlService, .httpService, .folderWatcher, .restartingWatcher: [.plain]
            // A client agent can't create a session in another datacenter.
            case .leader, .job, .semaphore: [.plain, .transaction]
            default: [.plain, .transaction, .otherDatacenter]
            }

        return all.filter { endpoint in
            switch flaw {
            // The others leave out critical instances by themselves.
            case .ignoresHealth: endpoint.canBlock
            case .rejectsRepeatedTags, .stopsAtAShortList: endpoint != .dns
            default: endpoint.canBlock || !Self.flawsOfWatches.contains(flaw)
            }
        }
    }

    private static let isExhaustive = Effort.rounds(1) >= 10

    /// - Parameter sample: the number that selects the first combination.
    private func combinations(
        of role: ReferenceClient.Role,
        _ flaw: ReferenceClient.Flaw?,
        sample: Int,
        hasFormats: Bool = false
    ) -> [Switches] {
        let (styles, endpoints) = (styles(of: role, flaw), endpoints(of: role, flaw))
        let formats = hasFormats ? formats(of: role, flaw) : [.json]
        guard !Self.isExhaustive else {
            return styles.flatMap { style in
                endpoints.flatMap { endpoint in
                    formats.map { Switches(role: role, style: style, endpoint: endpoint, format: $0, flaw: flaw) }
                }
            }
        }

        let maxCount = flaw == nil ? 4 : 2
        let count = min(formats.count, maxCount)
        return (sample..<sample + count).map { number in
            Switches(
                role: role,
                style: styles[number % styles.count],
                endpoint: endpoints[number % endpoints.count],
                format: formats[(number + sample / formats.count) % formats.count],
                flaw: flaw
            )
        }
    }

    private static let rolesWithAState: [ReferenceClient.Role] = [
        .keyWatcher, .prefixWatcher, .balancer, .oneTimeReader, .leader,
    ]

    /// Returns the formats that can matter for the verdict.
    private func formats(of role: ReferenceClient.Role, _ flaw: ReferenceClient.Flaw?) -> [ReferenceClient.Format] {
        let showsInRequests = flaw.flatMap { expectation(of: $0).3 } != nil
        guard Self.rolesWithAState.contains(role), !showsInRequests else { return [.json] }

        // A length that only a restart changes can't be told from a process ID.
        let needsValue = role == .oneTimeReader || flaw == .keepsItsFirstValue
        return ReferenceClient.Format.allCases.filter { $0 != .count || !needsValue }
    }

    /// Returns the styles in which a role differs, and in which the flaw does harm.
    private func styles(of role: ReferenceClient.Role, _ flaw: ReferenceClient.Flaw?) -> [Style] {
        switch role {
        case .folderWatcher, .restartingWatcher: return [.waits55s, .waits10s]
        case .auditLog: return [.backsOffLong, .exitsAtErrors]
        case .counter, .memberList, .heartbeat, .cache:
            return [.backsOffLong, .exitsAtErrors, .pollsEachMinute]
        case .semaphore, .mutex: return [.waits10s, .backsOffLong]
        default: break
        }

        return Style.allCases.filter { style in
            switch (style, flaw) {
            // The run would end before the first wait, or the next poll.
            case (.waitsByDefault, .ignoresJitter), (.pollsEachMinute, .failsWithConsul): false
            case (.waits55s, _), (.waitsByDefault, _): [.keyWatcher, .prefixWatcher, .balancer].contains(role)
            case (.finishes, _): flaw == nil && role != .leader && role != .job
            // An exam is too short to see enough of these.
            case (.pollsEachMinute, .leaksSessions), (.pollsEachMinute, .misspellsAPath): false
            case (.pollsEachSecond, let flaw?), (.pollsEachMinute, let flaw?):
                !Self.flawsOfWatches.contains(flaw)
            case (.exitsAtErrors, let flaw?):
                ![
                    .timesOutTooEarly, .exitsForGood, .usesNewIDs, .registersOnce, .forgetsItsPort, .forgetsItsTags,
                    .forgetsItsCheck, .keepsAHigherIndex, .fallsBackToADefault,
                    .clearsItsInstances, .ignoresDataAfterAnError, .ignoresJitter, .omitsTheUnitOfItsWait,
                    .watchesAnUncleanPath, .failsWithConsul,
                ].contains(flaw)
            default: true
            }
        }
    }

    /// The number of runs for a correct client. An effort of 100 makes it 1,000.
    private static let runs = UInt64(isExhaustive ? Effort.rounds(10) : 10)

    /// Returns a sample of the test cases. It always includes `late-agent`, which affects every client.
    private func testCases(sample: Int) -> [String] {
        let step = Self.isExhaustive ? 4 : 8
        return ["late-agent"]
            + TestCase.all.enumerated().filter { $0.offset % step == sample % step }.map(\.element.name)
    }

    @Test(arguments: ReferenceClient.Role.allCases.indices)
    func correctClient_passesASimulationTest(number: Int) throws {
        for switches in combinations(of: ReferenceClient.Role.allCases[number], nil, sample: number)
        where switches.endpoint != .dns {
            let search = try search(switches, kinds: RandomFault.defaults, runs: Self.runs)
            expectNil(search.diagnosis?.failureReport.text, "\(switches)")
            expectEqual(search.tally.summary.warnings, [], "\(switches)")
        }
    }

    @Test(arguments: ReferenceClient.Role.allCases.indices)
    func correctClient_passesTheExam(number: Int) throws {
        let all = combinations(of: ReferenceClient.Role.allCases[number], nil, sample: number, hasFormats: true)
        for (position, switches) in all.enumerated() {
            let report = try exam(of: switches, in: testCases(sample: number + position)).run()
            // To exit at every error is a decision, about which the exam warns.
            let expected: [ClientRule] = switches.style == .exitsAtErrors ? [.exits, .failsWithConsul] : []
            expectEqual(report.verdict.name, "passed", "\(switches)\n\(report)")
            expectEqual(report.findings.map(\.rule).filter { !expected.contains($0) }, [], "\(switches)\n\(report)")
        }
    }

    /// Only the full matrix would have these combinations.
    @Test(arguments: [(ReferenceClient.Endpoint.dns, "quorum-loss"), (.preparedQuery, "starts-empty")])
    func correctBalancer_passes_whenDataIsLateOrLost(endpoint: ReferenceClient.Endpoint, testCase: String) throws {
        let switches = Switches(role: .balancer, style: .waits10s, endpoint: endpoint, format: .json, flaw: nil)
        try expectOutcome(exam(of: switches, in: [testCase, "late-agent"]).run(), "passed")
    }

    @Test(arguments: [ReferenceClient.Endpoint.plain, .otherDatacenter])
    func higherIndex_isFound_whenTheFirstWaitTimesOut(endpoint: ReferenceClient.Endpoint) throws {
        let switches = Switches(role: .keyWatcher, style: .waitsByDefault, endpoint: endpoint, flaw: .keepsAHigherIndex)
        try expectOutcome(examineFlaw(switches, in: "starts-empty"), "ignores an index that goes back")
    }

    private static let replicatedRoles: [ReferenceClient.Role] =
        isExhaustive
        ? ReferenceClient.Role.allCases : [.balancer, .ttlService, .leader, .job, .counter, .semaphore, .mutex]

    @Test(arguments: replicatedRoles)
    func correctReplicas_passTheSearchOfTheExam(role: ReferenceClient.Role) throws {
        let all = combinations(of: role, nil, sample: 2)
        for switches in all.prefix(Self.isExhaustive ? all.count : 1) {
            var script = exam(of: switches, in: ["late-agent"])
            script.exam.replicas = 2
            script.exam.searchSeeds = 1...UInt64(Self.isExhaustive ? 10 : 3)
            let report = try script.run()
            // To exit at every error is a decision, about which the exam warns.
            let expected: [ClientRule] = switches.style == .exitsAtErrors ? [.exits, .failsWithConsul] : []
            expectEqual(report.verdict.name, "passed", "\(switches)\n\(report)")
            expectEqual(report.findings.map(\.rule).filter { !expected.contains($0) }, [], "\(switches)\n\(report)")
        }
    }

    @Test(arguments: ReferenceClient.Flaw.allCases.indices)
    func flaw_violatesItsRule_inASimulationTest(number: Int) throws {
        let flaw = ReferenceClient.Flaw.allCases[number]
        guard case (let role, let rule, _, let kind?) = expectation(of: flaw) else { return }

        // Only an exam's network has a DNS server.
        for switches in combinations(of: role, flaw, sample: number) where switches.endpoint != .dns {
            var found: [String] = []
            _ = try search(switches, kinds: kind == .pause ? [kind, .halfOpen] : [kind], runs: 20) { outcome in
                found = (outcome.violations + outcome.warnings).filter { $0.severity == severity(of: rule) }.map(
                    \.rule.name
                )
                return !found.isEmpty
            }
            expectEqual(found.unique, [rule.name], "\(switches)")
        }
    }

    @Test(arguments: ReferenceClient.Flaw.allCases.indices)
    func flaw_violatesItsRule_inTheExam(number: Int) throws {
        let flaw = ReferenceClient.Flaw.allCases[number]
        let (role, rule, testCase, _) = expectation(of: flaw)
        for switches in combinations(of: role, flaw, sample: number, hasFormats: true) {
            let report = try examineFlaw(switches, in: testCase)
            let found = report.findings.filter { $0.severity == severity(of: rule) }.map(\.rule.name)
            expectEqual(found.first, rule.name, "\(switches)\n\(report)")
        }
    }

    /// The rule `exits` is left out, because a scenario's file says which exits are acceptable.
    @Test(arguments: ReferenceClient.Flaw.allCases.indices)
    func flaw_violatesTheSameRule_inAScenario_underTheFaultsOfTheExam(number: Int) throws {
        let flaw = ReferenceClient.Flaw.allCases[number]
        guard case (let role, let rule, let testCase, _?) = expectation(of: flaw), rule != .exits else { return }

        var switches = try require(combinations(of: role, flaw, sample: number).first)
        switches.endpoint = .plain
        let finding = try require(examineFlaw(switches, in: testCase).findings.first { $0.rule == rule })
        let schedule = finding.cause?.command.split(separator: "'").dropFirst().first
        // A warning has no schedule.
        let faults =
            try schedule.map { try RunSchedule(parsing: String($0), at: "").faults ?? [] }
            ?? [ScheduledFault(.fail(.noLeader), at: .zero, for: .seconds(60))]

        var scenario = try Scenario(
            parsing: """
                instances "web" { count = 3  agent = "c1,c2" }
                program "replica" {
                  command = "x"  restart = "always"  replicas = \(Self.flawsOfReplicas.contains(flaw) ? 2 : 1)
                  agent = "clients"
                }
                step { advance = "10m" }
                expect { rules = true }
                """
        )
        // The exam's times count from another phase of the program, so a fault that has to win a race is repeated.
        let rounds = testCase == TestCase.searchName ? 0..<12 : 0..<1
        scenario.steps += rounds.flatMap { round in
            faults.map { fault in
                let time = fault.at + .seconds(180) + .milliseconds(41_300 * round)
                return Step(
                    at: time,
                    .fault(fault.injection.fault),
                    for: fault.injection.lifetime,
                    isOptional: round > 0
                )
            }
        }

        let run = try exam(of: switches, in: []).run(scenario)
        let reported = severity(of: rule) == .violation ? run.failures : run.warnings
        expect(reported.contains { $0.contains(GoQuote.quote(rule.name)) }, "\(switches)\n\(run)")

        switches.flaw = nil
        let correct = try exam(of: switches, in: []).run(scenario)
        expectEqual(correct.failures, [], "\(switches)\n\(correct)")
    }

    /// Stands for a schedule that restarts a replica several times, for a flaw that has to win a race.
    private static let crashes = "crashes"

    private func examineFlaw(_ switches: Switches, in testCase: String) throws -> ExamReport {
        var script = exam(of: switches, in: [])
        switch testCase {
        case TestCase.searchName:
            return try script.searchForAFinding()
        case Self.crashes:
            let faults = (0..<4).map { round in
                ScheduledFault(.crash(.named("replica-1")), at: .seconds(61 * round), for: .milliseconds(1_400))
            }
            script.exam.schedules = [(testCase, RunSchedule(faults, seed: 1))]
        default:
            let failsLookups = switches.endpoint == .dns && ["no-leader", "rpc-limit"].contains(testCase)
            script.exam.testCases = [failsLookups ? "connection-refused" : testCase]
        }
        return try script.run()
    }

    private func severity(of rule: ClientRule) -> RuleFinding.Severity {
        rule == .failsWithConsul ? .warning : .violation
    }

    /// Returns a server of the datacenter that the client reads.
    private func server(for switches: Switches, in testbed: Testbed) -> Int {
        testbed.agents.firstIndex { $0.datacenter == "dc2" && switches.endpoint == .otherDatacenter } ?? 0
    }

    private func prepare(_ testbed: EmbeddedTestbed, for switches: Switches) throws {
        func release() {
            testbed.write("PUT", "/v1/kv/release", "\(testbed.now.seconds)", at: 0)
            testbed.after(.seconds(5), release)
        }

        testbed.journal.assumeNoSockets()
        testbed.write("PUT", "/v1/kv/app/color", "blue", at: server(for: switches, in: testbed))
        if switches.endpoint == .preparedQuery {
            testbed.write("POST", "/v1/query", #"{"Name": "backends", "Service": {"Service": "web"}}"#, at: 0)
        }
        if switches.role == .restartingWatcher {
            release()
        }
        try testbed.perform(.addInstances(1, service: "target", tags: [], agent: 0))
        testbed.advance(by: .seconds(1))
    }

    private func exam(of switches: Switches, in testCases: [String]) -> ScriptedExam {
        var hasStarted = false
        let showsState = Self.rolesWithAState.contains(switches.role) && switches.style != .finishes
        var script = ScriptedExam(testCases, showsState: showsState) { program in
            guard switches.flaw != .exitsForGood || !hasStarted else {
                return program.exit(1, printing: "app.pid exists")
            }

            hasStarted = true
            ReferenceClient(switches, in: program).begin()
        }
        script.prepare = { testbed in
            hasStarted = false
            try prepare(testbed, for: switches)
        }
        // No flaw needs further servers.
        let local = switches.flaw == nil ? "dc1=3+2" : "dc1=1+2"
        script.datacenters = switches.endpoint == .otherDatacenter ? local + ",dc2=1" : local
        script.exam.replicas = Self.flawsOfReplicas.contains(switches.flaw) ? 2 : 1
        return script
    }

    private func search(
        _ switches: Switches,
        kinds: [RandomFault],
        runs: UInt64,
        until isDone: (SimulationOutcome) -> Bool = { _ in false }
    ) throws -> SeedSearch {
        var options = try SeedSearch.Options(seeds: 1...runs)
        options.shrinkBudget = 0
        var search = SeedSearch(options)
        while let run = search.nextRerun() ?? search.nextRun() {
            let outcome = try simulate(switches, kinds: kinds, run.settings)
            search.record(outcome, of: run)
            if isDone(outcome) {
                break
            }
        }
        return search
    }

    private func simulate(
        _ switches: Switches,
        kinds: [RandomFault],
        _ settings: RunSettings
    ) throws -> SimulationOutcome {
        let testbed = try EmbeddedTestbed(
            simulation: ["datacenters": .string(switches.endpoint == .otherDatacenter ? "dc1=3+2,dc2=1" : "dc1=3+2")],
            configuration: "",
            seed: settings.schedule.seed,
            isObserved: false
        )
        try prepare(testbed, for: switches)
        let host = server(for: switches, in: testbed)
        try testbed.perform(.addInstances(switches.role == .balancer ? 3 : 0, service: "web", tags: [], agent: host))
        let log = RunLog(on: testbed.driver, settings)

        var clients: [Int: ScriptedProgram] = [:]
        defer {
            clients.values.forEach { $0.kill() }
            clients = [:]
            testbed.cancelTimers()
        }
        testbed.cluster.addObserver { [weak testbed] cluster, observation in
            guard let testbed, case .process(let number, let state) = observation,
                let process = cluster.applications[number]
            else { return }

            if state == .dead {
                clients.removeValue(forKey: number)?.kill()
            } else if let client = clients[number] {
                client.setFrozen(state != .running)
            } else if state == .running {
                // The process of a client that has finished stays idle.
                var launch = ProgramLaunch([], as: .program, agent: process.agent) { status, _ in
                    if status != 0 {
                        _ = try? testbed.perform(.exitApplication(process.name, status: 1, reason: ""))
                    }
                }
                launch.sender = process.sender
                let program = ScriptedProgram(launch, on: testbed, testbed.network)
                clients[number] = program
                ReferenceClient(switches, in: program).begin()
            }
        }

        let restart = RestartPolicy(condition: switches.flaw == .exitsForGood ? .never : .always)
        let showsAlone = switches.flaw != nil && !Self.flawsOfReplicas.contains(switches.flaw)
        for agent in testbed.agents(for: nil).prefix(showsAlone ? 1 : 2) {
            try testbed.perform(.addApplication("app\(agent)", agent: agent, restart: restart))
        }

        let duration = Duration.seconds(switches.style == .pollsEachMinute ? 240 : 120)
        _ = try log.play(Injection(.randomFaults(kinds), lifetime: duration))
        testbed.advance(by: duration)
        while let time = log.continueRecovery() {
            testbed.advance(by: time)
        }

        var outcome = log.finish()
        outcome.conclude(with: nil, disablingRulesBy: \.name)
        return outcome
    }
}
