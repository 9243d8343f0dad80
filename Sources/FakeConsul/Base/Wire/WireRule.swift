// SPDX-License-Identifier: MIT

/// A rule that delays, changes or breaks the requests of clients.
///
/// Rules are tried in the order in which they were added. All matching rules apply, until one replaces the response or
/// breaks the connection.
///
/// ```swift
/// try await consul.inject(.wire(.get("/v1/kv/*"), .delay(.seconds(2)), count: 3))
/// ```
public struct WireRule: Hashable, Sendable {
    package var name: String
    package var match: RequestMatch
    package var actions: [WireAction]
    package var probability: Ratio
    package var after: Int
    package var count: Int?
    package var executesRequest: Bool
    package var includesInFlight: Bool
    /// True if its delay stands for a slow link. Like other latency, that doesn't wait for a test to advance the clock.
    var isLatency = false

    /// Creates a rule. `Fault.wire` describes the parameters.
    package init(
        name: String = "",
        _ match: RequestMatch = .all,
        _ actions: WireAction...,
        probability: Ratio = .always,
        after: Int = 0,
        count: Int? = nil,
        executesRequest: Bool = false,
        includesInFlight: Bool = false
    ) {
        self.name = name
        self.match = match
        self.actions = actions
        self.probability = probability
        self.after = after
        self.count = count
        self.executesRequest = executesRequest
        self.includesInFlight = includesInFlight
    }

    /// True if the rule can be evaluated without a request, because it matches at most on the agent.
    var matchesOnlyByAgent: Bool {
        var others = match
        others.agent = nil
        return others == .all && probability == .always && after == 0 && count == nil
    }
}

extension Field<WireRule> {
    static func wireRule(_ name: String, _ summary: String) -> Self {
        Self(name, .named("WireRule"), summary, else: nil, write: { $0.write(to: &$1) }) {
            try $0.object(name).map(WireRule.init)
        }
    }
}

extension WireRule {
    private static let maxRequests = 1_000_000_000

    /// Reads a rule. Every error names its field.
    package init(json body: [UInt8]) throws(FakeConsulError) {
        try self.init(StrictObject(body))
    }

    init(_ object: StrictObject) throws(FakeConsulError) {
        var object = object
        self.init(name: try object.text("name", upTo: 128) ?? "")

        if let value = object.take("match") {
            match = try RequestMatch(json: value, at: object.field("match"))
        }

        actions = try Self.actions(&object)
        probability = try object.ratio("probability") ?? .always
        after = try object.integer("after", in: 0...Self.maxRequests) ?? 0
        count = try object.integer("count", in: 1...Self.maxRequests)
        executesRequest = try object.bool("executes_request") ?? false
        includesInFlight = try object.bool("includes_in_flight") ?? false
        try object.finish()

        do throws(FakeConsulError) {
            _ = try WirePlan(self)
        } catch {
            throw FakeConsulError(error.reason, field: object.fieldPath(of: error.field))
        }
    }

    private static func actions(_ object: inout StrictObject) throws(FakeConsulError) -> [WireAction] {
        let one = object.take("action")
        let list = try object.list("actions", upTo: 16)
        if let one {
            guard list == nil else { throw object.error("actions", "cannot be combined with action") }
            return [try WireAction(json: one, at: object.field("action"))]
        }

        return try (list ?? []).map { (path, value) throws(FakeConsulError) in
            try WireAction(json: value, at: path)
        }
    }

    package var json: JSONValue { JSONWriter.document(write) }

    func write(to json: inout JSONWriter) {
        json.object { writeFields(to: &$0) }
    }

    private func writeFields(to json: inout JSONWriter) {
        if !name.isEmpty {
            json.member("name", name)
        }

        json.member("match", match)
        json.member("actions", actions)

        if probability != .always {
            json.key("probability")
            if let number = probability.number {
                json.double(number)
            } else {
                json.string(probability.text)
            }
        }

        if after > 0 {
            json.member("after", after)
        }
        if let count {
            json.member("count", count)
        }
        if executesRequest {
            json.member("executes_request", true)
        }
        if includesInFlight {
            json.member("includes_in_flight", true)
        }
    }
}
