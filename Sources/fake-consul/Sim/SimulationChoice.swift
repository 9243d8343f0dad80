// SPDX-License-Identifier: MIT

import FakeConsul

/// Chooses the simulation for `sim`, once for each process.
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
        var owners = agent.isEmpty ? [] : registered.filter { $0.agents.contains(where: isAgent) }.map(\.address)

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

        // A replay is not registered, and neither is a simulation in a container or of another user.
        if owners.isEmpty {
            owners = RunningSimulation.addresses().filter {
                RunningSimulation(at: $0).listeners.contains(where: isAgent)
            }
        }
        guard owners.count == 1 else {
            let count = owners.isEmpty ? "no" : "more than one"
            throw CommandError(
                """
                CONSUL_HTTP_ADDR is \(agent), but \(count) simulation has an agent there.
                Unset it, or name the simulation with -sim-addr or CONSUL_SIM_ADDR.
                """
            )
        }
        return owners[0]
    }

    /// The address of the only simulation on the default ports. Fails if there are several, because the command could
    /// disrupt another user's simulation.
    private static func onlySimulation() throws(CommandError) -> String {
        let found = RunningSimulation.addresses()
        if found.count == 1 {
            return found[0]
        }

        guard !found.isEmpty else {
            throw CommandError(
                """
                No simulation is running on ports 8400 to 8409.
                Start one with `fake-consul agent -dev`, or set CONSUL_SIM_ADDR to the address that the agent printed.
                """
            )
        }

        let rows = found.map { RunningSimulation(at: $0) }.map { simulation in
            let first = simulation.agents.prefix(5)
            let rest = simulation.agents.dropFirst(5)
            let names = first.joined(separator: ", ") + (rest.isEmpty ? "" : " and \(rest.count) more")
            return [
                simulation.address,
                simulation.http,
                names.isEmpty ? "(busy, or requires a token)" : names,
            ]
        }

        let table = Terminal.table([["Address", "HTTP", "Agents"]] + rows).joined(separator: "\n")
        throw CommandError(
            """
            Several simulations are running:

            \(table)

            Choose one: pass its address with -sim-addr, or set CONSUL_SIM_ADDR.
            """
        )
    }
}
