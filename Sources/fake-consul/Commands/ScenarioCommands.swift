// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static let scenarios = [runScenario, listScenarios, showScenario, validateScenarios, scenarioSchema]

    static let scenario = group("scenario", subcommands: scenarios)

    private static let runScenario: Subcommand = Subcommand(
        "scenario run",
        takesCommand: true,
        action: ScenarioCommand.execute
    )

    private static let listScenarios: Subcommand = Subcommand("scenario list") { call in
        try call.rejectArguments()
        let rows = try Scenario.names.map { [$0, try Scenario(named: $0).summary] }
        Terminal.table(rows).forEach(Terminal.print)
    }

    private static let showScenario: Subcommand = Subcommand("scenario show") { call in
        let name = try call.requiredArgument("the name of a scenario")
        let file = try Scenario.file(named: name)
        Terminal.print(String(file.dropLast()))
    }

    private static let validateScenarios: Subcommand = Subcommand("scenario validate") { call in
        guard !call.arguments.isEmpty else { throw CommandError("Expected at least one scenario file") }

        let cluster = try ClusterOptions(call)
        let loader = RuleLoader(call, cluster)
        var errors: [String] = []
        for file in try ScenarioCommand.files(in: call.arguments) {
            do {
                try loader.addRules(to: cluster.applied(to: ScenarioCommand.read(file))).check()
            } catch {
                errors.append("\(error)")
            }
        }

        if !errors.isEmpty {
            throw CommandError(errors.joined(separator: "\n"))
        }

        Terminal.print(call.arguments.count == 1 ? "The scenario is valid." : "The scenarios are valid.")
    }

    private static let scenarioSchema: Subcommand = Subcommand("scenario schema") { call in
        try call.rejectArguments()
        Terminal.print(Scenario.schema)
    }
}
