// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Rules as JSON: what is read, what is rejected, and that what is written is read again.
struct WireRuleTests {
    private func rule(_ json: String) throws -> WireRule {
        try WireRule(json: Array(json.utf8))
    }

    private func errorMessage(_ json: String) -> String {
        do {
            let rule = try rule(json)
            return "taken: \(rule)"
        } catch {
            return "\(error)"
        }
    }

    @Test func wholeRule_isRead() throws {
        let read = try rule(
            #"""
            {"name": "slow", "match": {"method": "GET", "path": "/v1/kv/*", "query": {"index": true, "dc": "dc1", "stale": false},
              "agent": "node1", "client": "127.0.0.1", "token": "root"},
             "actions": [{"delay": {"mean": "1s", "deviation": "200ms"}}, "empty_list"],
             "probability": 0.25, "after": 2, "count": 3, "executes_request": true,
             "includes_in_flight": true}
            """#
        )

        let match = RequestMatch(
            method: "GET",
            path: "/v1/kv/*",
            query: [.present("index"), .equal("dc", "dc1"), .absent("stale")],
            agent: "node1",
            client: "127.0.0.1",
            token: "root"
        )
        expectEqual(
            read,
            WireRule(
                name: "slow",
                match,
                .delay(.normal(mean: .seconds(1), deviation: .milliseconds(200))),
                .emptyList,
                probability: Ratio("0.25")!,
                after: 2,
                count: 3,
                executesRequest: true,
                includesInFlight: true
            )
        )
    }

    static let actions: [WireAction] = [
        .delay(.seconds(2)),
        .delay(.uniform(.seconds(1)..<(.seconds(2)))),
        .delay(.normal(mean: .seconds(1), deviation: .milliseconds(5))),
        .drip(bytes: 3, every: .milliseconds(10)),
        .respond(status: 500, body: "No cluster leader", headers: [WireHeader("X-A", "b")]),
        .htmlPage(),
        .aclNotFound,
        .rateLimit(perSecond: 5, .leader),
        .respondEarly(),
        .invalidateToken(after: .seconds(1), .emptyList),
        .staleResponse,
        .aclFilter,
        .emptyList,
        .indexZero,
        .indexBack(by: 7),
        .dropHeaders(["X-Consul-Index"]),
        .setHeaders([WireHeader("X-Consul-Lastcontact", "99")]),
        .truncateBody(),
        .truncateBody(afterBytes: 4),
        .cutGzip,
        .wrongLength(by: -3),
        .reset(),
        .reset(afterBytes: 10),
        .emptyReply,
        .garbage(),
        .hold(),
        .hold(atMost: .seconds(2)),
        .hang,
        .refuse,
    ]

    @Test(arguments: actions)
    func action_roundTrips(_ action: WireAction) throws {
        let written = WireRule(name: "r", .all, action)
        var json = JSONWriter()
        written.write(to: &json)
        try expectEqual(WireRule(json: json.bytes), written)
    }

    @Test func everyAction_isListed() {
        expectEqual(Set(Self.actions.map(\.name)), Set(WireAction.names))
    }

    @Test(arguments: [Ratio(1, in: 3), Ratio("0.125")!, .never])
    func probability_roundTrips(_ ratio: Ratio) throws {
        var json = JSONWriter()
        WireRule(name: "r", .all, .hang, probability: ratio).write(to: &json)
        let read = try WireRule(json: json.bytes).probability
        expectEqual(read.numerator * ratio.denominator, ratio.numerator * read.denominator)
    }

    @Test(arguments: [
        ("", "invalid JSON: unexpected end of JSON input"),
        ("[]", "body: must be an object, not a list"),
        ("{}", "actions: must have at least one action"),
        (
            #"{"action": "explode"}"#,
            #"action: unknown action "explode"; valid actions are "# + WireAction.names.joined(separator: ", ")
        ),
        (#"{"action": "hang", "actions": ["reset"]}"#, "actions: cannot be combined with action"),
        (
            #"{"action": "hang", "colour": 1}"#,
            "colour: unknown field; valid fields are name, match, action, actions, probability, after, count, executes_request, includes_in_flight"
        ),
        (#"{"action": "hang", "count": 1, "count": 2}"#, "count: is specified more than once"),
        (#"{"action": "hang", "count": 0}"#, "count: must be an integer from 1 to 1000000000, not 0"),
        (#"{"action": "hang", "count": 1.5}"#, "count: must be an integer from 1 to 1000000000, not 1.5"),
        (
            #"{"action": "hang", "after": 99999999999999999999}"#,
            "after: must be an integer from 0 to 1000000000, not 99999999999999999999"
        ),
        (
            #"{"action": "hang", "probability": 1.5}"#,
            #"probability: must be from 0 to 1, as a number or as a string such as "1/50", not 1.5"#
        ),
        (#"{"action": "hang", "match": {"path": 7}}"#, "match.path: must be a string or an object, not 7"),
        (
            #"{"action": "hang", "match": {"query": {"index": 7}}}"#,
            "match.query.index: must be true, false or a string, not 7"
        ),
        (#"{"action": {"delay": {}}}"#, "action.delay: pass either fixed, or from and to, or mean and deviation"),
        (#"{"action": {"delay": {"from": "2s", "to": "1s"}}}"#, "action.delay.to: must not be less than from"),
        (
            #"{"actions": [{"respond": {"status": 99}}]}"#,
            "actions[0].respond.status: must be an integer from 200 to 599, not 99"
        ),
        (
            #"{"actions": [{"set_headers": {"headers": {"a b": "c"}}}]}"#,
            #"actions[0].set_headers: "a b" is not a valid header name"#
        ),
        (
            #"{"actions": [{"respond": {"status": 200, "headers": {"A": "b\r\nC: d"}}}]}"#,
            "actions[0].respond: the value of A is not a valid header value"
        ),
        (
            #"{"actions": [{"invalidate_token": {"as": "ghost"}}]}"#,
            #"actions[0].invalidate_token.as: must be one of forbidden, empty_list, not "ghost""#
        ),
        (#"{"actions": ["reset", "empty_reply"]}"#, "actions[1].empty_reply: conflicts with an earlier action"),
        (#"{"actions": ["hang", "empty_list"]}"#, "actions: hang and refuse cannot be combined with other actions"),
        (
            #"{"action": "refuse", "match": {"method": "GET"}}"#,
            "actions[0].refuse: only works with match.agent: a refused connection sends no request"
        ),
        (
            #"{"action": "hang", "match": {"method": "DNS"}}"#,
            #"match: unknown method "DNS"; valid methods are GET, PUT, POST, DELETE, HEAD, PATCH, OPTIONS, "#
                + "CONNECT, TRACE"
        ),
        (
            #"{"action": "hang", "match": {"method": "PSOT"}}"#,
            #"match: unknown method "PSOT"; did you mean POST?"#
        ),
        (
            #"{"action": "hang", "match": {"path": ["/v1/kv/a", "v1/kv/*"]}}"#,
            #"match: the path "v1/kv/*" must start with /"#
        ),
        (
            #"{"action": "hang", "match": {"client": "c1"}}"#,
            #"match: the client "c1" must be an IP address, with or without a port"#
        ),
    ])
    func wrongRule_isRejectedByTheNameOfItsField(_ json: String, _ reason: String) {
        expectEqual(errorMessage(json), reason)
    }
}
