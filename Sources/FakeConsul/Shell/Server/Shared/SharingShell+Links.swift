// SPDX-License-Identifier: MIT

/// Manages the connections to peer processes.
extension SharingShell {
    struct Meeting {
        let link: LinkID
        let target: SocketAddress
        let purpose: MeetingPurpose
        let deadline: Instant
        /// Called with an error message, or with nil once both processes are in the same world.
        let tell: (String?) -> Void
        var isGreeted = false
    }

    /// Accepts connections from peer processes at an address.
    func listen(at address: ListenAddress, for purpose: MeetingPurpose) throws(IOError) {
        let loop = host.loop
        listeners.append(
            try Listener(address, on: loop) { [weak self] accepted, _ in
                guard let self, !hasInstances else { return closeDescriptor(accepted) }
                add(PeerLink(accepted, on: loop), for: purpose)
            }
        )
    }

    /// True if this process has service instances. It must then stay standalone, because instances are not replicated.
    private var hasInstances: Bool { host.world.cluster.instances.all.contains(where: \.exists) }

    /// Joins the process that listens at an address. Calls `completion` with an error message, or with nil once both
    /// processes are in the same world.
    func meet(_ address: String, for purpose: MeetingPurpose, tell: @escaping (String?) -> Void) {
        if hasInstances {
            return tell("an agent with instances cannot join other processes")
        }

        guard let place = try? HostPort(address, network: "tcp") else {
            return tell("dial tcp \(address): connect: connection refused")
        }

        // The timeouts of `memberlist` and of a peering's first call.
        let deadline = host.loop.clock.now + (purpose == .peering ? .seconds(3) : .seconds(10))
        var tell: ((String?) -> Void)? = tell
        Resolver(loop: host.loop).resolve(place.host, port: place.port) { [weak self] answer in
            switch answer {
            case .failure(let error):
                tell.take()?(error.message)
            case .success(let found):
                guard let target = found.first else { return }
                self?.approach(target, for: purpose, until: deadline) { tell.take()?($0) }
            }
        }

        host.loop.schedule(at: deadline) { tell.take()?("dial tcp \(address): i/o timeout") }
    }

    private func approach(
        _ target: SocketAddress,
        for purpose: MeetingPurpose,
        until deadline: Instant,
        tell: @escaping (String?) -> Void
    ) {
        guard let link = PeerLink(to: target, on: host.loop) else {
            return tell(Self.refusal(at: target))
        }

        meetings.append(
            Meeting(
                link: lastLink + 1,
                target: target,
                purpose: purpose,
                deadline: deadline,
                tell: tell
            )
        )

        add(link, for: purpose)
    }

    private static func refusal(at target: SocketAddress) -> String {
        "dial tcp \(target.text): connect: connection refused"
    }

    /// Completes the join attempts that have succeeded or failed.
    func reviewMeetings() {
        for var meeting in meetings.takeAll() where host.loop.clock.now < meeting.deadline {
            if let other = core.hello(over: meeting.link) {
                meeting.isGreeted = true
                // Joining this process's own address succeeds, too.
                if core.order.members[other.name] != nil || other.name == core.own.name {
                    meeting.tell(nil)
                    continue
                }
            } else if links[meeting.link] == nil {
                guard meeting.isGreeted else {
                    meeting.tell(Self.refusal(at: meeting.target))
                    continue
                }

                // A process closes its connections when it moves to another world, so retry.
                host.loop.schedule(after: .milliseconds(50)) { [weak self] in
                    self?.approach(
                        meeting.target,
                        for: meeting.purpose,
                        until: meeting.deadline,
                        tell: meeting.tell
                    )
                }

                continue
            }

            meetings.append(meeting)
        }
    }

    /// Logs a rejected join, and fails the join attempts on its connection.
    func refused(_ other: PeerHello?, _ reason: String, over link: LinkID) {
        if let other {
            host.say(.error, "Refused a process", ["address": other.address, "error": reason])
        } else {
            host.say(.error, "Join cluster failed", ["error": reason])
        }

        let ended = meetings.filter { $0.link == link }
        meetings.removeAll { $0.link == link }

        for meeting in ended {
            meeting.tell(reason)
        }
    }

    /// Connects to a peer in the same world, unless its agents have left. In that case, the peer must rejoin by itself.
    func connect(to other: PeerHello) {
        guard !processState(other.name).hasLeft,
            let place = try? HostPort(other.address, network: "tcp"),
            let address = SocketAddress(ip: place.host, port: place.port)
        else {
            return
        }

        if let link = PeerLink(to: address, on: host.loop) {
            add(link, for: purpose(of: other), to: other.name)
        } else {
            lastLink += 1
            tell(.opened(lastLink, expected: other.name))
            tell(.closed(lastLink))
        }
    }

    private func add(_ link: PeerLink, for purpose: MeetingPurpose, to expected: String? = nil) {
        lastLink += 1
        let id = lastLink
        link.purpose = purpose
        links[id] = link
        link.receive = { [weak self] message in
            if let message {
                return self?.tell(.received(message, over: id)) ?? ()
            }
            self?.links[id] = nil
            self?.tell(.closed(id))
        }

        if !isWatching {
            watch()
        }

        tell(.opened(id, expected: expected))
    }

    /// Returns the purpose of a connection, which may have changed since it was opened.
    func purpose(of link: LinkID) -> MeetingPurpose {
        guard let other = core.hello(over: link), host.world.processes[other.name] != nil else {
            return links[link]?.purpose ?? .lan
        }
        return purpose(of: other)
    }

    private func purpose(of other: PeerHello) -> MeetingPurpose {
        let own = core.own.datacenter
        if other.datacenter == own {
            return .lan
        }
        return host.world.cluster.gossip.areFederated(other.datacenter, own) ? .wan : .peering
    }
}
