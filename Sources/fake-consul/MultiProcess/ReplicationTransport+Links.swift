// SPDX-License-Identifier: MIT

import FakeConsul

/// Manages the connections to peer processes.
extension ReplicationTransport {
    struct OutgoingJoin {
        let link: PeerConnectionID
        let target: SocketAddress
        let purpose: JoinPurpose
        let deadline: Instant
        /// Called with an error message, or with nil once both processes are in the same world.
        let completion: (String?) -> Void
        var hasReceivedHello = false
    }

    /// Accepts connections from peer processes at an address.
    func listen(at address: ListenAddress, for purpose: JoinPurpose) throws(IOError) {
        let loop = host.loop
        listeners.append(
            try Listener(address, on: loop) { [weak self] accepted, _ in
                guard let self, !hasInstances else { return closeDescriptor(accepted) }
                add(PeerLink(accepted, on: loop), for: purpose)
            }
        )
    }

    /// True if this process has service instances. It must then stay standalone, because instances are not replicated.
    private var hasInstances: Bool { host.world.hasInstances }

    /// Joins the process that listens at an address. Calls `completion` with an error message, or with nil once both
    /// processes are in the same world.
    func join(_ address: String, for purpose: JoinPurpose, completion: @escaping (String?) -> Void) {
        if hasInstances {
            return completion("an agent with instances cannot join other processes")
        }

        guard let hostPort = try? HostPort(address, network: "tcp") else {
            return completion("dial tcp \(address): connect: connection refused")
        }

        let deadline = host.loop.clock.now + (purpose == .peering ? core.timeouts.peering : core.timeouts.join)
        var completion: ((String?) -> Void)? = completion
        Resolver(loop: host.loop).resolve(hostPort.host, port: hostPort.port) { [weak self] result in
            switch result {
            case .failure(let error):
                completion.take()?(error.message)
            case .success(let addresses):
                guard let target = addresses.first else { return }
                self?.dial(target, for: purpose, until: deadline) { completion.take()?($0) }
            }
        }

        host.loop.schedule(at: deadline) { completion.take()?("dial tcp \(address): i/o timeout") }
    }

    private func dial(
        _ target: SocketAddress,
        for purpose: JoinPurpose,
        until deadline: Instant,
        completion: @escaping (String?) -> Void
    ) {
        guard let link = PeerLink(to: target, on: host.loop) else {
            return completion(Self.connectionRefusedMessage(at: target))
        }

        outgoingJoins.append(
            OutgoingJoin(
                link: lastLink + 1,
                target: target,
                purpose: purpose,
                deadline: deadline,
                completion: completion
            )
        )

        add(link, for: purpose)
    }

    private static func connectionRefusedMessage(at target: SocketAddress) -> String {
        "dial tcp \(target.text): connect: connection refused"
    }

    /// Completes the join attempts that have succeeded or failed.
    func checkOutgoingJoins() {
        for var attempt in outgoingJoins.takeAll() where host.loop.clock.now < attempt.deadline {
            if let peer = core.hello(over: attempt.link) {
                attempt.hasReceivedHello = true
                // Joining this process's own address succeeds, too.
                if core.replicatedLog.members[peer.name] != nil || peer.name == core.localPeer.name {
                    attempt.completion(nil)
                    continue
                }
            } else if links[attempt.link] == nil {
                guard attempt.hasReceivedHello else {
                    attempt.completion(Self.connectionRefusedMessage(at: attempt.target))
                    continue
                }

                // A process closes its connections when it moves to another world, so retry.
                host.loop.schedule(after: .milliseconds(50), owner: self) { transport in
                    transport.dial(
                        attempt.target,
                        for: attempt.purpose,
                        until: attempt.deadline,
                        completion: attempt.completion
                    )
                }

                continue
            }

            outgoingJoins.append(attempt)
        }
    }

    /// Logs a rejected join, and fails the join attempts on its connection.
    func handleRejectedJoin(_ peer: PeerHello?, _ reason: String, over link: PeerConnectionID) {
        if let peer {
            host.writeLog(.error, "Rejected join from process", ["address": peer.address, "error": reason])
        } else {
            host.writeLog(.error, "Join cluster failed", ["error": reason])
        }

        let ended = outgoingJoins.filter { $0.link == link }
        outgoingJoins.removeAll { $0.link == link }

        for attempt in ended {
            attempt.completion(reason)
        }
    }

    /// Connects to a peer in the same world, unless its agents have left. In that case, the peer must rejoin by itself.
    func connect(to peer: PeerHello) {
        guard !processState(peer.name).hasLeft,
            let hostPort = try? HostPort(peer.address, network: "tcp"),
            let address = SocketAddress(ip: hostPort.host, port: hostPort.port)
        else {
            return
        }

        if let link = PeerLink(to: address, on: host.loop) {
            add(link, for: purpose(of: peer), to: peer.name)
        } else {
            lastLink += 1
            handle(.opened(lastLink, expectedPeer: peer.name))
            handle(.closed(lastLink))
        }
    }

    private func add(_ link: PeerLink, for purpose: JoinPurpose, to expected: String? = nil) {
        lastLink += 1
        let id = lastLink
        link.purpose = purpose
        links[id] = link
        link.receive = { [weak self] message in
            if let message {
                return self?.handle(.received(message, over: id)) ?? ()
            }
            self?.links[id] = nil
            self?.handle(.closed(id))
        }

        if !isTicking {
            startTicking()
        }

        handle(.opened(id, expectedPeer: expected))
    }

    /// Returns the purpose of a connection, which may have changed since it was opened.
    func purpose(of link: PeerConnectionID) -> JoinPurpose {
        guard let peer = core.hello(over: link), host.world.processes[peer.name] != nil else {
            return links[link]?.purpose ?? .lan
        }
        return purpose(of: peer)
    }

    private func purpose(of peer: PeerHello) -> JoinPurpose {
        let own = core.localPeer.datacenter
        if peer.datacenter == own {
            return .lan
        }
        return host.world.areFederated(peer.datacenter, own) ? .wan : .peering
    }
}
