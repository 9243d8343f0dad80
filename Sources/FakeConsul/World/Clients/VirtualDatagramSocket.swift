// SPDX-License-Identifier: MIT

/// A UDP socket on the `ClientNetwork`. Its datagrams can get lost, and overtake each other.
package final class VirtualDatagramSocket {
    package enum Event {
        case datagram([UInt8], from: VirtualAddress)
        /// An ICMP error says that nothing listens at the address, or that a firewall has rejected the datagram.
        case unreachable(VirtualAddress)
    }

    let owner: VirtualSocket.Owner

    private let address: VirtualAddress
    private let network: ClientNetwork
    /// Nil once the socket is closed.
    private var onEvent: ((Event) -> Void)?

    package static let maxLength = 65_507

    /// - Parameter id: the ID of the socket's listener, which the caller removes along with the socket.
    package init(
        id: Int,
        at address: VirtualAddress,
        of owner: VirtualSocket.Owner,
        on network: ClientNetwork,
        onEvent: @escaping (Event) -> Void
    ) {
        self.address = address
        self.owner = owner
        self.network = network
        self.onEvent = onEvent

        let handler = ClientNetwork.Listener.Handler.udp { onEvent(.datagram($0, from: $1)) }
        network.add(.init(id: id, address: address, owner: owner, handler: handler))
    }

    package func close() {
        onEvent = nil
    }

    package func send(_ bytes: [UInt8], to target: VirtualAddress) {
        guard onEvent != nil else { return }

        let destination = resolve(target)
        var query: VirtualDNSServer.Query?
        if case .dns = destination.kind, let agent = destination.receiver {
            query = network.dns?.begin(bytes, from: source(for: target).host, of: owner, to: agent)
        }

        switch (network.transmit(over: destination.link), destination.kind) {
        case (.rejected, _):
            refuse(query, to: target, after: network.nextLatency())
        case (.lost, _), (_, .formerMachine):
            if let query {
                network.dns?.recordNetworkError("lost in the network", of: query)
            }
        case (.delivered(let there, let back), _):
            network.after(there + network.nextLatency()) { [self, query] in
                if let query, let dns = network.dns, destination.receiver.map(dns.isListening) == true {
                    dns.deliver(query, isTCP: false) { [self] response in
                        response.map { receive($0, to: query, from: target, over: destination.link?.reversed) }
                    }
                } else if query == nil, case .port(_, let listener?) = resolve(target).kind,
                    case .udp(let receive) = listener.handler
                {
                    receive(bytes, source(for: target))
                } else {
                    refuse(query, to: target, after: back)
                }
            }
        }
    }

    private func resolve(_ target: VirtualAddress) -> ClientNetwork.Destination {
        network.resolve(.address(target.asDestination), from: owner, isUDP: true)
    }

    private func source(for target: VirtualAddress) -> VirtualAddress {
        guard address.host == VirtualAddress.anyHost else { return address }

        let isLocal = target.asDestination.host == VirtualAddress.localhost
        let machine = network.cluster.agents[owner.agent ?? network.defaultAgent]
        return VirtualAddress(host: isLocal ? VirtualAddress.localhost : machine.identity.address, port: address.port)
    }

    /// - Parameter delay: nil if the ICMP error is lost.
    private func refuse(_ query: VirtualDNSServer.Query?, to target: VirtualAddress, after delay: Duration?) {
        if let query {
            network.dns?.recordRefusal(of: query)
        }
        if let delay {
            network.after(delay + network.nextLatency(to: owner)) { [self] in onEvent?(.unreachable(target)) }
        }
    }

    private func receive(
        _ response: [UInt8],
        to query: VirtualDNSServer.Query,
        from server: VirtualAddress,
        over link: LinkEnds?
    ) {
        guard case .delivered(let delay, _) = network.transmit(over: link) else {
            network.dns?.recordNetworkError("the response was lost in the network", of: query)
            return
        }

        network.after(delay + network.nextLatency(to: owner)) { [self] in
            if onEvent == nil {
                network.dns?.recordNetworkError("the client gave up before the response", of: query)
            } else if delay > .zero {
                network.dns?.recordNetworkError(nil, of: query)
            }
            onEvent?(.datagram(response, from: server))
        }
    }
}
