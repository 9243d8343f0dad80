// SPDX-License-Identifier: MIT

import FakeConsul

/// A setup action that runs before the scenario starts.
public struct Given: Sendable {
    /// The action to run.
    public var action: Action
    /// The time after which a fault is reverted; nil to leave it in place.
    public var duration: Duration?

    /// Creates a setup action, which runs once the cluster has elected its leaders.
    public init(_ action: Action, for duration: Duration? = nil) {
        self.duration = duration
        self.action = action
    }
}

/// An action that runs at a given point in a scenario.
///
/// Without `at` and `after`, a step starts when the previous one finishes. A step finishes immediately, or after its
/// `duration` if it has one.
public struct Step: Sendable {
    /// The step's name, for `after` and for `Action.heal`.
    public var name: String
    /// The start time, relative to the start of the scenario.
    public var at: Duration?
    /// The name of a step that has to finish first, or a condition that has to become true: `leader elected`.
    public var after: String
    /// An additional delay before the step starts.
    public var wait: Duration
    /// The number of times that the step runs.
    public var times: Int
    /// The interval between repetitions.
    public var every: Duration
    /// The time after which the action is reverted; nil to leave it in place. Only faults, failures, wire rules and
    /// suspended clients can be reverted.
    public var duration: Duration?
    /// True to skip a fault that is impossible at its time. Otherwise it is retried for a minute, and aborts the run.
    public var isOptional: Bool
    /// Nil to hit all targets of the fault at once. Otherwise, they are hit one at a time, each for `duration`, with
    /// this pause after each has recovered.
    public var rolling: Duration?
    /// The number of equal stages in which the fault's latency or loss rises within `duration`.
    public var ramp: Int
    /// The action to run.
    public var action: Action

    /// Creates a step.
    public init(
        named name: String = "",
        at: Duration? = nil,
        after: String = "",
        wait: Duration = .zero,
        times: Int = 1,
        every: Duration = .zero,
        _ action: Action,
        for duration: Duration? = nil,
        isOptional: Bool = false,
        rolling: Duration? = nil,
        ramp: Int = 1
    ) {
        self.name = name
        self.at = at
        self.after = after
        self.wait = wait
        self.times = times
        self.every = every
        self.duration = duration
        self.isOptional = isOptional
        self.rolling = rolling
        self.ramp = ramp
        self.action = action
    }
}

extension Given: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "given",
            "A setup action",
            Step.durationField,
            Field<Action>.inlined,
            make: { duration, action in
                try action.checkReversal(after: duration)
                return Given(action, for: duration)
            },
            parts: { ($0.duration, $0.action) }
        )
    ]
}

extension Action {
    fileprivate func checkReversal(after duration: Duration?) throws(FakeConsulError) {
        if duration != nil, !isReversible {
            throw FakeConsulError("\(kindName) is instantaneous and cannot be reverted", field: "for")
        }
    }
}

extension Step: CodecRepresentable {
    fileprivate static let durationField = Field<Duration?>.optional(
        .duration("for", in: Field<Duration>.positive, "The time after which the action is reverted.")
    )

    package static let codecs: [Codec<Self>] = [
        Codec(
            "step",
            "An action during the scenario",
            .text("name", else: "", "A name that after, during and heal can refer to."),
            Field.optional(
                .duration(
                    "at",
                    in: .zero...Scenario.durationRange.upperBound,
                    "The start time, relative to the scenario's."
                )
            ),
            .text("after", else: "", "Start once this step finishes or this condition is true."),
            .duration("wait", else: .zero, "An additional delay before the step starts."),
            .integer("times", in: 1...10_000, else: 1, "The number of times that the step runs."),
            .duration("every", else: .zero, "The interval between repetitions."),
            durationField,
            .flag("optional", "Skip the fault if it is impossible at its time, instead of retrying it."),
            rollingField,
            Field<Int>.integer("ramp", in: 1...1_000, else: 1, "Raise the latency or loss in this many equal stages."),
            Field<Action>.inlined,
            make: { name, at, after, wait, times, every, duration, isOptional, rolling, ramp, action in
                if isOptional, !action.isFault {
                    throw FakeConsulError("only applies to faults", field: "optional")
                }

                if at != nil, !after.isEmpty {
                    throw FakeConsulError("cannot be combined with at", field: "after")
                }

                if (times > 1) != (every > .zero) {
                    throw FakeConsulError(
                        "times and every must be used together",
                        field: times > 1 ? "times" : "every"
                    )
                }

                try action.checkReversal(after: duration)
                return Step(
                    named: name,
                    at: at,
                    after: after,
                    wait: wait,
                    times: times,
                    every: every,
                    action,
                    for: duration,
                    isOptional: isOptional,
                    rolling: rolling,
                    ramp: ramp
                )
            },
            parts: {
                (
                    $0.name, $0.at, $0.after, $0.wait, $0.times, $0.every, $0.duration, $0.isOptional, $0.rolling,
                    $0.ramp, $0.action
                )
            }
        )
    ]
}

/// An expectation that a run must meet.
///
/// Conditions are strings with the same syntax as in scenario files:
///
/// - `leader elected`, `no leader`, both also `in dc2`
/// - `errors of orders < 5%`, `requests of /v1/kv/* <= 100`, `requests of shop < 50/s`, `slowest of orders < 2s`
/// - `outage of orders < 8s`: the longest time that any client of the load went without a successful response
/// - `missing of web = 0`: the registrars of the load that have no passing instance
/// - `calls of pager >= 1`, `calls of pager containing c2 and critical = 0`, `pages = 0`
/// - `instances of web >= 2`, `outdated of shop = 0`, `holders of jobs <= 1`, `value of config/color = "blue"`
public struct Expect: Sendable {
    /// The time from which the expectation applies, relative to the start of the scenario.
    public var at: Duration?
    /// The trigger from which the expectation applies: the name of a step that has to finish, or a condition.
    public var after: String
    /// The name of the step to whose time the expectation and its counts are limited; empty for none.
    public var during: String
    /// The assertion that must be true.
    package var assertion: Assertion

    /// An assertion on a condition, or on the request journal.
    package enum Assertion: Sendable {
        /// The condition is true at the end. With `within`, it is never false for longer than that.
        case that(String, within: Duration?)
        /// The condition is always true.
        case always(String)
        /// The condition is never true.
        case never(String)
        /// An assertion on the request journal.
        case journal(JournalMatch, JournalExpectation)
        /// The programs of a scenario file violate no rule, apart from those with these names.
        case clientRules(without: [String])
        /// A shell command that reads the history of a file's programs exits with status 0.
        case command(String)
    }

    private init(_ assertion: Assertion, at: Duration?, after: String, during: String) {
        self.during = during
        self.assertion = assertion
        self.at = at
        self.after = after
    }

    /// Expects the condition to be true at the end. With `within`, it must never be false for longer than that.
    public init(
        _ condition: String,
        within limit: Duration? = nil,
        at: Duration? = nil,
        after: String = "",
        during step: String = ""
    ) {
        self.init(.that(condition, within: limit), at: at, after: after, during: step)
    }

    /// Expects the condition to always be true.
    public init(always condition: String, at: Duration? = nil, after: String = "", during step: String = "") {
        self.init(.always(condition), at: at, after: after, during: step)
    }

    /// Expects the condition to never be true.
    public init(never condition: String, at: Duration? = nil, after: String = "", during step: String = "") {
        self.init(.never(condition), at: at, after: after, during: step)
    }

    /// Expects the matching requests in the journal to meet an expectation.
    public init(journal match: RequestMatch, _ expectation: JournalExpectation, statuses: ClosedRange<Int>? = nil) {
        self.init(.journal(JournalMatch(match, statuses: statuses), expectation), at: nil, after: "", during: "")
    }
}

extension Expect: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "expect",
            "An expectation",
            Field.optional(
                .duration(
                    "at",
                    in: .zero...Scenario.durationRange.upperBound,
                    "The time from which the expectation applies."
                )
            ),
            .text("after", else: "", "Apply once this step finishes or this condition is true."),
            Field<String>.text("during", else: "", "Apply only during this step, and count only its time."),
            Field<Assertion>.inlined,
            make: { at, after, during, assertion in
                if at != nil, !after.isEmpty {
                    throw FakeConsulError("cannot be combined with at", field: "after")
                }
                return Expect(assertion, at: at, after: after, during: during)
            },
            parts: { ($0.at, $0.after, $0.during, $0.assertion) }
        )
    ]
}

extension Expect.Assertion: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "that",
            "True at the end; with within, never false for longer than that",
            .text("that", "The condition."),
            Field.optional(
                .duration(
                    "within",
                    in: Field<Duration>.positive,
                    "The longest time for which the condition may be false."
                )
            ),
            make: { .that($0, within: $1) }
        ) {
            if case .that(let text, let limit) = $0 {
                (text, limit)
            } else {
                nil
            }
        },
        Codec("always", "Always true", .text("always", "The condition."), make: { .always($0) }) {
            if case .always(let text) = $0 {
                text
            } else {
                nil
            }
        },
        Codec("never", "Never true", .text("never", "The condition."), make: { .never($0) }) {
            if case .never(let text) = $0 {
                text
            } else {
                nil
            }
        },
        Codec(
            "journal",
            "An assertion on the request journal",
            .journalCheck("journal", "The assertion."),
            make: { .journal($0.match, $0.expectation) }
        ) {
            if case .journal(let match, let expectation) = $0 {
                JournalCheck(match, expectation)
            } else {
                nil
            }
        },
        Codec(
            "rules",
            "The programs violate no rule",
            Field<Bool>.flag("rules", "Make violations of the rules failures, and not warnings."),
            Field<[String]>.texts("without", upTo: 100, "The rules that the programs may violate."),
            make: { isExpected, exceptions in
                guard isExpected else { throw FakeConsulError("must be true", field: "rules") }
                return .clientRules(without: try ClientRule.named(exceptions, field: "without").map(\.name).sorted())
            }
        ) {
            if case .clientRules(let exceptions) = $0 { (true, exceptions) } else { nil }
        },
        Codec(
            "command",
            "Your own check succeeds",
            .text("command", "A shell command that reads the programs' output and the probes' samples at the end."),
            make: { .command($0) }
        ) {
            if case .command(let command) = $0 { command } else { nil }
        },
    ]
}

extension Expect {
    /// The expectation as reports show it: `leader elected within 20s, after outage`.
    var text: String {
        let text =
            switch assertion {
            case .that(let condition, within: nil): condition
            case .that(let condition, within: let limit?): "\(condition) within \(GoDuration.format(limit))"
            case .always(let condition): "always \(condition)"
            case .never(let condition): "never \(condition)"
            case .clientRules: "no rule is violated"
            case .journal, .command: assertion.json.memberText
            }

        if !during.isEmpty {
            return "\(text), during \(during)"
        }
        if let at {
            return "\(text), from \(GoDuration.format(at))"
        }
        return after.isEmpty ? text : "\(text), after \(after)"
    }
}

extension Step {
    /// The step's action in file syntax.
    var what: String { action.json.memberText }
}
