// SPDX-License-Identifier: MIT

import FakeConsul

/// Chooses the simulation for `sim`, once for each process. Without an address, it only chooses one of the user's own.
enum SimulationChoice {
    private static let registered = SimulationRegistry.entries
    private static let addressFromEnvironment = Result { () throws(CommandError) in try readEnvironment() }

    /// - Parameter flag: the value of `-sim-addr`.
    static func simulation(at flag: String?) throws -> SimulationRegistry.Entry {
        let address = try flag ?? addressFromEnvironment.get()
        var entry = registered.first { SimulationRegistry.reaches(address, $0.address) } ?? .init(address: address)
        entry.address = address
        return entry
    }

    private static func readEnvironment() throws(CommandError) -> String {
        let agent = Environment["CONSUL_HTTP_ADDR"] ?? ""
        let isAgent = { (listener: String) in SimulationRegistry.reaches(agent, listener) }
        let owners = agent.isEmpty ? [] : registered.filter { $0.agents.contains(where: isAgent) }.map(\.address)

        if let address = Environment["CONSUL_SIM_ADDR"], !address.isEmpty {
            let named = registered.first { SimulationRegistry.reaches(address, $0.address) }
            guard let named, let owner = owners.first, !owners.contains(named.address) else { return address }
            throw CommandError(
                """
                CONSUL_SIM_ADDR is \(address), but the agent at CONSUL_HTTP_ADDR belongs to the simulation at \(owner).
                Unset one of the variables, or choose a simulation with -sim-addr.
                """
            )
        }

        guard !agent.isEmpty else { return try onlySimulation() }

        guard owners.count == 1 else {
            let count = owners.isEmpty ? "no" : "more than one"
            throw CommandError(
                """
                CONSUL_HTTP_ADDR is \(agent), but \(count) simulation of yours has an agent there.
                Unset it, or name the simulation with -sim-addr or CONSUL_SIM_ADDR.
                """
            )
        }
        return owners[0]
    }

    /// The address of the user's only simulation on the default ports. Those on other ports belong to tests.
    private static func onlySimulation() throws(CommandError) -> String {
        let found = AgentConfiguration.controlPorts.compactMap { port -> [String]? in
            let address = "127.0.0.1:\(port)"
            let entry = registered.first { SimulationRegistry.reaches(address, $0.address) }
            return entry.map { [address, $0.agents.first ?? ""] }
        }
        if found.count == 1 {
            return found[0][0]
        }

        guard !found.isEmpty else {
            throw CommandError(
                """
                No simulation of yours is running on ports 8400 to 8409. Start one with `fake-consul agent -dev`.
                To use the simulation of another user or in a container, name it with -sim-addr or CONSUL_SIM_ADDR.
                """
            )
        }

        let table = Terminal.table([["Address", "HTTP"]] + found).joined(separator: "\n")
        throw CommandError(
            """
            Several simulations are running:

            \(table)

            Choose one: pass its address with -sim-addr, or set CONSUL_SIM_ADDR.
            """
        )
    }
}
