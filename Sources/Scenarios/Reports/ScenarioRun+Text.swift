// SPDX-License-Identifier: MIT

import FakeConsul

extension ScenarioRun: CustomStringConvertible {
    /// A human-readable report: what failed, the events leading up to it, and how to reproduce it.
    public var description: String {
        var lines = verdict.isFailure ? randomFaultLines : []

        let times = explainedTimes
        for (position, (_, text, at)) in violations.enumerated() {
            lines.append("  failed at \(tenths(at)): \(text)")
            // Failures of the same moment have the same chain.
            if times.contains(at), !violations.dropFirst(position + 1).contains(where: { $0.at == at }) {
                lines += chain(before: at, after: times.last { $0 < at })
            }
        }

        if let (kind, reason) = problem {
            let prefix = kind == .aborted ? "ended early: " : "did not converge: "
            lines.append("  " + (isAborted ? "" : prefix) + reason)
        }

        // A run that has ended early lacks the results of the others.
        let open = problem == nil ? allChecks.filter { !$0.verdict.isFailure } : []
        lines += checkLines(of: verdict.isFailure ? open.filter { !$0.verdict.isPass } : open)
        if allChecks.isEmpty, problem == nil, violations.isEmpty {
            lines.append("  " + verdict.reason)
        }

        if !passed, violations.isEmpty, case let events = chain(before: times[0], after: nil), !events.isEmpty {
            lines += ["  Events until \(tenths(times[0])):"] + events
        }
        lines += passed || isAborted ? [] : notificationLines
        let totals = [statistics] + (verdict.isFailure ? [repetition].compactMap { $0 } : notes)
        lines += isAborted ? [] : totals.map { "  " + $0 }
        lines += warnings.map { "  Warning: " + $0 }
        lines = [summary] + lines.map(hidingSecrets)
        if verdict.isFailure {
            let reproduction = scenario.source.reproduction ?? command
            lines.append("  Reproduce it with: " + reproduction)
            lines += SecretFilter.note(onStandInsIn: reproduction).map { ["  " + $0] } ?? []
        }
        return lines.joined(separator: "\n")
    }

    /// Returns the events that have led to a time, without those that an earlier failure has shown.
    private func chain(before end: Duration, after start: Duration?) -> [String] {
        guard let lines = code?.chains[end] else {
            return events(before: end, after: start).map { "    \(tenths($0.at))  \($0.text)" }
        }

        // The timeline of the programs lacks the simulated clients.
        let ofLoads = errors(from: start ?? .zero, to: end + .nanoseconds(1))
        return lines.map { "  " + $0 } + ofLoads.map { "    From \(tenths($0.at)) on, \($0.text)" }
    }

    /// The last alerts and calls before the first failure, and the first ones after it, which may have been too late.
    private var notificationLines: [String] {
        guard scenario.alertRules != nil || !scenario.receivers.isEmpty else { return [] }

        let end = violations.first?.at ?? duration
        // The heartbeats of another receiver must not push out the page in question.
        let named = record.pages.keys.filter { !checks[$0].verdict.isPass }.compactMap {
            record.resolved.expectations[$0]?.condition
        }
        let others = scenario.receivers.filter { receiver in
            !named.isEmpty && !named.contains { $0.measure == .pages ? receiver.pages : $0.subject == receiver.name }
        }
        let own = record.notifications.filter { line in !others.contains { line.text.hasPrefix($0.name + " ") } }
        let all = own.isEmpty ? record.notifications : own
        let shown = all.filter { $0.at <= end }.suffix(8) + all.filter { $0.at > end }.prefix(4)
        let kinds = (scenario.alertRules == nil ? [] : ["alerts"]) + (scenario.receivers.isEmpty ? [] : ["calls"])
        let heading = "  The " + kinds.joined(separator: " and ")
        return [heading + (shown.isEmpty ? ": none" : ":")] + shown.map { "    \(tenths($0.at))  \($0.text)" }
    }

    private static let maxBufferedEvents = 12
    private static let maxColumnWidth = 50

    /// The first line of the report: `PASS leader-loss (seed 1, 45.0s simulated)`.
    package var summary: String {
        let status = isAborted ? "ERROR" : verdict.label
        let clock = code?.hasProgramsInRealTime == true ? "in real time" : "simulated"
        return "\(status) \(title) (seed \(seed), \(tenths(duration)) \(clock))"
    }

    /// A line for each check, with its evidence in a column.
    private func checkLines(of checks: [Check]) -> [String] {
        let labelWidth = checks.map(\.verdict.label.count).max() ?? 0
        let names = checks.map { hidingSecrets(in: $0.name) }
        let width = names.map(\.count).filter { $0 <= Self.maxColumnWidth }.max() ?? 0
        return zip(checks, names).map {
            "  \(pad($0.verdict.label, to: labelWidth))  \(pad($1, to: width))  \($0.verdict.reason)"
        }
    }

    /// The last random faults before the first failure.
    private var randomFaultLines: [String] {
        // The chain of a program shows the faults that the seed has drawn.
        guard code?.chains.isEmpty != false || record.hasChosenFaults else { return [] }

        let entries = record.faults.reports.filter { $0.time <= violations.first?.at ?? duration }
        let lines = entries.suffix(Self.maxBufferedEvents).map { "    \(tenths($0.time))  \($0.summary)" }
        if lines.isEmpty, record.hasChosenFaults {
            return ["  It fails without random faults."]
        }

        let limit = entries.count > lines.count ? " (last \(lines.count) of \(entries.count))" : ""
        return lines.isEmpty ? [] : ["  Random faults before the failure\(limit):"] + lines
    }

    /// The totals of the run: `duration 1m35s, 495 requests, 21 errors, raft_multiplier 5`.
    private var statistics: String {
        var parts = ["duration " + GoDuration.format(duration)]

        let requestCount = record.requests.count { $0.response == nil }
        if requestCount > 0 {
            let errorCount = record.requests.count { $0.response?.isError == true && $0.response?.isUnsent == false }
            let unsentCount = record.requests.count { $0.response?.isUnsent == true }
            parts += [
                counted(requestCount, code == nil ? "request" : "simulated request"),
                counted(errorCount, "error"),
            ]
            parts += unsentCount > 0 ? ["\(unsentCount) due but not sent"] : []
        }

        if let code, scenario.declaresPrograms {
            parts += [
                counted(code.replicas.count, "replica"),
                counted(record.exposure.requests, "request") + " to Consul",
            ]
        }

        if scenario.steps.contains(where: \.action.isRandomFaults) {
            parts.append(counted(timeline.randomFaults.count, "random fault"))
        }

        let skippedCount = scenario.steps.count - Set(timeline.steps.map(\.step)).count
        if skippedCount > 0 {
            parts.append("\(skippedCount) of \(counted(scenario.steps.count, "step")) not run")
        }

        return (parts + [Self.timing([raftMultiplier])]).joined(separator: ", ")
    }

    /// Says whether a second run of a failure had the same result, and otherwise what differed.
    package func comparison(with second: ScenarioRun) -> String {
        let (first, other) = (failures, second.failures)
        guard first != other else { return "A second run had the same failure." }

        let cause = "The programs depend on more than the seed, such as threads or old files."
        guard second.verdict.isFailure else { return "A second run did not fail. " + cause }

        let new = other.first { !first.contains($0) }
        guard Set(violations.map(\.what)) != Set(second.violations.map(\.what)) || problem?.kind != second.problem?.kind
        else {
            return "A second run had the same failure" + (new.map { ", with other details: " + $0 } ?? ".")
        }

        let difference = new.map { "with " + $0 } ?? "without " + (first.first { !other.contains($0) } ?? "")
        return "A second run failed too, but \(difference). " + cause
    }

    /// Formats the multipliers of one or more runs: `raft_multiplier 1 and 5`.
    package static func timing(_ multipliers: [Int]) -> String {
        "raft_multiplier " + Set(multipliers).sorted().map(String.init).joined(separator: " and ")
    }

    package var title: String {
        let source = scenario.source
        let fields = record.secrets.withStandIns(source.variedFields)
        return ([source.name.isEmpty ? "Scenario" : source.name] + fields).joined(separator: " ")
    }

    package var command: String {
        let name = scenario.source.name.isEmpty ? "FILE" : scenario.source.name
        var words: [String] = scenario.source.arguments ?? ["scenario", "run", name]
        words += scenario.copyOf.isEmpty ? [] : ["-from", scenario.copyOf]
        words += scenario.source.flags + scenario.source.variedFields.flatMap { ["-vary", $0] }
        words += code?.hasProgramsInRealTime == true && scenario.command == nil ? ["-real-time"] : []
        words += ["-seed", String(seed)]
        words += scenario.command?.arguments.map { ["--"] + $0 } ?? []
        let schedule = record.hasChosenFaults ? record.faults.schedule.assignment + " " : ""
        return schedule + "fake-consul " + ShellCommand.line(words, hiding: record.secrets)
    }

    /// Returns the file of a scenario that is derived from this run's, with stand-ins for the secrets.
    package func text(of derived: Scenario) -> String {
        record.secrets.withStandIns([derived.text]).joined()
    }

    private struct Event {
        enum Kind {
            case fault, step, change, other
        }

        let at: Duration
        let text: String
        var kind = Kind.other
    }

    /// The faults of the setup, the steps and the random faults, in order.
    private var disturbances: [Event] {
        var events = scenario.given.enumerated().filter(\.element.action.isFault).map { index, given in
            Event(at: .zero, text: "given \(index + 1): \(Step(given.action).what)", kind: .fault)
        }
        for (number, time) in timeline.steps {
            let step = scenario.steps[number]
            let kind: Event.Kind = step.action.isFault ? .fault : .step
            events.append(Event(at: time, text: "step \(number + 1): \(step.what)", kind: kind))
        }
        events += timeline.randomFaults.map { Event(at: $1.at, text: "step \($0 + 1): \(Step($1).what)", kind: .fault) }
        return events
    }

    /// What has happened in the cluster and to the loads, up to a time.
    private func effects(until end: Duration) -> [Event] {
        // Every agent reports its watches, so show only the last few of these events.
        var events = timeline.watchEvents.filter { $0.at <= end }.suffix(4).map { Event(at: $0.at, text: $0.text) }
        events += lateLoads.map { Event(at: $0.at, text: "\(scenario.loads[$0.load].name) started") }

        for (agent, states) in timeline.states.enumerated() {
            for (last, state) in zip(states, states.dropFirst()) where state.phase != last.phase {
                guard state.since != record.healedAt || state.since < end else { continue }

                let term = state.phase == .leader ? " in term \(state.term)" : ""
                let text = "\(record.agents[agent].name): \(state.phase.rawValue)\(term)"
                events.append(Event(at: state.since, text: text))
            }
        }

        for fault in timeline.faults {
            // The final healing follows the failures of its instant.
            if let to = fault.to, to > fault.from, to != record.healedAt || to < end {
                events.append(Event(at: to, text: fault.endDescription))
            }
        }
        return events
    }

    /// Returns the chain of a run without programs. It has the same parts as `RunTimeline.chain`.
    private func events(before end: Duration, after start: Duration?) -> [(at: Duration, text: String)] {
        let cause = cause(at: end)
        var all = disturbances.filter { $0.at <= end }
        let first = all.map(\.at).min() ?? .zero
        all += all.isEmpty ? [Event(at: .zero, text: "scenario started")] : []
        all += effects(until: end).filter { $0.at >= first && $0.at <= end }
        all += cause.notes.map { Event(at: $0.time, text: $0.text, kind: .change) }
        all = all.enumerated().sorted { ($0.1.at, $0.0) < ($1.1.at, $1.0) }.map(\.1)

        var shown = all.indices.filter { all[$0].kind == .change }
        let recent = all.indices.filter { position in
            all[position].kind != .change && start.map { all[position].at > $0 } ?? true
        }
        shown += recent.suffix(Self.maxBufferedEvents)
        for time in cause.changes + cause.landmarks {
            let steps = all.indices.filter { all[$0].kind == .step && all[$0].at <= time }
            shown += steps.suffix(RunTimeline.Cause.maxSteps).filter { all[$0].at == all[steps[steps.count - 1]].at }
            shown += all.indices.filter { all[$0].kind == .fault && all[$0].at <= time }.suffix(1)
        }

        let events = Set(shown).sorted().map { (at: all[$0].at, text: all[$0].text) }
        let ends = events.dropFirst().map(\.at) + [end + .nanoseconds(1)]
        return zip(events, ends).flatMap { event, next in [event] + errors(from: event.at, to: next) }
    }

    /// Returns the errors of each load within a time range.
    private func errors(from start: Duration, to end: Duration) -> [(at: Duration, text: String)] {
        var errors: [Int: (at: Duration, first: String, count: Int)] = [:]
        for event in record.requests where event.at >= start && event.at < end {
            guard let response = event.response, response.isError, !response.isUnsent else { continue }
            errors[event.load, default: (event.at, response.message, 0)].count += 1
        }

        return
            errors
            .sorted { ($0.value.at, $0.key) < ($1.value.at, $1.key) }
            .map { load, sum in
                let others = sum.count == 1 ? "" : " (and \(sum.count - 1) more)"
                return (sum.at, "\(scenario.loads[load].name): \(sum.first)\(others)")
            }
    }
}

extension ScenarioRun {
    /// The loads that started during the scenario, in order.
    var lateLoads: [(load: Int, at: Duration)] {
        timeline.loads
            .filter { $0.value >= .zero }
            .sorted { ($0.value, $0.key) < ($1.value, $1.key) }
            .map { (load: $0.key, at: $0.value) }
    }
}

extension Timeline.Span {
    /// The event at the end of the span. Operations finish by themselves, whereas faults are healed.
    fileprivate var endDescription: String {
        switch what {
        case "deploy": "deployment finished"
        case "upgrade", "restart": "\(what) finished"
        default: "\(name) healed"
        }
    }
}
