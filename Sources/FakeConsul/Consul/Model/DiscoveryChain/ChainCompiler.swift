// SPDX-License-Identifier: MIT

/// Compiles the configuration entries of a service into its discovery chain (`consul agent/consul/discoverychain`).
///
/// A chain starts with the service's router. Then come splitters, which can be nested, and resolvers with their
/// redirects and failovers. All services of a chain must have the same protocol.
struct ChainCompiler {
    let request: ChainRequest
    let entries: ChainEntries
    var chain: DiscoveryChain
    /// The IDs of the targets that stay in the chain.
    var retained: Set<String> = []
    /// True if there is a router or a splitter.
    var isAdvanced = false
    /// True if the requested protocol is not based on HTTP. The chain then has no routers and splitters.
    let ignoresAdvanced: Bool
    var customized = Customized()

    /// The overrides that had an effect.
    struct Customized: Equatable {
        var meshGateway = false
        var protocolName = false
        var connectTimeout = false
    }

    /// The maximum depth of nested splitters, and the maximum number of splits after they are flattened. No proxy could
    /// use a larger chain.
    static let maxDepth = 500
    static let maxSplits = 20_000

    static func compile(
        _ request: ChainRequest,
        _ entries: ChainEntries
    ) throws(ChainError) -> DiscoveryChain {
        var compiler = ChainCompiler(request, entries)
        return try compiler.compile()
    }

    private init(_ request: ChainRequest, _ entries: ChainEntries) {
        self.request = request
        self.entries = entries
        chain = DiscoveryChain(service: request.service, datacenter: request.datacenter)
        chain.virtualIP = request.virtualIP
        ignoresAdvanced = !request.protocolName.isEmpty && !ConfigRule.isHTTPLike(request.protocolName)
    }

    private mutating func compile() throws(ChainError) -> DiscoveryChain {
        guard !request.service.isEmpty else { throw ChainError("serviceName is required") }

        applyServiceSettings()
        chain.start = try assemble()
        try rejectCycles()
        try flattenSplitters()
        removeUnreachable()

        if isAdvanced && !ConfigRule.isHTTPLike(chain.protocolName) {
            throw ChainError(
                "discovery chain \(GoQuote.quote(request.service)) uses a protocol "
                    + "\(GoQuote.quote(chain.protocolName)) that does not permit advanced routing or splitting behavior"
            )
        }

        if !request.protocolName.isEmpty && request.protocolName != chain.protocolName {
            chain.protocolName = request.protocolName
            customized.protocolName = true
        }

        chain.customizationHash = customizationHash
        chain.isDefault = isDefault
        return chain
    }

    private mutating func applyServiceSettings() {
        chain.envoyExtensions = entries.proxyDefaults?.body.records("EnvoyExtensions") ?? []
        guard let defaults = entries.services[request.service] else { return }
        chain.serviceMeta = defaults.meta
        chain.envoyExtensions += defaults.body.records("EnvoyExtensions")
    }

    private var customizationHash: String {
        guard customized != Customized() else { return "" }

        let mode = customized.meshGateway ? request.meshGatewayMode : ""
        let hash = StructureHash.structure(
            "",
            [
                ("OverrideMeshGateway", .structure("MeshGatewayConfig", [("Mode", .string(mode))])),
                ("OverrideProtocol", .string(customized.protocolName ? request.protocolName : "")),
                ("OverrideConnectTimeout", .int(customized.connectTimeout ? request.connectTimeout.nanoseconds : 0)),
            ]
        )

        return String(String(hash.value, radix: 16).prefix(8))
    }

    private var isDefault: Bool {
        guard case .resolver(let resolver)? = chain.startNode?.step,
            resolver.isDefault
        else {
            return false
        }
        return chain.targets[resolver.target]?.options.service == request.service
    }

    // MARK: The graph

    private mutating func assemble() throws(ChainError) -> String {
        guard let router = entries.routers[request.service] else {
            return try splitterOrResolver(newTarget(.init(service: request.service)))
        }

        if ignoresAdvanced {
            customized.protocolName = true
            return try splitterOrResolver(newTarget(.init(service: request.service)))
        }

        isAdvanced = true
        try recordProtocol(of: request.service)
        var routes: [DiscoveryNode.Route] = []
        for route in router.body.records("Routes") {
            routes.append(try compiled(route))
        }

        let rest = try splitterOrResolver(newTarget(.init(service: router.name)))
        routes.append(DiscoveryNode.Route(definition: Self.catchAll(router.name), next: rest))
        let node = DiscoveryNode(name: Self.nodeName(request.service), step: .router(routes))
        chain.nodes[node.key] = node
        return node.key
    }

    private mutating func compiled(_ route: ConfigRecord) throws(ChainError) -> DiscoveryNode.Route {
        let destination = route.record("Destination")
        let named = destination?.text("Service") ?? ""
        let service = named.isEmpty ? request.service : named
        let subset = destination?.text("ServiceSubset") ?? ""
        let target = newTarget(.init(service: service, subset: subset))
        let next = subset.isEmpty ? try splitterOrResolver(target) : try resolver(target).key
        return DiscoveryNode.Route(definition: route, next: next)
    }

    /// Returns the route for requests that match no other route.
    private static func catchAll(_ service: String) -> ConfigRecord {
        let match = ConfigRecord("ServiceRouteHTTPMatch", [("PathPrefix", .text("/"))])
        let destination = ConfigRecord(
            "ServiceRouteDestination",
            [
                ("Service", .text(service)),
                ("Namespace", .text("default")),
                ("Partition", .text("default")),
            ]
        )

        return ConfigRecord(
            "ServiceRoute",
            [
                ("Match", .record(ConfigRecord("ServiceRouteMatch", [("HTTP", .record(match))]))),
                ("Destination", .record(destination)),
            ]
        )
    }

    static func nodeName(_ service: String) -> String {
        service + ".default.default"
    }

    /// Returns the key of the service's splitter, or else of the target's resolver.
    private mutating func splitterOrResolver(_ target: DiscoveryTarget) throws(ChainError) -> String {
        if let splitter = try splitter(target.options.service, depth: 0) {
            return splitter
        }
        return try resolver(target).key
    }

    private mutating func splitter(_ service: String, depth: Int) throws(ChainError) -> String? {
        var node = DiscoveryNode(name: Self.nodeName(service), step: .splitter([]))
        if chain.nodes[node.key] != nil {
            return node.key
        }

        guard let entry = entries.splitters[service] else { return nil }

        if ignoresAdvanced {
            customized.protocolName = true
            return nil
        }

        guard depth < Self.maxDepth else {
            throw ChainError("discovery chain has too many splitters in a row")
        }

        // The node is added before its splits are compiled, so that a cycle stops the recursion.
        chain.nodes[node.key] = node
        var splits: [DiscoveryNode.Split] = []
        for split in entry.body.records("Splits") {
            let named = split.text("Service")
            let target = named.isEmpty ? service : named
            let subset = split.text("ServiceSubset")
            var next: String?

            if subset.isEmpty && target != service {
                next = try splitter(target, depth: depth + 1)
            }

            if next == nil {
                let resolved = try resolver(newTarget(.init(service: target, subset: subset)))
                if node.loadBalancer == nil, ConfigEntry.isHashBased(resolved.loadBalancer) {
                    node.loadBalancer = resolved.loadBalancer
                }
                next = resolved.key
            }

            splits.append(.init(definition: split, weight: split.float("Weight"), next: next ?? ""))
        }

        node.step = .splitter(splits)
        chain.nodes[node.key] = node
        isAdvanced = true
        return node.key
    }

    func rejectCycles() throws(ChainError) {
        var path: [(key: String, rest: [String])] = []
        var onPath: Set<String> = []
        var finished: Set<String> = []
        func enter(_ key: String) throws(ChainError) {
            guard onPath.insert(key).inserted else {
                let names = path.map(\.key) + [key]
                throw ChainError("detected circular reference: [\(names.joined(separator: " -> "))]")
            }
            path.append((key, chain.nodes[key]?.next ?? []))
        }

        try enter(chain.start)
        while !path.isEmpty {
            // Visits the last of the next nodes first, as in Consul.
            guard let next = path[path.count - 1].rest.popLast() else {
                let done = path.removeLast().key
                onPath.remove(done)
                finished.insert(done)
                continue
            }

            if !finished.contains(next) {
                try enter(next)
            }
        }
    }

    /// Replaces each split that leads to another splitter with the splits of that splitter.
    mutating func flattenSplitters() throws(ChainError) {
        var count = 0
        while true {
            var isFlat = true
            for key in chain.nodes.keys.sorted(by: { $0.precedesInBytes($1) }) {
                guard case .splitter(let splits)? = chain.nodes[key]?.step else { continue }

                let flat = splits.flatMap { flattened($0) }
                if flat.count == splits.count, zip(flat, splits).allSatisfy({ $0.next == $1.next }) {
                    continue
                }

                count += flat.count
                guard count <= Self.maxSplits else {
                    throw ChainError("discovery chain has too many splits")
                }

                chain.nodes[key]?.step = .splitter(flat)
                isFlat = false
            }

            if isFlat {
                return
            }
        }
    }

    private func flattened(_ split: DiscoveryNode.Split) -> [DiscoveryNode.Split] {
        guard case .splitter(let inner)? = chain.nodes[split.next]?.step else { return [split] }

        return inner.map { innerSplit in
            DiscoveryNode.Split(
                definition: Self.merged(innerSplit.definition, into: split.definition),
                weight: ConfigEntry.normalizedWeight(split.weight * innerSplit.weight / 100),
                next: innerSplit.next
            )
        }
    }

    /// Merges the header rules of nested splits. A request passes the outer split first, a response passes it last, and
    /// the later rule wins (`ServiceSplit.MergeParent`).
    private static func merged(_ inner: ConfigRecord, into outer: ConfigRecord) -> ConfigRecord {
        var result = inner
        result["RequestHeaders"] = merged(outer.record("RequestHeaders"), inner.record("RequestHeaders"))
        result["ResponseHeaders"] = merged(
            inner.record("ResponseHeaders"),
            outer.record("ResponseHeaders")
        )

        return result
    }

    /// Merges two sets of header modifiers (`MergeHTTPHeaderModifiers`).
    private static func merged(_ base: ConfigRecord?, _ overrides: ConfigRecord?) -> ConfigValue {
        let isSet: (ConfigRecord?) -> Bool = { record in
            ["Add", "Set", "Remove"].contains { record?.has($0) ?? false }
        }
        guard isSet(base), var merged = base else { return overrides.map(ConfigValue.record) ?? .null }
        guard isSet(overrides), let overrides else { return .record(merged) }

        for field in ["Add", "Set"] {
            guard case .map(let added) = overrides[field] else { continue }

            var map = SortedMap<ConfigValue>()
            if case .map(let known) = merged[field] {
                map = known
            }

            for (name, value) in added.pairs {
                map[name] = value
            }

            merged[field] = .map(map)
        }

        let removed = merged.strings("Remove")
        let more = overrides.strings("Remove").filter { !removed.contains($0) }
        if !more.isEmpty {
            merged["Remove"] = .list((removed + more).map(ConfigValue.text))
        }

        return .record(merged)
    }

    mutating func removeUnreachable() {
        var reached: Set<String> = []
        var waiting = [chain.start]
        while let key = waiting.popLast() {
            if reached.insert(key).inserted {
                waiting += chain.nodes[key]?.next ?? []
            }
        }

        chain.nodes = chain.nodes.filter { reached.contains($0.key) }
        chain.targets = chain.targets.filter { retained.contains($0.key) }
    }
}

/// Consul's error for entries that form no valid discovery chain.
struct ChainError: Error, Equatable {
    let message: String

    init(_ message: String) {
        self.message = message
    }
}
