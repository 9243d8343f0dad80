// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct AgentLogTests {
    private static let time = Instant(nanoseconds: 1_795_514_400_001_002_003)

    @Test func line_hasHclogsFormat() {
        let line = AgentLog.Line(
            "agent",
            "Synced service",
            ["service": "web", "error": "a b", "empty": ""]
        )

        let entry = AgentLog.Entry(time: Self.time, level: .info, line: line)
        expectEqual(
            entry.text,
            #"2026-11-24T10:00:00.001Z [INFO]  agent: Synced service: service=web error="a b" empty="""#
        )
        expectEqual(
            AgentLog.Entry(time: Self.time, level: .error, line: AgentLog.Line("x", "y")).text,
            "2026-11-24T10:00:00.001Z [ERROR] x: y"
        )
        expectEqual(
            String(decoding: entry.json, as: UTF8.self),
            #"{"@level":"info","@message":"Synced service","@module":"agent","#
                + #""@timestamp":"2026-11-24T10:00:00.001002Z","empty":"","error":"a b","service":"web"}"#
        )
    }

    @Test func values_keepTheirTypes_inJSON() {
        let values: AgentLog.Values = ["check": "7", "found": true, "index": 7, "time": Duration.milliseconds(500)]
        let entry = AgentLog.Entry(time: Self.time, level: .info, line: AgentLog.Line("x", "y", values))
        expect(entry.text, hasSuffix: "check=7 found=true index=7 time=500ms")
        expect(
            String(decoding: entry.json, as: UTF8.self),
            hasSuffix: #""check":"7","found":true,"index":7,"time":500000000}"#
        )
    }

    @Test func oldestEntries_areRemoved_beyond512() {
        var log = AgentLog()
        for number in 0..<600 {
            log.append(
                AgentLog.Entry(
                    time: Self.time,
                    level: .info,
                    line: AgentLog.Line("a", String(number))
                )
            )
        }

        expectEqual(log.count, 600)
        expectEqual(log.entries(from: 0).first?.line.message, "88")
        expectEqual(log.entries(from: 598).map(\.line.message), ["598", "599"])
        expect(log.entries(from: 600).isEmpty)
    }
}
