// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

extension FailureClient {
    /// Injects the failure, and checks that the client sees what its summary says, starting with the first request.
    func checkSummary() throws {
        switch failure.name {
        case "no-leader": try checkNoLeader()
        case "quorum-loss": try checkQuorumLoss()
        case "wrapped-error": try checkErrors(500, "rpc error making call: EOF")
        case "leadership-lost": try checkLeadershipLost()
        case "leader-unknown": try checkErrors(500, "Raft leader not found in server lookup mapping")
        case "not-ready": try checkNotReady()
        case "no-servers": try checkErrors(500, "No known Consul servers")
        case "gray-server": try checkGrayServer()
        case "stale-follower": try checkStaleFollower()
        case "gossip-flap": try checkGossipFlap()
        case "datacenter-cut": try checkDatacenterCut()
        case "clock-skew": try checkClockSkew()
        case "index-goes-back": try checkIndexGoesBack()
        case "starts-empty": try checkStartsEmpty()
        case "index-zero": try expectEqual(firstResponse().index(), 0)
        case "early-response": try checkEarlyResponse()
        case "watches-abandoned": try checkWatchesAbandoned()
        case "token-dies": try checkTokenDies()
        case "acl-not-found": try checkErrors(403, "ACL not found")
        case "acl-filter": try checkACLFilter()
        case "empty-list": try checkEmptyList()
        case "unknown-service": try checkUnknownService()
        case "agent-replaced": try checkAgentReplaced()
        case "checks-critical": try checkChecksCritical()
        case "session-gone": try checkSessionGone()
        case "agent-and-catalog-differ": try checkAgentAndCatalogDiffer()
        case "catalog-ghost": try checkCatalogGhost()
        case "duplicates": try checkDuplicates()
        case "maintenance": try checkMaintenance()
        case "txn-conflict": try checkTxnConflict()
        case "snapshot-fails": try checkSnapshotFails()
        case "too-many-connections": try checkErrors(429, "Your IP is issuing too many concurrent connections")
        case "rate-limit": try checkErrors(429, "rate limit exceeded", writeStatus: 503)
        case "rpc-limit": try checkErrors(429, "RPC rate limit exceeded")
        case "connection-refused": try checkConnectionRefused()
        case "connection-reset": try expectEqual(firstHangUp(), .reset)
        case "reset-in-body": try expectEqual(firstHangUp(), .resetWithin(afterBytes: 10))
        case "empty-reply": try expectEqual(firstHangUp(), .emptyReply)
        case "silence": try checkSilence()
        case "slow-responses": try checkSlowResponses()
        case "slow-body": try checkSlowBody()
        case "html-page": try checkHTMLPage()
        case "cut-json": try checkHalfBody(acceptsGzip: false)
        case "cut-gzip": try checkHalfBody(acceptsGzip: true)
        case "long-length": try expectEqual(firstResponse("/v1/kv/a?raw").header("Content-Length"), "67")
        case "short-length": try expectEqual(firstResponse("/v1/kv/a?raw").header("Content-Length"), "2")
        case "garbage": try checkGarbage()
        case "dns-fails": try checkDNS(.serverFailure)
        case "dns-nxdomain": try checkDNS(.nameError)
        case "dns-empty": try checkDNS(.noError)
        case "dns-cut": try checkDNS(.noError, isTruncated: true)
        case "dns-silence": try checkDNS(nil)
        default: Issue.record("\(failure.name) has no test of what a client sees; add one here")
        }
    }

    private func firstResponse(_ target: String = "/v1/kv/a") throws -> TimedResponse {
        try inject()
        return get(target)
    }

    private func firstHangUp() throws -> HangUp? {
        try inject()
        let id = submit("GET", "/v1/kv/a")
        world.advance(by: .seconds(1))
        return world.hangUps[id]
    }

    private func checkErrors(_ status: Int, _ message: String, writeStatus: Int? = nil) throws {
        try inject()
        for _ in 0..<2 {
            expectError(get("/v1/kv/a"), status, message)
            expectError(get("/v1/health/service/web"), status, message)
            expectError(put("/v1/kv/a"), writeStatus ?? status, message)
            world.advance(by: .seconds(60))
        }
    }

    // MARK: Leaders and servers

    private func checkNoLeader() throws {
        // The leader's messages about these writes are still in transit when the failure starts.
        expectEqual(put("/v1/kv/b").status, 200)
        _ = try world.submit("PUT", "/v1/kv/c", at: require(world.leader).name)
        try inject()

        for _ in 0..<6 {
            expectEqual(world.leader != nil, placement.hasOneServer)
            let start = world.now
            let held = [submit("GET", "/v1/kv/a"), submit("PUT", "/v1/kv/b"), submit("GET", "/v1/health/service/web")]
            expectEqual(get("/v1/status/leader").json, .string(""))
            expectEqual(get("/v1/agent/services").status, 200)

            let stale = get("/v1/kv/a?stale&raw")
            expectEqual(stale.text, "one")
            expectEqual(stale.header("X-Consul-KnownLeader"), "false")

            for id in held {
                let result = response(to: id, since: start)
                let prefix = placement == .clientAgent ? "rpc error making call: " : ""
                expectEqual(result.status, 500)
                expectEqual(result.text, prefix + "No cluster leader")
                expect(result.seconds, isIn: 7.0...21.0)
            }
        }
    }

    private func checkLeadershipLost() throws {
        try inject()
        for number in 0..<30 {
            expectError(put("/v1/kv/lost/\(number)"), 500, "leadership lost while committing log")
        }
        expect(get("/v1/kv/lost/?keys").json.elements.count, isIn: 1...29)
    }

    private func checkNotReady() throws {
        try expectError(firstResponse("/v1/kv/a?consistent"), 500, "Not ready to serve consistent reads")
        expectEqual(get("/v1/kv/a").status, 200)
    }

    private func checkGrayServer() throws {
        try inject()
        if placement.hasOneServer {
            return expect((0..<90).count { _ in get("/v1/kv/a").status == 500 }, isIn: 12...48)
        }

        let servers = world.cluster.serverAgents.filter { $0.identity.datacenter == agent.identity.datacenter }
        let errors = servers.map { server in
            (0..<5).count { _ in world.send("GET", "/v1/kv/a", at: server.name)?.status == 500 }
        }
        expectEqual(errors.sorted(), [0, 0, 5])
    }

    private func checkStaleFollower() throws {
        let followers = world.cluster.serverAgents.filter {
            !$0.isLeader && $0.identity.datacenter == agent.identity.datacenter
        }

        try inject()
        expectEqual(put("/v1/kv/a", "two").status, 200)
        expectEqual(get("/v1/kv/a?raw").text, "two")

        world.advance(by: .seconds(29))
        expectEqual(followers.map { world.value(of: "a", at: $0.name) }, ["one", "one"])

        world.advance(by: .seconds(2))
        expectEqual(followers.map { world.value(of: "a", at: $0.name) }, ["two", "two"])
    }

    private func checkQuorumLoss() throws {
        try inject()
        world.advance(by: .seconds(30))
        expect(world.leader == nil)

        end()
        world.advance(by: .seconds(60))
        expect(world.leader != nil)
    }

    private func checkGossipFlap() throws {
        func countChanges() -> Int {
            let states = (0..<60).map { _ in
                world.advance(by: .seconds(2))
                return get("/v1/health/state/critical?dc=dc1").text.contains("serfHealth")
            }
            return zip(states, states.dropFirst()).count { $0 != $1 }
        }

        try inject()
        expectAtLeast(countChanges(), 4)

        end()
        world.advance(by: .seconds(60))
        expectEqual(countChanges(), 0)
        expectEqual(get("/v1/health/state/critical?dc=dc1").json, .array([]))
    }

    private func checkDatacenterCut() throws {
        let target = "/v1/catalog/nodes?dc=" + (placement == .secondDatacenter ? "dc1" : "dc2")
        if placement.hasDatacenters {
            expectEqual(get(target).status, 200)
            let first = try firstResponse(target)
            expectEqual(first.status, 500)
            expectAtMost(first.seconds, 40)
            world.advance(by: .seconds(240))
        } else {
            try inject()
        }

        expectError(get(target), 500, "Remote DC has no server currently reachable")
        expectEqual(get("/v1/catalog/nodes?dc=" + agent.identity.datacenter).status, 200)
    }

    /// Consul normally invalidates a session after twice its TTL.
    private func checkClockSkew() throws {
        let older = try createSession(#"{"TTL":"10s"}"#)
        try inject()
        expectEqual(put("/v1/session/renew/" + older).status, 200)
        _ = try createSession(#"{"TTL":"10s"}"#)

        world.advance(by: .seconds(9))
        expectEqual(get("/v1/session/list").json.elements.count, 2)

        world.advance(by: .seconds(2))
        expectEqual(get("/v1/session/list").json, .array([]))
    }

    // MARK: Blocking queries, indexes and tokens

    private func checkIndexGoesBack() throws {
        // An external service, because agents rewrite their own in the first sync after a restore.
        func register(port: Int) {
            let body = #"{"Node":"external","Address":"192.0.2.9","Service":{"Service":"db","Port":\#(port)}}"#
            expectEqual(put("/v1/catalog/register", body).status, 200)
        }

        register(port: 80)
        let paths = ["/v1/kv/a", "/v1/catalog/service/db", "/v1/health/service/db"]
        let indexes = try paths.map(index)
        let waiting = try watch("/v1/kv/a")
        try expectLessThan(firstResponse().index(), indexes[0])
        try expectEqual(response(to: waiting).index(), indexes[0])
        expectEqual(get("/v1/kv/a?raw").text, "one")

        for (path, old) in zip(paths, indexes) {
            let next = get("\(path)?index=\(old)&wait=16s")
            try expectLessThan(next.index(), old)
            expectAtLeast(next.seconds, 16)
        }

        let queries = zip(paths, indexes).map { submit("GET", "\($0)?index=\($1)") }
        _ = put("/v1/kv/a", "two")
        register(port: 81)
        for (id, old) in zip(queries, indexes) {
            try expectGreaterThan(response(to: id).index(), old)
        }
    }

    private func checkStartsEmpty() throws {
        for number in 0..<60 {
            _ = put("/v1/kv/a", "\(number)")
        }

        let old = try index("/v1/kv/a")
        try expectNotEqual(firstResponse().status, 200)
        world.advance(by: .seconds(60))
        expectEqual(get("/v1/kv/a").status, 404)

        let query = submit("GET", "/v1/kv/a?index=\(old)&wait=16s")
        expectEqual(put("/v1/kv/a", "two").status, 200)
        let result = response(to: query)
        expectAtLeast(result.seconds, 15)
        try expectLessThan(result.index(), old)
    }

    private func checkEarlyResponse() throws {
        let old = try index("/v1/kv/a")
        let early = try firstResponse("/v1/kv/a?raw&index=\(old)")
        expect(early.seconds, isIn: 0.001...0.01)
        try expectEqual(early.index(), old)
        expectEqual(early.text, "one")
    }

    private func checkWatchesAbandoned() throws {
        let paths = ["/v1/kv/a", "/v1/catalog/services", "/v1/health/service/web"]
        let indexes = try paths.map(index)
        let queries = try paths.map(watch)
        try inject()

        for (id, old) in zip(queries, indexes) {
            let result = response(to: id)
            expectLessThan(result.seconds, 0.01)
            try expectEqual(result.index(), old)
        }
        expectEqual(world.world.journalReader.entries(.all).count { $0.wakeReason == .abandoned }, paths.count)
    }

    private func checkTokenDies() throws {
        for (path, status, text) in [("/v1/health/service/web", 200, "[]"), ("/v1/kv/a", 403, "ACL not found")] {
            let old = try index(path)
            let waiting = try watch(path)
            let start = world.now
            try inject()

            for id in [waiting, submit("GET", "\(path)?index=\(old)")] {
                let result = response(to: id, since: start)
                expectEqual(result.status, status)
                expect(result.text, hasPrefix: text)
                expectEqual(result.after, .seconds(1))
            }
            end()
        }
    }

    private func checkACLFilter() throws {
        let nodes = try firstResponse("/v1/catalog/nodes")
        expectEqual(nodes.json, .array([]))
        expectEqual(nodes.header("X-Consul-Results-Filtered-By-ACLs"), "true")
        expectEqual(get("/v1/catalog/services").json, .object([]))
        expectEqual(get("/v1/health/service/web").json, .array([]))
        expectEqual(get("/v1/kv/?keys").json, .array([]))
        expectEqual(get("/v1/kv/?recurse").status, 404)
        expectEqual(get("/v1/kv/a").status, 403)
        expectEqual(get("/v1/agent/self").status, 200)
    }

    private func checkEmptyList() throws {
        try expectEqual(firstResponse("/v1/health/service/web").json, .array([]))
        world.advance(by: .seconds(60))
        expectEqual(get("/v1/kv/a").status, 404)
    }

    // MARK: Services, checks, sessions and locks

    private func checkUnknownService() throws {
        try inject()
        expectError(put("/v1/agent/check/pass/service:web"), 404, "Unknown check ID")
        expectError(put("/v1/agent/service/deregister/web"), 404, "Unknown service ID")
        expectEqual(get("/v1/agent/services").json, .object([]))
    }

    private func checkAgentReplaced() throws {
        let agents = world.cluster.agents.filter { !$0.identity.isServer }
        for agent in agents {
            _ = world.submit("PUT", "/v1/agent/service/register", #"{"Name":"a","Check":{"TTL":"1h"}}"#, at: agent.name)
        }
        world.advance(by: .seconds(5))

        try inject()
        let replaced = try require(agents.first { world.cluster.links[$0.machine] == .dead })
        end()
        world.advance(by: .seconds(30))
        try expectEqual(world.json("GET", "/v1/agent/checks", at: replaced.name), .object([]))
        try expectEqual(world.json("GET", "/v1/catalog/service/a", at: replaced.name), .array([]))
    }

    private func checkChecksCritical() throws {
        try expectEqual(firstResponse("/v1/agent/checks").json["service:web"]?.text("Status"), "critical")
        awaitReplication()
        expectEqual(get("/v1/health/service/web?passing").json, .array([]))

        _ = put("/v1/agent/check/pass/service:web")
        expectEqual(get("/v1/health/service/web?passing").json.elements.count, 1)

        try inject()
        world.advance(by: .seconds(95))
        expectEqual(get("/v1/agent/services").json, .object([]))
    }

    private func checkSessionGone() throws {
        let session = try createSession()
        expectEqual(put("/v1/kv/lock?acquire=\(session)").json, .bool(true))
        let old = try index("/v1/kv/lock")

        try inject()
        expectError(put("/v1/kv/free?acquire=\(session)"), 500, "invalid session")
        expectError(put("/v1/session/renew/\(session)"), 404, "Session id")

        let lock = get("/v1/kv/lock")
        try expectNil(require(lock.json.elements.first)["Session"])
        try expectGreaterThan(lock.index(), old)

        let next = try createSession()
        world.advance(by: .seconds(14))
        expectEqual(put("/v1/kv/lock?acquire=\(next)").json, .bool(false))

        world.advance(by: .seconds(2))
        expectEqual(put("/v1/kv/lock?acquire=\(next)").json, .bool(true))
    }

    private func checkAgentAndCatalogDiffer() throws {
        try expectEqual(firstResponse("/v1/catalog/service/web").json, .array([]))
        expectEqual(get("/v1/health/service/web").json, .array([]))
        expect(get("/v1/agent/services").text, contains: "web")
    }

    private func checkCatalogGhost() throws {
        try inject()
        awaitReplication()
        expectEqual(get("/v1/catalog/service/ghost?dc=dc1").json.elements.count, 1)
        expectNil(get("/v1/agent/services").json["ghost"])

        world.advance(by: .seconds(120))
        expectEqual(get("/v1/catalog/service/ghost?dc=dc1").json, .array([]))
    }

    private func checkDuplicates() throws {
        try inject()
        awaitReplication()
        let instances = get("/v1/catalog/service/duplicate?dc=dc1").json.elements
        expectEqual(instances.map { $0.text("Node") }, ["duplicate-a", "duplicate-b"])
        expectEqual(instances.map { $0.text("ServiceID") }, ["duplicate-1", "duplicate-1"])

        end()
        awaitReplication()
        expectEqual(get("/v1/catalog/service/duplicate?dc=dc1").json, .array([]))
    }

    private func checkMaintenance() throws {
        try inject()
        awaitReplication()
        let node = agent.identity.isServer ? world.cluster.agents[0] : agent
        let checks = get("/v1/health/state/critical?dc=dc1").json.elements
        expectEqual(checks.map { $0.text("CheckID") }, ["_node_maintenance"])
        expectEqual(checks.map { $0.text("Node") }, [node.identity.nodeName])

        end()
        awaitReplication()
        expectEqual(get("/v1/health/state/critical?dc=dc1").json, .array([]))
    }

    private func checkTxnConflict() throws {
        try inject()
        let result = put("/v1/txn", #"[{"KV":{"Verb":"delete","Key":"a"}}]"#)
        expectEqual(result.status, 409)
        expectEqual(result.json["Errors"]?.elements.count, 1)
        expectEqual(get("/v1/kv/a").status, 200)
    }

    private func checkSnapshotFails() throws {
        try expectError(firstResponse("/v1/snapshot"), 500, "Raft error when taking snapshot")
        expectError(put("/v1/snapshot"), 500, "Raft error when restoring snapshot")
    }

    // MARK: Connections, responses and DNS

    private func checkConnectionRefused() throws {
        let waiting = try watch("/v1/kv/a")
        try expectEqual(firstHangUp(), .reset)
        expectEqual(world.hangUps[waiting], .reset)
        expectEqual(world.closedListeners[agent.number], true)
    }

    private func checkSilence() throws {
        try inject()
        let id = submit("GET", "/v1/kv/a")
        world.advance(by: .seconds(900))
        expect(world.isWaiting(id))
    }

    private func checkSlowResponses() throws {
        try inject()
        let start = world.now
        for _ in 0..<25 {
            expectEqual(get("/v1/kv/a?raw").text, "one")
        }
        expect((world.now - start) / 25, isIn: Duration.seconds(2)...(.seconds(4)))
    }

    private func checkSlowBody() throws {
        _ = put("/v1/kv/a", String(repeating: "x", count: 30))
        try inject()
        let id = submit("GET", "/v1/kv/a?raw")
        expect(response(to: id).seconds, isIn: 2.0...2.1)
        expectEqual(world.chunks[id]?.map(\.count).filter { $0 > 0 }, [10, 10, 10])
    }

    private func checkHTMLPage() throws {
        let page = try firstResponse()
        expectEqual(page.status, 502)
        expectEqual(page.header("Content-Type"), "text/html")
        expect(page.text, contains: "<html>")
    }

    private func checkHalfBody(acceptsGzip: Bool) throws {
        let body = try require(get("/v1/kv/a").response).body
        let whole = acceptsGzip ? Gzip.store(body) : body
        try inject()
        let cut = response(to: submit("GET", "/v1/kv/a", acceptsGzip: acceptsGzip))
        expectEqual(cut.header("Content-Encoding"), acceptsGzip ? "gzip" : nil)
        expectEqual(cut.response?.body, Array(whole.prefix(whole.count / 2)))
    }

    private func checkGarbage() throws {
        guard case .garbage(let bytes)? = try firstHangUp() else {
            Issue.record("the client received no garbage")
            return
        }
        expectEqual(bytes.count, 64)
        expect(!bytes.starts(with: "HTTP".utf8))
    }

    /// - Parameter code: nil if there must be no response.
    private func checkDNS(_ code: DNSResponseCode?, isTruncated: Bool = false) throws {
        try inject()
        let message = lookUpService()
        expectEqual(message?.responseCode, code?.rawValue)
        if let message {
            expectEqual(message.answers, [])
            expectEqual(message.flags.contains(.truncated), isTruncated)
        }

        end()
        expectEqual(lookUpService()?.answers.count, 1)
    }
}
