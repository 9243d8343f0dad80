// SPDX-License-Identifier: MIT

import FakeConsul

/// Rolling steps and ramps, which inject their fault in several stages.
extension Step {
    private static let rollingKinds = ["crash", "leave", "pause", "restart"]

    var hasStages: Bool { rolling != nil || ramp > 1 }

    /// False if the step ends at the moment at which it begins.
    var takesTime: Bool {
        switch action {
        case _ where times > 1 || hasStages: true
        case .fault(let fault): !fault.isInstantaneous
        case .stop, .advance, .run: true
        case .heal, .put, .delete, .register, .deregister, .mark, .request, .save, .restore, .signal: false
        }
    }

    static let rollingField: Field<Duration?> = .optional(
        Field<JSONValue>.value("rolling", "Hit one target at a time: true, or the pause after each has recovered.")
            .converted { json in
                guard let pause = json == .bool(true) ? .zero : try? GoDuration.parse(json.text),
                    (.zero...Scenario.durationRange.upperBound).contains(pause)
                else {
                    throw FakeConsulError(#"must be true, or a pause such as "10s""#, field: "rolling")
                }
                return pause
            } back: { pause in
                pause == .zero ? .bool(true) : .string(GoDuration.format(pause))
            }
    )

    func checkStages(at path: String) throws(FakeConsulError) {
        if rolling != nil, !Self.rollingKinds.contains(action.kindName) {
            let kinds = Self.rollingKinds.joined(separator: ", ")
            throw FakeConsulError("only applies to " + kinds, field: path + ".rolling")
        }
        if ramp > 1, action.scaled(to: 1, of: ramp) == nil {
            throw FakeConsulError("only applies to a fault with a latency, a delay or a ratio", field: path + ".ramp")
        }
        if hasStages, action.isReversible, duration == nil {
            throw FakeConsulError("needs for", field: path + (ramp > 1 ? ".ramp" : ".rolling"))
        }
    }
}

extension Action {
    /// The selector of a fault, as a file has it.
    var selectorText: String { json.text(kindName) }

    /// Returns the same fault with another selector.
    func aimed(at selector: String) -> Action {
        (try? Action(json.changing([kindName]) { _ in .string(selector) }, at: "")) ?? self
    }

    /// Returns the fault with a fraction of its strength; nil if it has none.
    func scaled(to stage: Int, of count: Int) -> Action? {
        func scale(_ time: Duration) -> Duration { time * stage / count }

        switch self {
        case .fault(.slow(let agents, let to, let latency, let jitter)):
            return .fault(.slow(agents, to: to, latency: scale(latency), jitter: scale(jitter)))
        case .fault(.slowDisk(let agents, let latency)):
            return .fault(.slowDisk(agents, latency: scale(latency)))
        case .fault(.lag(let agents, .time(let time))):
            return .fault(.lag(agents, by: .time(scale(time))))
        case .fault(.gray(let agents, .stall(let time?))):
            return .fault(.gray(agents, .stall(scale(time))))
        case .fault(.lose(_, _, let ratio)):
            let share = Double(ratio.numerator) / Double(ratio.denominator) * Double(stage) / Double(count)
            return try? Action(
                json.changing(["ratio"]) { _ in .string("\(max(1, Int(share * 10_000)))/10000") },
                at: ""
            )
        default:
            return nil
        }
    }
}
