// SPDX-License-Identifier: MIT

/// Delivers the agents' metrics to collectors that listen on the `ClientNetwork`. Its owner must call `close`.
final class VirtualMetricsSender {
    private let network: ClientNetwork
    /// The connections to statsite, by agent.
    private var sockets: [Int: VirtualSocket] = [:]

    init(on network: ClientNetwork) {
        self.network = network
    }

    /// Sends the metrics of an effect, or closes the connection of a process that has exited.
    func observe(_ effect: Effect) {
        switch effect {
        case .sendMetrics(let agent, let collector, let packets):
            guard let parsed = try? HostPort(collector.address, network: collector.isTCP ? "tcp" : "udp") else {
                return
            }

            let address = network.lookUp(VirtualAddress(host: parsed.host, port: Int(parsed.port))).asDestination
            if collector.isTCP {
                stream(packets.flatMap { $0 }, from: agent, to: address)
            } else {
                send(packets, from: agent, to: address)
            }
        case .refuseConnections(let agent):
            disconnect(agent)
        default:
            break
        }
    }

    func close() {
        sockets.keys.sorted().forEach(disconnect)
    }

    private func send(_ datagrams: [[UInt8]], from agent: Int, to address: VirtualAddress) {
        let owner = VirtualSocket.Owner(agent: agent, isOwn: true)
        let link = network.resolve(.address(address), from: owner, isUDP: true).link
        let host = address.host == VirtualAddress.localhost ? address.host : network.machine(of: agent).address
        let source = VirtualAddress(host: host, port: ClientNetwork.ephemeralPorts.upperBound)

        for bytes in datagrams {
            guard case .delivered(let delay, _) = network.transmit(over: link) else { continue }

            network.after(delay) { [network] in
                if case .port(_, let listener?) = network.resolve(.address(address), from: owner, isUDP: true).kind,
                    case .udp(let receive) = listener.handler
                {
                    receive(bytes, source)
                }
            }
        }
    }

    private func stream(_ bytes: [UInt8], from agent: Int, to address: VirtualAddress) {
        if let socket = sockets[agent] {
            if socket.hasConnected {
                socket.send(.data(bytes))
            }
            return
        }

        sockets[agent] = network.connect(to: address, as: .init(agent: agent, isOwn: true)) { [weak self] event in
            switch event {
            case .connected: self?.sockets[agent]?.send(.data(bytes))
            case .data: break
            case .eof, .failed: self?.disconnect(agent)
            }
        }
    }

    private func disconnect(_ agent: Int) {
        sockets.removeValue(forKey: agent)?.close()
    }
}
