// SPDX-License-Identifier: MIT

extension ChainCompiler {
    /// Returns the node that sends requests to the target, after redirects.
    ///
    /// - Parameter isFailover: true if another resolver falls back to the target. The node is then not part of the
    ///   chain.
    mutating func resolver(
        _ target: DiscoveryTarget,
        isFailover: Bool = false
    ) throws(ChainError) -> DiscoveryNode {
        var target = target
        var history: [String] = []
        while true {
            if let known = chain.nodes["resolver:" + target.id] {
                return known
            }
            if target.options.peer.isEmpty {
                try recordProtocol(of: target.options.service)
            }

            let isCircular = history.contains(target.id)
            history.append(target.id)

            if isCircular {
                throw ChainError("detected circular resolver redirect: [\(history.joined(separator: " -> "))]")
            }

            let entry = entries.resolvers[target.options.service]
            if let redirect = entry?.body.record("Redirect") {
                let redirected = rewritten(target, Self.options(redirect))
                if redirected.id != target.id {
                    target = redirected
                    continue
                }
            }

            let preferred = entry?.body.text("DefaultSubset") ?? ""
            if target.options.subset.isEmpty && !preferred.isEmpty {
                target = rewritten(target, .init(subset: preferred))
                continue
            }

            return try resolved(target, by: entry, isFailover: isFailover)
        }
    }

    private mutating func resolved(
        _ target: DiscoveryTarget,
        by entry: ConfigEntry?,
        isFailover: Bool
    ) throws(ChainError) -> DiscoveryNode {
        let options = target.options
        if !options.subset.isEmpty, entry?.hasSubset(options.subset) != true {
            throw ChainError(
                "service \(GoQuote.quote(options.service)) does not have a subset named "
                    + GoQuote.quote(options.subset)
            )
        }

        let target = try configured(target, by: entry)
        chain.targets[target.id] = target
        retained.insert(target.id)
        var resolver = DiscoveryNode.Resolver(
            isDefault: entry?.isDefaultResolver ?? true,
            connectTimeout: target.connectTimeout,
            requestTimeout: entry?.body.duration("RequestTimeout") ?? .zero,
            target: target.id
        )

        var node = DiscoveryNode(
            name: target.id,
            step: .resolver(resolver),
            loadBalancer: entry?.body.record("LoadBalancer")
        )

        if isFailover {
            return node
        }

        chain.nodes[node.key] = node
        guard let failover = entry?.failover(of: options.subset) else { return node }

        resolver.failover = try failoverTargets(of: target, failover)
        if !resolver.failover.isEmpty {
            resolver.failoverPolicy = failover.record("Policy") ?? entries.proxyDefaults?.body.record("FailoverPolicy")
        }

        node.step = .resolver(resolver)
        chain.nodes[node.key] = node
        return node
    }

    private mutating func configured(
        _ target: DiscoveryTarget,
        by entry: ConfigEntry?
    ) throws(ChainError) -> DiscoveryTarget {
        var target = target
        let service = entries.services[target.options.service]?.body
        let proxies = entries.proxyDefaults?.body
        target.connectTimeout = connectTimeout(entry)

        if target.options.peer.isEmpty {
            target.localityMode =
                (entry?.body.record("PrioritizeByLocality") ?? proxies?.record("PrioritizeByLocality"))?.text("Mode")
        }

        if let subset = entry?.subsets.first(where: { $0.key == target.options.subset })?.value {
            target.subset = subset
        }

        if let sni = service?.text("ExternalSNI"), !sni.isEmpty {
            target.sni = sni
            target.isExternal = true
        }

        if target.isExternal {
            try validateExternalService(target.options.service, entry)
            return target
        }

        target.meshGatewayMode = service?.record("MeshGateway")?.text("Mode") ?? ""
        if target.meshGatewayMode.isEmpty {
            target.meshGatewayMode = proxies?.record("MeshGateway")?.text("Mode") ?? ""
        }

        target.isDialedDirectly = [service, proxies].contains {
            $0?.record("TransparentProxy")?.flag("DialedDirectly") ?? false
        }

        if !request.meshGatewayMode.isEmpty && request.meshGatewayMode != target.meshGatewayMode {
            target.meshGatewayMode = request.meshGatewayMode
            customized.meshGateway = true
        }

        return target
    }

    private mutating func connectTimeout(_ entry: ConfigEntry?) -> Duration {
        let configured = entry?.body.duration("ConnectTimeout") ?? .zero
        let timeout = configured < .nanoseconds(1) ? .seconds(5) : configured
        guard request.connectTimeout > .zero, request.connectTimeout != timeout else { return timeout }
        customized.connectTimeout = true
        return request.connectTimeout
    }

    private func validateExternalService(_ service: String, _ entry: ConfigEntry?) throws(ChainError) {
        for (field, name) in [("Redirect", "redirects"), ("Subsets", "subsets"), ("Failover", "failover")]
        where entry?.body.has(field) ?? false {
            throw ChainError(
                "service \(GoQuote.quote(service)) has an external SNI set; cannot define \(name) for external services"
            )
        }
    }

    // MARK: Failover

    /// Returns the IDs of the failover targets, after their own redirects.
    private mutating func failoverTargets(
        of target: DiscoveryTarget,
        _ failover: ConfigRecord
    ) throws(ChainError) -> [String] {
        var options = Self.options(failover)
        options.datacenter = ""
        var others: [DiscoveryTarget.Options]
        let datacenters = failover.strings("Datacenters")

        if !datacenters.isEmpty {
            others = datacenters.map { datacenter in
                var options = options
                options.datacenter = datacenter
                return options
            }
        } else if failover.has("Targets") {
            others = failover.records("Targets").map(Self.options)
        } else {
            others = [options]
        }

        // A target cannot be its own failover target.
        let targets = others.map { rewritten(target, $0) }.filter { $0.id != target.id }
        var ids: [String] = []
        for other in targets {
            ids.append(try resolver(other, isFailover: true).name)
        }

        return ids
    }

    // MARK: Targets

    private static func options(_ record: ConfigRecord) -> DiscoveryTarget.Options {
        .init(
            service: record.text("Service"),
            subset: record.text("ServiceSubset"),
            datacenter: record.text("Datacenter"),
            peer: record.text("Peer")
        )
    }

    mutating func newTarget(_ requested: DiscoveryTarget.Options) -> DiscoveryTarget {
        var options = requested
        if !options.peer.isEmpty {
            options.datacenter = ""
        } else if options.datacenter.isEmpty {
            options.datacenter = request.datacenter
        }

        if let known = chain.targets[options.id] {
            return known
        }

        var target = DiscoveryTarget(options)
        // The name that a peer uses for the service is not known here.
        if options.peer.isEmpty {
            let subset = options.subset.isEmpty ? "" : options.subset + "."
            target.sni = "\(subset)\(options.service).default.\(options.datacenter).internal.\(request.trustDomain)"
            target.name = target.sni
        }

        chain.targets[target.id] = target
        return target
    }

    /// Returns the target with these options applied. Subsets belong to a service, so changing the service resets the
    /// subset.
    private mutating func rewritten(
        _ target: DiscoveryTarget,
        _ options: DiscoveryTarget.Options
    ) -> DiscoveryTarget {
        var merged = target.options
        if !options.service.isEmpty && options.service != merged.service {
            merged.service = options.service
            merged.subset = ""
        }

        if !options.subset.isEmpty {
            merged.subset = options.subset
        }
        if !options.datacenter.isEmpty {
            merged.datacenter = options.datacenter
        }

        merged.peer = options.peer
        return newTarget(merged)
    }

    // MARK: The protocol

    /// Throws if the service's protocol differs from that of earlier services in the chain.
    mutating func recordProtocol(of service: String) throws(ChainError) {
        let name = (entries.services[service] ?? entries.proxyDefaults)?.protocolName ?? "tcp"
        if chain.protocolName.isEmpty {
            chain.protocolName = name
        }

        guard chain.protocolName != name else { return }

        throw ChainError(
            "discovery chain \(GoQuote.quote(request.service)) uses inconsistent protocols; service "
                + "\(GoQuote.quote(service)) has \(GoQuote.quote(name)) which is not "
                + GoQuote.quote(chain.protocolName)
        )
    }
}

extension ConfigEntry {
    /// True if the resolver has no settings (`IsDefault`).
    fileprivate var isDefaultResolver: Bool {
        let fields = [
            "DefaultSubset", "Subsets", "Failover", "ConnectTimeout", "RequestTimeout", "Redirect", "LoadBalancer",
            "PrioritizeByLocality",
        ]
        return fields.allSatisfy { !body.has($0) }
    }

    /// Returns the failover for a subset. An empty subset stands for the whole service.
    fileprivate func failover(of subset: String) -> ConfigRecord? {
        guard case .map(let map) = body["Failover"], !map.isEmpty else { return nil }
        guard case .record(let failover)? = map[subset] ?? map["*"] else { return nil }
        return failover
    }
}
