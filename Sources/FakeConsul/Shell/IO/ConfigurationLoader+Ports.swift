// SPDX-License-Identifier: MIT

import FakeConsulLibC

extension ConfigurationLoader {
    /// Returns a warning for each RPC, gossip or gRPC port that a real agent could not bind on this machine. A
    /// simulated agent starts without them. Call this before the agent opens its listeners.
    package static func bindWarnings(for configuration: AgentConfiguration) -> [String] {
        // The agents of a simulated cluster have simulated addresses.
        guard !configuration.simulation.isCluster else { return [] }

        var warnings: [String] = []
        var taken = configuration.addresses.http + configuration.addresses.https + configuration.addresses.dns
        for (name, address) in internalListeners(of: configuration) {
            guard case .ip(let ip, let port) = address, port > 0 else { continue }

            do throws(IOError) {
                if taken.contains(address) {
                    throw IOError("listen tcp \(address): bind: address already in use")
                }
                taken.append(address)
                try ListenAddress.tcp(ip: ip.description, port: UInt16(clamping: port)).checkAvailability(
                    listenerCount: 0
                )
            } catch {
                // Simulations with an ephemeral HTTP port are meant to run side by side.
                if !error.isAddressInUse || configuration.ports.http != 0 {
                    warnings.append(ConfigurationReport.rejectionWarning("Failed to start \(name): \(error.message)"))
                }
            }
        }

        return warnings
    }

    /// Returns the listeners in the order in which Consul opens them.
    private static func internalListeners(of configuration: AgentConfiguration) -> [(String, ConfiguredAddress)] {
        let addresses = configuration.addresses
        let ports = configuration.ports
        var listeners: [(String, ConfiguredAddress)] = []
        if configuration.server.isEnabled {
            listeners.append(("RPC layer", .ip(addresses.bind, port: ports.server)))
            listeners.append(("WAN Serf", .ip(addresses.serfWAN, port: ports.serfWAN)))
        }

        listeners.append(("LAN Serf", .ip(addresses.serfLAN, port: ports.serfLAN)))
        return listeners + (addresses.grpc + addresses.grpcTLS).map { ("gRPC server", $0) }
    }
}
