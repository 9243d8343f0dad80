// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct LockstepRunTests {
    @Test func step_stopsAtItsDeadline_whileARequestWaits() throws {
        let driver = try LockstepDriver()
        try driver.inject(#"{"kind": "pause", "selector": "leader"}"#)
        try driver.request("PUT /v1/kv/k", on: driver.connect())

        let start = driver.now
        expectEqual(try driver.read(within: .seconds(1)), "")
        expectEqual(driver.now - start, .seconds(1))
    }

    @Test func responses_areInOrderAndHaveAFixedDate_whenRequestsArePipelined() throws {
        let driver = try LockstepDriver()
        let socket = try driver.connect()
        try driver.request("PUT /v1/kv/k", "blue", on: socket)
        try driver.request("GET /v1/kv/k?raw", on: socket)
        try driver.write("nonsense\r\n\r\n", to: socket)

        expect(try driver.read(), contains: "Date: Mon, 05 Jan 2026 09:00:00 GMT")
        expect(try driver.read(), contains: "blue")
        expect(try driver.read(), contains: "400 Bad Request")
        expectEqual(try driver.read(), "eof")
    }

    @Test func crash_resetsAndRefusesConnections_andRefusalsTakeTime() throws {
        let driver = try LockstepDriver()
        _ = try driver.connect()
        try driver.inject(#"{"kind": "crash", "selector": "c1", "for": "5s"}"#)
        expectEqual(try driver.read(), "reset")

        let start = driver.now
        try driver.open("connect")
        expectEqual(try driver.next().orderedJSON, #"{"event":"refused","socket":2,"outside":false,"timed_out":false}"#)
        expectAtLeast(driver.now - start, .microseconds(100))

        try driver.open("connect", port: 6379)
        expectEqual(try driver.next()["outside"], .bool(true))

        try driver.step(by: .seconds(10))
        expect(try driver.fetch("GET /v1/agent/services"), contains: "200 OK")
    }

    @Test func connection_gets429_whenTheClientHasTooMany() throws {
        let driver = try LockstepDriver("limits { http_max_conns_per_client = 1 }")
        _ = try (driver.connect(), driver.connect())
        expect(try driver.read(), contains: "429 Too Many Requests")
    }

    @Test func killedProcess_sendsNothingMore() throws {
        let driver = try LockstepDriver()
        try driver.call("process", ["name": "worker", "agent": "c2"])
        expectEqual(try driver.next().text("state"), "running")

        let socket = try driver.connect(process: "worker")
        try driver.inject(#"{"kind": "crash", "selector": "worker"}"#)
        try driver.request("PUT /v1/kv/k", on: socket)
        expectEqual(try driver.next().text("state"), "dead")
        expectEqual(try driver.read(), "")
        expect(try driver.fetch("GET /v1/kv/k"), contains: "404")
    }

    @Test(arguments: [
        ("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nup", "200 OK Output: up"),
        ("HTTP/1.1 200", "Client.Timeout exceeded"),
    ])
    func httpCheck_reachesAListener(_ response: String, _ output: String) throws {
        let driver = try LockstepDriver()
        try driver.open("listen", "0.0.0.0", port: 8000)
        let check = #"{"Name": "up", "HTTP": "http://localhost:8000/health", "Interval": "30s"}"#
        try driver.fetch("PUT /v1/agent/check/register", check)

        expectEqual(try driver.next().text("connection"), "-1")
        expect(try driver.read(), contains: "GET /health HTTP/1.1")
        try driver.write(response, to: -1)
        expectEqual(try driver.read(), "eof")
        expect(try driver.fetch("GET /v1/agent/checks"), contains: output)
    }

    @Test func committed_isFollowedByAnEvent_whenTheDataChanges() throws {
        let driver = try LockstepDriver()
        try driver.request("PUT /v1/kv/k", "v", on: driver.connect())
        expectEqual(try driver.call("committed", ["prefix": ""]).list("keys"), [])
        expectEqual(try driver.read(), "changed")
        expectEqual(try driver.call("committed", ["prefix": ""]).list("keys").map { $0.text("key") }, ["k"])
    }

    @Test func committed_hasTagsAndChecks_withDetails() throws {
        let driver = try LockstepDriver()
        try driver.fetch("PUT /v1/agent/service/register", #"{"Name": "web", "Tags": ["v2"], "Check": {"TTL": "9s"}}"#)
        let response = try driver.call("committed", ["service": "web", "details": true])
        let instance = try require(response.list("instances").first)

        expectEqual(instance.list("tags"), [.string("v2")])
        expectEqual(instance.list("checks").map { $0.text("status") }, ["passing", "critical"])
    }

    @Test func machines_havePrivateAddresses_onRequest() throws {
        let driver = try LockstepDriver(seeds: [])
        try driver.begin(["seeds": [1], "private_addresses": true])

        expectEqual(driver.host("s1"), "10.127.0.1")
        expectEqual(driver.host("c2"), "10.127.0.5")
    }

    @Test func trace_dependsOnlyOnTheSeedAndTheBytes() throws {
        let driver = try LockstepDriver(seeds: [1, 2, 1, 1])
        let traces = try ["a", "a", "b", "a"].map { query in
            try driver.fetch("GET /v1/kv/k?" + query)
            return try driver.call("end").text("trace")
        }
        expectEqual(traces[3], traces[0])
        expectEqual(Set(traces).count, 3)
    }

    @Test func invalidOperations_getAnError_andChangeNothing() throws {
        let connect = #"{"action": "connect", "socket": 1, "host": "c1", "port": 8500}"#
        let step = { (action: String) in #"{"op": "step", "until": 1000000000, "actions": [\#(connect), \#(action)]}"# }
        let errors = [
            ("{", "invalid JSON"),
            (String(repeating: " ", count: 1_001), "longer than 1000 bytes"),
            (#"{"op": "step"}"#, "until: is required"),
            (#"{"op": "step", "until": -1}"#, "until: must be"),
            (#"{"op": "step", "until": 1, "action": []}"#, "unknown field"),
            (step(connect), "actions[1].socket: 1 is already open"),
            (step(#"{"action": "close", "socket": 7}"#), "7 is not open"),
            (step(#"{"action": "send", "socket": 1, "data": ""}"#), "1 is not connected"),
            (step(#"{"action": "send", "socket": 1, "data": "?"}"#), "must be Base64"),
            (step(#"{"action": "listen", "socket": -1, "host": "", "port": 1}"#), "must be positive"),
            (step(#"{"action": "listen", "socket": 2, "host": "", "port": 1, "process": "p"}"#), "unknown process"),
            (step(#"{"action": "keep_alive", "socket": 1, "keep_alive": {"idle": 0}}"#), "idle: must be"),
            (#"{"op": "control", "method": "POST", "target": "/sim/v1/clock/advance"}"#, "target: must be"),
            (#"{"op": "random_faults", "fault": {"kind": "crash", "selector": "c1"}}"#, "must be random_faults"),
            (#"{"op": "process", "name": "p", "agent": "c9"}"#, "unknown agent"),
            (#"{"op": "begin", "version": 1}"#, "only version 2"),
            (#"{"op": "end", "gaps": ["a"], "failure": {}}"#, "failure.message: is required"),
        ]

        let results = try [[], errors].map { errors in
            let driver = try LockstepDriver()
            driver.server.maxLineLength = 1_000
            for (line, error) in errors {
                expect(try driver.send(line).text("error"), contains: error)
            }

            try driver.fetch("PUT /v1/kv/k")
            return try driver.call("end")
        }
        expectEqual(results[1], results[0])
    }

    @Test func input_isSplitIntoLines() throws {
        let server = try LockstepDriver().server
        expectEqual(server.receive(Array(#"{"op": "#.utf8)), [])

        let responses = server.receive(Array("\"end\"}\n{\"op\": \"end\"}\n{".utf8))
        expectEqual(
            responses.map { JSONValue.reading($0)?.text("error") },
            ["", "no test is running: send begin first, or next to get a run"]
        )
    }
}
