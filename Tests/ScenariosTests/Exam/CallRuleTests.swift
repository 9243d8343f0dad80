// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// Exams of a program that calls service instances, in virtual time.
struct CallRuleTests {
    private static let testCases = [
        "baseline", "dead-instance", "returned-instance", "silent-instance", "refusing-instance", "deployment",
        "empty-list", "untidy-data",
    ]

    /// - Parameter existing: the number of instances that a cluster of several agents already has; nil for the test
    ///   cases' own clusters.
    private func findings(
        of misbehavior: ServiceCaller.Misbehavior?,
        existing: Int? = nil,
        seed: UInt64
    ) throws -> [String] {
        let results = try (Self.testCases + (existing == nil ? [] : ["frozen"])).map { name in
            var testCase = try Scenario(examCase: name)
            testCase.clients = existing == nil ? testCase.clients : 3
            let testbed = try testCase.makeTestbed(seed: seed)
            for number in 0..<(existing ?? 0) {
                let cluster = testbed.cluster
                let instance = cluster.instances.add(
                    InstanceSettings("web"),
                    name: "web/node\(number)",
                    serviceID: "frontend-\(number)",
                    agent: 1 + number % 3,
                    now: cluster.now
                )
                cluster.links[instance.machine] = .dead
                cluster.start(instance)
            }

            testbed.advance(by: .seconds(existing == nil ? 0 : 20))
            let caller = ServiceCaller(misbehavior, testbed)
            var subject = ExamSubject()
            var result: ExamReport.ExamCase?
            subject.start = { _ in caller.begin() }
            ExamCaseRun(testCase, on: testbed, subject) { result = $0 }.begin()
            expect(testbed.advance(within: .seconds(600)) { result != nil })
            expectEqual(testbed.state.instanceCount, existing ?? 3)

            return try require(result)
        }

        let report = ExamReport(program: "caller", testCases: results, duration: .zero)
        expectEqual(results.filter { !$0.wasEvaluated }.map(\.message), [])

        return report.findings.map { "\($0.rule.name) (\($0.testCases.joined(separator: ", ")))" }
    }

    @Test func carefulCaller_hasNoFindings() throws {
        for seed in Effort.seeds(1) {
            try expectEqual(findings(of: nil, seed: seed), [])
        }
    }

    @Test func existingInstances_areUsed_whateverTheirNames() throws {
        try expectEqual(findings(of: nil, existing: 9, seed: 1), [])
        try expectEqual(findings(of: .givesUp, existing: 3, seed: 1), ["tries no other instance (refusing-instance)"])
    }

    @Test(
        arguments: [
            (.keepsDead, "calls dead instances (dead-instance, silent-instance)"),
            (.callsOne, "calls one instance only (baseline)"),
            (.neverReturns, "forgets instances that return (returned-instance)"),
            (.waitsForever, "waits for a silent instance (silent-instance)"),
            (.givesUp, "tries no other instance (refusing-instance)"),
            (.keepsAddresses, "fails in deployments (deployment)"),
            (.trustsEmptyList, "stops calling healthy instances (empty-list)"),
            (.ignoresNodeAddress, "stops calling healthy instances (untidy-data)"),
        ] as [(ServiceCaller.Misbehavior, String)]
    )
    func misbehavior_isFound_andNothingElse(misbehavior: ServiceCaller.Misbehavior, finding: String) throws {
        for seed in Effort.seeds(1) {
            try expectEqual(findings(of: misbehavior, seed: seed), [finding])
        }
    }
}

/// A program that watches the service `web`, and calls one of its instances every 200 ms.
final class ServiceCaller {
    enum Misbehavior {
        case keepsDead, callsOne, neverReturns, waitsForever, givesUp, keepsAddresses, trustsEmptyList,
            ignoresNodeAddress
    }

    private let misbehavior: Misbehavior?
    private let testbed: Testbed
    private var random: SeededRandom
    private var addresses: [String: String] = [:]
    private var firstAddresses: [String: String] = [:]
    private var failed: Set<String> = []

    init(_ misbehavior: Misbehavior?, _ testbed: Testbed) {
        self.misbehavior = misbehavior
        self.testbed = testbed
        random = SeededRandom(seed: testbed.seed, name: "caller")
    }

    func begin() {
        follow(from: 0)
        testbed.after(.seconds(1)) { [self] in call() }
    }

    private func follow(from index: UInt64) {
        let target = "/v1/health/service/web?passing&wait=10s&index=\(index)"
        let agent = testbed.agents(for: nil)[0]
        testbed.send("GET", target, by: "caller", to: agent, within: .seconds(15)) { [self] response in
            var found: [String: String] = [:]
            for entry in response.json.elements {
                let service = entry["Service"] ?? .null
                let usesNode = service.text("Address").isEmpty && misbehavior != .ignoresNodeAddress
                let address = "\((usesNode ? entry["Node"] ?? .null : service).text("Address")):\(service.text("Port"))"
                firstAddresses[service.text("ID")] = firstAddresses[service.text("ID")] ?? address
                found[service.text("ID")] =
                    misbehavior == .keepsAddresses ? firstAddresses[service.text("ID")] : address
            }

            if misbehavior == .keepsDead {
                found.merge(addresses) { new, _ in new }
            }
            if !found.isEmpty || misbehavior == .trustsEmptyList {
                addresses = found
            }

            testbed.after(.milliseconds(response.status == 200 ? 100 : 1_000)) { [self] in
                follow(from: response.indexOrZero)
            }
        }
    }

    private func call() {
        var known = addresses.values.filter { !failed.contains($0) }.sorted()
        if misbehavior != .callsOne {
            random.shuffle(&known)
        }
        attempt(misbehavior == .givesUp ? known.prefix(1) : known[...])
    }

    private func attempt(_ addresses: ArraySlice<String>) {
        guard let address = addresses.first else {
            return testbed.after(.milliseconds(200)) { [self] in call() }
        }

        let limit = Duration.seconds(misbehavior == .waitsForever ? 600 : 2)
        let end = { [self] (response: ConsulResponse) in
            if response.status == 0, misbehavior == .neverReturns {
                failed.insert(address)
            }
            attempt(response.status == 0 ? addresses.dropFirst() : [])
        }

        if let instance = testbed.cluster.instances.instance(at: address), instance.location == address {
            return testbed.send("GET", "/", by: "caller", to: instance.number, within: limit, completion: end)
        }

        testbed.driver.world.recordMissedCall(address, by: Request.inProcessAddress)
        end(ConsulResponse(nil))
    }
}
