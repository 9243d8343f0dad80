// SPDX-License-Identifier: MIT

/// Information that datacenters exchange about themselves (`consul agent/federation_state_endpoint.go`).
enum FederationStateEndpoint: Endpoint {
    static let routes = [
        Route("/v1/internal/federation-states", (.get, list)),
        Route("/v1/internal/federation-states/mesh-gateways", (.get, meshGateways)),
        Route("/v1/internal/federation-state/", (.get, readOne)),
    ]

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        return read(options, "list") { (view) throws(ConsulError) in
            try view.initialAuthorizer().require(.read, .operator)
            let states = view.store.federationStates.list(watch: &view.watch)
            return .json(states, index: view.store.federationStates.index)
        }
    }

    /// Returns the state of the datacenter in the path. `?dc` selects the datacenter that serves the request.
    private static func readOne(_ call: Call) throws(ConsulError) -> Operation {
        let name = try call.name(orReject: "Missing datacenter name")
        let options = try call.queryOptions()
        return read(options, "get") { (view) throws(ConsulError) in
            try view.initialAuthorizer().require(.read, .operator)
            let index = view.store.federationStates.index
            guard let state = view.store.federationStates.get(name, watch: &view.watch) else {
                return Reply(.notFound, index: index, changeStatus: .notFound).with(.late)
            }

            let meta = queryMeta(view.contact, index: max(1, index))
            return .json(index: index) { json in
                json.object { json in
                    json.member("State", state)
                    json.append(meta)
                }
            }
        }
    }

    /// Lists the mesh gateways of each datacenter that the token may see.
    private static func meshGateways(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        return read(options, "list_mesh_gateways") { (view) throws(ConsulError) in
            _ = try view.authorizer()
            var gateways: SortedMap<[CheckServiceNode]> = [:]
            var isFiltered = false
            for state in view.store.federationStates.list(watch: &view.watch) where !state.meshGateways.isEmpty {
                let seen = try view.visible(state.meshGateways)
                isFiltered = isFiltered || seen.isFiltered
                // A datacenter without visible gateways is omitted.
                if !seen.elements.isEmpty {
                    gateways[state.datacenter] = seen.elements
                }
            }

            return .json(index: view.store.federationStates.index) { [gateways] json in
                json.writesNilAsNull = true
                gateways.write(to: &json)
            }.filtered(isFiltered)
        }
    }

    private static func read(
        _ options: QueryOptions,
        _ operation: String,
        _ run: @escaping Read.Run
    ) -> Operation {
        .read(
            Read(
                options: options,
                addsMetadataToErrors: true,
                metric: MetricsKey(.federationState, [operation]),
                run: run
            )
        )
    }
}

extension CheckServiceNode: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .node(node.name)) && authorizer.allows(.read, .service(service.name))
    }
}

/// Exchanges the mesh gateways of all datacenters. Each leader writes its datacenter's state in the primary datacenter,
/// and the other leaders copy all states from there (`consul agent/consul/leader_federation_state_ae.go`,
/// `federation_state_replication.go`).
final class FederationExchange: LeaderRoutine {
    private static let retryDelay = Duration.seconds(60)

    private unowned let leader: any MeshLeader
    /// The index at which the datacenter's own state was last written. Nil if it must be written.
    private var writtenIndex: UInt64?
    private var isPaused = false

    init(of leader: any MeshLeader) {
        self.leader = leader
    }

    func begin() {
        replicateStates()
        writeOwnState()
    }

    func applied(_ command: Command, _ result: CommandResult) {
        switch command {
        case .register, .deregister, .transaction, .federation: writeOwnState()
        default: break
        }
    }

    func primaryApplied(_ command: Command) {
        if case .federation = command {
            replicateStates()
        }
    }

    /// Writes the datacenter's own state if its gateways have changed since the last check.
    private func writeOwnState() {
        let store = leader.store
        let index = max(
            store.catalog.indexes.services(ofKind: .meshGateway),
            store.federationStates.index
        )

        guard !isPaused, writtenIndex.map({ $0 < index }) ?? true else { return }

        writtenIndex = index
        if leader.identity.release.has(.federationPause) {
            pause()
        }

        let datacenter = leader.identity.datacenter
        let state = FederationState(
            datacenter: datacenter,
            meshGateways: store.catalog.meshGateways,
            updatedAt: leader.clock
        )

        if let known = store.federationStates[datacenter], known.isSame(as: state) {
            return
        }
        if leader.isInPrimaryDatacenter {
            return leader.propose(.federation([.set(state)]))
        }

        leader.primaryMesh.write(state) { [weak self] outcome in
            guard let self, case .failure = outcome else { return }
            writtenIndex = nil
            leader.runAfter(Self.retryDelay, owner: self) { $0.writeOwnState() }
        }
    }

    private func pause() {
        let interval = leader.configuration.connect.federationInterval
        isPaused = true
        leader.runAfter(interval > .zero ? interval : .seconds(5), owner: self) { routine in
            routine.isPaused = false
            routine.writeOwnState()
        }
    }

    /// Replicates the states of all datacenters from the primary datacenter.
    private func replicateStates() {
        guard !leader.isInPrimaryDatacenter else { return }

        leader.primaryMesh.readFederationStates { [weak self] outcome in
            guard let self else { return }

            switch outcome {
            case .success(let states): replaceStates(by: states)
            case .failure: leader.runAfter(Self.retryDelay, owner: self) { $0.replicateStates() }
            }
        }
    }

    private func replaceStates(by primaryStates: [FederationState]) {
        let own = leader.store.federationStates
        let changed = primaryStates.filter { own[$0.datacenter]?.primaryModifyIndex != $0.primaryModifyIndex }
        if !changed.isEmpty {
            leader.propose(.federation(changed.map { .set($0) }))
        }

        let removed = own.all.map(\.datacenter).filter { name in !primaryStates.contains { $0.datacenter == name } }
        if !removed.isEmpty {
            leader.propose(.federation(removed.map { .delete(id: $0) }))
        }
    }
}
