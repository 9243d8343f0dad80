// SPDX-License-Identifier: MIT

enum SimFaultEndpoint {
    static let operations: [SimAPI.Operation] = [
        (.get, "/sim/v1/faults", { .json($0.cluster.faultStates) }),
        (.post, "/sim/v1/faults", inject),
        (.delete, "/sim/v1/faults", { _ in .operation(.heal) }),
        (.get, "/sim/v1/faults/", read),
        (.delete, "/sim/v1/faults/", undo),
        (.post, "/sim/v1/schedules", drawSchedule),
        (.post, "/sim/v1/elections", elect),
        (.get, "/sim/v1/failures", { _ in .json(FailureMode.all.map(\.catalogEntry)) }),
    ]

    private static func inject(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        return .operation(.inject(try Injection(reading: &fields)))
    }

    private static func read(_ call: SimCall) throws -> SimResult {
        guard let id = FaultID(call.tail), let state = call.world.faultState(id) else { throw unknown(call.tail) }
        return .json(state)
    }

    private static func undo(_ call: SimCall) throws -> SimResult {
        guard let id = FaultID(call.tail) else { throw unknown(call.tail) }
        return .operation(.undo(id))
    }

    private static func drawSchedule(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let injection = try Injection(reading: &fields)
        let schedule = try call.world.drawSchedule(of: injection, after: call.cluster.faults.scheduleCount)
        let agents = call.cluster.directory.members.map { agent -> JSONValue in
            .object(merging: ["name": agent.name, "datacenter": agent.datacenter, "server": agent.isServer])
        }
        let entries = schedule.entries.map { entry -> JSONValue in
            .object(merging: ["at": GoDuration.format(entry.at), "fault": entry.injection.json])
        }

        let duration = GoDuration.format(injection.lifetime ?? .zero)
        return .json(["seed": String(schedule.seed), "for": duration, "agents": agents, "entries": entries])
    }

    private static func elect(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let candidate = try fields.selector("candidate") ?? .follower
        try fields.finish()
        return .operation(.elect(candidate))
    }

    static func unknown(_ id: String) -> ConsulError {
        .notFound("no active fault \(GoQuote.quote(id))")
    }
}
