// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// Tests the rules by mutation. `swift test` gives each role and flaw one style for each of its endpoints. A higher
/// effort adds all styles of the plain endpoint.
struct RuleMatrixTests {
    private typealias Style = ReferenceClient.Style
    private typealias Switches = ReferenceClient.Switches

    /// - Returns: also the test case and the kind of fault that show the flaw. Each is nil if only the other does.
    private func expectation(
        of flaw: ReferenceClient.Flaw
    ) -> (ReferenceClient.Role, ClientRule, testCase: String?, RandomFault?) {
        switch flaw {
        case .retriesAtOnce: (.keyWatcher, .noBackOff, "no-leader", .overload)
        case .retriesEvery25ms: (.balancer, .noBackOff, "rpc-limit", .overload)
        case .hasNoTimeout: (.keyWatcher, .noTimeout, "frozen", .pause)
        case .stopsAtAnError, .backsOffForAnHour: (.prefixWatcher, .recoversSlowly, "one-rejection", .error)
        case .stopsAtABrokenConnection: (.balancer, .recoversSlowly, "connection-refused", .crash)
        case .timesOutTooEarly: (.keyWatcher, .timesOutTooEarly, "baseline", .error)
        case .omitsTheIndex: (.keyWatcher, .sendsTooManyRequests, "baseline", .error)
        case .exitsForGood: (.keyWatcher, .exits, "rpc-limit", .error)
        case .registersOnce, .forgetsItsPort, .forgetsItsTags:
            (.ttlService, .registersOnce, "unknown-service", .replacement)
        case .registersOnceWithHTTPCheck: (.httpService, .registersOnce, "unknown-service", .replacement)
        case .forgetsItsCheck: (.httpService, .doesNotRestoreItsChecks, "unknown-service", .replacement)
        case .usesNewIDs: (.ttlService, .leaksRegistrations, "one-rejection", .error)
        case .stopsHeartbeats: (.ttlService, .doesNotRestoreItsChecks, "one-rejection", .error)
        case .beatsTooRarely, .neverBeats: (.ttlService, .missesHeartbeats, "baseline", .error)
        case .misspellsAPath: (.httpService, .sendsFailingRequests, "baseline", .error)
        case .neverRenews: (.leader, .missesRenewals, "baseline", .error)
        case .keepsADeadSession, .givesUpItsLock: (.leader, .doesNotReacquireItsLock, "session-gone", .sessionLoss)
        case .stopsItsJobs: (.job, .doesNotReacquireItsLock, "no-leader", .error)
        case .leaksSessions: (.job, .leaksSessions, "baseline", .error)
        case .omitsTheUnitOfItsWait: (.balancer, .sendsFailingRequests, "baseline", .error)
        case .watchesAnUncleanPath: (.prefixWatcher, .sendsFailingRequests, "baseline", .error)
        case .ignoresJitter: (.keyWatcher, .timesOutTooEarly, "baseline", .error)
        case .stopsAtAShortList: (.balancer, .recoversSlowly, nil, .instance)
        case .retriesWithNewNames: (.auditLog, .noBackOff, "rpc-limit", .overload)
        case .neverPasses: (.ttlService, .neverBecomesHealthy, "baseline", .error)
        case .failsWithConsul: (.ttlService, .failsWithConsul, "no-leader", .overload)
        case .contendsWithoutATimeout: (.job, .noTimeout, "frozen", .pause)
        case .countsWithoutCAS: (.counter, .losesUpdates, nil, .error)
        case .editsWithoutCAS: (.memberList, .losesUpdates, nil, .error)
        case .deletesTheLock, .destroysTheHolder: (.leader, .breaksALock, nil, .error)
        case .keepsDeadHolders: (.semaphore, .doesNotReacquireItsLock, nil, .sessionLoss)
        case .evictsLiveHolders: (.semaphore, .breaksALock, nil, .processCrash)
        case .waitsForADeadCreator: (.mutex, .doesNotReacquireItsLock, nil, .processCrash)
        case .keepsAHigherIndex: (.keyWatcher, .ignoresAnIndexThatGoesBack, "starts-empty", nil)
        case .fallsBackToADefault: (.keyWatcher, .forgetsState, "rpc-limit", nil)
        case .clearsItsInstances: (.balancer, .forgetsState, "no-leader", nil)
        case .keepsItsFirstValue, .ignoresDataAfterAnError: (.keyWatcher, .missesUpdates, "rpc-limit", nil)
        case .keepsDeletedKeys: (.prefixWatcher, .missesUpdates, "baseline", nil)
        case .addsNoInstance: (.balancer, .missesUpdates, "baseline", nil)
        case .dropsNoInstance: (.balancer, .trustsDeadInstances, "baseline", nil)
        case .rejectsRepeatedTags: (.balancer, .missesUpdates, "untidy-data", nil)
        case .ignoresHealth: (.balancer, .ignoresHealthChecks, "dead-instance", nil)
        case .neverStepsDown: (.leader, .keepsLostLock, "session-gone", nil)
        }
    }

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

    private func combinations(of role: ReferenceClient.Role, _ flaw: ReferenceClient.Flaw?, sample: Int) -> [Switches] {
        let styles = styles(of: role, flaw)
        return endpoints(of: role, flaw).enumerated().flatMap { position, endpoint in
            let chosen = Effort.isHigh && endpoint == .plain ? styles : [styles[(sample + position) % styles.count]]
            return chosen.map { Switches(role: role, style: $0, endpoint: endpoint, flaw: flaw) }
        }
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

    /// Returns the number of runs for a correct client. An effort of 100 makes it 1,000.
    private func runs(for switches: Switches) -> UInt64 {
        let usual = switches.endpoint == .plain || Effort.isHigh ? 20 : 5
        return UInt64(Effort.rounds(1) < 10 ? usual : Effort.rounds(10))
    }

    /// Returns the test cases for a correct client. The others add little for further endpoints and for writers.
    private func testCases(for switches: Switches) -> [String] {
        switch (switches.role, switches.endpoint) {
        case (_, .dns): ["dns-silence", "dns-nxdomain", "connection-refused", "dead-instance"]
        case (.counter, _), (.memberList, _), (.heartbeat, _), (.cache, _), (.auditLog, _), (.mutex, _): ["no-leader"]
        case (_, .plain): Scenario.examCaseNames.filter { !$0.hasPrefix("dns-") }
        default: ["no-leader", "session-gone", "dead-instance"]
        }
    }

    @Test(arguments: ReferenceClient.Role.allCases.indices)
    func correctClient_passesWithoutAWarning(number: Int) throws {
        let role = ReferenceClient.Role.allCases[number]
        for switches in combinations(of: role, nil, sample: number) {
            if switches.endpoint != .dns {
                let search = try search(switches, kinds: RandomFault.defaults, runs: runs(for: switches))
                expectNil(search.diagnosis?.failureReport.text, "\(switches)")
                expectEqual(search.tally.summary.warnings, [], "\(switches)")
            }

            let report = try examine(switches, in: testCases(for: switches))
            expectEqual(report.findings.map { "\($0.message) \($0.testCases)" }, [], "\(switches)")
            expectEqual(
                report.testCases.filter { $0.verdict?.isPass == false }.map { "\($0.name): \($0.message)" },
                [],
                "\(switches)"
            )
        }
    }

    @Test(arguments: ReferenceClient.Flaw.allCases.indices)
    func flaw_violatesItsRule(number: Int) throws {
        let flaw = ReferenceClient.Flaw.allCases[number]
        let (role, rule, testCase, kind) = expectation(of: flaw)
        let severity: RuleFinding.Severity = rule == .failsWithConsul ? .warning : .violation
        for switches in combinations(of: role, flaw, sample: number) {
            if let testCase {
                let failsLookups = switches.endpoint == .dns && ["no-leader", "rpc-limit"].contains(testCase)
                let report = try examine(switches, in: [failsLookups ? "connection-refused" : testCase])
                let found = report.findings.filter { $0.severity == severity }.map(\.rule.name)
                expectEqual(found.first, rule.name, "\(switches): \(report.testCases[0].message)")
            }

            // A testbed's DNS queries belong to no process.
            if let kind, switches.endpoint != .dns {
                var found: [String] = []
                _ = try search(switches, kinds: kind == .pause ? [kind, .halfOpen] : [kind], runs: 20) { outcome in
                    found = (outcome.violations + outcome.warnings).filter { $0.severity == severity }.map(\.rule.name)
                    return !found.isEmpty
                }
                expectEqual(found.unique, [rule.name], "\(switches)")
            }
        }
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

    private func examine(_ switches: Switches, in testCases: [String]) throws -> ExamReport {
        let results = try testCases.map { name in
            var testCase = try Scenario(examCase: name)
            if switches.endpoint == .otherDatacenter {
                testCase.datacenters = "dc1=\(testCase.servers)+\(testCase.clients),dc2=1"
            }

            let program = try ScriptedProgram(testCase)
            let testbed = program.testbed
            try prepare(testbed, for: switches)

            var client: ReferenceClient?
            func start() {
                client = ReferenceClient(switches, on: testbed, agent: program.agent, sender: nil) {
                    client = nil
                    switches.flaw == .exitsForGood ? program.exit(1, "") : testbed.after(.seconds(2), start)
                }
            }
            defer { client = nil }

            program.subject.queryState = { $0(client == nil ? 7 : 0, client?.state ?? "") }
            program.subject.maxFreezeTime = .seconds(900)
            program.subject.secondValues = switches.flaw == .keepsItsFirstValue ? ["app/color": "green"] : [:]
            return try program.examine {
                start()
                if switches.style == .finishes {
                    testbed.after(.seconds(name == "late-agent" ? 30 : 18)) { client?.finish() }
                }
            }
        }
        return ExamReport(program: "client", testCases: results, duration: .zero)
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

        var clients: [Int: ReferenceClient] = [:]
        defer {
            clients = [:]
            testbed.cancelTimers()
        }
        testbed.cluster.addObserver { [weak testbed] cluster, observation in
            guard let testbed, case .process(let number, let state) = observation,
                let process = cluster.applications[number]
            else { return }

            if state != .running {
                clients[number]?.freeze()
                clients[number] = state == .dead ? nil : clients[number]
            } else if let client = clients[number] {
                client.resume()
            } else {
                let client = ReferenceClient(switches, on: testbed, agent: process.agent, sender: process.sender) {
                    _ = try? testbed.perform(.exitApplication(process.name, status: 1, reason: ""))
                }
                clients[number] = client
                if switches.style == .finishes {
                    testbed.after(.seconds(40), client.finish)
                }
            }
        }

        let restart = RestartPolicy(condition: switches.flaw == .exitsForGood ? .never : .always)
        let showsAlone = switches.flaw.flatMap { expectation(of: $0).testCase } != nil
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
