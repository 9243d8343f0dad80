// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulExam
import Scenarios

/// The values that a command's flags and arguments can have. The names of agents, instances and faults come from the
/// simulation that the command would control, and are missing if there is none.
struct CompletionValues {
    /// The command's name, including that of its parent.
    let command: String
    /// The flags and arguments that the line already has.
    let call: CommandCall

    private static let methods = ["GET", "PUT", "POST", "DELETE"]
    /// The values of the flags that mean the same in every command, by the flag's name without `sim-`.
    private static let choices: [String: [String]] = [
        "acl": ["allow", "deny"],
        "config-format": ["hcl", "json"],
        "consul-version": ConsulRelease.minorNames,
        "format": ["pretty", "json"],
        "heartbeats": ["lapse", "keep", "all"],
        "log-level": LogLevel.allCases.map { "\($0)" },
        "token-locality": ["local", "global"],
    ]

    func values(ofFlag flag: String) -> [String] {
        switch (command, flag) {
        case ("sim upgrade", "to"): ConsulRelease.minorNames
        case ("sim wire", "action"): WireRule.plainActions
        case ("sim wire", "method"): Self.methods
        case ("sim journal", "method"): Self.methods + ["DNS"]
        case ("sim health", "node"), ("sim deregister", "node"): registered("node")
        case ("sim health", "datacenter"), ("sim deregister", "datacenter"): registered("datacenter")
        case ("sim random-faults", "without"), (_, "sim-random-faults-without"): RandomFault.names
        case (_, "agent") where command.hasPrefix("sim "): agents
        case ("exam", "only"): TestCase.all.map(\.name) + [TestCase.searchName]
        case ("alerts test", "only"), ("alerts test", "skip"): Outage.all.map(\.name)
        case ("watch", "type"): ["key", "keyprefix", "services", "nodes", "service", "checks", "event"]
        case ("watch", "state"): ["any", "passing", "warning", "critical"]
        default: Self.choices[CommonFlags.withoutPrefix(flag)] ?? values(ofFaultField: flag)
        }
    }

    var nextArguments: [String] {
        switch (command, call.arguments.count) {
        case ("scenario run", _): Scenario.names + Self.scenarioFiles
        case ("scenario show", 0): Scenario.names
        case ("sim fail", 0): FailureMode.all.map(\.name)
        case ("sim random-faults", _): RandomFault.names + FailureMode.all.map(\.name)
        case ("sim undo", 0): read("faults").elements.map { $0.text("id") }
        case ("sim status", _), ("sim listen", _): agents
        case ("sim partition", _), ("sim elect", 0): selectors
        case ("sim deploy", 0): simulated("service", "name")
        case ("sim scale", 0): simulated("service")
        case ("sim health", 0), ("sim deregister", 0): registered("service", "id")
        case ("sim health", 1): Subcommand.healthStatuses
        case ("sim clock", 0): ["pause", "resume"]
        case ("sim journal", 0): ["clear"]
        case (_, 0): faultFields.first.map { values(of: $0.schema) } ?? []
        default: []
        }
    }

    // MARK: Faults

    /// The fields of the fault that the command injects. The first one is its argument.
    private var faultFields: [Schema.Member] {
        guard command.hasPrefix("sim ") else { return [] }
        return Fault.codecs.filter { "sim " + Subcommand.flagName($0.name) == command }.flatMap(\.members)
    }

    private func values(ofFaultField flag: String) -> [String] {
        faultFields.first { Subcommand.flagName($0.name) == flag }.map { values(of: $0.schema) } ?? []
    }

    private func values(of schema: Schema) -> [String] {
        switch schema {
        case .text(let choices): choices
        case .list(let element), .nullable(let element): values(of: element)
        case .named("Selector"): selectors
        default: []
        }
    }

    // MARK: Names in the simulation

    private var selectors: [String] {
        AgentSelector.keywords.map(\.word) + agents + simulated("service", "name")
    }

    private var agents: [String] {
        let cluster = read("cluster")
        // The overview of a large cluster abbreviates its client agents.
        let complete = cluster.list("groups").isEmpty ? cluster : read("history")
        return complete.list("agents").map { $0.text("name") }
    }

    private func simulated(_ fields: String...) -> [String] {
        read("instances").elements.flatMap { instance in fields.map { instance.text($0) } }
    }

    private func registered(_ fields: String...) -> [String] {
        read("catalog").list("instances").flatMap { instance in fields.map { instance.text($0) } }
    }

    /// Returns a resource of the simulation, or null. A message would end up in the middle of the user's line.
    private func read(_ resource: String) -> JSONValue {
        var silent = call
        silent.values["json"] = "true"
        return (try? silent.send("GET", "/sim/v1/" + resource, timeout: .seconds(30)).json) ?? .null
    }

    /// The shell only offers files by itself if there is no other suggestion.
    private static var scenarioFiles: [String] {
        ((try? Files.names(in: ".")) ?? []).filter { $0.hasSuffix(".hcl") }
    }
}
