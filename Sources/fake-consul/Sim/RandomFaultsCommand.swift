// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static let randomFaults = sim("random-faults") { call in
        var members: [(name: String, value: JSONValue)] = [("kind", "random_faults")]
        if !call.arguments.isEmpty {
            members.append(("kinds", .array(call.arguments.flatMap(randomKinds))))
        }
        if !call.list("without").isEmpty {
            members.append(("without", .array(call.list("without").flatMap(randomKinds))))
        }
        for flag in ["seed", "for"] {
            if let text = call.values[flag] {
                members.append((flag, .string(text)))
            }
        }

        // Validate locally, so that errors are reported even if no simulation is running.
        let body = try Injection(body: JSONValue.object(members).json).body
        guard call.isOn("print") else {
            return try call.report("POST", "/sim/v1/faults", body: body) { [fault($0)] }
        }

        let response = try call.send("POST", "/sim/v1/schedules", body)
        let scenario = try Scenario(schedule: JSONValue.reading(response.body) ?? .null)
        call.print(response) { _ in [String(scenario.text.dropLast())] }
    }

    /// Reads an argument: a fault in JSON, or names that are separated by commas.
    private static func randomKinds(_ argument: String) -> [JSONValue] {
        if let fault = JSONValue.reading(Array(argument.utf8)) {
            return [fault]
        }
        return argument.split(separator: ",").map { .string(String($0)) }
    }
}
