// SPDX-License-Identifier: MIT

extension FakeConsul.Simulation {
    /// The data that the first datacenter has committed up to now. Use it in invariants.
    ///
    /// ```swift
    /// sim.always("the key is never deleted") { sim.committed.kv["config/color"] != nil }
    /// ```
    ///
    /// Reading it from a task outside the simulation fails the run.
    public var committed: FakeConsul.CommittedData {
        guard run.admitsCurrentTask("read the committed data", at: nil) else { return .init(StateStore()) }
        return .init(run.log.commits.store(of: run.host.world.cluster.agents[0].identity.datacenter) ?? StateStore())
    }

    /// Returns the data that a datacenter has committed up to now.
    ///
    /// - Throws: ``FakeConsulError`` if there is no such datacenter.
    public func committed(in datacenter: String) throws(FakeConsulError) -> FakeConsul.CommittedData {
        guard run.admitsCurrentTask("read the committed data", at: nil) else { return .init(StateStore()) }
        guard let store = run.log.commits.store(of: datacenter) else {
            throw FakeConsulError("unknown datacenter \(GoQuote.quote(datacenter))", field: "datacenter")
        }
        return .init(store)
    }
}

extension FakeConsul {
    /// The committed data of a datacenter at one moment, from ``Simulation/committed``.
    ///
    /// It has every write that a server has applied, whether or not its client got a response. Reading it sends no
    /// request, takes no virtual time and ignores ACLs. It works without a leader, and even while all servers are down.
    /// It only goes back if the servers lose data or restore a snapshot.
    public struct CommittedData {
        /// The committed keys and locks.
        public struct Keys {
            fileprivate let table: KVTable
            fileprivate let sessions: SessionTable

            /// The key's value and metadata, or nil if the key does not exist.
            public subscript(key: String) -> KV.Pair? {
                table.pairs[KVKey(key)].map(KV.Pair.init(stored:))
            }

            /// Returns all pairs whose keys begin with the prefix, sorted by key.
            public func list(_ prefix: String = "") -> [KV.Pair] {
                table.pairs.entries(withPrefix: KVKey(prefix)).map { KV.Pair(stored: $0.value) }
            }

            /// Returns the session that holds the lock on a key; nil if the key isn't locked or doesn't exist.
            public func holder(of key: String) -> Session? {
                self[key]?.session.flatMap { sessions[$0] }.map(Session.init(stored:))
            }
        }

        /// The KV store and its locks.
        public let kv: Keys
        private let catalog: StoredCatalog

        fileprivate init(_ store: StateStore) {
            kv = Keys(table: store.kv, sessions: store.tables.sessions)
            catalog = store.catalog
        }

        /// All sessions, sorted by ID.
        public var sessions: [Session] { kv.sessions.all.map(Session.init(stored:)) }

        /// The checks of all nodes and services, sorted by node and ID.
        public var checks: [Check] { catalog.checks.map { Check(stored: $0.value.value) } }

        /// Returns the instances of a service, sorted by node and ID.
        ///
        /// - Parameters:
        ///   - service: the service's name.
        ///   - passingOnly: true to omit instances with a check that isn't passing, including their node's checks.
        public func instances(of service: String, passingOnly: Bool = false) -> [ServiceEntry] {
            let all = catalog.health(of: catalog.instances(of: service))
            return all.filter { $0.isPassing || !passingOnly }.map(ServiceEntry.init(stored:))
        }
    }
}

// Inside `FakeConsul`, the public types hide the store's types of the same names.
private typealias StoredCatalog = Catalog
private typealias StoredSession = Session

extension FakeConsul.KV.Pair {
    fileprivate init(stored pair: KVPair) {
        key = pair.key.text
        value = pair.value
        flags = pair.flags
        session = pair.session.isEmpty ? nil : pair.session
        createIndex = pair.createIndex
        modifyIndex = pair.modifyIndex
        lockIndex = pair.lockIndex
    }
}

extension FakeConsul.Session {
    fileprivate init(stored session: StoredSession) {
        id = session.id
        name = session.name
        node = session.node
        ttl = session.ttlDuration
        behavior = session.behavior == .delete ? .delete : .release
        lockDelay = session.lockDelay
        checks = session.checkIDs
    }
}

extension FakeConsul.Check {
    fileprivate init(stored check: HealthCheck) {
        id = check.id
        node = check.node
        serviceID = check.serviceID.isEmpty ? nil : check.serviceID
        // The catalog accepts any text as a status.
        status = FakeConsul.CheckStatus(rawValue: check.status.name) ?? .critical
        output = check.output
        notes = check.notes
    }
}

extension FakeConsul.ServiceEntry {
    fileprivate init(stored instance: InstanceHealth) {
        func dictionary(_ map: StringMap?) -> [String: String] {
            (map?.pairs ?? []).reduce(into: [:]) { $0[$1.key] = $1.value }
        }

        let host = instance.node.value
        node = FakeConsul.Node(host.name, address: host.address, meta: dictionary(host.meta))
        checks = instance.checks.map { FakeConsul.Check(stored: $0.value) }
        service = FakeConsul.Service(
            instance.service.name,
            id: instance.service.id,
            address: instance.service.address,
            port: instance.service.port,
            tags: instance.service.tags ?? [],
            meta: dictionary(instance.service.meta),
            health: Self.worstStatus(of: checks.filter { $0.serviceID != nil })
        )
    }
}
