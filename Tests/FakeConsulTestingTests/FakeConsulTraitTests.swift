// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Foundation
import Testing

struct FakeConsulTraitTests {
    @Test(.fakeConsul(servers: 3, seed: 7, paused: true))
    func test_getsTheSimulationThatItAsksFor() async {
        let consul = FakeConsul.current
        expectEqual(consul.agents.count, 3)
        expectEqual(consul.seed, 7)
        await expect(consul.kv.put("k", "v"))
    }

    @Test(.fakeConsul(), arguments: 1...3)
    func everyCase_getsANewSimulation(_: Int) async {
        await expectNil(FakeConsul.current.kv.get("k"))
        await FakeConsul.current.kv.put("k", "v")
    }

    @Suite(.fakeConsul(clients: 1))
    struct InSuite {
        let consul = FakeConsul.current

        @Test func everyTest_getsTheSimulationOfItsSuite() async {
            expectEqual(consul.agents.count, 2)
            await expect(consul.kv.put("k", "v"))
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
                await seen.record(FakeConsul.current)
                throw Failure()
            }
        }
        await expectEqual(seen.consul?.send("GET", "/v1/status/leader").status, 0)

        #if compiler(>=6.2)
        let text = try require(error.map { "\($0)" })
        expect(text, hasPrefix: "Failure() (FakeConsul ran with seed: ")
        #endif
    }

    @Test func recording_staysIfTheTestFails() async throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let test = try require(Test.current)
        let trait: FakeConsulTrait = .fakeConsul(recordings: folder)
        #if compiler(>=6.2)
        try await trait.provideScope(for: test, testCase: Test.Case.current) {
            await FakeConsul.current.kv.put("a", "b")
        }
        try expect(FileManager.default.contentsOfDirectory(atPath: folder).isEmpty)
        #endif

        await #expect(throws: (any Error).self) {
            try await trait.provideScope(for: test, testCase: Test.Case.current) {
                await FakeConsul.current.kv.put("k", "v")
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
            !issue.comments.contains { $0.rawValue.hasPrefix("FakeConsul ran with seed: 42") }
        }
        try await catcher.provideScope(for: test, testCase: Test.Case.current) {
            let trait: FakeConsulTrait = .fakeConsul(seed: 42)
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
