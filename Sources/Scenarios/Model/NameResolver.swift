// SPDX-License-Identifier: MIT

import FakeConsul

/// Checks and resolves the names by which the parts of a scenario refer to each other.
struct NameResolver {
    let scenario: Scenario
    let loads: [String]
    let steps: [String]
    /// The services of which the scenario registers instances.
    private let services: Set<String>

    private var probes: [String] { scenario.probes.map(\.name) }
    /// The names of the programs and their replicas.
    private var programs: [String] { scenario.programs.map(\.name) + scenario.replicaNames }

    init(_ scenario: Scenario) {
        self.scenario = scenario
        loads = scenario.loads.map(\.name)
        steps = scenario.steps.map(\.name)
        services = Set(scenario.servicesOfActions)
    }

    func checkPrograms() throws(FakeConsulError) {
        guard scenario.replicaNames.count <= Program.maxReplicas else {
            throw FakeConsulError("a scenario can have at most \(Program.maxReplicas) replicas", field: "program[0]")
        }

        var known = Set(loads)
        func claim(_ names: [String], at path: String) throws(FakeConsulError) {
            if let name = names.first(where: { !known.insert($0).inserted }) {
                throw FakeConsulError(
                    "\(name) is already the name of a load, program, probe or receiver",
                    field: path + ".name"
                )
            }
        }

        for (index, receiver) in scenario.receivers.enumerated() {
            try claim([receiver.name.lowercased()], at: "receiver[\(index)]")
            try scenario.checkSelection(ofReceiver: index)
            if let host = receiver.host, scenario.receivers.firstIndex(where: { $0.host == host }) == index,
                !known.insert(host).inserted
            {
                throw FakeConsulError("is already the name of a load or receiver", field: "receiver[\(index)].host")
            }
        }
        for (index, program) in scenario.programs.enumerated() {
            try claim([program.name] + program.replicaNames, at: "program[\(index)]")
            for name in program.dependencies {
                try find(name, "program", among: scenario.programs.map(\.name), at: "program[\(index)].after")
            }
            if program.isJob, program.restart == .always {
                throw FakeConsulError("a job would never finish; use on_failure", field: "program[\(index)].restart")
            }
        }
        for (index, given) in scenario.given.enumerated() where given.action.isFault {
            if given.action.json.members.contains(where: {
                programs.contains($0.value.text.cut(at: ":")?.1 ?? $0.value.text)
            }) {
                throw FakeConsulError(
                    "programs start after the setup; name an agent, such as c1",
                    field: "given[\(index)]"
                )
            }
        }
        if let index = scenario.given.firstIndex(where: { if case .signal = $0.action { true } else { false } }) {
            throw FakeConsulError("programs start after the setup; use a step", field: "given[\(index)].signal")
        }
        if let index = programInCycle {
            throw FakeConsulError("circular dependency between programs", field: "program[\(index)].after")
        }

        for (index, probe) in scenario.probes.enumerated() {
            try claim([probe.name], at: "probe[\(index)]")
            try find(probe.target, "program", among: programs, at: "probe[\(index)].of")
            if case .file(let path) = probe.source, !path.contains("$"),
                scenario.replicas(named: probe.target)?.count != 1
            {
                throw FakeConsulError(
                    "each replica needs its own, such as $TMPDIR/state",
                    field: "probe[\(index)].file"
                )
            }
        }
    }

    private var programInCycle: Int? {
        var started: Set<String> = []
        for _ in scenario.programs {
            started.formUnion(scenario.programs.filter { $0.dependencies.allSatisfy(started.contains) }.map(\.name))
        }
        return scenario.programs.firstIndex { !started.contains($0.name) }
    }

    func start(of expectation: Expect, at path: String) throws(FakeConsulError) -> ResolvedScenario.Trigger {
        guard !expectation.during.isEmpty else {
            return expectation.after.isEmpty
                ? .at(expectation.at ?? .zero) : try trigger(expectation.after, at: path + ".after")
        }
        guard expectation.at == nil, expectation.after.isEmpty else {
            throw FakeConsulError("cannot be combined with at or after", field: path + ".during")
        }

        try find(expectation.during, "step", among: steps, at: path + ".during")
        guard let step = steps.firstIndex(of: expectation.during), scenario.steps[step].takesTime else {
            throw FakeConsulError("that step takes no time; use after", field: path + ".during")
        }
        return .during(step)
    }

    func trigger(_ text: String, at path: String) throws(FakeConsulError) -> ResolvedScenario.Trigger {
        if let step = steps.firstIndex(of: text) {
            return .afterStep(step)
        }

        if !text.contains(" ") {
            let names = steps.filter { !$0.isEmpty }
            let others = names.isEmpty ? "" : "; the named steps are " + names.joined(separator: ", ")
            let suggestion = SpellingSuggestion.hint(for: text, among: names)
            throw FakeConsulError("unknown step \(GoQuote.quote(text))\(suggestion ?? others)", field: path)
        }

        return .when(try condition(text, at: path))
    }

    func condition(_ text: String, at path: String) throws(FakeConsulError) -> Condition {
        var condition: Condition
        do throws(FakeConsulError) {
            condition = try Condition(text)
        } catch {
            throw FakeConsulError(error.reason, field: path)
        }

        condition.resolve(in: scenario)
        if condition.measure == .pages, !scenario.hasRuleFiles, !scenario.receivers.contains(where: \.pages) {
            throw FakeConsulError(#"pages need a receiver, or prometheus { rules = ["FILE"] }"#, field: path)
        }
        if let index = condition.probe, condition.isAboutLatency,
            case let timeout = scenario.probes[index].timeout,
            condition.threshold.holds(for: Double(timeout.nanoseconds)) != condition.threshold.holds(for: .infinity)
        {
            let reason = "the probe gives up after \(GoDuration.format(timeout)), so give it a longer timeout"
            throw FakeConsulError(reason, field: path)
        }
        guard !condition.isAboutPrograms, !condition.isAboutPath, !condition.subject.isEmpty else { return condition }

        switch condition.measure.subject {
        case .probe:
            try find(condition.subject, "probe", among: probes, at: path)
        case .optionalLoad where !programs.isEmpty, .optionalLoadOrPath where !programs.isEmpty:
            try find(condition.subject, "load, probe or program", among: loads + probes + programs, at: path)
        case .load, .optionalLoad, .optionalLoadOrPath:
            try find(condition.subject, "load", among: loads, at: path)
            let clients = scenario.loads.first { $0.name == condition.subject }?.clients.kindName ?? ""
            if let needed = condition.measure.clients, !needed.contains(clients) {
                let message = "\(condition.measure) needs \(needed.joined(separator: " or "))"
                throw FakeConsulError("\(message), but \(condition.subject) has \(clients)", field: path)
            }
        case .receiver:
            try find(condition.subject, "receiver", among: scenario.receivers.map(\.name), at: path)
        case .none, .service, .key, .optionalAlert:
            break
        }

        return condition
    }

    func expectation(
        _ expectation: Expect,
        at path: String
    ) throws(FakeConsulError) -> ResolvedScenario.ExpectedCondition? {
        let (mode, name, text): (Expectation.Mode, String, String)
        switch expectation.assertion {
        case .that(let that, within: nil):
            mode = .end
            name = "that"
            text = that
        case .that(let that, .some(let limit)):
            mode = .within(limit)
            name = "that"
            text = that
        case .always(let always):
            mode = .always
            name = "always"
            text = always
        case .never(let never):
            mode = .never
            name = "never"
            text = never
        case .journal:
            return nil
        case .clientRules, .command:
            let field = "\(path).\(expectation.assertion.kindName)"
            guard !programs.isEmpty else { throw FakeConsulError("needs a program", field: field) }
            guard expectation.at == nil, expectation.after.isEmpty, expectation.during.isEmpty else {
                throw FakeConsulError("covers the whole run, so it takes no at, after or during", field: field)
            }
            return nil
        }

        let condition = try condition(text, at: path + "." + name)
        if case .end = mode, expectation.at != nil, !condition.isCumulative {
            let message = "has no effect on a final check; add within, or use always or never"
            throw FakeConsulError(message, field: path + ".at")
        }

        if condition.unit == .percent || condition.measure == .percentile, scenario.duration == nil,
            expectation.during.isEmpty
        {
            let kind = condition.unit == .percent ? "percentage" : "percentile"
            let cure = "set the scenario's duration, or limit the expectation to a step with during"
            throw FakeConsulError("a \(kind) depends on the length of the run; " + cure, field: path + "." + name)
        }

        return ResolvedScenario.ExpectedCondition(mode: mode, condition: condition)
    }

    func check(_ action: Action, before step: Int, at path: String) throws(FakeConsulError) {
        switch action {
        case .heal(let name) where name != Action.everything:
            try find(name, "step", among: steps.prefix(step) + [Action.everything], at: path + ".heal")
        case .mark(let service, _, _), .deregister(let service, _):
            if services.contains(service) {
                return
            }
            let hint = SpellingSuggestion.hint(for: service, among: services.sorted()) ?? ""
            let message = "no given or step registers \(GoQuote.quote(service))"
            throw FakeConsulError(message + hint, field: "\(path).\(action.kindName)")
        case .stop(let name, _) where programs.contains(name):
            let advice = "for a program, use leave (SIGTERM), crash (SIGKILL) or pause (SIGSTOP)"
            throw FakeConsulError("only suspends a load; " + advice, field: path + ".stop")
        case .stop(let name, _):
            try find(name, "load", among: loads, at: path + ".stop")
        case .signal:
            let target = action.json.text("to")
            for name in target.hasPrefix("holder:") && scenario.declaresPrograms ? [] : target.split(separator: ",") {
                let known = scenario.declaredPrograms.map(\.name) + scenario.declaredReplicaNames
                try find(String(name), "program", among: known, at: path + ".to")
            }
        case .request(let line, _, _, _) where Action.parts(of: line) == nil:
            throw FakeConsulError(
                "must be a method and a path, such as PUT /v1/session/create",
                field: path + ".request"
            )
        case .restore(let name) where !name.contains(".") && !name.contains("/"):
            let earlier = scenario.given.map(\.action) + scenario.steps.prefix(step).map(\.action)
            let saved = earlier.compactMap {
                if case .save(let name) = $0 {
                    name
                } else {
                    nil
                }
            }
            try find(name, "snapshot", among: saved, at: path + ".restore")
        default:
            break
        }
    }

    private func find(
        _ name: String,
        _ kind: String,
        among names: [String],
        at path: String
    ) throws(FakeConsulError) {
        if names.contains(name) {
            return
        }
        let suggestion = SpellingSuggestion.hint(for: name, among: names) ?? ""
        throw FakeConsulError("unknown \(kind) \(GoQuote.quote(name))\(suggestion)", field: path)
    }
}
