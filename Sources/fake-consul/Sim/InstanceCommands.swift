// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// The parts of `sim` that show, scale and deploy service instances.
extension Subcommand {
    /// The lines of `sim instances`.
    static func instanceTable(_ all: [JSONValue]) -> [String] {
        if all.isEmpty {
            return ["No instances: start some with `fake-consul sim scale web 5`"]
        }

        let rows = all.map { instance in
            let notes = [problem(of: instance), instance.text("diagnostic")].filter { !$0.isEmpty }
            return ["name", "address", "agent", "process"].map { instance.text($0) }
                + [
                    health(of: instance), instance.text("calls"), instance.text("failed"),
                    notes.joined(separator: "; "),
                ]
        }

        return Terminal.table([["Instance", "Address", "Agent", "Process", "Consul", "Calls", "Failed", ""]] + rows)
    }

    /// The lines of `sim status` about instances: one for each service and datacenter, and one for its worst problem.
    static func serviceLines(_ all: [JSONValue]) -> [String] {
        let hasDatacenters = Set(all.map { $0.text("datacenter") }).count > 1
        let services = Dictionary(grouping: all) {
            $0.text("service") + (hasDatacenters ? "@" + $0.text("datacenter") : "")
        }

        return services.sorted { $0.key < $1.key }.flatMap { service, group in
            // An instance of a copy keeps running if there is no file descriptor for its listener.
            let running = group.count { $0.text("process") == "running" && $0.text("listen_error").isEmpty }
            let counts = ["passing", "warning", "critical", "not registered"].compactMap { status in
                let count = group.count { health(of: $0) == status }
                return count == 0 ? nil : "\(count) \(status)"
            }

            let worst = group.first { !$0.text("listen_error").isEmpty } ?? group.first { !problem(of: $0).isEmpty }
            let line =
                "Service \(service): \(running) of \(counted(group.count, "instance")) running; in Consul "
                + counts.joined(separator: ", ")
            return [line] + (worst.map { ["  \($0.text("name")): \(problem(of: $0))"] } ?? [])
        }
    }

    private static func health(of instance: JSONValue) -> String {
        instance.text("health").replacing("_", with: " ")
    }

    /// Returns why an instance is not running or not passing; empty if there is no reason.
    private static func problem(of instance: JSONValue) -> String {
        let error = instance.text("listen_error")
        return error.isEmpty ? instance.text("health_reason") : "failed to listen: " + error
    }

    /// Scales a service, and fails if one of its instances can't listen.
    static func scale(_ body: [UInt8], _ call: CommandCall) throws {
        let name = JSONValue.reading(body)?.text("service")
        let isChosen = { (instance: JSONValue) in
            [instance.text("service"), instance.text("service") + "@" + instance.text("datacenter")].contains(name)
        }

        let response = try call.send("POST", "/sim/v1/faults", body)
        let failed = try call.read("instances").elements.filter { isChosen($0) && !$0.text("listen_error").isEmpty }
        if let first = failed.first {
            let others = failed.count > 1 ? " and \(failed.count - 1) more" : ""
            throw CommandError("\(first.text("name"))\(others) \(problem(of: first))")
        }

        call.print(response) { state in
            let isNew = state.list("agents").isEmpty && state.text("count") != "0"
            return [fault(state) + (isNew ? " (it had none before)" : "")]
        }
    }

    /// Starts a deployment, and prints its progress until it finishes. Returns early if the clock is paused.
    static func deploy(_ body: [UInt8], _ call: CommandCall) throws {
        let before = try call.read("instances").elements
        guard var deployment = JSONValue.reading(try call.send("POST", "/sim/v1/faults", body).body) else { return }

        let id = deployment.text("id")
        Terminal.print(fault(.object(deployment.members.filter { $0.name != "waits_for" })))
        var blocker = ""

        while true {
            if let new = deployment["waits_for"]?.text, new != blocker {
                Terminal.print("Waiting for " + new)
                blocker = new
            }

            if try call.read("clock").text("mode") == "paused" {
                return Terminal.print(
                    "The clock is paused: continue the deployment with `sim advance`, and check it with `sim faults`"
                )
            }

            usleep(100_000)
            guard let next = try call.read("faults").elements.first(where: { $0.text("id") == id }) else { break }
            deployment = next
        }

        let chosen = Set(deployment.list("agents").map(\.text))
        let addresses = before.filter { chosen.contains($0.text("name")) }.map { ($0.text("name"), $0.text("address")) }
        try reportResult(ofReplacing: Dictionary(addresses) { first, _ in first }, call)
    }

    /// The number of times that a deployment's result is checked, every 100 ms, until the agents have synced.
    private static let maxResultChecks = 50

    /// Prints the result of a deployment that has ended, or throws if it was stopped or left an instance unhealthy.
    ///
    /// - Parameter addresses: the addresses that its instances had before, by name.
    private static func reportResult(ofReplacing addresses: [String: String], _ call: CommandCall) throws {
        for attempt in 1...maxResultChecks {
            let instances = try call.read("instances").elements.filter { addresses[$0.text("name")] != nil }
            let old = instances.filter { addresses[$0.text("name")] == $0.text("address") }
            if let first = old.first {
                let others = old.count > 1 ? " and \(old.count - 1) more" : ""
                throw CommandError("deployment stopped: \(first.text("name"))\(others) not replaced")
            }

            guard let unhealthy = instances.first(where: { !problem(of: $0).isEmpty }) else {
                return Terminal.print("deployment finished: \(counted(instances.count, "instance")) replaced")
            }

            if attempt == maxResultChecks {
                throw CommandError(
                    "deployment ended, but \(unhealthy.text("name")) is \(health(of: unhealthy)): "
                        + problem(of: unhealthy)
                )
            }

            usleep(100_000)
        }
    }
}
