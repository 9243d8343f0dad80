// SPDX-License-Identifier: MIT

import FakeConsul

extension ResolvedScenario {
    /// Validates the parts of the scenario that depend on the agents.
    ///
    /// - Parameter isAlone: true if no command runs alongside, which could register services of its own.
    func check(on testbed: Testbed, isAlone: Bool) throws(FakeConsulError) {
        if isAlone {
            try checkServices()
        }

        let validator = StepValidator(testbed)
        try checkPrograms(on: testbed, with: validator)
        for (index, load) in scenario.loads.enumerated() {
            if case .callers(_, let service, _, _, _) = load.clients, !testbed.state.hasInstances(of: service) {
                let message =
                    "the service has no instances to call; add instances \(GoQuote.quote(service)) { count = 3 }"
                throw FakeConsulError(message, field: "load[\(index)].service")
            }
            if case .callers(_, let service, _, _, _) = load.clients, testbed.state.forwardingServices.contains(service)
            {
                let problem = "simulated callers can't reach the program behind forward"
                throw Limitation.forwarding.error(problem, field: "load[\(index)].service")
            }
            guard let via = load.via else { continue }
            try Self.at("load[\(index)].via") { () throws(FakeConsulError) in try validator.check(via) }
        }

        let actions = actionsWithPaths.filter { scenario.receiver(crashedBy: $1) == nil }

        // Scaling comes first, because steps don't have to be in chronological order.
        for (path, action) in actions.filter(\.1.isScaling) + actions.filter({ !$1.isScaling }) {
            try Self.check(action, at: path, with: validator)
        }
        if !(testbed is EmbeddedTestbed) {
            try checkOutsideCallsInRealTime(on: testbed)
        }
        try checkLimitations(of: actions, on: testbed, with: validator)

        for (index, expectation) in scenario.expectations.enumerated() {
            guard case .journal(let match, _) = expectation.assertion else { continue }
            try Self.at("expect[\(index)].journal") { () throws(FakeConsulError) in
                try testbed.journal.check(match)
            }
        }

        for (path, condition) in conditions {
            guard let name = condition.datacenter, !testbed.datacenters.contains(name) else { continue }
            throw FakeConsulError("unknown datacenter \(GoQuote.quote(name))", field: path)
        }

        try checkAlerts()
        if let index = scenario.receivers.firstIndex(where: { !testbed.agents(for: .named($0.name)).isEmpty }) {
            throw FakeConsulError("is also the name of an agent", field: "receiver[\(index)].name")
        }
    }

    private func checkAlerts() throws(FakeConsulError) {
        for (path, condition) in alertConditions {
            try Self.at(path) { () throws(FakeConsulError) in try scenario.alertRules?.check(condition.subject) }
        }
    }

    private func checkPrograms(on testbed: Testbed, with validator: StepValidator) throws(FakeConsulError) {
        guard !scenario.programs.isEmpty else { return }
        guard testbed.state.forwardingServices.isEmpty || !scenario.declaresPrograms else {
            throw Limitation.forwarding.error("forward cannot be combined with programs", field: "instances")
        }

        for (index, program) in scenario.programs.enumerated() {
            if testbed.state.hasInstances(of: program.name) || !testbed.agents(for: .named(program.name)).isEmpty {
                throw FakeConsulError("is also the name of instances or an agent", field: "program[\(index)].name")
            }
            do {
                try program.checkSetup(in: scenario)
            } catch {
                throw FakeConsulError(error.reason, field: "program[\(index)].\(error.field)")
            }
            guard let agents = program.agents else { continue }
            try Self.at("program[\(index)].agent") { () throws(FakeConsulError) in try validator.check(agents) }
        }
        for (name, agent) in zip(scenario.declaredReplicaNames, scenario.placeReplicas(on: testbed)) {
            validator.plan(process: name, at: agent)
        }
    }

    /// Validates the agents and instances that an action names.
    static func check(_ action: Action, at path: String, with validator: StepValidator) throws(FakeConsulError) {
        switch action {
        case .fault(let fault):
            try at("\(path).\(fault.kind)") { () throws(FakeConsulError) in try validator.check(fault) }
        case .request(_, _, let to?, _):
            try at(path + ".to") { () throws(FakeConsulError) in try validator.check(to) }
        case .run(_, let machines?):
            guard !path.hasPrefix("given") else {
                let cure = #"for one machine, use a step with at = "0s""#
                throw FakeConsulError("a given command prepares all machines; " + cure, field: path + ".on")
            }
            try at(path + ".on") { () throws(FakeConsulError) in try validator.check(machines: machines) }
        default:
            break
        }
    }

    /// Rejects misspelled names of services that the scenario registers.
    private func checkServices() throws(FakeConsulError) {
        let actions = scenario.actions.map(\.action)
        let texts =
            [scenario.settings]
            + actions.map { action in
                switch action {
                case .request(let line, let body, _, _): line + body
                case .run(let command, _): command
                default: ""
                }
            }

        let known = scenario.registeredServices
        let conditions =
            triggers.enumerated().map { ("step[\($0)].after", $1.condition) }
            + expectations.enumerated().map { ("expect[\($0)]", $1?.condition) }
        let uses =
            scenario.loads.enumerated().map { ("load[\($0)].service", $1.clients.service) }
            + conditions.map { ($0, $1?.measure == .instances ? $1?.subject : nil) }

        for case (let path, let service?) in uses where !known.contains(service) {
            if texts.contains(where: { $0.contains(service) }) {
                continue
            }
            guard let suggestion = SpellingSuggestion.hint(for: service, among: known) else { continue }
            throw FakeConsulError("nothing registers \(GoQuote.quote(service))\(suggestion)", field: path)
        }
    }

    private static func at(
        _ path: String,
        _ check: () throws(FakeConsulError) -> Void
    ) throws(FakeConsulError) {
        do throws(FakeConsulError) {
            try check()
        } catch {
            throw FakeConsulError(error.reason, field: path)
        }
    }
}

extension Action {
    fileprivate var isScaling: Bool {
        if case .fault(.scale) = self {
            true
        } else {
            false
        }
    }
}
