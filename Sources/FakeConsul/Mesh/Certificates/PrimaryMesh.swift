// SPDX-License-Identifier: MIT

/// The interface through which the leader routines of the mesh access their leader.
protocol MeshLeader: Leader {
    /// The mesh of the primary datacenter. Only routines in a secondary datacenter need it.
    var primaryMesh: any PrimaryMesh { get }
}

/// The mesh operations that the leader of a secondary datacenter calls in the primary datacenter.
protocol PrimaryMesh {
    /// Reads the roots. Blocks until their index is greater than `index`, unless that is 0.
    func readRoots(after index: UInt64, _ completed: @escaping Completion<(TrustedRoots, UInt64)>)
    /// Signs a request for an intermediate certificate. Both are PEM-encoded.
    func signIntermediate(_ request: String, _ completed: @escaping Completion<String>)
    func readFederationStates(_ completed: @escaping Completion<[FederationState]>)
    func write(_ state: FederationState, _ completed: @escaping Completion<Void>)
}

extension Leadership: MeshLeader {
    var primaryMesh: any PrimaryMesh { self }
}

extension Leadership: PrimaryMesh {
    func readRoots(after index: UInt64, _ completed: @escaping Completion<(TrustedRoots, UInt64)>) {
        cluster.readRoots(
            in: agent.primaryDatacenter,
            from: agent,
            minIndex: index,
            ifStillLeading(completed)
        )
    }

    func signIntermediate(_ request: String, _ completed: @escaping Completion<String>) {
        var signed = ""
        write(toPrimary: "ConnectCA.SignIntermediate") { (view) throws(ConsulError) in
            try view.signIntermediate(request) { signed = $0 }
        } completed: {
            completed($0.map { signed })
        }
    }

    func readFederationStates(_ completed: @escaping Completion<[FederationState]>) {
        let completed = ifStillLeading(completed)
        cluster.read(
            from: agent,
            of: agent.primaryDatacenter,
            as: tokens.replication,
            "FederationState.List",
            countsAsQuery: false
        ) { (read) throws(ConsulError) in
            try read.authorizer().require(.read, .operator)
            return (read.store.federationStates.all, 0)
        } completed: {
            completed($1.map { $0.0 })
        }
    }

    func write(_ state: FederationState, _ completed: @escaping Completion<Void>) {
        write(
            toPrimary: "FederationState.Apply",
            { (view) throws(ConsulError) in
                try view.authorizer().require(.write, .operator)
                return .propose(.federation([.set(state)])) { _ in .empty }
            },
            completed: completed
        )
    }

    /// Sends a write to the leader of the primary datacenter.
    private func write(
        toPrimary purpose: String,
        _ prepare: @escaping Write.Preparation,
        completed: @escaping Completion<Void>
    ) {
        cluster.write(
            from: agent,
            to: agent.primaryDatacenter,
            as: tokens.replication,
            purpose,
            prepare,
            completed: { [completed = ifStillLeading(completed)] in completed($1) }
        )
    }
}
