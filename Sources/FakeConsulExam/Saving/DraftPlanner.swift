// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Turns a run with a violation into drafts of a scenario. Only running a draft shows whether it is right.
struct DraftPlanner {
    let writer: ScenarioWriter
    let violation: RuleFinding
    /// The rules that the user has disabled, or that other bugs of the program violate.
    var excusedRules: Set<ClientRule>

    var exam: Exam { writer.exam }
    var usage: ProgramUsage { writer.plan.usage }
    var record: RunRecord { writer.record }
    var violationTime: Duration { violation.time.map(record.time) ?? record.warmUpTime + record.faultPeriod }

    /// The time that checks get to notice a change, before a control restarts the program.
    private static let detectionTime = Duration.seconds(20)
    /// The time that restarted servers get to elect a leader.
    private static let electionTime = Duration.seconds(20)

    /// The drafts, the simplest first.
    var drafts: [ScenarioDraft] {
        var all = draftsOfRule
        // The exam starts with indexes that servers without their data don't reach again.
        if steps(until: violationTime).contains(where: { $0.fault == .fail(.startsEmpty) }) {
            all += all.map { changing($0) { $0.hasLargeIndexes = true } }
        }
        // The seed decides which server leads, and which instance a program picks.
        let seeds: [UInt64] = [writer.schedule.seed] + (usage.services.isEmpty ? [] : Array(2...8))
        return all + seeds.compactMap { seed in all.first.map { draft in changing(draft) { $0.seed = seed } } }
    }

    func changing(_ draft: ScenarioDraft, _ change: (inout ScenarioDraft) -> Void) -> ScenarioDraft {
        var draft = draft
        change(&draft)
        draft.controls = draft.controls.map { changing($0, change) }
        return draft
    }

    private var draftsOfRule: [ScenarioDraft] {
        switch record.requirements[violation.rule] {
        case .follows(let indicator, let isOn, let replica, let time)?:
            return drafts(following: indicator, isOn: isOn, on: replica, by: record.time(of: time))
        case .keeps(let indicator, let replica, let time)?:
            return drafts(keeping: indicator, on: replica, until: record.time(of: time))
        case .claim(let claim)?:
            return drafts(for: claim)
        case .calls(let targets, let count, let start, let end)?:
            let matches: [JSONValue] = targets.map { ["agent": .string($0), "status": "2xx"] }
            let counting = draft(count, of: matches, from: record.time(of: start), to: record.time(of: end))
            return (draftsOfTraffic + [counting]).map(requiringCallsToTargets)
        case .avoids(let instance, let path, let start)?:
            return [requiringCallsToTargets(draft(avoiding: instance, path: path, from: record.time(of: start)))]
        case nil:
            break
        }

        switch violation.rule {
        case .exits: return [draftOfCrashLoop]
        case .noTimeout: return exam.limits[.noTimeout].map { [draft(withTimeout: $0)] } ?? draftsWithRules
        case .doesNotRecover: return draftsWithRules + draftsOfStoppedWork
        default: return ClientRule.ofExams.contains(violation.rule) ? [] : draftsWithRules
        }
    }

    // MARK: Steps

    /// Returns the faults and changes that begin up to a time.
    func steps(until end: Duration) -> [Step] {
        var steps = record.faults.map { entry -> Step in
            let (fault, start) = (entry.injection.fault, record.warmUpTime + entry.at)
            let hasEnd = fault.takesLifetime && !fault.isVariation
            let rest = hasEnd ? max(.seconds(1), record.faultPeriod - entry.at) : nil
            return Step(at: start, .fault(fault), for: entry.injection.lifetime ?? rest)
        }

        for (instant, change, isOn) in record.changes {
            let time = record.time(of: instant)
            let action = action(for: change, isOn: isOn)
            if isOn || change.kind == .addition || !change.source.isService {
                steps.append(Step(at: time, action))
            } else if let last = steps.indices.last {
                // Changes take turns, so the latest step has made this one.
                steps[last].duration = max(.seconds(1), time - steps[last].start)
            }
        }
        if let instant = record.restoredAt {
            steps += restoration.map { Step(at: record.time(of: instant), $0) }
        }
        steps.removeAll { $0.start > end }

        // The exam's own token survives a loss of data, but a scenario has to create it again.
        for loss in steps where loss.fault == .fail(.startsEmpty) && loss.end <= end {
            for (position, action) in writer.tokenCreation.enumerated() {
                steps.append(Step(at: loss.end + Self.electionTime + .seconds(position), action))
            }
        }
        return steps.sorted { $0.start < $1.start }
    }

    /// Returns the steps up to a time. The faults that are active then last until the end of the scenario.
    func steps(frozenAt time: Duration) -> [Step] {
        steps(until: time).map { step in
            var step = step
            step.duration = step.end > time ? nil : step.duration
            return step
        }
    }

    private var restoration: [Action] {
        guard exam.setupCommand.isEmpty else { return [.run(exam.setupCommand)] }
        return usage.keys.filter { $0.value != nil }.map { action(setting: $0.source, to: $0.value) }
    }

    func action(for change: DataChange, isOn: Bool) -> Action {
        switch change.kind {
        case .value(let original, let other):
            return action(setting: change.source, to: isOn ? other : original)
        case .addition:
            let count = usage.services.first { $0.source == change.source }?.instances.count ?? 0
            let suffix = change.source.datacenter == record.datacenter ? "" : "@" + change.source.datacenter
            return .fault(.scale(change.source.name + suffix, to: count + (isOn ? 1 : 0)))
        case .removal(let name):
            return .fault(.leave(.named(name)))
        case .failure(let name):
            return .fault(.untidy(.serviceMaintenance, of: .named(name)))
        case .port(let name, _):
            return .fault(.untidy(.dynamicPort, of: .named(name)))
        }
    }

    private func action(setting key: DataSource, to value: String?) -> Action {
        let flags = usage.keys.first { $0.source == key }?.flags ?? 0
        guard flags == 0, key.datacenter == record.datacenter, !key.name.hasSuffix("/") else {
            let target = "\(Client.path(of: key.name))?dc=\(key.datacenter)&flags=\(flags)"
            return .request((value == nil ? "DELETE " : "PUT ") + target, body: value ?? "")
        }
        return value.map { .put(key.name, value: $0) } ?? .delete(key.name)
    }

    /// Returns the steps of a control in which the program starts after some actions, and so can't miss them.
    func restarting(after actions: [Action]) -> [Step] {
        let restart = Fault.restart(.named(ScenarioDraft.program), down: .seconds(1))
        return actions.map { Step(at: .zero, $0) } + [Step(at: Self.detectionTime, .fault(restart))]
    }

    /// The time at which the program is at work again in such a control.
    var restartEnd: Duration {
        let takeover = usage.usesLocks ? usage.outage + usage.durations.takeover : .zero
        return Self.detectionTime + record.warmUpTime + writer.plan.model.settlingTime + takeover
    }

    // MARK: Requests to Consul

    private var draftsWithRules: [ScenarioDraft] {
        let names = excusedRules.subtracting(ClientRule.ofExams + [.exits]).map(\.name).sorted()
        let expectation: JSONValue =
            names.isEmpty
            ? ["rules": .bool(true)] : ["rules": .bool(true), "without": .array(names.map { .string($0) })]

        // Each second of a flood is expensive.
        guard !ClientRule.floods.contains(violation.rule) else {
            let end = violationTime + .seconds(5) + min(usage.round, .seconds(10))
            let draft = ScenarioDraft(steps: steps(frozenAt: violationTime), expectations: [expectation], duration: end)
            return [draft.controlledWithoutSteps]
        }

        let short = ScenarioDraft(steps: steps(until: violationTime), expectations: [expectation])
        var long = short
        long.duration = short.steps.map(\.end).reduce(violationTime, max) + ScenarioDraft.observationTime
        return (short.steps.isEmpty ? [long] : [short, long]).map(\.controlledWithoutSteps)
    }

    private func draft(withTimeout limit: Duration) -> ScenarioDraft {
        let condition = "slowest of \(ScenarioDraft.program) <= \(GoDuration.format(limit))"
        return ScenarioDraft(steps: steps(until: violationTime), expectations: [["that": .string(condition)]])
            .controlledWithoutSteps
    }

    /// A scenario's rules miss a loop that unusual data has stopped, and a state that can't be read any more.
    private var draftsOfStoppedWork: [ScenarioDraft] {
        let words = violation.message.split { $0 == " " || $0 == "," || $0 == "?" }.map(String.init)
        let number = (1...exam.replicas).first { words.contains("\(ScenarioDraft.program)-\($0)") } ?? 1
        if let path = words.first(where: { $0.hasPrefix("/v1/") }) {
            let match: JSONValue = ["agent": .string(usage.agents[number - 1]), "path": .string(path)]
            let end = violationTime + (usage.round + usage.longestWait) * 2 + ScenarioDraft.observationTime
            return [draft(1, of: [match], from: violationTime, to: end)]
        }
        guard exam.state != nil else { return [] }

        var draft = ScenarioDraft.always(
            "passing of state = 1",
            from: violationTime,
            after: steps(until: violationTime)
        )
        draft.probe = writer.stateProbe("state", of: "\(ScenarioDraft.program)-\(number)", [])
        return [draft.controlledWithoutSteps]
    }

    /// A program may exit during a fault, but must stay up afterwards.
    private var draftOfCrashLoop: ScenarioDraft {
        let steps = steps(until: violationTime)
        // Each start is expensive, so only a program with a lock gets the time for that to expire.
        let delay = usage.usesLocks ? usage.outage + usage.durations.takeover : usage.round + .seconds(15)
        let start = steps.map(\.end).reduce(.zero, max) + delay
        let count = usage.usesLocks ? 1 : exam.replicas
        var draft = ScenarioDraft.always("passing of running >= \(count)", from: start, after: steps)
        draft.duration = start + Replica.minUptime
        draft.probe = ["name": "running", "of": .string(ScenarioDraft.program), "command": "true"]
        return draft.controlledWithoutSteps
    }

    // MARK: Calls to instances

    /// After an edit, a program may pick another instance than the one that the steps hit, and so avoid its bug.
    private func requiringCallsToTargets(_ draft: ScenarioDraft) -> ScenarioDraft {
        var draft = draft
        draft.preconditions = usage.services.flatMap(\.instances).filter(draft.wordsOfFaults.contains).map {
            ["journal": ["match": ["agent": .string($0)], "at_least": .number(1)]]
        }
        return draft
    }

    /// Returns a draft that expects at least this many requests of each kind in a period.
    private func draft(_ count: Int, of matches: [JSONValue], from start: Duration, to end: Duration) -> ScenarioDraft {
        let period = Step(named: "counting", at: start, .advance(max(.seconds(1), end - start)))
        let draft = ScenarioDraft(
            steps: steps(frozenAt: start) + [period],
            expectations: matches.map {
                ["during": .string(period.name), "journal": ["match": $0, "at_least": .number(count)]]
            },
            duration: max(start, end) + .seconds(5)
        )
        return draft.controlledWithoutSteps
    }

    private func draft(avoiding instance: String, path: String?, from start: Duration) -> ScenarioDraft {
        let match: JSONValue =
            path.map { ["agent": .string(instance), "path": .string($0)] } ?? ["agent": .string(instance)]
        func make(_ steps: [Step], from start: Duration) -> ScenarioDraft {
            let journal: JSONValue = ["match": match, "exactly": .number(0)]
            return ScenarioDraft(
                steps: steps,
                expectations: [["at": .string(GoDuration.format(start)), "journal": journal]],
                duration: start + ScenarioDraft.observationTime
            )
        }

        var draft = make(steps(frozenAt: start), from: start)
        draft.controls = [make(restarting(after: [.fault(.leave(.named(instance)))]), from: restartEnd)]
        return draft
    }

    /// A proxy goes on with other calls while one hangs, so only its own client notices that.
    private var draftsOfTraffic: [ScenarioDraft] {
        guard violation.rule == .waitsForSilentInstance, let traffic = writer.trafficProbe else { return [] }

        let limit = exam.limits[violation.rule] ?? usage.durations.reaction
        var draft = ScenarioDraft(
            steps: steps(until: violationTime),
            expectations: [["that": .string("slowest of traffic <= " + GoDuration.format(limit))]]
        )
        draft.probe = .object(traffic.members + [("timeout", .string(GoDuration.format(limit + .seconds(10))))])
        return [draft.controlledWithoutSteps]
    }
}
