// SPDX-License-Identifier: MIT

/// The requests of the typed helpers. They accept only the responses that Consul would send.
extension FakeConsul.Transport {
    /// Returns true if ACLs hide some of a list's elements from a token.
    typealias ACLCheck = @Sendable (StateStore, Authorizer, inout WatchSet) -> Bool

    /// Sends a request whose response is JSON.
    func request(_ method: String, _ target: String, _ body: JSONValue? = nil) async throws -> ResponseValue {
        try ResponseValue(await perform(method, target, body: Array((body?.orderedJSON ?? "").utf8)), of: target)
    }

    /// Sends a write whose response is a Boolean.
    func write(_ method: String, _ target: String, bytes: [UInt8]) async throws -> ResponseValue {
        try ResponseValue(await perform(method, target, body: bytes), of: target)
    }

    /// Reads a record. Returns nil if the status is 404.
    func find(_ target: String) async throws -> ResponseValue? {
        let response = try await perform("GET", target, isOptional: true)
        return response.status == 404 ? nil : try ResponseValue(response, of: target)
    }

    /// Sends a write to an agent's local state, whose response has no body.
    func updateAgent(_ target: String, _ body: JSONValue? = nil) async throws {
        let response = try await perform("PUT", target, body: Array((body?.orderedJSON ?? "").utf8))
        guard response.body.isEmpty else {
            throw FakeConsulError(.invalidResponse, "invalid response from \(target): expected no body")
        }
    }

    /// Reads a list that Consul filters by ACLs instead of rejecting the request, and throws if it is incomplete.
    ///
    /// - Parameters:
    ///   - isOptional: true if the status 404 means that the list is empty. The result is then null.
    ///   - isFiltered: replaces Consul's header, which it doesn't send to anonymous callers.
    func list(_ target: String, isOptional: Bool = false, isFiltered: @escaping ACLCheck) async throws -> ResponseValue
    {
        let response = try await perform("GET", target, isOptional: isOptional)

        var isIncomplete = response.header(HTTPHeader.consulResultsFilteredByACLs.name) == "true"
        if !isIncomplete, token != nil || !isUsedByTest {
            isIncomplete = await consul.run { isFilteredForAnonymous(in: $0.host.world.cluster, isFiltered) }
        }

        guard !isIncomplete else {
            let reason =
                "Permission denied: ACLs hide results of \(target); use withToken with a token that may read them"
            throw FakeConsulError(.errorResponse, reason, status: 403)
        }

        return response.status == 404 ? ResponseValue(.null, of: target) : try ResponseValue(response, of: target)
    }

    /// This reads the servers' state, because more requests would show up in the journal and trigger wire rules.
    private func isFilteredForAnonymous(in cluster: Cluster, _ isFiltered: ACLCheck) -> Bool {
        let number = agent ?? cluster.agents.firstIndex { cluster.links[$0.machine] == .running } ?? 0
        return cluster.isFilteredForAnonymous(token: token ?? "", at: cluster.agents[number], isFiltered)
    }

    /// Returns a transport to the only agent whose local state has something, unless this one already names an agent.
    ///
    /// If no agent has it, any agent will do, because all respond with the same error.
    func toOwner(of subject: String, _ isOwner: @escaping @Sendable (LocalState) -> Bool) async throws -> Self {
        guard agent == nil else { return self }

        var transport = self
        transport.agent = try await consul.run { consul in
            let cluster = try consul.runningHost().world.cluster
            let owners = cluster.agents.filter { isOwner($0.local.state) }
            guard owners.count <= 1 else {
                let names = owners.prefix(5).map(\.name).joined(separator: ", ")
                throw FakeConsulError("several agents have \(subject) (\(names)); choose one with agent(_:)")
            }

            if let owner = owners.first, cluster.links[owner.machine] != .running {
                throw FakeConsulError(.connectionRefused, "\(owner.name) has \(subject), but is not running")
            }
            return owners.first?.number
        }
        return transport
    }
}

/// A part of a JSON response. Reading it as another type than it has throws `invalidResponse`.
struct ResponseValue {
    private let json: JSONValue
    private let target: String
    /// The name of the member that has this value, for error messages.
    private let name: String

    init(_ json: JSONValue, of target: String, name: String = "the body") {
        self.json = json
        self.target = target
        self.name = name
    }

    init(_ response: ConsulResponse, of target: String) throws {
        let json = JSONValue.reading(response.body)
        self.init(json ?? .null, of: target)
        guard !isNull else { throw invalid("a JSON document") }
    }

    var isNull: Bool { json == .null }

    func invalid(_ expected: String) -> FakeConsulError {
        FakeConsulError(.invalidResponse, "invalid response from \(target): \(name) is not \(expected)")
    }

    /// Returns a member of an object, which must be present.
    subscript(name: String) -> ResponseValue {
        get throws {
            guard let value = json[name] else { throw invalid("an object with \(name)") }
            return ResponseValue(value, of: target, name: name)
        }
    }

    /// Returns a member that Consul omits or sets to null if it is empty.
    func optional(_ name: String) throws -> ResponseValue? {
        guard case .object = json else { throw invalid("an object") }
        guard let member = json[name], member != .null else { return nil }
        return try self[name]
    }

    func string() throws -> String {
        guard case .string(let text) = json else { throw invalid("a string") }
        return text
    }

    /// Converts a string. `convert` returns nil if the string is invalid.
    func string<Value>(as expected: String, _ convert: (String) -> Value?) throws -> Value {
        guard let value = convert(try string()) else { throw invalid(expected) }
        return value
    }

    func integer<Value: FixedWidthInteger>() throws -> Value {
        guard case .number(let text) = json, let value = Value(text) else { throw invalid("an integer") }
        return value
    }

    func bool() throws -> Bool {
        guard case .bool(let flag) = json else { throw invalid("a Boolean") }
        return flag
    }

    func requireTrue() throws {
        guard json == .bool(true) else { throw invalid("true") }
    }

    func elements() throws -> [ResponseValue] {
        guard case .array(let elements) = json else { throw invalid("an array") }
        return elements.map { ResponseValue($0, of: target, name: "an element of \(name)") }
    }

    /// Returns the only element of an array.
    func single() throws -> ResponseValue {
        let elements = try elements()
        guard elements.count == 1 else { throw invalid("an array of one element") }
        return elements[0]
    }

    func strings() throws -> [String] {
        try elements().map { try $0.string() }
    }

    func dictionary<Value>(_ convert: (ResponseValue) throws -> Value) throws -> [String: Value] {
        guard case .object(let members) = json else { throw invalid("an object") }

        let pairs = try members.map { ($0.name, try convert(ResponseValue($0.value, of: target, name: $0.name))) }
        return Dictionary(pairs) { first, _ in first }
    }
}
