// SPDX-License-Identifier: MIT

/// The state that clients can observe in the first datacenter, without indexes, and how a seed folder holds it.
///
/// State that is missing here would vanish from a saved folder without a word, so `SeedExportTests` fails for each new
/// table of the state store and each new property of an agent.
struct StateDescription {
    /// The records of one kind.
    struct Part {
        let noun: String
        var plural: String?
        /// The file of a seed folder that holds such records; nil if there is none.
        var file: String?
        /// True if every cluster generates its own records.
        var isGenerated = false
        let items: [Item]
    }

    struct Item {
        /// Identifies the record within its part.
        let id: String
        /// Identifies the record for the user. It is never a secret.
        let name: String
        /// The fields that must be equal after loading.
        let state: JSONValue
        /// The entry in the part's file; nil if the record has none.
        let saved: JSONValue?

        init(_ id: String, name: String = "", state: JSONValue = .null, saved: JSONValue? = nil) {
            self.id = id
            self.name = name.isEmpty ? id : name
            self.state = state
            self.saved = saved
        }
    }

    private let cluster: Cluster
    private let agents: [Agent]
    private let tables: StateSnapshot
    private(set) var parts: [Part] = []

    /// The settings that decide how the data loads and reads.
    private static let savedSettings = [
        "acl", "alt_domain", "dns_config", "domain", "enable_local_script_checks", "enable_script_checks", "limits",
        "node_meta",
    ]

    /// The settings that belong to the command which starts a cluster, and those that other parts describe.
    private static let otherSettings = [
        "addresses", "advertise_addr", "bind_addr", "client_addr", "data_dir", "log_level", "ports", "simulation",
        "datacenter", "node_id", "node_name", "services", "checks",
    ]

    /// - Throws: `FakeConsulError` if no server has the current state.
    init(of cluster: Cluster) throws(FakeConsulError) {
        let datacenter = cluster.agents.first?.identity.datacenter ?? ""
        guard let server = cluster.runningLeader(of: datacenter)?.server, !server.isReplaying else {
            throw FakeConsulError("\(datacenter) has no leader with all its data")
        }

        self.cluster = cluster
        agents = cluster.agents.filter { $0.identity.datacenter == datacenter }
        tables = server.store.tables

        let groups: [[Part]] = [
            keyParts, registrationParts, catalogParts, aclParts, meshParts(server.store), agentParts, simulationParts,
        ]
        parts = groups.flatMap { $0 }
    }

    /// The contents of `agent.json`.
    var settings: JSONValue {
        let first = agents[0]
        var tree = ConfigurationTree()
        for key in Self.savedSettings {
            tree[key] = first.configuration.settings[key]
        }

        tree["datacenter"] = .string(first.identity.datacenter)
        if cluster.agents.count == 1 {
            tree["node_name"] = .string(first.identity.nodeName)
            tree["node_id"] = .string(first.identity.nodeID)
        }
        if !first.configuration.simulation.defaultACLPolicy.isEmpty {
            tree.set(["simulation", "acl"], to: .string(first.configuration.simulation.defaultACLPolicy))
        }

        // The API can have changed the configured tokens.
        for kind in AgentTokens.Kind.allCases where kind != .dns || first.identity.release.has(.dnsToken) {
            if !first.tokens[kind].isEmpty || first.tokens.setOverAPI.contains(kind) {
                tree.set(["acl", "tokens", kind.rawValue], to: .string(first.tokens[kind]))
            }
        }
        if !first.tokens.initialManagement.isEmpty {
            tree.set(["acl", "tokens", "initial_management"], to: .string(first.tokens.initialManagement))
        }
        return tree.json
    }

    /// Returns a record as the API shows it, without its indexes.
    private func shown(_ value: some JSONWritable) -> JSONValue {
        var json = JSONWriter(agents[0].identity.release)
        value.write(to: &json)
        return (JSONValue.reading(json.bytes) ?? .null).without(["CreateIndex", "ModifyIndex"])
    }

    /// Returns a record as a client would write it.
    private func body(_ value: some JSONWritable) -> JSONValue {
        shown(value).without(["Hash"])
    }

    // MARK: The servers' data

    private var keyParts: [Part] {
        let keys = tables.kv.pairs.map(\.value).map { pair -> Item in
            // `kv import` can't read other names.
            let isValid = KVKey(pair.key.text) == pair.key && !pair.key.hasPrefix("/")
            let state = pair.exported.adding(["Session": pair.session, "LockIndex": pair.lockIndex])
            return Item(
                Hex.encode(pair.key.bytes),
                name: pair.key.text,
                state: state,
                saved: isValid ? pair.exported : nil
            )
        }

        let delays = tables.kv.lockDelays
        let delayed = delays.periods.keys.filter { delays.end(for: $0, at: cluster.now) != nil }.sorted()
        return [
            Part(noun: "key", file: "kv.json", items: keys),
            Part(noun: "session", items: tables.sessions.all.map { Item($0.id, name: $0.name) }),
            Part(noun: "lock-delay", items: delayed.map { Item($0.text) }),
        ]
    }

    private var catalogParts: [Part] {
        let catalog = tables.catalog
        let members = Set(agents.map { $0.identity.nodeName.lowercased() })
        var registrations: [Item] = []
        for node in catalog.nodes.map(\.value.value) where !members.contains(node.name.lowercased()) {
            let fields = body(node).without(["Datacenter"]).renaming("Meta", to: "NodeMeta")
            let services: [NodeService?] = [nil] + catalog.services(onNode: node.name).map(\.value.service)
            for service in services {
                let checks = catalog.checks(ofService: service?.id ?? "", onNode: node.name).map { body($0.value) }
                let state = fields.adding(["Service": service.map { body($0) }, "Checks": checks])
                let isNeeded = service != nil || services.count == 1 || !checks.isEmpty
                let id = node.name + (service.map { "/" + $0.id } ?? "")
                let datacenter = body(node)["Datacenter"]
                registrations.append(
                    Item(id, state: state.adding(["Datacenter": datacenter]), saved: isNeeded ? state.compacted : nil)
                )
            }
        }

        // Agents measure their own coordinates again.
        let coordinates = tables.coordinates.all.filter { !members.contains($0.node.lowercased()) }
        let queries = tables.preparedQueries.all.map { Item($0.query.id, name: $0.query.name) }
        let autopilot = tables.autopilot.map { [Item("autopilot", state: shown($0))] } ?? []
        return [
            Part(noun: "catalog registration", file: "nodes.json", items: registrations),
            Part(noun: "coordinate", items: coordinates.map { Item($0.node) }),
            Part(noun: "prepared query", plural: "prepared queries", items: queries),
            Part(noun: "operator configuration", items: autopilot),
        ]
    }

    private var aclParts: [Part] {
        let acl = tables.acl
        let policies = acl.policies.all.map { policy -> Item in
            let isBuiltin = ACLPolicy.builtinName(policy.id) != nil
            return Item(policy.id, name: policy.name, state: shown(policy), saved: isBuiltin ? nil : body(policy))
        }
        let roles = acl.roles.all.map { acl.named($0) }.map {
            Item($0.id, name: $0.name, state: shown($0), saved: body($0))
        }
        let tokens = acl.tokens.all.map { acl.named($0) }.map { token -> Item in
            let isPermanent = token.expirationTime == nil && token.authMethod.isEmpty
            let canLoad = isPermanent && !token.demotesInitialManagement(of: agents[0].configuration)
            return Item(
                token.accessorID,
                name: token.description,
                state: shown(token),
                saved: canLoad ? body(token) : nil
            )
        }

        return [
            Part(noun: "ACL policy", plural: "ACL policies", file: "policies.json", items: policies),
            Part(noun: "ACL role", file: "roles.json", items: roles),
            Part(noun: "ACL token", file: "tokens.json", items: tokens),
            Part(noun: "auth method", items: acl.authMethods.all.map { Item($0.name) }),
            Part(noun: "binding rule", items: acl.bindingRules.all.map { Item($0.id, name: $0.description) }),
            Part(noun: "ACL bootstrap", items: acl.bootstrapIndex == nil ? [] : [Item(agents[0].identity.datacenter)]),
        ]
    }

    private func meshParts(_ store: StateStore) -> [Part] {
        let entries = tables.configEntries.all.map { entry -> Item in
            let saved = entry.kind == .boundAPIGateway ? nil : configEntry(entry)
            return Item("\(entry.kind.rawValue)/\(entry.name)", state: shown(entry), saved: saved)
        }
        let addresses = tables.catalog.virtualIPs.names.map { name -> Item in
            let manual = tables.catalog.mesh.manualVIPs.addresses(of: name)
            return Item(name, state: .object(merging: ["Address": store.virtualIP(of: name), "ManualIPs": manual]))
        }
        let authority = tables.connect.configuration.map {
            [Item($0.provider, state: shown($0).without(["ClusterID"]))]
        }

        return [
            Part(noun: "config entry", plural: "config entries", file: "config-entries.json", items: entries),
            Part(noun: "virtual IP", items: addresses),
            Part(noun: "CA configuration", items: authority ?? []),
            Part(noun: "CA root", isGenerated: true, items: tables.connect.roots.map { Item($0.id, name: $0.name) }),
            Part(noun: "peering", items: tables.peerings.all.map { Item($0.name) }),
        ]
    }

    /// Leaves out the fields that only Consul may set.
    private func configEntry(_ entry: ConfigEntry) -> JSONValue {
        let derived = ["Precedence", "LegacyID", "LegacyMeta", "LegacyCreateTime", "LegacyUpdateTime"]
        return .object(
            body(entry).without(["Status"]).members.map { name, value in
                (name, name == "Sources" ? .array(value.elements.map { $0.without(derived) }) : value)
            }
        )
    }

    // MARK: The agents' memory

    private var agentParts: [Part] {
        let first = agents[0]
        // All agents load the tokens of the first one.
        var tokens: [Item] = []
        for agent in agents {
            for kind in AgentTokens.Kind.allCases where agent === first || agent.tokens[kind] != first.tokens[kind] {
                let id = kind.rawValue + (agent === first ? "" : " at " + agent.name)
                tokens.append(Item(id, state: .object(merging: ["value": agent.tokens[kind]])))
            }
        }

        let known = Self.savedSettings + Self.otherSettings
        let settings = first.configuration.settings.json.members.map(\.name).filter { !known.contains($0) }
        let keyrings = [KeyringFile.lan, .wan].filter { first.keyrings[$0] != nil }
        let node = tables.catalog.node(named: first.identity.nodeName)?.value
        let hasSynced = node?.taggedAddresses != nil
        let own = JSONValue.object(merging: ["Meta": node?.meta, "TaggedAddresses": hasSynced])
        return [
            Part(noun: "agent token", items: tokens),
            Part(noun: "setting", items: settings.map { Item($0) }),
            Part(noun: "gossip keyring", items: keyrings.map { Item($0.rawValue) }),
            Part(noun: "user event", items: first.events.entries().map { Item($0.id, name: $0.name) }),
            Part(noun: "node", items: [Item(first.identity.nodeName, state: own)]),
        ]
    }

    private var simulationParts: [Part] {
        let datacenters = cluster.agents.map(\.identity.datacenter).unique.dropFirst()
        let stopped = agents.filter { cluster.links[$0.machine] == .dead }
        return [
            Part(noun: "simulated instance", items: cluster.instances.all.filter(\.exists).map { Item($0.name) }),
            Part(noun: "other datacenter", items: datacenters.map { Item($0) }),
            Part(noun: "stopped agent", items: stopped.map { Item($0.name) }),
            Part(noun: "fault", items: cluster.faults.active.map { Item($0.id.description) }),
        ]
    }

    // MARK: Services and checks of agents

    /// The services and checks on the agents' nodes. One agent loads them all, so their IDs must differ.
    private var registrationParts: [Part] {
        let instances = Set(cluster.instances.all.map { "\($0.agent) \($0.serviceID)" })
        var services: [Item] = []
        var checks: [Item] = []
        var serviceIDs: Set<String> = []
        var checkIDs: Set<String> = []
        for agent in agents {
            let local = agent.local
            let node = agent.identity.nodeName
            let isHost = agent.number == cluster.defaultAgent
            let place: JSONMembers = ["agent": isHost ? "" : agent.name]
            let isOwn = { (id: String) in id != "consul" && !instances.contains("\(agent.number) \(id)") }

            let listed = tables.catalog.services(onNode: node).map(\.value.service.id)
            for id in (local.state.allServices.map(\.id) + listed).unique where isOwn(id) {
                let service = local.state.service(id)
                let entry = tables.catalog.service(id, onNode: node)?.value.service
                let state = merged(service.map { shown($0) }, entry.map { shown($0) }).adding(place)
                let isNew = service != nil && serviceIDs.insert(id).inserted
                let saved = isNew ? service.flatMap { registration(of: $0, at: local) } : nil
                services.append(Item(isNew ? id : "\(id) at \(agent.name)", state: state, saved: saved))
            }

            let listedChecks = tables.catalog.checks(onNode: node).map(\.value.id)
            for id in (local.state.allChecks.map(\.id) + listedChecks).unique where id != HealthCheck.serfHealthID {
                let check = local.state.check(id)
                let entry = tables.catalog.check(id, onNode: node)?.value
                guard let serviceID = (check ?? entry)?.serviceID, isOwn(serviceID) else { continue }

                let type = check.flatMap { definition(of: $0, at: local) }
                let stored = local.state.checks[id]
                let extra: JSONMembers = ["definition": type?.without(["Status"]), "fixed status": stored?.isPinned]
                let state = merged(check.map { shown($0) }, entry.map { shown($0) }).without(["Node"]).adding(extra)
                let isNew = check != nil && checkIDs.insert(id).inserted

                // The checks of a service are saved with the service.
                let fields = isNew && serviceID.isEmpty ? type?.renaming("CheckID", to: "ID") : nil
                let saved = fields?.adding(["Token": local.savedToken(stored?.token)]).compacted
                checks.append(Item(isNew ? id : "\(id) at \(agent.name)", state: state.adding(place), saved: saved))
            }
        }

        return [
            Part(noun: "service", file: "services.json", items: services),
            Part(noun: "check", file: "checks.json", items: checks),
        ]
    }

    /// Combines a record of an agent with its entry in the catalog, which can differ or be missing.
    private func merged(_ local: JSONValue?, _ catalog: JSONValue?) -> JSONValue {
        let (own, listed) = (local ?? .null, catalog ?? local ?? .null)
        let fields: [(name: String, value: JSONValue)] = (own.members + listed.members).map(\.name).unique.map {
            ($0, .array([own[$0] ?? .null, listed[$0] ?? .null]))
        }
        return JSONValue.object(fields).adding(["catalog entry": catalog != nil])
    }

    /// Returns nil for a sidecar. Only a sidecar inside its service's definition is deregistered with that service.
    private func registration(of service: NodeService, at local: LocalAgent) -> JSONValue? {
        guard local.state.services[service.id]?.isSidecar != true else { return nil }

        let fields = definition(of: service, at: local)
        let sidecarID = service.id + "-sidecar-proxy"
        guard let sidecar = local.state.service(sidecarID), local.state.services[sidecarID]?.isSidecar == true else {
            return fields
        }

        let nested: JSONMembers = ["SidecarService": definition(of: sidecar, at: local).without(["ID"])]
        let connect = (fields["Connect"] ?? .null).adding(nested)
        return fields.without(["Connect"]).adding(["Connect": connect])
    }

    private func definition(of registered: NodeService, at local: LocalAgent) -> JSONValue {
        var service = local.centralConfigWatches[registered.id]?.service ?? registered
        // The agent adds these again, also after the user has edited the port.
        let own = ServiceAddress(address: service.address, port: service.defaultPort)
        for name in ["lan_ipv4", "wan_ipv4", "lan_ipv6", "wan_ipv6"] where service.taggedAddresses?[name] == own {
            service.taggedAddresses?[name] = nil
        }

        var fields = body(service).renaming("Service", to: "Name")
        fields = fields.without(service.proxy == ConnectProxyConfig() ? ["Proxy"] : [])
        fields = fields.without(service.connect.native ? [] : ["Connect"])
        let checks = local.state.checks(ofService: service.id).compactMap { definition(of: $0, at: local) }
        return fields.adding(["Checks": checks, "Token": local.savedToken(local.state.services[service.id]?.token)])
            .compacted
    }

    private func definition(of check: HealthCheck, at local: LocalAgent) -> JSONValue? {
        guard var type = local.runners[check.id]?.type else { return nil }

        type.checkID = check.id
        type.name = check.name
        type.notes = check.notes
        type.status = check.status.name
        let durations = ["Interval", "Timeout", "TTL", "DeregisterCriticalServiceAfter"]
        return .object(
            body(type).compacted.members.compactMap { name, value in
                if durations.contains(name), let nanoseconds = Int64(value.text) {
                    return (name, Duration.nanoseconds(nanoseconds).document)
                }
                let isUnused = value == .object([]) || name == "H2PingUseTLS" && type.h2Ping.isEmpty
                return isUnused ? nil : (name, value)
            }
        )
    }
}

extension JSONValue {
    fileprivate func without(_ names: [String]) -> JSONValue {
        .object(members.filter { !names.contains($0.name) })
    }

    fileprivate func renaming(_ old: String, to new: String) -> JSONValue {
        .object(members.map { ($0.name == old ? new : $0.name, $0.value) })
    }

    fileprivate func adding(_ more: JSONMembers) -> JSONValue {
        .object(members + more.document.members)
    }

    /// The object without the members that have their default values. `H2PingUseTLS` is true by default.
    fileprivate var compacted: JSONValue {
        let defaults: [JSONValue] = [.null, .bool(false), .number("0"), .string(""), .array([])]
        return .object(members.filter { !defaults.contains($0.value) || $0.name == "H2PingUseTLS" })
    }
}

extension LocalAgent {
    /// Returns nil for the simulation's own token, which is only valid in this run.
    fileprivate func savedToken(_ token: String?) -> String? {
        token == seedToken ? nil : token
    }
}
