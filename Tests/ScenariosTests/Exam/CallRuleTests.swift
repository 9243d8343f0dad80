// SPDX-License-Identifier: MIT

import TestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// Exams of a program that calls service instances, in virtual time.
struct CallRuleTests {
    private static let situations = [
        "peace", "dead-instance", "returned-instance", "silent-instance", "refusing-instance", "deployment",
    ]

    private func flaws(of habit: Caller.Habit?, seed: UInt64) throws -> [String] {
        let rules = ExamRule.all.filter { $0.name != "recovers slowly" }
        let results = try Self.situations.map { name in
            let situation = try Scenario(named: name)
            let testbed = try situation.makeTestbed(seed: seed)
            let caller = Caller(habit, testbed)
            var candidate = SituationRun.Candidate()
            var result: ExamReport.Situation?
            candidate.start = { _ in caller.begin() }
            SituationRun(situation, on: testbed, rules, candidate) { result = $0 }.begin()
            expect(testbed.advance(within: .seconds(600)) { result != nil })

            return try require(result)
        }

        let report = ExamReport(program: "caller", situations: results, lasted: .zero)
        expectEqual(results.filter { !$0.isJudged }.map(\.words), [])

        return report.flaws.map { "\($0.rule.name) (\($0.situations.joined(separator: ", ")))" }
    }

    @Test func carefulCaller_hasNoFindings() throws {
        for seed in Effort.seeds(2) {
            try expectEqual(flaws(of: nil, seed: seed), [])
        }
    }

    @Test(
        arguments: [
            (.keepsDead, "calls dead instances (dead-instance, silent-instance)"),
            (.callsOne, "calls one instance only (peace)"),
            (.neverReturns, "forgets instances that return (returned-instance)"),
            (.waitsForever, "waits for a silent instance (silent-instance)"),
            (.givesUp, "tries no other instance (refusing-instance)"),
            (.keepsAddresses, "fails in deployments (deployment)"),
        ] as [(Caller.Habit, String)]
    )
    fileprivate func misbehavior_isFound_andNothingElse(habit: Caller.Habit, flaw: String) throws {
        for seed in Effort.seeds(1) {
            try expectEqual(flaws(of: habit, seed: seed), [flaw])
        }
    }
}

/// A program that watches the service `web`, and calls one of its instances every 200 ms.
private final class Caller {
    enum Habit {
        case keepsDead, callsOne, neverReturns, waitsForever, givesUp, keepsAddresses
    }

    private let habit: Habit?
    private let testbed: Testbed
    private var random: SeededRandom
    private var addresses: [String: String] = [:]
    private var firstAddresses: [String: String] = [:]
    private var failed: Set<String> = []

    init(_ habit: Habit?, _ testbed: Testbed) {
        self.habit = habit
        self.testbed = testbed
        random = SeededRandom(seed: testbed.seed, name: "caller")
    }

    func begin() {
        follow(from: 0)
        testbed.after(.seconds(1)) { [self] in call() }
    }

    private func follow(from index: UInt64) {
        let target = "/v1/health/service/web?passing&wait=10s&index=\(index)"
        testbed.send("GET", target, by: "caller", to: 0, within: .seconds(15)) { [self] answer in
            var found: [String: String] = [:]
            for service in answer.json.elements.compactMap({ $0["Service"] }) {
                let address = "\(service.text("Address")):\(service.text("Port"))"
                firstAddresses[service.text("ID")] = firstAddresses[service.text("ID")] ?? address
                found[service.text("ID")] = habit == .keepsAddresses ? firstAddresses[service.text("ID")] : address
            }

            if habit == .keepsDead {
                found.merge(addresses) { new, _ in new }
            }
            if !found.isEmpty {
                addresses = found
            }

            testbed.after(.milliseconds(100)) { [self] in follow(from: answer.index) }
        }
    }

    private func call() {
        var known = addresses.values.filter { !failed.contains($0) }.sorted()
        if habit != .callsOne {
            random.shuffle(&known)
        }
        attempt(habit == .givesUp ? known.prefix(1) : known[...])
    }

    private func attempt(_ addresses: ArraySlice<String>) {
        guard let address = addresses.first else {
            return testbed.after(.milliseconds(200)) { [self] in call() }
        }

        let limit = Duration.seconds(habit == .waitsForever ? 600 : 2)
        let end = { [self] (answer: HTTPAnswer) in
            if answer.status == 0, habit == .neverReturns {
                failed.insert(address)
            }
            attempt(answer.status == 0 ? addresses.dropFirst() : [])
        }

        if let instance = testbed.cluster.instances.instance(at: address), instance.location == address {
            return testbed.send("GET", "/", by: "caller", to: instance.number, within: limit, answer: end)
        }

        testbed.driver.world.missed(address, by: Request.ownAddress)
        end(HTTPAnswer(nil))
    }
}
