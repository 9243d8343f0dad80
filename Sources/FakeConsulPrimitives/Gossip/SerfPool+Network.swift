// SPDX-License-Identifier: MIT

/// Carries the members' packets. A connection has one request and one response, so it needs four segments.
extension SerfPool {
    struct Packet {
        enum Content {
            case datagram(Datagram)
            case syn(connection: Int), synAck(connection: Int), reset(connection: Int)
            case request(StreamMessage, connection: Int), response(StreamMessage, connection: Int)
        }

        let source: MemberAddress
        let target: MemberAddress
        let content: Content
        var losses = 0

        func reply(_ content: Content) -> Packet {
            Packet(source: target, target: source, content: content)
        }
    }

    enum NetworkEvent {
        case arrival(Packet)
        case retransmission(Packet)
    }

    /// The number of packets that the kernel keeps for a frozen process. About that many fit into Linux's default
    /// receive buffer.
    private static let inboxCapacity = 256

    func transmit(_ packet: Packet, at now: Instant) {
        let path = links.path(from: packet.source.member, to: packet.target.member)
        if case .datagram(let datagram) = packet.content {
            guard path.passesUDP, let time = path.travelTime(using: &random) else { return }

            network.schedule(at: now + time, .arrival(packet))
            if !datagram.news.isEmpty {
                lastNewsArrival = max(lastNewsArrival, now + time)
            }
        } else if case .syn(let id) = packet.content, path.rejects {
            network.schedule(at: now, .arrival(packet.reply(.reset(connection: id))))
        } else if path.passesTCP, let time = path.travelTime(using: &random) {
            network.schedule(at: now + time, .arrival(packet))
        } else if let pause = retransmissionPause(of: packet) {
            var again = packet
            again.losses += 1
            network.schedule(at: now + pause, .retransmission(again))
        }
    }

    /// Returns the time after which TCP repeats a lost segment; nil if it doesn't.
    private func retransmissionPause(of packet: Packet) -> Duration? {
        switch packet.content {
        case .datagram:
            return nil
        case .syn, .synAck, .reset:
            return packet.losses < Links.synPauses.count ? Links.synPauses[packet.losses] : nil
        case .request, .response:
            let roundTrip = links.meanRoundTrip(packet.source.member, packet.target.member)
            return Links.retransmissionTimeout(roundTrip: roundTrip, losses: packet.losses + 1)
        }
    }

    func handle(_ event: NetworkEvent, at now: Instant) {
        switch event {
        case .arrival(let packet):
            deliver(packet, at: now)
        case .retransmission(let packet):
            if isConnectionOpen(for: packet) {
                transmit(packet, at: now)
            }
        }
    }

    private func isConnectionOpen(for packet: Packet) -> Bool {
        switch packet.content {
        case .datagram:
            false
        case .syn(let id), .request(_, let id):
            processes[packet.source.member]?.node.connections[id] != nil
        case .synAck(let id), .reset(let id), .response(_, let id):
            processes[packet.target.member]?.node.connections[id] != nil
        }
    }

    func listener(at address: MemberAddress) -> Process? {
        processes[address.member].flatMap { $0.isListening && $0.address == address ? $0 : nil }
    }

    func deliver(_ packet: Packet, at now: Instant) {
        // The kernel completes or refuses a handshake without its process.
        let listener = listener(at: packet.target)
        switch packet.content {
        case .syn(let id) where listener != nil:
            return transmit(packet.reply(.synAck(connection: id)), at: now)
        case .syn(let id) where listener == nil, .request(_, let id) where listener == nil:
            return transmit(packet.reply(.reset(connection: id)), at: now)
        default:
            break
        }

        guard let process = listener else { return }
        guard process.condition == .running else {
            if process.inbox.count < Self.inboxCapacity {
                process.inbox.append(packet)
            }
            return
        }

        switch packet.content {
        case .datagram(let datagram):
            run(process, at: now) { $0.receive(datagram, from: packet.source) }
        case .synAck(let id):
            if let request = run(process, at: now, { $0.connected(id) }) {
                transmit(packet.reply(.request(request, connection: id)), at: now)
            }
        case .request(let request, let id):
            let response = run(process, at: now) { $0.respond(to: request) }
            transmit(packet.reply(.response(response, connection: id)), at: now)
        case .response(let response, let id):
            run(process, at: now) { $0.receive(response, on: id) }
        case .reset(let id):
            run(process, at: now) { $0.close(id, after: .refused) }
        case .syn:
            break
        }
    }
}
