// SPDX-License-Identifier: MIT

/// Services and prepared queries (`consul agent/dns.go serviceLookup`, `preparedQueryLookup`).
extension DNSAnswerer {
    /// Returns the instances without a critical check; with `only_passing`, those whose checks all pass.
    mutating func healthy(_ lookup: DNSServiceLookup) throws(DNSLookupError) -> [InstanceHealth] {
        guard case .instances(let all, let filtersByHealth) = try find(.service(lookup)) else { return [] }

        if !filtersByHealth || all.allSatisfy(\.isPassing) {
            return all
        }

        return all.filter { instance in
            instance.checks.allSatisfy { check in
                let status = check.value.status
                return status != .critical && (status == .passing || !settings.dns.onlyPassing)
            }
        }
    }

    /// - Parameter port: the name of the port for SRV records; empty for the default one.
    mutating func service(
        _ lookup: DNSServiceLookup,
        port: String,
        _ query: DNSQuery,
        into reply: inout DNSMessage,
        depth: Int
    ) throws(DNSLookupError) {
        var found = try healthy(lookup)
        if found.isEmpty {
            throw .nameNotFound
        }

        random.shuffle(&found)
        let context = DNSRecordContext(
            datacenter: lookup.datacenter,
            peer: lookup.peer,
            port: port,
            ttl: settings.ttl(ofService: lookup.service),
            depth: depth
        )

        try add(found, of: context, query, into: &reply)
    }

    /// Answers `NAME.query`, where the name may contain dots, or `_NAME._PROTO.query` as in RFC 2782.
    mutating func preparedQuery(
        _ parts: [String],
        _ suffixes: [String],
        _ query: DNSQuery,
        into reply: inout DNSMessage,
        depth: Int,
        isGlobal: inout Bool
    ) throws(DNSLookupError) {
        guard suffixes.count <= 1 else { throw .invalidName }

        isGlobal = false
        var name = parts.joined(separator: ".")
        if parts.count >= 2, parts[0].hasPrefix("_"), parts[parts.count - 1].hasPrefix("_") {
            name = String(parts.dropLast().joined(separator: ".").dropFirst())
        }

        let lookup = DNSLookup.preparedQuery(
            nameOrID: name,
            datacenter: suffixes.first ?? settings.datacenter,
            client: request.clientSubnet.map { $0.address.description } ?? client
        )

        guard case .query(let result) = try find(lookup),
            !result.instances.isEmpty
        else {
            throw .nameNotFound
        }

        let ttl =
            result.ttl.isEmpty
            ? settings.ttl(ofService: result.service)
            : DNSSettings.ttl((try? GoDuration.parse(result.ttl)) ?? .zero)

        let context = DNSRecordContext(datacenter: result.datacenter, peer: "", ttl: ttl, depth: depth)
        try add(result.instances, of: context, query, into: &reply)
    }

    private mutating func add(
        _ instances: [InstanceHealth],
        of context: DNSRecordContext,
        _ query: DNSQuery,
        into reply: inout DNSMessage
    ) throws(DNSLookupError) {
        if query.type == .srv {
            try addServices(instances, of: context, query, into: &reply)
        } else {
            addAddresses(instances, of: context, query, into: &reply)
        }

        if reply.answers.isEmpty {
            throw .noData
        }
    }

    /// Adds SRV records. Like Consul, it keeps the records added so far if an instance lacks the named port.
    private mutating func addServices(
        _ instances: [InstanceHealth],
        of context: DNSRecordContext,
        _ query: DNSQuery,
        into reply: inout DNSMessage
    ) throws(DNSLookupError) {
        struct Target: Hashable {
            let node: String
            let address: String
            let port: Int
        }

        var handled: Set<Target> = []
        let translation = DNSTranslation(settings, datacenter: context.datacenter, type: .any)
        for instance in instances {
            let node = instance.node.value
            guard let port = translation.port(of: instance.service, named: context.port) else {
                throw .nameNotFound
            }

            let target = Target(
                node: node.name,
                address: translation.address(of: instance.service),
                port: port
            )

            guard handled.insert(target).inserted else { continue }

            let generated = records(of: instance, context, query)
            guard consumeBudget(generated.answers.count + generated.additionals.count) else { return }

            reply.answers += generated.answers
            reply.additionals += generated.additionals
            guard settings.dns.nodeMetaTXT else { continue }

            let name = DNSName(context.nodeName(node.name, domain: query.domain))
            reply.additionals += metadata(of: node, named: name, ttl: context.ttl)
        }
    }

    /// Adds A, AAAA or CNAME records. A CNAME is only used if there are no addresses, and then only the first one.
    private mutating func addAddresses(
        _ instances: [InstanceHealth],
        of context: DNSRecordContext,
        _ query: DNSQuery,
        into reply: inout DNSMessage
    ) {
        var handled: Set<DNSRecord> = []
        var names: [DNSRecord] = []
        var count = 0
        for instance in instances {
            let generated = records(of: instance, context, query).answers
            guard consumeBudget(generated.count) else { break }
            guard let first = generated.first, handled.insert(first).inserted else { continue }

            if first.type == .cname {
                if names.isEmpty {
                    names = generated
                }
                continue
            }

            reply.answers += generated
            count += 1

            if count == settings.dns.aRecordLimit {
                return
            }
        }

        if reply.answers.isEmpty {
            reply.answers = names
        }
    }
}

struct DNSRecordContext {
    /// The datacenter of the lookup; empty for a peer's services.
    let datacenter: String
    let peer: String
    var port = ""
    let ttl: UInt32
    /// The number of CNAMEs that may still be followed.
    let depth: Int

    func nodeName(_ node: String, domain: String) -> String {
        peer.isEmpty ? "\(node).node.\(datacenter).\(domain)" : "\(node).node.\(peer).peer.\(domain)"
    }

    func addressName(_ address: IPAddress, domain: String) -> String {
        let digits = Hex.encode(address.bytes)
        return peer.isEmpty ? "\(digits).addr.\(datacenter).\(domain)" : "\(digits).addr.\(domain)"
    }
}
