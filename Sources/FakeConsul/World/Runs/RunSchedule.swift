// SPDX-License-Identifier: MIT

/// Everything that a search chooses for one run. Its `text` reproduces the run.
package struct RunSchedule: Hashable, Sendable {
    package var seed: UInt64
    /// The faults that take the place of the test's random ones; nil to draw them from the seed.
    package var faults: [ScheduledFault]?
    /// The exam's changes of the data, in order; nil for the usual ones.
    package var changes: [ScheduledChange]?
    /// The numbers of the faults to leave out of a scenario inside `simulate`, in order.
    var omittedSteps: [Int] = []
    /// The number of failures in a row that count as a retry storm; nil for the default.
    var maxRetries: Int?
    /// The activity that a client has dropped, if only the run without faults shows that it must go on.
    var activity: ClientActivity?

    private static let maxFaults = 100_000
    private static let maxChanges = 1_000

    /// The JSON form: `{"seed":7,"faults":[{"at":"9s","kind":"crash","selector":"c1","for":"45s"}]}`.
    var text: String {
        var members: [(name: String, value: JSONValue)] = [("seed", .number(String(seed)))]
        if let faults {
            members.append(("faults", .array(faults.map(\.document))))
        }
        if let changes {
            members.append(("changes", .array(changes.map(\.document))))
        }
        if !omittedSteps.isEmpty {
            members.append(("without_steps", omittedSteps.document))
        }
        if let maxRetries {
            members.append(("max_retries", maxRetries.document))
        }
        if let activity {
            members.append(("ongoing", activity.fields.document))
        }

        // Without single quotes, the same text fits between those of a shell and of Python.
        let parts = JSONValue.object(members).orderedJSON.split(separator: "'", omittingEmptySubsequences: false)
        return parts.joined(separator: #"\u0027"#)
    }

    /// True if the seed alone reproduces the run.
    package var isOnlySeed: Bool { self == Self(seed: seed) }

    /// The variable to put in front of a test's command.
    package var assignment: String { isOnlySeed ? "FAKE_CONSUL_SEED=\(seed)" : "FAKE_CONSUL_SCHEDULE='\(text)'" }
}

extension RunSchedule {
    package init(_ faults: [ScheduledFault], seed: UInt64) {
        self.init(seed: seed, faults: faults)
    }

    /// - Parameter path: the origin of the text, for error messages.
    package init(parsing text: String, at path: String) throws(FakeConsulError) {
        guard let json = JSONValue.reading(Array(text.utf8)) else {
            throw FakeConsulError(#"must be a schedule from a report, such as {"seed":7,"faults":[]}"#, field: path)
        }

        var fields = try StrictObject(json, at: path)
        let value = fields.take("seed")
        guard let seed = value.flatMap({ UInt64($0.text) }) else {
            throw fields.error("seed", "must be a non-negative integer")
        }

        self.seed = seed
        faults = try fields.list("faults", upTo: Self.maxFaults)?.map { (path, value) throws(FakeConsulError) in
            try ScheduledFault(value, at: path)
        }
        changes = try fields.list("changes", upTo: Self.maxChanges)?.map { (path, value) throws(FakeConsulError) in
            try ScheduledChange(value, at: path)
        }
        for (path, value) in try fields.list("without_steps", upTo: Self.maxFaults) ?? [] {
            guard let number = Int(value.text), number > 0 else {
                throw FakeConsulError("must be a positive integer", field: path)
            }
            omittedSteps.append(number)
        }
        maxRetries = try fields.integer("max_retries", in: RetryStormDetector.limits)
        if let texts = try fields.texts("ongoing", upTo: 3) {
            activity = ClientActivity(fields: texts)
            guard activity != nil else { throw fields.error("ongoing", "must be as in the report") }
        }
        try fields.finish()
    }
}

/// A fault in one of a run's periods of random faults. Without a lifetime, it lasts until that period ends.
package struct ScheduledFault: Hashable, Sendable {
    /// The index of the `FaultPeriod`.
    var period: Int
    /// The time since the start of the period.
    package var at: Duration
    package var injection: Injection

    /// How long the effect lasts; nil if it takes no time, or has no end of its own.
    package var length: Duration? {
        switch injection.fault {
        case .restart(_, _, _, _, let down, _): down
        case .trigger(let action, _, _, let lasting, _, _): action.takesTime ? lasting : nil
        case .untidy, .fail(.sessionGone, _): nil
        case .wire(let rule) where rule.count == 1: nil
        default: injection.lifetime
        }
    }

    /// Returns the fault with another `length`, if it has one.
    func lasting(_ time: Duration) -> Self {
        guard length != nil else { return self }

        var changed = self
        switch injection.fault {
        case .restart(let agents, let wipes, let moves, let graceful, _, let replay):
            changed.injection.fault =
                .restart(agents, wipingData: wipes, atNewAddress: moves, graceful: graceful, down: time, replay: replay)
        case .trigger(let action, let moment, let skip, _, let request, let agent):
            changed.injection.fault =
                .trigger(action, on: moment, skip: skip, lasting: time, matching: request, agent: agent)
        default:
            changed.injection.lifetime = time
        }
        return changed
    }

    fileprivate var document: JSONValue {
        let call: [(name: String, value: JSONValue)] = period == 0 ? [] : [("call", (period + 1).document)]
        return .object(call + [("at", .string(GoDuration.format(at)))] + injection.json.members)
    }
}

extension ScheduledFault {
    /// Creates a fault of the first period.
    package init(_ fault: Fault, at start: Duration = .zero, for lifetime: Duration? = nil) {
        self.init(period: 0, at: start, injection: Injection(fault, lifetime: lifetime))
    }

    init(_ entry: FaultSchedule.Entry, in period: Int) {
        self.init(period: period, at: entry.at, injection: entry.injection)
    }

    fileprivate init(_ json: JSONValue, at path: String) throws(FakeConsulError) {
        var fields = try StrictObject(json, at: path)
        period = (try fields.integer("call", in: 1 ... .max) ?? 1) - 1
        at = try fields.duration("at", in: .zero...FaultSchedule.maxDuration) ?? .zero
        injection = try Injection(reading: &fields)
        guard !injection.fault.isSchedule else { throw fields.error("kind", "must be a single fault") }
    }
}

/// The time that one call of `randomFaults`, or one such step of a scenario, leaves to the search.
struct FaultPeriod: Sendable {
    let start: Instant
    let duration: Duration
    let kinds: [RandomFault]
    /// True if the test has set the seed of these faults, so that the search must not choose others.
    let hasOwnSeed: Bool
    let directory: AgentDirectory
    /// Nil if the data can't be varied.
    let fixtures: Fixtures?

    var end: Instant { start + duration }

    /// Equal for periods that permit the same faults. The duration doesn't matter, because faults end with it.
    var fingerprint: String {
        let names = directory.members.map(\.name) + directory.applications.map(\.name) + kinds.map(\.name)
        return hexadecimal(FNV1a.hash("\(hasOwnSeed) " + names.joined(separator: " ")))
    }
}
