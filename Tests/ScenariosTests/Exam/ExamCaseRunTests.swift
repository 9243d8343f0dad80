// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// Single test cases with scripted programs, in virtual time.
struct ExamCaseRunTests {
    // MARK: Lookups

    @Test(
        arguments: ["baseline", "quorum-loss"],
        ["/v1/health/service/db?passing&stale", "/v1/catalog/service/db?tag=v2"]
    )
    func firstLookup_findsInstances(testCase: String, target: String) throws {
        let program = try ScriptedProgram(testCase)
        var found: (count: Int, after: Duration)?
        _ = try program.examine {
            let start = program.testbed.now
            program.send("GET", target) { found = ($0.json.elements.count, program.testbed.now - start) }
        }

        expectEqual(found?.count, 3)
        try expectLessThan(require(found).after, .milliseconds(200))
    }

    @Test(arguments: ["db.service.consul", "primary.DB.service.consul"])
    func firstDNSQuery_findsInstances(name: String) throws {
        let program = try ScriptedProgram("baseline")
        var found: [String]?
        _ = try program.examine {
            program.testbed.lookUp(name, at: program.agent, within: .seconds(1)) { addresses, _ in found = addresses }
        }

        expectEqual(found?.count, 3)
    }

    @Test func serviceWithOnlyCriticalInstances_getsNoNewOnes() throws {
        let program = try ScriptedProgram(
            "baseline",
            configuration: #"service { name = "db"  check { ttl = "1h" } }"#
        )
        program.testbed.advance(by: .seconds(5))
        _ = try program.examine { program.send("GET", "/v1/health/service/db") }
        expectEqual(program.testbed.state.instanceCount, 0)
    }

    @Test(arguments: ["gone", "empty-list"])
    func programThatLooksUpOnlyItself_isSkipped(testCase: String) throws {
        let program = try ScriptedProgram(testCase)
        program.state = "200"
        let result = try program.examine {
            program.send("GET", "/v1/catalog/service/vault") { _ in
                program.send("PUT", "/v1/agent/service/register", #"{"Name": "vault", "ID": "vault:8200"}"#)
            }
        }

        expectEqual(result.skipReason, "the program looks up only its own service")
    }

    @Test func lookupsOfTheOwnService_needNotRecur() throws {
        let program = try ScriptedProgram("no-leader")
        let result = try program.examine {
            program.send("PUT", "/v1/agent/service/register", #"{"Name": "vault"}"#)
            program.poll("GET", "/v1/kv/color")
            for seconds in [1, 10] {
                program.testbed.after(.seconds(seconds)) { program.send("GET", "/v1/catalog/service/vault") }
            }
        }

        expect(result.wasEvaluated)
        expectEqual(result.verdict?.name, "passed", result.message)
    }

    @Test func emptyList_hidesNoKeys() throws {
        let program = try ScriptedProgram("empty-list")
        var statuses: Set<Int> = []
        let result = try program.examine {
            program.send("GET", "/v1/health/service/db")
            program.send("PUT", "/v1/kv/color", "blue") { _ in
                program.poll("GET", "/v1/kv/color") { statuses.insert($0.status) }
            }
        }

        expect(result.wasUnaffected)
        expectEqual(statuses, [200])
    }

    @Test func steps_useTheManagementToken() throws {
        let tokens = #"tokens { initial_management = "root"  agent = "root" }"#
        let scenario = try Scenario(parsing: "servers = 1\nstep { put = \"color\"  value = \"blue\" }")
        let program = try ScriptedProgram(
            scenario,
            configuration: #"acl { enabled = true  default_policy = "deny"  \#(tokens) }"#
        )
        let result = try program.examine { program.send("GET", "/v1/status/leader") }
        expectNil(result.failure)
        expectEqual(program.testbed.state.value(of: "color", in: "dc1"), "blue")
    }

    @Test func stepThatFails_failsTheTestCase() throws {
        let program = try ScriptedProgram(Scenario(parsing: "servers = 1\nstep { restore = \"missing.snap\" }"))
        let result = try program.examine { program.send("GET", "/v1/status/leader") }
        try expect(require(result.failure), contains: "step 1: unknown snapshot")
    }

    // MARK: State and locks

    @Test func stateCommandThatFails_failsTheTestCase() throws {
        let program = try ScriptedProgram("no-leader")
        program.subject.queryState = { $0(7, "") }
        let result = try program.examine { program.poll("GET", "/v1/kv/color") }
        expectEqual(result.failure, "the state command exited with status 7 before the first fault")
    }

    @Test func stateThatKeepsChanging_failsTheTestCase() throws {
        let program = try ScriptedProgram("no-leader")
        program.state = ""
        let result = try program.examine { program.poll("GET", "/v1/kv/color") { _ in program.state? += "." } }
        expectEqual(result.failure, "the output of the state command keeps changing before the first fault")
    }

    @Test(arguments: [
        "session-gone", "no-leader", "quorum-loss", "connection-refused", "agent-restart", "one-rejection",
    ])
    func lockHolder_mayStepDown(testCase: String) throws {
        let program = try ScriptedProgram(testCase)
        program.state = "standby"
        let result = try program.examine(program.holdLock)
        expect(result.wasEvaluated, result.message)
        expectEqual(result.findings.map(\.message), [])
    }

    @Test func queriesOfASlowStartup_needNotRecur() throws {
        let program = try ScriptedProgram("no-leader")
        let result = try program.examine {
            program.poll("GET", "/v1/kv/color")
            for seconds in [1, 2, 4, 9, 14] {
                program.testbed.after(.seconds(seconds)) { program.send("GET", "/v1/kv/settings") }
            }
        }

        expect(result.wasEvaluated)
        expectEqual(result.verdict?.name, "passed", result.message)
    }

    @Test(arguments: [("2.2.0.192.in-addr.arpa", false), ("db.example.com", false), ("db.service.consul", true)])
    func failedLookup_mustBeRepeated_onlyForAService(name: String, isObligation: Bool) throws {
        let testbed = try ScriptedProgram("baseline").testbed
        let checker = RuleChecker(ofProgramAt: 0, on: testbed)
        try testbed.perform(.inject(Injection(.dns(.all, .serverFailure), lifetime: .seconds(1))))
        testbed.lookUp(name, at: 0, within: .seconds(1)) { _, _ in }
        testbed.advance(by: .seconds(5))
        expectEqual(checker.unmet.map(\.rule), isObligation ? [.recoversSlowly] : [])
    }

    @Test(arguments: [true, false])
    func serviceOfAnotherDatacenter_mustBeDroppedWhenItIsGone(drops: Bool) throws {
        var testCase = try Scenario(examCase: "gone")
        testCase.datacenters = "dc1=1+1,dc2=1"
        let program = try ScriptedProgram(testCase)
        for agent in program.testbed.agents.indices where program.testbed.agents[agent].isServer {
            try program.testbed.perform(.addInstances(2, service: "web", tags: [], agent: agent))
        }

        var known: [String] = []
        program.state = ""
        let result = try program.examine {
            program.poll("GET", "/v1/health/service/web?passing&dc=dc2") { response in
                known = (drops ? [] : known.unique) + response.json.elements.compactMap { $0["Service"]?.text("ID") }
                program.state = known.unique.joined(separator: " ")
            }
        }
        expect(result.wasEvaluated, result.message)
        expectEqual(result.findings.map(\.rule.name), drops ? [] : ["trusts dead instances"], result.details)
    }

    @Test func queryThatIsNeverRepeated_isNamed() throws {
        let program = try ScriptedProgram("no-leader")
        let result = try program.examine { program.send("GET", "/v1/kv/color?index=1000&wait=5m") }
        expectEqual(result.details, "the program has not repeated GET /v1/kv/color since an error")
    }

    // MARK: Overload

    @Test(arguments: [(4, "passed"), (5, "inconclusive")])
    func stallDuringTheFault_isInconclusive_ifItIsLong(seconds: Int, verdict: String) throws {
        let program = try ScriptedProgram("no-leader")
        program.stall(for: .seconds(seconds), after: .seconds(30))
        let result = try program.examine { program.poll("GET", "/v1/kv/color") }
        expectEqual(result.verdict?.name, verdict, result.message)
    }

    @Test func stallDuringTheBaseline_prolongsIt() throws {
        let program = try ScriptedProgram("session-gone")
        program.stall(for: .seconds(20), after: .seconds(5))
        let result = try program.examine {
            program.send("GET", "/v1/status/leader")
            program.testbed.after(.seconds(25), program.holdLock)
        }

        expect(result.wasEvaluated, result.message)
    }

    @Test(arguments: [true, false])
    func silentProgram_isInconclusive_andRepeatedOnlyIfItIsStarved(isStarved: Bool) throws {
        let program = try ScriptedProgram("baseline")
        program.subject.measureDelay = { SchedulingDelay(total: .milliseconds(isStarved ? 900 : 100)) }
        let result = try program.examine {}
        expectEqual(result.wasOverloaded, isStarved)
        expectEqual(result.verdict?.name, "inconclusive")
    }
}

extension ExamReport.ExamCase {
    var details: String { findings.map(\.message).joined(separator: "; ") }

    /// The name of the verdict, unless a passed or skipped test case has a finding.
    var outcome: String? {
        verdict?.isPass == false ? verdict?.name : findings.first?.severity.rawValue ?? verdict?.name
    }
}

struct ExamScheduleTests {
    /// Runs a schedule on a machine that is overloaded with more attempts than its capacity.
    private func run(testCases: Int, capacity: Int) -> (schedule: ExamSchedule, completed: [Int], attempts: Int) {
        var schedule = ExamSchedule(testCases: testCases, jobs: 30)
        var running: [ExamSchedule.Attempt] = []
        var overloaded: Set<Int> = []
        var completed: [Int] = []
        var attempts = 0
        while true {
            while let attempt = schedule.next() {
                running.append(attempt)
                attempts += 1
            }

            guard let first = running.first else { return (schedule, completed.sorted(), attempts) }

            if running.count > capacity {
                overloaded.formUnion(running.map(\.testCase))
            }

            let wasOverloaded = overloaded.remove(first.testCase) != nil
            schedule.end(running.removeFirst(), wasOverloaded: wasOverloaded)
            completed += wasOverloaded ? [] : [first.testCase]
        }
    }

    @Test func idleMachine_runsEachTestCaseOnce() {
        let (schedule, completed, attempts) = run(testCases: 24, capacity: 24)
        expectEqual(completed, Array(0..<24))
        expectEqual(attempts, 24)
        expect(!schedule.hasRepeated)
    }

    @Test func overload_halvesTheJobs_andRepeatsTheTestCases() {
        let (schedule, completed, _) = run(testCases: 24, capacity: 23)
        expectEqual(completed, Array(0..<24))
        expectEqual(schedule.jobs, 12)
    }

    @Test func permanentOverload_endsTheExam() {
        let (schedule, completed, attempts) = run(testCases: 24, capacity: 0)
        expectEqual(completed, [])
        expectEqual(schedule.waiting.sorted(), Array(0..<24))
        expectEqual(attempts, 24 + 12 + 6 + 3 + 3)
    }
}

/// A program that a test writes as closures, and the test case that examines it.
final class ScriptedProgram {
    let testbed: EmbeddedTestbed
    let agent: Int
    var subject = ExamSubject()
    /// The output of the state command; nil for an exam without one.
    var state: String?
    var timeout = Duration.seconds(25)
    /// Reports the program's exit, with its status and output.
    private(set) var exit: (Int32, String) -> Void = { _, _ in }
    private let testCase: Scenario

    init(_ testCase: Scenario, configuration: String = "") throws {
        var testCase = testCase
        testCase.configuration = configuration
        self.testCase = testCase
        testbed = try testCase.makeTestbed(seed: 1)
        testbed.journal.assumeNoSockets()
        agent = testbed.agents(for: nil)[0]
    }

    convenience init(_ name: String, configuration: String = "") throws {
        try self.init(Scenario(examCase: name), configuration: configuration)
    }

    func examine(_ main: @escaping () -> Void) throws -> ExamReport.ExamCase {
        defer {
            testbed.cancelTimers()
            exit = { _, _ in }
        }

        var subject = subject
        subject.start = { [self] in
            exit = $0
            main()
        }
        if state != nil {
            subject.queryState = { [self] in $0(0, state ?? "") }
        }

        var result: ExamReport.ExamCase?
        ExamCaseRun(testCase, on: testbed, subject) { result = $0 }.begin()
        _ = testbed.advance(within: .seconds(3_600)) { result != nil }
        return try require(result)
    }

    /// Reports a single delay to the exam.
    func stall(for time: Duration, after delay: Duration) {
        var pending: SchedulingDelay?
        testbed.after(delay) { pending = SchedulingDelay(total: time, excess: time) }
        subject.measureDelay = { pending.take() ?? SchedulingDelay() }
    }

    func send(
        _ method: String,
        _ target: String,
        _ body: String = "",
        then: @escaping (ConsulResponse) -> Void = { _ in }
    ) {
        testbed.send(method, target, Array(body.utf8), by: "program", to: agent, within: timeout, completion: then)
    }

    func poll(_ method: String, _ target: String, then: @escaping (ConsulResponse) -> Void = { _ in }) {
        send(method, target) { [self] response in
            then(response)
            testbed.after(.seconds(1)) { [self] in poll(method, target, then: then) }
        }
    }

    // MARK: A lock holder like Vault

    func holdLock() {
        send("PUT", "/v1/session/create", #"{"TTL": "15s"}"#) { [self] response in
            guard let session = response.json["ID"]?.text else { return testbed.after(.seconds(1), holdLock) }
            acquire(with: session)
        }
    }

    private func acquire(with session: String) {
        send("PUT", "/v1/kv/lock?acquire=" + session) { [self] response in
            if response.text.hasPrefix("true") {
                state = state.map { _ in "active" }
                watchLock(of: session, from: 0)
            } else {
                send("PUT", "/v1/session/destroy/" + session)
                testbed.after(.seconds(3), holdLock)
            }
        }
    }

    /// Steps down and releases the lock after any error, and as soon as the session has lost it.
    private func watchLock(of session: String, from index: UInt64) {
        send("GET", "/v1/kv/lock?wait=4s&index=\(index)") { [self] response in
            if response.json.elements.first?.text("Session") == session {
                return send("PUT", "/v1/session/renew/" + session) { [self] _ in
                    watchLock(of: session, from: response.indexOrZero)
                }
            }

            state = state.map { _ in "standby" }
            send("PUT", "/v1/kv/lock?release=" + session)
            testbed.after(.seconds(3), holdLock)
        }
    }
}
