// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import Scenarios

/// Every kind of injection behaves the same in every interface.
@Suite(.live.last)
struct FaultModelTests {
    enum Interface: CaseIterable {
        case swift, http, scenario
    }

    struct Subject: Sendable, CustomTestStringConvertible {
        let fault: Fault
        let summary: String
        /// The status of a read while the fault is active.
        let status: Int

        var testDescription: String { summary }
    }

    private static let subjects = [
        Subject(fault: .gray(.clients, .error("boom")), summary: "gray clients (c1), error boom", status: 500),
        Subject(fault: .fail(.aclNotFound), summary: "fail acl-not-found", status: 403),
        Subject(fault: .wire(WireRule(.all, .htmlPage())), summary: "wire html page", status: 502),
    ]

    private enum Event {
        case inject(for: Duration?)
        case undoThird
        case expect([String])
    }

    /// Three injections of one fault overlap. The second expires, the third is undone, and the first outlasts both.
    private static let script: [(second: Int, event: Event)] = [
        (1, .inject(for: .seconds(120))),
        (2, .inject(for: .seconds(5))),
        (3, .inject(for: nil)),
        (4, .expect(["f1", "f2", "f3"])),
        (8, .expect(["f1", "f3"])),
        (10, .undoThird),
        (11, .expect(["f1"])),
        (120, .expect(["f1"])),
        (122, .expect([])),
    ]

    private static let probe = "/v1/agent/services"

    @Test(arguments: subjects, Interface.allCases)
    func injections_overlap_expire_areListed_undone_andReplayed(_ subject: Subject, _ interface: Interface) async throws
    {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID()).simrec").path
        defer { try? FileManager.default.removeItem(atPath: file) }

        let hash =
            interface == .swift
            ? try await runInSwift(subject, recording: file) : try runOnTestbed(subject, interface, recording: file)

        let replay = try Replay(Recording(path: file))
        for case (let second, .expect(let ids)) in Self.script {
            while try replay.step(upTo: .seconds(second)) {}
            expectEqual(replay.world.cluster.faultStates.map(\.id.description), ids, "replayed, at \(second)s")
        }

        while try replay.step() {}
        expectNil(replay.difference)
        expectEqual(replay.traceHash, hash)
    }

    private func check(_ subject: Subject, _ ids: [String], listed: [String], status: Int) {
        expectEqual(listed, ids.map { "\($0) \(subject.summary)" })
        expectEqual(status, ids.isEmpty ? 200 : subject.status, "with \(ids)")
    }

    /// - Returns: the hash of the trace.
    private func runInSwift(_ subject: Subject, recording file: String) async throws -> String {
        try await withFakeConsul(.init(servers: 3, clients: 1, seed: 1, clock: .manual, recordingFile: file)) {
            consul in
            let start = consul.now
            var handles: [FaultHandle] = []
            for (second, event) in Self.script {
                try await consul.advance(by: start + .seconds(second) - consul.now)
                switch event {
                case .inject(let lifetime):
                    handles.append(try await consul.inject(subject.fault, for: lifetime, allowsInconclusive: true))
                case .undoThird:
                    await handles[2].undo()
                case .expect(let ids):
                    let status = try await consul.clients[0].send("GET", Self.probe).status
                    check(subject, ids, listed: await consul.faults.map { "\($0.id) \($0.summary)" }, status: status)
                }
            }
            return await consul.trace.hash
        }
    }

    /// - Returns: the hash of the trace.
    private func runOnTestbed(_ subject: Subject, _ interface: Interface, recording file: String) throws -> String {
        var scenario = Scenario("The script.", servers: 3, clients: 1) {}
        for (second, event) in Self.script {
            switch event {
            case .inject(let lifetime):
                scenario.steps.append(
                    Step(named: "f\(second)", at: .seconds(second), .fault(subject.fault), for: lifetime)
                )
            case .undoThird:
                scenario.steps.append(Step(at: .seconds(second), .heal("f3")))
            case .expect:
                break
            }
        }

        let testbed = try scenario.makeTestbed(seed: 1, recording: RecordingTarget(path: file))
        let start = testbed.now
        let running =
            interface == .scenario
            ? try Scenario(parsing: scenario.text).start(on: testbed, timing: .init(warmUpTime: .zero)) { _ in } : nil
        defer { withExtendedLifetime(running) { testbed.cancelTimers() } }

        func send(_ method: String, _ path: String, _ body: [UInt8] = [], to agent: Int? = nil) throws -> ConsulResponse
        {
            var response: ConsulResponse?
            testbed.send(method, path, body, to: agent, within: .seconds(1)) { response = $0 }
            return try require(response)
        }

        for (second, event) in Self.script {
            testbed.advance(by: start + .seconds(second) - testbed.now)
            switch event {
            case .inject(let lifetime) where interface == .http:
                _ = try send("POST", "/sim/v1/faults", Injection(subject.fault, lifetime: lifetime).body)
            case .undoThird where interface == .http:
                _ = try send("DELETE", "/sim/v1/faults/f3")
            case .expect(let ids):
                let listed = try send("GET", "/sim/v1/faults").json.elements.map {
                    "\($0.text("id")) \($0.text("summary"))"
                }
                check(subject, ids, listed: listed, status: try send("GET", Self.probe, to: 3).status)
            case .inject, .undoThird:
                break
            }
        }

        testbed.endRecording()
        return testbed.state.traceHash
    }
}
