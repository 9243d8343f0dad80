// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Foundation
import Testing

struct FakeConsulTraitTests {
    @Test(.fakeConsul(.init(servers: 3, seed: 7, clock: .manual)))
    func test_getsTheSimulationThatItAsksFor() async throws {
        let consul = try FakeConsul.current
        expectEqual(consul.agents.count, 3)
        expectEqual(consul.seed, 7)
        try await consul.kv.put("k", "v")
    }

    @Test(.fakeConsul(), arguments: 1...3)
    func everyCase_getsANewSimulation(_: Int) async throws {
        try await expectNil(FakeConsul.current.kv.get("k"))
        try await FakeConsul.current.kv.put("k", "v")
    }

    @Suite(.fakeConsul(.init(clients: 1)))
    struct InSuite {
        let consul: FakeConsul

        init() throws {
            consul = try FakeConsul.current
        }

        @Test func everyTest_getsTheSimulationOfItsSuite() async throws {
            expectEqual(consul.agents.count, 2)
            try await consul.kv.put("k", "v")
        }

        @Test(.fakeConsul(servers: 3))
        func ownTrait_winsOverThatOfTheSuite() {
            expectEqual(consul.agents.count, 3)
        }
    }

    @Test func simulation_isStoppedWhenTheTestEnds() async throws {
        let seen = Seen()
        let test = try require(Test.current)
        let trait: FakeConsulTrait = .fakeConsul()
        let error = await #expect(throws: (any Error).self) {
            try await trait.provideScope(for: test, testCase: Test.Case.current) {
                try await seen.record(FakeConsul.current)
                throw Failure()
            }
        }
        await #expect(throws: FakeConsulError.self) { try await seen.consul?.send("GET", "/") }

        #if compiler(>=6.2)
        let text = try require(error.map { "\($0)" })
        expect(text, hasPrefix: "Failure() (FakeConsul ran with FAKE_CONSUL_SEED=")
        #endif
    }

    @Test func recording_staysIfTheTestFails() async throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let test = try require(Test.current)
        let trait: FakeConsulTrait = .fakeConsul(.init(recordingDirectory: folder))
        #if compiler(>=6.2)
        try await trait.provideScope(for: test, testCase: Test.Case.current) {
            try await FakeConsul.current.kv.put("a", "b")
        }
        try expect(FileManager.default.contentsOfDirectory(atPath: folder).isEmpty)
        #endif

        await #expect(throws: (any Error).self) {
            try await trait.provideScope(for: test, testCase: Test.Case.current) {
                try await FakeConsul.current.kv.put("k", "v")
                throw Failure()
            }
        }

        let file = try require(FileManager.default.contentsOfDirectory(atPath: folder).first)
        expect(file, hasPrefix: "recording_staysIfTheTestFails-")
        try expectEqual(Recording(path: folder + "/" + file).requests.map(\.target), ["/v1/kv/k?flags=0"])
    }

    #if compiler(>=6.2)
    @Test func failure_namesTheSeed() async throws {
        let test = try require(Test.current)
        // Issues that don't name the seed pass through, and so fail this test.
        let catcher = IssueHandlingTrait.filterIssues { issue in
            !issue.comments.contains { $0.rawValue.hasPrefix("FakeConsul ran with FAKE_CONSUL_SEED=42") }
        }
        try await catcher.provideScope(for: test, testCase: Test.Case.current) {
            let trait: FakeConsulTrait = .fakeConsul(.init(seed: 42))
            try await trait.provideScope(for: test, testCase: Test.Case.current) { Issue.record("planted") }
        }
    }
    #endif
}

private struct Failure: Error {}

private actor Seen {
    private(set) var consul: FakeConsul?

    func record(_ consul: FakeConsul) {
        self.consul = consul
    }
}
