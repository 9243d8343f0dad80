// SPDX-License-Identifier: MIT

/// Manages the sockets of service instances, which only their callers use.
extension Host {
    /// Opens the listeners of all instances.
    func listenForInstances() throws(IOError) {
        for instance in world.cluster.instances.all where world.cluster.links[instance.machine] != .dead {
            let listener = prepareListener(of: instance)
            do throws(IOError) {
                _ = try open(listener, ListenerID(agent: instance.number, number: 0))
            } catch {
                throw IOError(Self.errorMessage(error, instance))
            }
        }
    }

    /// Opens the listener of an instance that has started, possibly at a new address.
    func listen(toInstance number: Int) {
        guard http != nil, let instance = world.cluster.instances[number] else { return }

        if agentListeners[number]?.listeners.first?.address.text != instance.location {
            http?.close(ListenerID(agent: number, number: 0), resettingConnections: true)
            _ = prepareListener(of: instance)
        }

        agentListeners[number]?.closedBy.remove(.process)
        reopen(number)
        adjustConnections(to: number)
    }

    /// Closes the listeners of all instances, because the next world may have different instances.
    func closeInstances() {
        for number in agentListeners.keys where number >= Instance.first {
            http?.close(ListenerID(agent: number, number: 0), resettingConnections: true)
            agentListeners[number] = nil
        }
    }

    private func prepareListener(of instance: Instance) -> AgentListener {
        let address = ListenAddress.tcp(
            ip: instance.address.description,
            port: UInt16(clamping: instance.port)
        )

        var entry = agentListeners[instance.number] ?? AgentListeners()
        entry.options.limiter.maxPerClient = 0

        if !instance.settings.forward.isEmpty {
            entry.options.onAccept = { [unowned self] in openTunnel($0, from: $1, through: instance) }
        }

        entry.listeners = [AgentListener(service: .http, address: address)]
        agentListeners[instance.number] = entry
        return entry.listeners[0]
    }

    /// Returns the error message for a listener that cannot be opened, with a suggested fix.
    private static func errorMessage(_ error: IOError, _ instance: Instance) -> String {
        let stanza = "simulation { instances \"\(instance.settings.service)\" { ... } }"
        let prefix = "instance \(instance.name) failed to listen: \(error.message). "
        if error.message.contains("too many open files") {
            return String(prefix.dropLast(2))
        }
        if error.message.contains("assign requested address") {
            return prefix + "Set address in \(stanza) to a local address, or omit it"
        }

        return prefix + "Stop the program that uses the port, or set a different port in \(stanza)"
    }
}

extension InstanceAddressRange {
    /// Reserves addresses that no other simulation on this machine uses. If other machines or containers can reach the
    /// agents, they can reach the instances, too.
    ///
    /// - Returns: the addresses, and the socket that reserves them (-1 if all are in use).
    static func reserve(for plan: WorldPlan) -> (InstanceAddressRange, lock: Int32) {
        var addresses = InstanceAddressRange()
        let clients = plan.agents.first?.configuration.addresses.clients ?? []
        let outward = clients.contains { !$0.isLoopback } ? Machine.outwardAddress : nil
        for number in 0..<512 where outward == nil {
            addresses.block = UInt64(0x7f40_0000 + number * size)
            let last = IPAddress(v4: UInt32(0x7f40_0000 + (number + 1) * size - 1))
            do throws(IOError) {
                return (addresses, try ListenAddress.tcp(ip: last.description, port: 8400).open())
            } catch {
                // macOS has only one loopback address.
                if error.message.contains("assign requested address") {
                    break
                }
            }
        }

        let shared = outward ?? .loopbackV4
        addresses.block = UInt64(shared.v4 ?? 0)

        for port in stride(from: 16_000, to: 48_000, by: 4_000) {
            addresses.port = port + 1
            if let lock = try? ListenAddress.tcp(ip: shared.description, port: UInt16(port)).open() {
                return (addresses, lock)
            }
        }

        return (addresses, -1)
    }
}
