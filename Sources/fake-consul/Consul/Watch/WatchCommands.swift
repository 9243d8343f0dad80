// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static var watching: [Subcommand] { [watch, lock, exec] }

    private static let watch: Subcommand = consul("watch", apiOptions: .servers) { call in
        let type = call.values["type"] ?? ""
        if type.isEmpty {
            throw call.usageError("Watch type must be specified")
        }
        if ["connect_roots", "connect_leaf", "agent_service"].contains(type) {
            throw CommandError("Type \(type) is not supported in the CLI tool")
        }

        let names = ["filter", "key", "name", "passingonly", "prefix", "service", "state", "tag"]
        var parameters = call.values.filter { names.contains($0.key) && !$0.value.isEmpty }
        if call.isOn("stale") {
            parameters["stale"] = ""
        }

        if let text = parameters["passingonly"] {
            let isOn = try call.withErrorPrefix("Failed to parse passingonly flag") { try GoNumber.bool(text) }
            parameters["passingonly"] = isOn ? "true" : "false"
        }

        let subject: WatchSubject
        do throws(FormatError) {
            subject = try WatchSubject(type, parameters, tags: call.list("tag"))
        } catch {
            throw CommandError(error.message)
        }

        let consul = try call.consul()
        _ = try call.fetch("/v1/status/leader", of: consul, or: "Error querying Consul agent")
        let plan = WatchPlan(subject: subject, hasHandler: !call.arguments.isEmpty)
        try PlanRunner(plan, call, consul, command: call.arguments, verb: "executing").run()
    }

    private static let lock: Subcommand = consul("lock", apiOptions: .servers) { call in
        let limit = try call.integer("n") ?? 1
        let retries = try call.integer("monitor-retry") ?? 3
        if limit <= 0 {
            throw CommandError("Lock holder limit must be positive")
        }

        guard call.arguments.count > 1 else {
            throw CommandError("Key prefix and child command must be specified")
        }

        let prefix = String(call.arguments[0].drop { $0 == "/" })
        let timeout = call.duration("timeout") ?? call.duration("try") ?? .zero
        if timeout < .zero {
            throw CommandError("Timeout must be positive")
        }
        if retries < 0 {
            throw CommandError("Number for 'monitor-retry' must be >= 0")
        }

        let child = Array(call.arguments.dropFirst())
        let plan = LockPlan(
            prefix: prefix,
            sessionName: call.nonEmptyValue("name")
                ?? "Consul lock for '\(child.joined(separator: " "))' at '\(prefix)'",
            limit: limit,
            retries: retries,
            timeout: timeout,
            isVerbose: call.isOn("verbose"),
            passesStandardInput: call.isOn("pass-stdin"),
            passesFailure: call.isOn("child-exit-code")
        )

        let consul = try call.consul()
        _ = try call.fetch("/v1/agent/self", of: consul, or: "Error querying Consul agent")

        if limit > 1, prefix.isEmpty {
            throw CommandError("Lock setup failed: missing prefix")
        }

        try PlanRunner(plan, call, consul, command: child, verb: "running").run()
    }
}

extension CommandCall {
    /// The value of -shell, which is on by default.
    var usesShell: Bool { isOn("shell", byDefault: true) }
}
