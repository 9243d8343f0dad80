// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

extension TestWorld {
    /// Sends a request to the control API, which must succeed.
    @discardableResult
    func control(_ method: String, _ path: String, _ body: String = "") throws -> JSONValue {
        try json(method, "/sim/v1" + path, body, at: cluster.agents[0].name)
    }

    /// Sends a request to the control API, and returns its status and its text, such as `404 no session has ...`.
    func controlError(_ method: String, _ path: String, _ body: String = "") -> String {
        send(method, "/sim/v1" + path, body, at: cluster.agents[0].name).map { "\($0.status) \($0.text)" } ?? ""
    }
}

struct SimDataEndpointTests {
    /// Returns the instances of `web` that the leader has, such as `web-1 on c1: passing`.
    private func instances(in world: TestWorld, datacenter: String = "dc1") -> [String] {
        (world.cluster.newestStore(of: datacenter)?.health(ofService: "web") ?? []).map { instance in
            let failing = instance.checks.map(\.value.status).filter { $0 != .passing }
            return "\(instance.service.id) on \(instance.node.value.name): \(failing.first?.name ?? "passing")"
        }
    }

    @Test func instance_isRegisteredChangedAndRemoved_atAnyAgentOfAnyDatacenter() throws {
        let world = try TestWorld.withACLs("dc1=1+1,dc2=1+2")
        let node = world["c2.dc2"].identity.nodeName
        let first = try world.control("POST", "/services", #"{"name":"web","port":80,"agent":"c2","datacenter":"dc2"}"#)
        expectEqual(first.text("agent"), "c2.dc2")
        expectEqual(instances(in: world, datacenter: "dc2"), ["web-80 on \(node): passing"])

        try world.control("POST", "/services", #"{"name":"web","id":"web-80","status":"warning","datacenter":"dc2"}"#)
        expectEqual(instances(in: world, datacenter: "dc2"), ["web-80 on \(node): warning"])
        expectEqual(instances(in: world), [])

        try world.control("DELETE", "/services/web-80")
        expectEqual(instances(in: world, datacenter: "dc2"), [])
        expectEqual(try world.control("GET", "/journal").elements.count, 0)
    }

    @Test(arguments: [
        "TTL", "HTTP", "no check", "maintenance", "configured", "catalog", "catalog with check", "simulated",
    ])
    func anyInstance_keepsItsHealth_andStaysRemoved(kind: String) throws {
        let settings = [
            "simulated": #"{"simulation":{"instance_counts":"web=1"}}"#,
            "configured": #"{"services":[{"name":"web","id":"web-1","check":{"ttl":"10s"}}]}"#,
        ]
        let world =
            try kind == "configured"
            ? TestWorld(json: settings[kind] ?? "") : TestWorld(servers: 1, clients: 1, json: settings[kind] ?? "{}")
        let agent = world.cluster.agents[world.cluster.defaultAgent].name
        let checks = [
            "TTL": #"{"TTL":"10s"}"#, "HTTP": #"{"HTTP":"http://192.0.2.1/","Interval":"5s"}"#, "no check": "null",
            "maintenance": "null",
        ]
        if let check = checks[kind] {
            try world.json(
                "PUT",
                "/v1/agent/service/register",
                #"{"Name":"web","ID":"web-1","Check":\#(check)}"#,
                at: agent
            )
        } else if kind.hasPrefix("catalog") {
            let check =
                kind == "catalog" ? "null" : #"{"Name":"up","ServiceID":"web-1","Definition":{"Interval":"5s"}}"#
            let node = #""Node":"far","Address":"192.0.2.1","Service":{"Service":"web","ID":"web-1"}"#
            try world.json("PUT", "/v1/catalog/register", #"{\#(node),"Check":\#(check)}"#, at: agent)
        }
        if kind == "maintenance" {
            try world.json("PUT", "/v1/agent/service/maintenance/web-1?enable=true", at: agent)
        }

        for status in ["critical", "warning", "passing"] {
            let node = try world.control("PUT", "/health/web-1", #"{"status":"\#(status)"}"#).text("node")
            expectEqual(instances(in: world), ["web-1 on \(node): \(status)"])

            _ = world.send("PUT", "/v1/agent/check/pass/service:web-1", at: agent)
            world.advance(by: .seconds(150))
            expectEqual(instances(in: world), ["web-1 on \(node): \(status)"])
        }

        try world.control("DELETE", "/services/web-1")
        expectEqual(instances(in: world), [])
        world.advance(by: .seconds(150))
        expectEqual(instances(in: world), [])
    }

    @Test func checks_decideAgain_afterAuto() throws {
        let world = try TestWorld(servers: 1, clients: 1)
        try world.json("PUT", "/v1/agent/service/register", #"{"Name":"web","Check":{"TTL":"10s"}}"#, at: "c1")
        try world.control("PUT", "/health/web", #"{"status":"passing"}"#)
        world.advance(by: .seconds(30))

        try world.control("PUT", "/health/web", #"{"status":"auto"}"#)
        world.advance(by: .seconds(11))
        expectEqual(instances(in: world), ["web on c1: critical"])
    }

    @Test(arguments: [false, true])
    func health_ofAnInstanceWithoutChecks_endsWithARegistrationOrARestart(restarts: Bool) throws {
        let world = try TestWorld(servers: 1, clients: 1)
        try world.json("PUT", "/v1/agent/service/register", #"{"Name":"web"}"#, at: "c1")
        try world.control("PUT", "/health/web", #"{"status":"critical"}"#)
        if restarts {
            try world.inject(.restart("c1"))
        } else {
            try world.json("PUT", "/v1/agent/service/register", #"{"Name":"web"}"#, at: "c1")
        }

        world.advance(by: .seconds(30))
        expectEqual(instances(in: world), ["web on c1: passing"])
    }

    @Test func auto_makesATestsOwnInstancePassAgain() throws {
        let world = try TestWorld(servers: 1, clients: 1)
        try world.control("POST", "/services", #"{"name":"web"}"#)
        try world.control("PUT", "/health/web", #"{"status":"critical"}"#)
        try world.control("PUT", "/health/web", #"{"status":"auto"}"#)
        expectEqual(instances(in: world), ["web on c1: passing"])
    }

    @Test func keyOrID_thatConsulWouldRedirect_isRejected_beforeAnyChange() throws {
        let world = try TestWorld(servers: 1, clients: 1)
        expect(world.controlError("POST", "/services", #"{"name":"web","id":"http://a"}"#), contains: "can't address")
        expect(world.controlError("PUT", "/leader/v1/kv/a//b", "1"), contains: "can't address")
        expectEqual(instances(in: world), [])
    }

    @Test func mistakes_getTheirReasons() throws {
        let world = try TestWorld(servers: 1, clients: 2)
        for agent in ["c1", "c2"] {
            try world.control("POST", "/services", #"{"name":"web","id":"web-1","agent":"\#(agent)"}"#)
        }

        expect(world.controlError("DELETE", "/services/web-1"), hasPrefix: "400 several nodes have the instance")
        expect(world.controlError("DELETE", "/services/web"), contains: "the instances of that service are web-1")
        expect(world.controlError("PUT", "/health/web-1", #"{"status":"ok"}"#), hasPrefix: "400 status: must be")
        expect(world.controlError("POST", "/services", #"{"name":"a","datacenter":"x"}"#), contains: "has dc1")
        expect(world.controlError("POST", "/services", #"{"name":"a","meta":{"a b":""}}"#), hasPrefix: "400 Invalid")

        try world.json("PUT", "/v1/agent/maintenance?enable=true", at: "c1")
        expect(
            world.controlError("PUT", "/health/web-1", #"{"status":"passing","node":"c1"}"#),
            hasPrefix: "409 web-1 can't"
        )
        try world.inject(.crash("c2"))
        expect(world.controlError("DELETE", "/services/web-1?agent=c2"), hasPrefix: "409 the agent c2 is not running")
    }

    @Test func lock_isHeld_untilItsSessionEnds() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let own = try world.json("PUT", "/v1/session/create", #"{"TTL":"1h"}"#, at: "c1").text("ID")
        let rival = try world.control("POST", "/locks", #"{"key":"a b/leader","value":"rival"}"#).text("id")
        try world.inject(.crash(.leader))
        world.advance(by: .seconds(120))

        let acquire = "/v1/kv/a%20b/leader?acquire=" + own
        expectEqual(try world.json("PUT", acquire, at: "c1"), .bool(false))
        expect(
            world.controlError("POST", "/locks", #"{"key":"a b/leader"}"#),
            contains: "the session \(rival) holds it"
        )
        let sessions = try world.control("GET", "/sessions").elements
        expectEqual(sessions.map { $0.text("id") }, [own, rival])
        expectEqual(sessions.map { $0.list("keys").map(\.text) }, [[], ["a b/leader"]])

        try world.control("DELETE", "/sessions/" + rival)
        expectEqual(try world.json("PUT", acquire, at: "c1"), .bool(true))
        expect(world.controlError("DELETE", "/sessions/" + rival), hasPrefix: "404")
    }

    @Test func requestToTheLeader_waitsForAnElection_butOnlyIfOneCanSucceed() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        try world.inject(.crash(.leader))
        expectEqual(try world.control("PUT", "/leader/v1/kv/a", "1"), .bool(true))

        try world.inject(.crash(.leader))
        let start = world.now
        expect(world.controlError("PUT", "/leader/v1/kv/a", "2"), hasPrefix: "409 dc1 has no leader, and can't elect")
        expectEqual(world.now, start)
    }

    @Test func lockstep_givesATicket_forACallThatNeedsTime() throws {
        let driver = try LockstepDriver()
        let lock: JSONMembers = ["key": "leader"]
        let first = try driver.call("control", ["method": "POST", "target": "/sim/v1/locks", "body": lock])
        expectEqual(first.text("status"), "202")

        try driver.step(by: .seconds(1))
        let ticket = try require(JSONValue.reading(Array(first.text("body").utf8))).text("ticket")
        let second = try driver.call("control", ["method": "GET", "target": "/sim/v1/tickets/" + ticket])
        expect(second.text("body"), contains: #""name": "rival""#)
    }
}
