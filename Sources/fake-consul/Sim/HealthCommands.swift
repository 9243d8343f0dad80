// SPDX-License-Identifier: MIT

import FakeConsul

/// The parts of `sim` that show and change the health of registered instances, and remove them.
extension Subcommand {
    static let healthCommands: [Subcommand] = [sim("health", action: health), sim("deregister", action: deregister)]

    /// The values of `sim health`. The last one gives the status back to the instance's checks.
    static let healthStatuses = ["passing", "warning", "critical", "auto"]

    private static func health(_ call: CommandCall) throws {
        guard call.arguments.count <= 2 else {
            throw CommandError("This command takes at most two arguments: an instance or a service, and a status")
        }
        guard call.arguments.count == 2 else { return try listHealth(call) }

        let status = call.arguments[1]
        guard healthStatuses.contains(status) else {
            throw CommandError("STATUS: must be one of \(healthStatuses.joined(separator: ", ")), not \(status)")
        }

        try change(call.arguments[0], call, outcome: status == "auto" ? "follows its checks" : "is " + status) {
            target in
            var members = target.location + [("status", status)]
            members += call.values["output"].map { [("output", $0)] } ?? []
            let body = JSONValue.object(members.map { (name: $0.0, value: .string($0.1)) }).json
            return try call.send("PUT", "/sim/v1/health/" + target.id.escaped, body)
        }
    }

    private static func deregister(_ call: CommandCall) throws {
        try change(call.requiredArgument("an instance or a service"), call, outcome: "is deregistered") { target in
            let query = target.location.map { "\($0.0)=\(PercentEncoding.encodeQueryPart($0.1))" }
            return try call.send("DELETE", "/sim/v1/services/\(target.id.escaped)?" + query.joined(separator: "&"))
        }
    }

    private static func listHealth(_ call: CommandCall) throws {
        guard call.values["output"] == nil else { throw CommandError("-output: requires a STATUS") }

        let catalog = try RegisteredInstances(call)
        var instances = catalog.all
        if let name = call.arguments.first {
            instances = catalog.named(name)
            guard !instances.isEmpty else { throw catalog.error(forUnknown: name) }
        }

        for datacenter in catalog.unavailable {
            Terminal.printError("The instances of \(datacenter) are missing, because none of its servers is running")
        }
        guard !call.isJSON else { return Terminal.print(JSONValue.array(instances).prettyJSON) }
        guard !instances.isEmpty else { return Terminal.print("No registered instances") }

        // The failing instances come last, where they stay on the screen.
        let sorted = healthStatuses.flatMap { status in instances.filter { $0.text("status") == status } }
        let columns = ["service", "id", "node", "datacenter", "status", "reason"]
        let rows = sorted.map { instance in columns.map { instance.text($0).shortened(to: 120) } }
        Terminal.table([["Service", "Instance", "Node", "DC", "Status", "Reason"]] + rows).forEach(Terminal.print)
    }

    /// The ID of an instance, and the fields that tell it apart from others with that ID.
    private typealias Target = (id: String, location: [(String, String)])

    /// Sends a request for each instance that the name stands for. An error doesn't keep the others from changing.
    private static func change(
        _ name: String,
        _ call: CommandCall,
        outcome: String,
        send: (Target) throws -> ConsulResponse
    ) throws {
        let fields = ["node", "datacenter"]
        var targets: [Target] = try RegisteredInstances(call).named(name).map { instance in
            (instance.text("id"), fields.map { ($0, instance.text($0)) })
        }
        if targets.isEmpty {
            // The simulation also knows the names of agents and simulated instances, and explains an unknown name.
            targets = [(name, fields.compactMap { field in call.values[field].map { (field, $0) } })]
        }

        var changed: [JSONValue] = []
        var errors: [String] = []
        for target in targets {
            do {
                changed.append(try send(target).json)
            } catch let error as CommandError {
                errors.append(error.message)
            }
        }

        if call.isJSON {
            Terminal.print(JSONValue.array(changed).prettyJSON)
        } else {
            for instance in changed {
                Terminal.print("\(instance.text("id")) on \(instance.text("node")) \(outcome)".shortened(to: 500))
            }
        }
        guard errors.isEmpty else { throw CommandError(errors.unique.joined(separator: "\n")) }
    }
}

/// The instances in the simulation's catalogs, limited by the flags `-node` and `-datacenter`.
private struct RegisteredInstances {
    let all: [JSONValue]
    /// The datacenters whose catalog can't be read.
    let unavailable: [String]

    init(_ call: CommandCall) throws {
        let catalog = try call.read("catalog")
        unavailable = catalog.list("unavailable").map(\.text)
        all = catalog.list("instances").filter { instance in
            ["node", "datacenter"].allSatisfy { call.values[$0] == nil || call.values[$0] == instance.text($0) }
        }
    }

    /// Returns the only instance with this ID, or else all instances of the service with this name.
    func named(_ name: String) -> [JSONValue] {
        let withID = all.filter { $0.text("id") == name }
        return withID.count == 1 ? withID : all.filter { $0.text("service") == name }
    }

    func error(forUnknown name: String) -> CommandError {
        let names = all.flatMap { [$0.text("service"), $0.text("id")] }
        guard !names.contains(name) else {
            return CommandError(
                "Several instances have the ID \(GoQuote.quote(name)): add -node, or name their service"
            )
        }

        let hint = SpellingSuggestion.hint(for: name, among: names) ?? ". `fake-consul sim health` lists them"
        return CommandError("No instance or service is named \(GoQuote.quote(name))\(hint)")
    }
}
