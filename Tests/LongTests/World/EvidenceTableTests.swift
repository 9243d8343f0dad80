// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests
@testable import Scenarios
@testable import ScenariosTests

/// Every tool that chooses the faults for the user's code passes only the correct subject. For the exam, see
/// `ExamEvidenceTests`.
@Suite(.liveOverlapping.last)
struct EvidenceTableTests {
    enum Tool: CaseIterable {
        case simulate, scenarioInSimulate, lockstep, fixture, scenario, run
    }

    /// A program that writes a key before, during and after the faults, unless its name says otherwise.
    enum Subject: CaseIterable {
        case correct, idle, onlyBefore, onlyAfter, alwaysDenied, misspelledPath, neverRecovering
    }

    @Test(arguments: Tool.allCases, Subject.allCases)
    func onlyTheCorrectSubjectPasses(tool: Tool, subject: Subject) async throws {
        let (verdict, message) =
            switch tool {
            case .simulate: try await simulate(subject) { try await $0.randomFaults(Self.kinds, for: .seconds(20)) }
            case .scenarioInSimulate: try await simulate(subject) { try await $0.run(Self.scenario(at: 0)) }
            case .lockstep: try lockstep(subject)
            case .fixture: try await fixture(subject)
            case .scenario: try scenario(subject)
            case .run: try await run(subject)
            }

        let expected =
            switch subject {
            case .correct: ("passed", "")
            case .idle: ("inconclusive", "sent no request")
            // A fault has closed a real port, which can't see the connections that it refuses.
            case .onlyBefore where tool == .run, .onlyAfter where tool == .run: ("inconclusive", "no effect of a fault")
            case .onlyBefore, .onlyAfter: ("inconclusive", "no fault affected any")
            case .alwaysDenied: ("inconclusive", "none succeeded: PUT /v1/kv/a got 403")
            case .misspelledPath: ("inconclusive", "none succeeded: PUT /v1/v1/kv/a got 404")
            case .neverRecovering: ("failed", "")
            }
        expectEqual(verdict, expected.0, message)
        expect(expected.1.isEmpty || message.contains(expected.1), message)
    }

    private typealias Outcome = (verdict: String, message: String)

    private static let kinds = [RandomFault(kind: .fixed(.fail(.rpcLimit)))]

    private static func scenario(at second: Int) throws -> Scenario {
        try Scenario(
            parsing: #"servers = 1  clients = 0  step { at = "\#(second)s"  fail = "rpc-limit"  for = "20s" }"#
        )
    }

    private func outcome(_ body: () async throws -> Void) async throws -> Outcome {
        do {
            try await ReportFile.directory.withValue("", operation: body)
            return ("passed", "")
        } catch let error as FakeConsulError where [.inconclusive, .simulationFailed].contains(error.code) {
            return (error.code == .inconclusive ? "inconclusive" : "failed", error.description)
        }
    }

    private func simulate(
        _ subject: Subject,
        faults: @escaping @Sendable (FakeConsul.Simulation) async throws -> Void
    ) async throws -> Outcome {
        try await outcome {
            try await FakeConsul.simulate(subject.options) { sim in
                let worker = Worker(subject)
                sim.spawn {
                    for second in Worker.seconds {
                        if worker.sends(at: second) {
                            worker.record(try await sim.send("PUT", subject.path).status)
                        }
                        try await sim.clock.sleep(for: .seconds(1))
                    }
                }

                try await sim.clock.sleep(for: .seconds(Worker.outage.lowerBound))
                try await faults(sim)
                try await sim.clock.sleep(for: .seconds(10))
                try await sim.eventually(within: .seconds(1)) { !worker.hasGivenUp }
            }
        }
    }

    private func lockstep(_ subject: Subject) throws -> Outcome {
        let driver = try LockstepDriver(subject.settings)
        while true {
            let worker = Worker(subject)
            for second in Worker.seconds {
                if second == Worker.outage.lowerBound {
                    try driver.call(
                        "random_faults",
                        ["fault": Injection(.randomFaults(Self.kinds), lifetime: .seconds(20)).json]
                    )
                }
                if worker.sends(at: second) {
                    worker.record(try require(Int(driver.fetch("PUT " + subject.path).split(separator: " ")[1])))
                }
                try driver.step(by: .seconds(1))
            }

            let failure = JSONValue.object(merging: ["message": "it has not recovered", "identity": "a"])
            if let result = try driver.call("end", worker.hasGivenUp ? ["failure": failure] : [:])["result"] {
                return (result.text("verdict"), result.text("message"))
            }
        }
    }

    private func fixture(_ subject: Subject) async throws -> Outcome {
        try await outcome {
            try await withFakeConsul(subject.options) { consul in
                let worker = Worker(subject)
                for second in Worker.seconds {
                    if second == Worker.outage.lowerBound {
                        try await consul.inject(.randomFaults(Self.kinds), for: .seconds(20))
                    }
                    if worker.sends(at: second) {
                        worker.record(try await consul.send("PUT", subject.path).status)
                    }
                    try await consul.advance(by: .seconds(1))
                }

                guard !worker.hasGivenUp else { throw FakeConsulError(.simulationFailed, "it has not recovered") }
            }
        }
    }

    private func scenario(_ subject: Subject) throws -> Outcome {
        let testbed = try EmbeddedTestbed(simulation: .null, configuration: subject.settings, seed: 1)
        let command = try ScriptedCommand(in: Self.scenario(at: Worker.outage.lowerBound), on: testbed)
        let request = try require(Request(method: "PUT", target: subject.path, headers: [], body: []))
        let worker = Worker(subject)
        for second in Worker.seconds {
            if worker.sendsAsCommand(at: second) {
                testbed.driver.send(request, to: 0) { worker.record($1?.status.code ?? 0) }
            }
            testbed.advance(by: .seconds(1))
        }

        let verdict = try command.finish(with: worker.hasGivenUp ? 1 : 0).verdict
        return (verdict.name, verdict.reason)
    }

    private func run(_ subject: Subject) async throws -> Outcome {
        let (seed, time) = try Self.seedWithImmediateErrors(subject.settings)
        let prefix = subject == .misspelledPath ? "/v1" : ""
        let steps = [(0, time), (Worker.outage.lowerBound, .seconds(90)), (Worker.seconds.upperBound, .seconds(1))].map
        { second, wait in
            let write = #""$0" kv put -http-addr "http://$CONSUL_HTTP_ADDR\#(prefix)" a b || has_failed=1;"#
            return
                #"\#(Worker(subject).sendsAsCommand(at: second) ? write : "") "$0" sim advance \#(GoDuration.format(wait));"#
        }

        let script = steps.joined() + (subject == .neverRecovering ? #"[ -z "$has_failed" ]"# : "true")
        let flags = ["-sim-paused", "-sim-seed=\(seed)", "-sim-random-faults=1m", "-hcl=" + subject.settings]
        let outcome = try await BuiltCommand.run(["run"] + flags + ["--", "sh", "-c", script, BuiltCommand.path])
        return ([0: "passed", 3: "inconclusive"][outcome.status] ?? "failed", outcome.errors)
    }

    /// Returns a seed and a time at which its only fault rejects writes. Others could wait for the paused clock.
    private static func seedWithImmediateErrors(_ settings: String) throws -> (UInt64, Duration) {
        let testbed = try EmbeddedTestbed(simulation: .null, configuration: settings, seed: 1)
        for seed in UInt64(1)...10_000 {
            let entries =
                testbed.drawSchedule(of: Injection(.randomFaults(seed: seed), lifetime: .seconds(60)), after: 0)?
                .entries ?? []
            guard entries.count > 1, case .wire(let rule) = entries[0].injection.fault else { continue }

            let time: Duration = entries[0].at + .milliseconds(100)
            if rule.match.method != "GET", rule.after == 0, try WirePlan(rule).isFinal,
                entries[0].at > .milliseconds(100),
                entries[1].at > time + .milliseconds(100), rule.probability == .always
            {
                return (seed, time)
            }
        }
        throw FakeConsulError("no seed starts with a suitable fault")
    }

    private final class Worker {
        static let seconds = 0..<30
        static let outage = 3..<25

        private let subject: Subject
        private(set) var hasGivenUp = false

        init(_ subject: Subject) {
            self.subject = subject
        }

        func sends(at second: Int) -> Bool {
            switch subject {
            case .idle: false
            case .onlyBefore: second < Self.outage.lowerBound
            case .onlyAfter: second >= Self.outage.upperBound
            case .correct, .alwaysDenied, .misspelledPath, .neverRecovering: !hasGivenUp
            }
        }

        /// The faults wait for a command's first request, so it can only miss them after that.
        func sendsAsCommand(at second: Int) -> Bool {
            sends(at: second) || second == 0 && subject == .onlyAfter
        }

        func record(_ status: Int) {
            hasGivenUp = subject == .neverRecovering && status != 200
        }
    }
}

extension EvidenceTableTests.Subject {
    fileprivate var path: String { self == .misspelledPath ? "/v1/v1/kv/a" : "/v1/kv/a" }
    fileprivate var settings: String {
        self == .alwaysDenied ? #"acl { enabled = true  default_policy = "deny" }"# : ""
    }

    fileprivate var options: FakeConsul.Options {
        var options = FakeConsul.Options(configuration: settings)
        options.seed = 1
        options.clock = .manual
        return options
    }
}
