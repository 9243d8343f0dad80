// SPDX-License-Identifier: MIT

extension LeaderView {
    /// Establishes a peering. The cluster that received the token dials the other one (`consul
    /// agent/rpc/peering/service.go Establish`).
    mutating func establishPeering(
        with name: String,
        meta: StringMap?,
        _ token: PeeringToken
    ) throws(ConsulError) -> Prepared {
        try authorizer().require(.write, .peering)
        let localServerName: String
        do throws(ConsulError) {
            localServerName = try peeringServerName()
        } catch {
            throw .internal("failed to fetch TLS materials: \(error.message)")
        }

        guard localServerName != token.serverName else {
            throw .internal(
                "cannot create a peering within the same cluster \(GoQuote.quote(localServerName)). Refer to the "
                    + "`exported-services` documentation if you want to export between partitions without peering"
            )
        }

        let existing = store.peerings[name]
        if let existing, !existing.dials {
            throw .internal(
                "cannot create peering with name: \(GoQuote.quote(existing.name)); there is an existing peering "
                    + "expecting to be dialed"
            )
        }

        var peering = Peering(id: existing?.id ?? newPeeringID(), name: name)
        peering.meta = meta
        peering.peerCAPems = token.caPems ?? []
        peering.manualServerAddresses = token.manualServerAddresses ?? []
        peering.peerServerAddresses = token.serverAddresses ?? []
        peering.peerServerName = token.serverName
        peering.peerID = token.peerID
        peering.remoteDatacenter = token.datacenter

        // The state is set after the secrets are exchanged, so that a bad token does not break a working peering.
        return .perform { [peering] cluster, leader, done in
            cluster.write(peering, nil, on: leader, done) { cluster in
                cluster.exchangeSecret(
                    of: peering,
                    token.establishmentSecret,
                    from: leader,
                    until: cluster.now + Cluster.establishmentTimeout,
                    done
                ) { cluster, secret in
                    var peering = peering
                    peering.state = .establishing
                    let change = PeeringSecretsChange(
                        kind: .establish,
                        secrets: PeeringSecrets(peerID: peering.id, activeStream: secret)
                    )

                    cluster.write(peering, change, on: leader, done) { cluster in
                        cluster.runAfter(Cluster.dialDelay, at: leader) { _ in leader.peerings?.open(peering.id) }
                        done(.success(.json { json in json.object { _ in } }))
                    }
                }
            }
        }
    }
}

extension Cluster {
    /// Consul's `establishmentTimeout`, and the delay between attempts. Jitter adds up to 25% to the delay.
    fileprivate static let establishmentTimeout = Duration.seconds(3)
    private static let retryDelay = Duration.milliseconds(150)
    /// The time that a leader takes to dial its peer. It is long enough for clients to see the state "establishing".
    fileprivate static let dialDelay = Duration.milliseconds(100)

    /// Writes a peering. If the write fails, completes the establish request with the error.
    fileprivate func write(
        _ peering: Peering,
        _ secrets: PeeringSecretsChange?,
        on leader: Agent,
        _ done: @escaping Completion<Reply>,
        then proceed: @escaping (Cluster) -> Void
    ) {
        propose(.peering(.write(peering, secrets)), on: leader) { cluster, outcome in
            switch outcome {
            case .failure(let error):
                done(.failure(.internal("failed to write peering: \(error.message)")))
            case .success(.rejected(let message)):
                done(.failure(.internal("failed to write peering: \(message)")))
            case .success:
                proceed(cluster)
            }
        }
    }

    /// Exchanges the token's secret for a stream secret at the other cluster. Tries each address in turn.
    fileprivate func exchangeSecret(
        of peering: Peering,
        _ secret: String,
        from leader: Agent,
        until deadline: Instant,
        errors: [String] = [],
        _ done: @escaping Completion<Reply>,
        then proceed: @escaping (Cluster, String) -> Void
    ) {
        guard now < deadline else {
            return done(.failure(ConsulError(.serviceUnavailable, GoMultiError.text(errors))))
        }

        let addresses = peering.addressesToDial
        let address = addresses[errors.count % addresses.count]
        var granted = ""
        sendToPeer(at: address, from: leader, timeout: deadline - now) { (view) throws(ConsulError) in
            try view.exchangePeeringSecret(peering.peerID, secret) { granted = $0 }
        } complete: { cluster, error in
            guard let error else { return proceed(cluster, granted) }

            if error.status == .forbidden {
                let message = "a new peering token must be generated: \(error.message)"
                return done(.failure(ConsulError(.forbidden, message)))
            }

            let failure =
                "failed to exchange peering secret through address \(GoQuote.quote(address)): \(error.message)"
            let jitter = cluster.random.peerings.duration(upTo: Self.retryDelay / 4)
            cluster.runAfter(Self.retryDelay + jitter, at: leader) { cluster in
                cluster.exchangeSecret(
                    of: peering,
                    secret,
                    from: leader,
                    until: deadline,
                    errors: errors + [failure],
                    done,
                    then: proceed
                )
            }
        }
    }

    /// Runs a write on the leader of another cluster, through the server at `address`. `complete` receives nil on
    /// success, otherwise the error as gRPC reports it.
    func sendToPeer(
        at address: String,
        from leader: Agent,
        timeout: Duration,
        _ prepare: @escaping Write.Preparation,
        complete: @escaping (Cluster, ConsulError?) -> Void
    ) {
        let connectionRefused = ConsulError.internal(
            "rpc error: code = Unavailable desc = connection error: desc = \"transport: Error while dialing: dial tcp "
                + "\(address): connect: connection refused\""
        )

        guard let target = peerServer(at: address, dialedBy: leader) else {
            guard isMultiProcess else { return complete(self, connectionRefused) }
            // Once the processes are connected, the next attempt finds the server.
            let number = requests.awaitEffectResult(at: leader.number) { cluster, _ in
                complete(cluster, connectionRefused)
            }
            return effects.append(.connectToProcess(number, agent: leader.number, address: address, .peering))
        }
        guard isReachable(target, by: leader, over: .other) else { return complete(self, connectionRefused) }

        sendToPeer(target, from: leader, timeout: timeout, prepare) { cluster, outcome in
            switch outcome {
            case .success:
                complete(cluster, nil)
            case .failure(let error):
                var error = error.withoutHops
                if error.status != .forbidden {
                    error.message = "rpc error: code = Unavailable desc = \(error.message)"
                }
                complete(cluster, error)
            }
        }
    }

    /// Sends a write to a known server of another cluster.
    func sendToPeer(
        _ target: Agent,
        from leader: Agent,
        timeout: Duration,
        _ prepare: @escaping Write.Preparation,
        complete: @escaping ClusterCompletion<SharedReply>
    ) {
        let caller = requests.internalCaller(leader, purpose: "Peering.Write")
        let write = Write(datacenter: target.identity.datacenter, token: "", prepare: prepare)
        call(
            target,
            from: leader,
            .write(write),
            for: caller,
            timeout: timeout,
            metric: nil,
            complete: complete
        )
    }

    /// Returns the server of another datacenter that serves gRPC at the address, or nil.
    private func peerServer(at address: String, dialedBy leader: Agent) -> Agent? {
        serverAgents.first { agent in
            let identity = agent.identity
            let ports = [agent.identity.grpcTLSPort, agent.identity.grpcPort]
            guard identity.datacenter != leader.identity.datacenter else { return false }

            return
                ports
                .compactMap { $0 }
                .contains { port in
                    address == "\(identity.wanAddress):\(port)" || address == "\(identity.address):\(port)"
                }
        }
    }
}

extension LeaderView {
    /// Issues a stream secret in exchange for the secret of a token that this cluster generated (`peerstream
    /// ExchangeSecret`).
    fileprivate mutating func exchangePeeringSecret(
        _ id: String,
        _ secret: String,
        granted: @escaping (String) -> Void
    ) throws(ConsulError) -> Prepared {
        guard let existing = store.peerings.secrets(of: id),
            !secret.isEmpty,
            existing.establishment == secret
        else {
            throw ConsulError(.forbidden, "invalid peering establishment secret")
        }

        let pending = newPeeringSecret()
        let change = PeeringSecretsChange(
            kind: .exchange,
            secrets: PeeringSecrets(peerID: id, establishment: secret, pendingStream: pending)
        )

        return .propose(.peering(.writeSecrets(change))) { (result) throws(ConsulError) in
            try result.throwIfRejected("failed to persist peering secret: ")
            granted(pending)
            return .empty
        }
    }
}
