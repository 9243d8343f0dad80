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
        try fields.finish()
        let failure = try find(try fields.required("name", name))

        do throws(FakeConsulError) {
            try call.world.fail(failure)
        } catch {
            throw FakeConsulError(error.description)
        }

        return .json(failure.state(isActive: true))
    }

    private static func endAll(_ call: SimCall) -> SimResult {
        let ended = call.world.activeFailures.compactMap { FailureMode.named($0) }
        for failure in ended {
            call.world.endFailure(failure.name)
        }
        return .json(ended.map { $0.state(isActive: false) })
    }

    private static func end(_ call: SimCall) throws -> SimResult {
        let failure = try find(call.tail)
        guard call.world.endFailure(failure.name) else {
            throw ConsulError.notFound("failure \(failure.name) is not active")
        }
        return .json(failure.state(isActive: false))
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
