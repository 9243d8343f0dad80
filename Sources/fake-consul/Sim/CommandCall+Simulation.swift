// SPDX-License-Identifier: MIT

import FakeConsul

/// Requests to the control API.
extension CommandCall {
    var isJSON: Bool { isOn("json") }

    /// The simulation that the command controls.
    var simulation: SimulationRegistry.Entry {
        get throws { try SimulationChoice.simulation(at: values["sim-addr"]) }
    }

    /// Sends a request to the simulation.
    ///
    /// - Throws: `CommandError` with the simulation's own message if it rejects the request.
    func send(
        _ method: String,
        _ target: String,
        _ body: [UInt8] = [],
        timeout: Duration = .seconds(600)
    ) throws -> ConsulResponse {
        let simulation = try simulation
        let address = simulation.address
        let token = values["sim-token"] ?? Environment["CONSUL_SIM_TOKEN"] ?? ""
        let response: ConsulResponse
        do {
            let headers = token.isEmpty ? [] : [(name: "X-Sim-Token", value: token)]
            // An address copied from a browser ends in a slash.
            let baseAddress = address.hasSuffix("/") ? String(address.dropLast()) : address
            let client = try AgentClient(address: baseAddress, headers: headers)
            response = try client.send(method, target, body, timeout: timeout)
        } catch {
            throw CommandError(
                """
                Cannot reach a simulation at \(address): \(error)
                Set CONSUL_SIM_ADDR to the address that `fake-consul agent` printed at startup.
                """
            )
        }

        if response.status == 200 {
            if !isJSON {
                let agent = simulation.agents.first.map { ", whose first agent is at \($0)" } ?? ""
                ConfigurationLoader.printOnce("using the simulation at \(address)\(agent)")
            }
            return response
        }

        throw CommandError(response, fromControlAddress: address)
    }

    /// Returns a resource of the simulation, such as `faults`.
    func read(_ resource: String) throws -> JSONValue {
        JSONValue.reading(try send("GET", "/sim/v1/" + resource).body) ?? .null
    }

    /// Sends a request and prints the response: as JSON, or as the lines that the closure returns.
    func report(
        _ method: String,
        _ target: String,
        body: [UInt8] = [],
        _ lines: (JSONValue) -> [String]
    ) throws {
        print(try send(method, target, body), lines)
    }

    /// Prints a response: as JSON, or as the lines that the closure returns.
    func print(_ response: ConsulResponse, _ lines: (JSONValue) -> [String]) {
        guard !isJSON, let value = JSONValue.reading(response.body) else {
            return Terminal.print(response.text.hasSuffix("\n") ? String(response.text.dropLast()) : response.text)
        }

        for line in lines(value) {
            Terminal.print(line)
        }
    }
}
