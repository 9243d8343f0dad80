// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// A cluster in one of the states of the endpoint matrix, and the target agent.
struct MatrixSetup {
    let lab: ClusterLab
    let agent: Int
    private let session: String
    private let leaderAddress: String

    /// ACL settings with a default token for every request.
    private static let acl = """
        "acl": {"enabled": true, "default_policy": "deny", "tokens": {
        "initial_management": "\(secret)", "default": "\(secret)", "agent": "\(secret)"}},
        """
    private static let secret = "e95b599e-166e-7d80-08ad-aee76e7ddf19"
    private let accessor: String
    /// The health queries that raced to fill their shared view when they were recorded. Each may be a hit or a miss.
    private let racingTargets: [String]

    init(_ place: EndpointMatrix.Place, in matrix: EndpointMatrix, withACLs: Bool = false) {
        let message = place.split(separator: "/").map(String.init)
        let state = message[0]
        let role = message[1]
        let telemetry = #""telemetry": {"prometheus_retention_time": "1h"}, "connect": {"enabled": false}"#
        lab = ClusterLab(seed: 7, json: (withACLs ? Self.acl : "") + telemetry)
        lab.settle()

        // New servers cannot show their metrics as JSON yet.
        lab.run(for: .seconds(20))
        let leader = lab.leader ?? 0
        accessor = lab.cluster.agents[leader].server?.store.acl.token(secret: Self.secret)?.accessorID ?? ""
        let follower = lab.servers.first { $0 != leader } ?? 0
        agent =
            switch role {
            case "client": lab.clients.lowerBound
            case "follower": follower
            default: leader
            }
        leaderAddress = lab.cluster.agents[leader].identity.serverAddress
        let hits = matrix.rows.filter { $0.cells[place]?.cache == "HIT" }.map(\.target)
        let view = "/v1/health/service/"
        let isViewNew = matrix.rows.contains {
            $0.target.hasPrefix(view) && $0.cells[place]?.cache == "MISS"
        }
        let racing = matrix.rows.map(\.target).filter { isViewNew && $0.hasPrefix(view) }
        racingTargets = racing
        let remembered = hits.filter { !racing.contains($0) }
        session = Self.prepare(lab, agent, remembered)

        switch state {
        case "leaderdead":
            lab.crash(leader)
            lab.run(for: .milliseconds(100))
            // The matrix leaves out the first call on each broken connection, which gets `stream closed`.
            for survivor in lab.agents where survivor != leader {
                _ = lab.request("PUT", "/v1/kv/first", at: survivor)
            }
        case "noquorum":
            for server in lab.servers where server != follower {
                lab.crash(server)
            }
            lab.run(for: .seconds(20))
        case "stepdown":
            for server in lab.servers where server != leader {
                lab.crash(server)
            }
            lab.run(for: .seconds(20))
        case "allservers":
            for server in lab.servers {
                lab.crash(server)
            }
            lab.run(for: .seconds(20))
            // Client agents without servers probe slowly. Real ones gave up after about 17 s, ours within 24 s.
            lab.wait(.seconds(10)) { lab.clients.allSatisfy { lab.cluster.agents[$0].servers.isEmpty } }
        default:
            break
        }
    }

    /// Creates what the matrix's requests refer to: a service with checks at the target agent, a key and a session.
    private static func prepare(_ lab: ClusterLab, _ agent: Int, _ remembered: [String]) -> String {
        let check = #""TTL":"10m","Status":"passing""#
        let checks = #"[{"CheckID":"ttl-N",\#(check)},{"CheckID":"chk-N",\#(check)}]"#
        let web = #"{"ID":"web-N","Name":"web","Port":80,"Checks":\#(checks)}"#
        _ = lab.request("PUT", "/v1/agent/service/register", web, at: agent)
        _ = lab.request("PUT", "/v1/agent/service/register", #"{"ID":"new-N","Name":"new"}"#, at: agent)
        _ = lab.request("PUT", "/v1/kv/seed", "seed", at: agent)

        for target in remembered {
            _ = lab.request("GET", target, at: agent)
        }

        let created = lab.request("PUT", "/v1/session/create", #"{"TTL":"1h"}"#, at: agent).text
        lab.run(for: .seconds(5))
        let parts = created.split(separator: "\"", omittingEmptySubsequences: false)
        return parts.count > 3 ? String(parts[3]) : ""
    }

    func ask(_ row: EndpointMatrix.Row, then: @escaping (TimedResponse) -> Void) {
        let start = lab.now
        lab.world.send(row.method, filled(row.target), body(of: row), at: agent) { [lab] response in
            then(TimedResponse(response, after: lab.now - start))
        }
    }

    private func filled(_ target: String) -> String {
        for (mark, value) in [("<sid>", session), ("<accessor>", accessor)] {
            guard let range = target.firstRange(of: mark) else { continue }
            return "\(target[..<range.lowerBound])\(value)\(target[range.upperBound...])"
        }
        return target
    }

    private func body(of row: EndpointMatrix.Row) -> String {
        switch row.target.prefix(while: { $0 != "?" }) {
        case "/v1/agent/service/register": #"{"ID":"more","Name":"more"}"#
        case "/v1/catalog/register": #"{"Node":"extra","Address":"10.0.0.9"}"#
        case "/v1/catalog/deregister": #"{"Node":"nobody"}"#
        case "/v1/config": #"{"Kind":"service-defaults","Name":"more"}"#
        case "/v1/query": #"{"Name":"web-N","Service":{"Service":"web"}}"#
        case "/v1/session/create": #"{"TTL":"1h"}"#
        case "/v1/acl/token": "{}"
        case "/v1/txn": #"[{"KV":{"Verb":"get","Key":"seed"}}]"#
        case "/v1/kv/put-N", "/v1/kv/lk-N": "value"
        default: ""
        }
    }

    // MARK: Comparing

    func problems(
        with response: TimedResponse?,
        to row: EndpointMatrix.Row,
        _ cell: EndpointMatrix.Cell,
        in matrix: EndpointMatrix
    ) -> [String] {
        guard let response, response.response != nil else { return ["no answer"] }

        if !cell.otherTexts.isEmpty,
            response.status == 500,
            isOne(of: cell.otherTexts, response.text, matrix)
        {
            return []
        }

        var problems: [String] = []
        func expect(_ holds: Bool, _ problem: String) {
            if !holds {
                problems.append(problem)
            }
        }

        expect(
            response.status == cell.status,
            "status \(response.status), not \(cell.status): \(response.text.prefix(120))"
        )

        guard problems.isEmpty else { return problems }

        if !cell.texts.isEmpty {
            expect(isOne(of: cell.texts, response.text, matrix), "text \(response.text)")
        }

        let hold = cell.hold ?? 0...0.05
        expect(hold.contains(response.seconds), "after \(response.seconds) s, not \(hold)")

        if let known = cell.knownLeader {
            expect(response.header("X-Consul-Knownleader") == known, "KL is not \(known)")
        }

        if let contact = cell.lastContact {
            let value = response.header("X-Consul-Lastcontact").flatMap { Int($0) }
            let isRight = contact == "zero" ? value == 0 : value.map { $0 > 0 || cell.knownLeader == "true" } ?? false
            expect(isRight, "last contact is \(value.map(String.init) ?? "missing"), not \(contact)")
        }

        if let cache = cell.cache, !racingTargets.contains(row.target) {
            expect(response.header("X-Cache") == cache, "X-Cache is not \(cache)")
        }

        switch cell.body {
        case "leader"?: expect(response.text == "\"\(leaderAddress)\"", "body \(response.text)")
        case let body?: expect(response.text == body, "body \(response.text)")
        case nil: break
        }

        return problems + headerProblems(response, row)
    }

    private func isOne(of names: [String], _ text: String, _ matrix: EndpointMatrix) -> Bool {
        // The hop that dials is either the target agent or the server that it called.
        let dialers = lab.agents.map { lab.cluster.agents[$0].identity }
        return dialers.contains { dialer in
            names.contains { matrix.message($0, own: dialer.address, leader: leaderAddress) == text }
        }
    }

    private func headerProblems(_ response: TimedResponse, _ row: EndpointMatrix.Row) -> [String] {
        let expected = row.headers[response.status] ?? []
        let all = [
            "X-Consul-Index", "X-Consul-Knownleader", "X-Consul-Lastcontact", "X-Consul-Query-Backend",
        ]
        guard response.status == 200 || response.status == 500 else { return [] }

        var problems = expected.filter { response.header($0) == nil }.map { "no \($0)" }
        problems += (all + ["X-Consul-Effective-Consistency"]).filter { name in
            !expected.contains(name) && response.header(name) != nil
        }.map { "\($0), which Consul does not send" }
        return problems
    }
}
