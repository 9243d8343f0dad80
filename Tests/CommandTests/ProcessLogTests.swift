// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

struct ProcessLogTests {
    private let folder = TemporaryDirectory()

    private func startupLog(_ settings: String = "", release: String = "1.22.0") throws -> [Substring] {
        let configuration = try AgentConfiguration.development(
            """
            log_file = "\(folder.path)/agent.log"
            simulation { servers = 3  consul_version = "\(release)" }
            \(settings)
            """
        )
        let host = Host(loop: try EventLoop(), plan: WorldPlan(configuration, seed: 1))
        defer { host.close() }
        let log = try ProcessLog(of: host, configuration)
        log.writesToOutput = false
        log.flush()

        let file = try require(Files.names(in: folder.path).first)
        return String(decoding: folder.content(file), as: UTF8.self).split(separator: "\n")
    }

    @Test(arguments: [("1.16.1", "agent-"), ("1.16.2", "agent.log"), ("1.22.0", "agent.log")])
    func fileName_dependsOnTheRelease(_ release: String, _ prefix: String) throws {
        _ = try startupLog(release: release)
        try expect(require(Files.names(in: folder.path).first), hasPrefix: prefix)
    }

    /// Each line causes a rotation, which fails while the folder is missing.
    @Test func file_isWrittenAgain_afterAFailure() throws {
        let logs = folder.path + "/logs"
        try Files.makeDirectories(logs, mode: 0o755)
        let configuration = try AgentConfiguration.development(#"log_file = "\#(logs)/a.log"  log_rotate_bytes = 1"#)
        let host = Host(loop: try EventLoop(), plan: WorldPlan(configuration, seed: 1))
        defer { host.close() }
        let log = try ProcessLog(of: host, configuration)
        log.writesToOutput = false
        try Files.rename(logs, to: logs + ".away")
        log.flush()

        try Files.rename(logs + ".away", to: logs)
        host.writeLog(.info, "after the failure", [:], at: 0)
        log.flush()
        expect(String(decoding: folder.content("logs/a.log"), as: UTF8.self), contains: "after the failure")
    }

    @Test func jsonLines_haveNumbersAndObjects() throws {
        let log = try startupLog("log_json = true").joined()
        for member in [#""tally":2,"term":2"#, #""leader":{}"#, #""peer":{"Suffrage":0,"ID":""#] {
            expect(log, contains: member)
        }
    }

    /// A new cluster simulates its first seconds in the past, so that it has a leader immediately.
    @Test func lines_areInOrder_andNoneIsOlderThanTheProcess() throws {
        let start = WallClock().now
        let lines = try startupLog()
        expect(lines.contains { $0.contains("agent: Consul agent running!") })

        // After the agent's name: `[s1] 2026-12-17T09:05:09.348Z`.
        let times = lines.map { $0.dropFirst(5).prefix(19) }
        expectEqual(times, times.sorted())
        try expectAtLeast(
            require(times.first),
            Timestamp.rfc3339(nanoseconds: start.nanoseconds).prefix(19)
        )
    }
}
