// SPDX-License-Identifier: MIT

enum SimFaultEndpoint {
    static let operations: [SimAPI.Operation] = [
        (.get, "/sim/v1/faults", { .json($0.cluster.faults.active.map($0.cluster.state)) }),
        (.post, "/sim/v1/faults", inject),
        (.delete, "/sim/v1/faults", { .json($0.world.healAll()) }),
        (.get, "/sim/v1/faults/", read),
        (.delete, "/sim/v1/faults/", undo),
    ]

    private static func inject(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let injection = try Injection(reading: &fields)
        return .json(try call.cluster.inject(injection))
    }

    private static func read(_ call: SimCall) throws -> SimResult {
        let id = call.tail
        guard let fault = FaultID(id).flatMap({ call.cluster.faults[$0] }) else { throw unknown(id) }
        return .json(call.cluster.state(of: fault))
    }

    private static func undo(_ call: SimCall) throws -> SimResult {
        let id = call.tail
        guard let fault = FaultID(id).flatMap(call.cluster.undo) else { throw unknown(id) }
        return .json(fault)
    }

    private static func unknown(_ id: String) -> ConsulError {
        .notFound("no active fault \(GoQuote.quote(id))")
    }
}

enum SimFailureEndpoint {
    static let operations: [SimAPI.Operation] = [
        (.get, "/sim/v1/failures", list),
        (.post, "/sim/v1/failures", produce),
        (.delete, "/sim/v1/failures", endAll),
        (.delete, "/sim/v1/failures/", end),
    ]

    private static func list(_ call: SimCall) -> SimResult {
        let active = call.world.activeFailures
        return .json(FailureMode.all.map { $0.state(isActive: active.contains($0.name)) })
    }

    private static func produce(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let name = try fields.text("name")
        let lifetime = try fields.duration("for", in: .nanoseconds(Int64.min) ... .nanoseconds(Int64.max))
        try fields.finish()
        let failure = try find(try fields.required("name", name))

        let id = try call.world.fail(failure, for: lifetime)
        return .json(["id": id.description, "name": failure.name, "summary": failure.summary, "active": true])
    }

    private static func endAll(_ call: SimCall) -> SimResult {
        let ended = call.world.activeFailures.compactMap { FailureMode.named($0) }
        for failure in call.world.failures {
            call.world.endFailure(failure.id)
        }
        return .json(ended.map { $0.state(isActive: false) })
    }

    /// Ends one injection by its ID, or all injections of a failure by its name.
    private static func end(_ call: SimCall) throws -> SimResult {
        let id = FaultID(call.tail)
        let name = id == nil ? try find(call.tail).name : nil
        let ended = call.world.failures.filter { $0.id == id || $0.mode.name == name }
        guard let mode = ended.first?.mode else { throw ConsulError.notFound("failure \(call.tail) is not active") }

        for failure in ended.reversed() {
            call.world.endFailure(failure.id)
        }
        return .json(mode.state(isActive: call.world.activeFailures.contains(mode.name)))
    }

    private static func find(_ name: String) throws -> FailureMode {
        do throws(FakeConsulError) {
            return try FailureMode.find(name)
        } catch {
            throw ConsulError.notFound(error.reason)
        }
    }
}

enum SimElectionEndpoint {
    static let operations: [SimAPI.Operation] = [(.post, "/sim/v1/elections", force)]

    private static func force(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let candidate = try fields.selector("candidate") ?? .follower
        try fields.finish()
        return .json(["agents": try call.cluster.forceElection(of: candidate)])
    }
}
