// SPDX-License-Identifier: MIT

/// The endpoints with which tests and developers change instances, locks, sessions and keys.
enum SimDataEndpoint {
    static let operations: [SimAPI.Operation] = [
        (.post, "/sim/v1/services", register),
        (.delete, "/sim/v1/services/", deregister),
        (.put, "/sim/v1/health/", setHealth),
        (.post, "/sim/v1/locks", holdLock),
        (.get, "/sim/v1/sessions", listSessions),
        (.delete, "/sim/v1/sessions/", { .command(.task(.endSession($0.tail))) }),
        (.get, leader, askLeader),
        (.put, leader, askLeader),
        (.post, leader, askLeader),
        (.delete, leader, askLeader),
    ]

    private static let leader = "/sim/v1/leader/"
    private static let maxTextLength = 1 << 19

    private static func register(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        var setup = ServiceSetup(name: try fields.name("name") ?? "")
        setup.id = try fields.text("id") ?? ""
        setup.address = try fields.text("address") ?? ""
        setup.port = try fields.integer("port", in: 0...65_535) ?? 0
        setup.tags = try fields.texts("tags", upTo: 10_000) ?? []
        if var meta = try fields.object("meta") {
            for name in meta.remainingNames {
                setup.meta[name] = try meta.text(name, upTo: maxTextLength) ?? ""
            }
        }
        if var weights = try fields.object("weights") {
            let passing = try weights.integer("passing", in: 1...65_535) ?? 1
            setup.weights = (passing, try weights.integer("warning", in: 0...65_535) ?? 1)
            try weights.finish()
        }
        setup.status = try fields.status(or: ControlTaskRun.noCheck) ?? setup.status
        setup.output = try fields.text("output", upTo: maxTextLength) ?? ""
        setup.agent = try fields.name("agent")
        setup.datacenter = try fields.name("datacenter")
        try fields.finish()

        guard !setup.name.isEmpty else { throw fields.error("name", "is required") }
        return .command(.task(.register(setup)))
    }

    private static func deregister(_ call: SimCall) throws -> SimResult {
        var fields = try StrictObject(.object(call.query.pairs.map { ($0.name, .string($0.value)) }), at: "")
        let address = try address(call.tail, &fields)
        try fields.finish()
        return .command(.task(.deregister(address)))
    }

    private static func setHealth(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let status = try fields.status(or: ControlTaskRun.automaticHealth)
        let output = try fields.text("output", upTo: maxTextLength) ?? ""
        let address = try address(call.tail, &fields)
        try fields.finish()
        return .command(.task(.setHealth(address, status: try fields.required("status", status), output: output)))
    }

    private static func address(_ id: String, _ fields: inout StrictObject) throws -> InstanceAddress {
        let (node, agent) = (try fields.name("node"), try fields.name("agent"))
        return InstanceAddress(id: id, node: node ?? agent, datacenter: try fields.name("datacenter"))
    }

    private static func holdLock(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        var setup = LockSetup(key: try fields.name("key") ?? "")
        setup.value = try fields.text("value", upTo: maxTextLength).map { Array($0.utf8) }
        setup.name = try fields.name("name") ?? setup.name
        setup.flags = try fields.integer("flags", in: 0...Int.max).map { UInt64($0) }
        setup.lockDelay = try fields.duration("lock_delay", in: .zero...Session.maxLockDelay) ?? .zero
        setup.datacenter = try fields.name("datacenter")
        try fields.finish()

        guard !setup.key.isEmpty else { throw fields.error("key", "is required") }
        guard !setup.key.hasPrefix("/") else { throw fields.error("key", "must not begin with a slash") }
        return .command(.task(.holdLock(setup)))
    }

    private static func listSessions(_ call: SimCall) throws -> SimResult {
        let name = call.query["datacenter"].flatMap { $0.isEmpty ? nil : $0 }
        return .json(call.cluster.sessionSummaries(in: try call.cluster.datacenter(named: name)))
    }

    private static func askLeader(_ call: SimCall) -> SimResult {
        .command(.task(.askLeader(call.requestForAgent(at: String(call.request.rawPath.dropFirst(leader.count - 1))))))
    }
}

extension StrictObject {
    /// Takes a text. An empty one counts as missing, because that is the zero value of a Go field.
    fileprivate mutating func name(_ field: String) throws(FakeConsulError) -> String? {
        try text(field).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Takes the status of a check, or one other word.
    fileprivate mutating func status(or other: String) throws(FakeConsulError) -> String? {
        guard let status = try name("status") else { return nil }
        guard HealthStatus(status).isValid || status == other else {
            throw error("status", "must be passing, warning, critical or \(other), not \(GoQuote.quote(status))")
        }
        return status
    }
}
