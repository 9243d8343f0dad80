// SPDX-License-Identifier: MIT

/// The virtual clock. It runs at any rate, or is paused.
enum SimClockEndpoint {
    static let operations: [SimAPI.Operation] = [
        (.get, "/sim/v1/clock", { _ in .command(.readClock) }),
        (.put, "/sim/v1/clock", set),
        (.post, "/sim/v1/clock/advance", advance),
        (.post, "/sim/v1/clock/sleep", sleep),
    ]

    private static func set(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let mode = try fields.text("mode")
        let rate = try fields.number("rate")
        try fields.finish()

        if let rate, !VirtualClock.rates.contains(rate) {
            throw FakeConsulError("rate: must be from 0.001 to 1000000, not \(GoFloat.json(rate))")
        }

        switch mode {
        case "paused":
            if rate != nil {
                throw FakeConsulError("rate: cannot be combined with mode paused")
            }
            return .command(.pause)
        case "running":
            return .command(.resume(rate: rate ?? 1))
        case nil:
            return .command(.resume(rate: try fields.required("mode", rate)))
        case let mode?:
            throw FakeConsulError("mode: must be running or paused, not \(GoQuote.quote(mode))")
        }
    }

    private static func advance(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let duration = try fields.duration("by")
        let isToNextEvent = try fields.bool("to_next_event") ?? false
        let clients = try fields.text("heartbeats")
        let heartbeats = try Heartbeats(clients, dead: try fields.texts("dead", upTo: 10_000) ?? [])
        try fields.finish()
        guard let duration else {
            guard isToNextEvent else { throw FakeConsulError("pass either by or to_next_event") }
            return .command(.advanceToNextEvent(heartbeats))
        }

        if isToNextEvent {
            throw FakeConsulError("pass either by or to_next_event")
        }

        return .command(.advance(by: duration, heartbeats))
    }

    private static func sleep(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let duration = try fields.duration("for")
        try fields.finish()
        return .command(.sleep(try fields.required("for", duration)))
    }
}
