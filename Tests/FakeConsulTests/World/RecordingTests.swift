// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct RecordingTests {
    static let cluster = #"{"simulation":{"servers":3,"clients":1},"services":[{"name":"web","port":80}]}"#

    /// Runs a recording to its end, and returns the replay.
    func replay(_ bytes: [UInt8]) throws -> Replay {
        let replay = try Replay(Recording(bytes))
        while try replay.step() {}
        return replay
    }

    @Test func replay_fails_whenItDiverges() throws {
        let recorded = try RecordedWorld(Self.cluster, seed: 1)
        recorded.runRandomActions(20, seed: 1)
        recorded.world.world.recorder?.end()
        var recording = try Recording(recorded.bytes)
        recording.origin.seed += 1

        let replay = try Replay(recording)
        while try replay.step() {}
        expect(replay.verdict.description, hasPrefix: "FAIL: the replay diverged")
    }

    @Test func divergence_namesTheInputsAroundIt_withoutTokens() throws {
        let recorded = try RecordedWorld("", seed: 1, keepsTokens: true)
        recorded.send("PUT", "/v1/kv/a?token=hunter2", "x")
        // The recorder doesn't see this crash.
        recorded.world.cluster.crash(recorded.world.cluster.agents[0])
        recorded.send("GET", "/v1/kv/b")

        let difference = try require(replay(recorded.bytes).difference)
        expect(difference, contains: "PUT /v1/kv/a?token=<hidden> (1 byte)) and input ")
        expect(difference, hasSuffix: "GET /v1/kv/b)")
    }

    /// After `kill -9`, a recording has no end. It replays up to the last whole record.
    @Test func recordingWithoutAnEnd_replaysUpToItsLastInputs() throws {
        let recorded = try RecordedWorld("", seed: 2)
        for number in 0..<30 {
            recorded.send("PUT", "/v1/kv/\(number)", "x")
            _ = recorded.bytes
        }

        let bytes = recorded.bytes
        var lengths: Set<Int> = []
        for count in stride(from: bytes.count - 700, through: bytes.count, by: 25) {
            let replay = try replay(Array(bytes[..<count]))
            expectNil(replay.difference)
            expect(replay.endReason?.contains("killed") ?? false)
            lengths.insert(replay.requestCount)
        }

        expectGreaterThan(lengths.count, 3)
        expectEqual(lengths.max(), 30)
    }

    @Test func limit_endsTheRecording_whichSaysSo() throws {
        let recorded = try RecordedWorld("", seed: 3, limit: 1 << 20)
        let text = String(repeating: "x", count: 1 << 18)
        for number in 0..<8 {
            recorded.send("PUT", "/v1/kv/\(number)", text)
        }

        expectLessThan(recorded.bytes.count, 3 << 19)
        let replay = try replay(recorded.bytes)
        expectEqual(replay.endReason, "size limit of 1 MiB reached")
        expectNil(replay.difference)
        expect(replay.requestCount, isIn: 3...5)

        let agent = recorded.world.cluster.agents[0]
        expect(agent.log.entries(from: 0).contains { $0.line.message == "Recording stopped" })
    }

    @Test func reset_restartsTheRecording() throws {
        let recorded = try RecordedWorld("", seed: 4)
        recorded.send("PUT", "/v1/kv/old", "x")
        recorded.send("POST", "/sim/v1/reset")
        recorded.send("PUT", "/v1/kv/new", "x")
        let replay = try replay(recorded.bytes)
        expectNil(replay.difference)
        expectEqual(replay.requestCount, 1)
        expectEqual(replay.world.cluster.digests, recorded.world.cluster.digests)
    }

    /// The recording contains the data that the agent resumed from. Its tokens are masked like all others.
    @Test func agentWithData_canBeRecorded() throws {
        let root = "8d1c2ed6-8a70-4d34-9c2c-1b6c2c1a7f01"
        let text = #"acl { enabled = true, default_policy = "deny", tokens { initial_management = "\#(root)" } }"#
        let before = try RecordedWorld(text, seed: 8)
        before.send("PUT", "/v1/kv/old", "x", token: root)
        let agent = before.world.cluster.agents[0]
        let recorded = RecordedWorld(WorldPlan(agents: [try AgentRecord(agent).plan()], seed: 9))
        recorded.world.advance(by: .seconds(10))
        expectEqual(recorded.send("GET", "/v1/kv/old?raw", token: root)?.body, Array("x".utf8))

        recorded.send("PUT", "/v1/kv/new", "x", token: root)
        expect(!String(decoding: recorded.bytes, as: UTF8.self).contains(root))

        let replay = try replay(recorded.bytes)
        let pairs = replay.world.cluster.agents[0].server?.store.kv.pairs
        expectNil(replay.difference)
        expect(pairs?["old"] != nil)
        expect(pairs?["new"] != nil)
    }

    @Test func reload_bringsTheFilesOfTheDataDirectory() throws {
        let recorded = try RecordedWorld("", seed: 10)
        recorded.send("PUT", "/v1/agent/service/register", #"{"Name": "web"}"#)
        let world = recorded.world.world
        let new = try AgentConfiguration.development(#"services { name = "api" }"#)
        world.reload(0, with: new, world.cluster.agents[0].disk)
        recorded.world.advance(by: .seconds(1))
        recorded.send("PUT", "/v1/kv/a", "x")
        let replay = try replay(recorded.bytes)
        expectNil(replay.difference)
        expectEqual(replay.world.cluster.digests, world.cluster.digests)
    }

    // MARK: Tokens

    @Test(arguments: [false, true])
    func foreignTokens_areReplaced_unlessTheyAreWanted(keeps: Bool) throws {
        let root = "8d1c2ed6-8a70-4d34-9c2c-1b6c2c1a7f01"
        let given = "b0b5a7a2-2b0e-4e43-8f4e-6f0b9e0a1c02"
        let configuration = """
            acl { enabled = true, default_policy = "deny", tokens { initial_management = "\(root)" } }
            """
        let recorded = try RecordedWorld(configuration, seed: 5, keepsTokens: keeps)
        let management = #""Policies":[{"Name":"global-management"}]"#
        let response = recorded.send("PUT", "/v1/acl/token", "{\(management)}", token: root)
        let drawn = try require(response.flatMap { JSONValue.reading($0.body)?["SecretID"]?.text })
        recorded.send("PUT", "/v1/acl/token", #"{"SecretID":"\#(given)",\#(management)}"#, token: drawn)

        for (number, token) in [root, drawn, given, "unknown-token"].enumerated() {
            let response = recorded.send("PUT", "/v1/kv/\(number)?token=\(token)", "x")
            expectEqual(response?.status, number < 3 ? .ok : .forbidden)
        }

        let text = String(decoding: recorded.bytes, as: UTF8.self)
        for token in [root, given, "unknown-token"] {
            expectEqual(text.contains(token), keeps)
        }

        expect(text.contains(drawn))
        let replay = try replay(recorded.bytes)
        expectNil(replay.difference)
        expect(
            (0..<3).allSatisfy {
                replay.world.cluster.agents[0].server?.store.kv.pairs[KVKey("\($0)")] != nil
            }
        )
    }

    @Test(arguments: [
        ("PUT", "/v1/kv/a?token=%zz", "x"),
        ("PUT", "/v1/session/create", #"{"Name":[],"Name":"twice","Token":"b0b5a7a2-2b0e-4e43-8f4e-6f0b9e0a1c02"}"#),
    ])
    func brokenRequestWithAToken_isRejectedInTheReplay_too(
        method: String,
        target: String,
        body: String
    ) throws {
        let recorded = try RecordedWorld("", seed: 11)
        let status = try require(recorded.send(method, target, body)).status
        expectAtLeast(status.code, 400, "\(status)")
        let replay = try replay(recorded.bytes)
        expectNil(replay.difference)
        expectEqual(replay.world.cluster.digests, recorded.world.cluster.digests)
    }

    @Test func keysAndWebhooks_areReplaced_andSoAreStoredTokens() throws {
        let keys = ["pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=", "c2Vjb25kLWtleS0xMjM0NQ=="]
        let handler = #"http_handler_config { path = "https://hooks.slack.com/services/T1/B2/SlackPart3" }"#
        let watch = #"watches = [{ type = "key", key = "a", handler_type = "http", \#(handler) }]"#
        var plan = WorldPlan(try .development(#"encrypt = "\#(keys[0])"  \#(watch)"#), seed: 1)
        plan.agents[0].registrations[.data][AgentTokens.fileName] = Array(#"{"agent":"stored-token"}"#.utf8)
        let recorded = RecordedWorld(plan)
        for (method, key) in [("POST", keys[1]), ("PUT", keys[1]), ("DELETE", keys[0])] {
            expectEqual(recorded.send(method, "/v1/operator/keyring", #"{"Key":"\#(key)"}"#)?.status, .ok)
        }

        let text = String(decoding: recorded.bytes, as: UTF8.self)
        expectEqual((keys + ["SlackPart3", "stored-token"]).filter { text.contains($0) }, [])
        expectNil(try replay(recorded.bytes).difference)
    }

    // MARK: Damage

    @Test func damagedFiles_areExplained() throws {
        let recorded = try RecordedWorld("", seed: 6)
        for seed in 0..<9 {
            recorded.runRandomActions(10, seed: UInt64(seed))
            _ = recorded.bytes
        }

        let bytes = recorded.bytes
        let newerFormat: [UInt8] = Array("fake-consul recording 999\n".utf8) + bytes[Recording.magic.count...]
        var corrupt = bytes
        corrupt[200] = 0
        let message: [([UInt8], String)] = [
            ([], "not a fake-consul recording"),
            (Array("#!/bin/sh".utf8), "not a fake-consul recording"),
            (Recording.magic, "before its first"),
            (newerFormat, "has format 999, but this release of fake-consul reads formats 14 to "),
            (corrupt, "corrupt"),
        ]

        for (bytes, word) in message {
            let error = #expect(throws: FakeConsulError.self) { try Recording(bytes) }
            expect(error?.reason.contains(word) ?? false, "\(String(describing: error))")
        }
    }
}
