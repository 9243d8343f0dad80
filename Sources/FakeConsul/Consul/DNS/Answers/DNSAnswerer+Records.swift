// SPDX-License-Identifier: MIT

/// The records of nodes and instances, and the resolution of CNAMEs (`consul agent/dns.go makeRecordFrom...`).
extension DNSAnswerer {
    struct Records {
        var answers: [DNSRecord] = []
        var additionals: [DNSRecord] = []
    }

    /// The maximum number of records that a client without EDNS gets for the target of a CNAME.
    private static let maxTargetRecords = 5

    mutating func records(of node: Node, type: DNSType, named name: String, depth: Int) -> [DNSRecord] {
        let text = DNSTranslation(settings, datacenter: node.datacenter, type: type).address(of: node)
        let name = DNSName(name)
        if let address = IPAddress(text) {
            return record(address, type: type, name, settings.nodeTTL)
        }

        let target = DNSText.fullyQualified(node.address)
        let alias = DNSRecord(name, .cname, ttl: settings.nodeTTL, .name(DNSName(target)))
        return [alias] + resolve(target, depth: depth)
    }

    func metadata(of node: Node, named name: DNSName, ttl: UInt32) -> [DNSRecord] {
        (node.meta?.pairs ?? []).map { key, value in
            DNSRecord(name, .txt, ttl: ttl, .texts([DNSText.meta(key, value)]))
        }
    }

    private func record(
        _ address: IPAddress,
        type: DNSType,
        _ name: DNSName,
        _ ttl: UInt32
    ) -> [DNSRecord] {
        switch type {
        case .srv, .any, .ns, .txt: break
        case .a where address.v4 != nil: break
        case .aaaa where address.v4 == nil: break
        default: return []
        }

        return [DNSRecord(name, address: address, ttl: ttl)]
    }

    mutating func records(
        of instance: InstanceHealth,
        _ context: DNSRecordContext,
        _ query: DNSQuery
    ) -> Records {
        let node = instance.node.value
        let serviceText = DNSTranslation(
            settings,
            datacenter: context.datacenter,
            type: query.type
        ).address(of: instance.service)

        let nodeText = DNSTranslation(settings, datacenter: node.datacenter, type: query.type).address(of: node)
        let nodeAddress = IPAddress(nodeText)
        if serviceText.isEmpty {
            if nodeText.isEmpty {
                return Records()
            }

            guard let nodeAddress else { return records(ofName: nodeText, instance, context, query) }
            // The node's DNS name resolves to its own address, not to a tagged one such as the WAN address.
            let isOwn = node.address.hasSameBytes(as: nodeText)
            return records(of: nodeAddress, isNodeAddress: isOwn, instance, context, query)
        }

        if let address = IPAddress(serviceText) {
            if settings.sharesSRVTargets && query.type == .srv && context.peer.isEmpty {
                let target = DNSName("\(instance.service.name).service.\(context.datacenter).\(query.domain)")
                return Records(
                    answers: [serviceRecord(to: target, instance, context, query)],
                    additionals: [DNSRecord(target, address: address, ttl: context.ttl)]
                )
            }

            return records(of: address, isNodeAddress: false, instance, context, query)
        }

        // If a service's address is its own DNS name, a CNAME would refer to itself.
        if let nodeAddress, DNSText.fullyQualified(serviceText).hasSameBytes(as: query.name) {
            return records(of: nodeAddress, isNodeAddress: true, instance, context, query)
        }

        return records(ofName: serviceText, instance, context, query)
    }

    private func records(
        of address: IPAddress,
        isNodeAddress: Bool,
        _ instance: InstanceHealth,
        _ context: DNSRecordContext,
        _ query: DNSQuery
    ) -> Records {
        guard query.type == .srv else {
            return Records(answers: record(address, type: query.type, query.question.name, context.ttl))
        }

        let target = DNSName(
            isNodeAddress
                ? context.nodeName(instance.node.value.name, domain: query.domain)
                : context.addressName(address, domain: query.domain)
        )

        return Records(
            answers: [serviceRecord(to: target, instance, context, query)],
            additionals: [DNSRecord(target, address: address, ttl: context.ttl)]
        )
    }

    private mutating func records(
        ofName name: String,
        _ instance: InstanceHealth,
        _ context: DNSRecordContext,
        _ query: DNSQuery
    ) -> Records {
        let target = DNSText.fullyQualified(name)
        var more: [DNSRecord] = []
        for var record in resolve(target, depth: context.depth) where [.cname, .a, .aaaa].contains(record.type) {
            record.ttl = context.ttl
            more.append(record)
            if more.count == Self.maxTargetRecords && !query.hasEDNS {
                break
            }
        }

        if query.type == .srv {
            return Records(
                answers: [serviceRecord(to: DNSName(target), instance, context, query)],
                additionals: more
            )
        }

        let alias = DNSRecord(query.question.name, .cname, ttl: context.ttl, .name(DNSName(target)))
        return Records(answers: [alias] + more)
    }

    private func serviceRecord(
        to target: DNSName,
        _ instance: InstanceHealth,
        _ context: DNSRecordContext,
        _ query: DNSQuery
    ) -> DNSRecord {
        let translation = DNSTranslation(settings, datacenter: context.datacenter, type: .any)
        let port = translation.port(of: instance.service, named: context.port) ?? 0
        let service = DNSService(
            weight: UInt16(truncatingIfNeeded: instance.dnsWeight),
            port: UInt16(truncatingIfNeeded: port),
            target: target
        )

        return DNSRecord(query.question.name, .srv, ttl: context.ttl, .service(service))
    }

    // MARK: CNAME resolution

    private mutating func resolve(_ name: String, depth: Int) -> [DNSRecord] {
        if settings.isInZone(name.lowercased()) {
            guard depth > 0 else { return [] }

            var reply = DNSMessage()
            var isGlobal = true
            let question = DNSQuestion(name: DNSName(name), type: .any)

            // Records that were found before an error are kept.
            let query = DNSQuery(
                question: question,
                name: name,
                domain: responseDomain(of: name),
                hasEDNS: false
            )

            try? dispatch(query, into: &reply, depth: depth - 1, isGlobal: &isGlobal)
            return consumeBudget(reply.answers.count) ? reply.answers : []
        }

        guard !settings.recursors.isEmpty,
            case .records(let records)? = try? find(.name(DNSName(name)))
        else {
            return []
        }

        return consumeBudget(records.count) ? records : []
    }
}

extension InstanceHealth {
    /// The weight in SRV records. The worst check of the node or of services with this name decides (`findWeight`).
    fileprivate var dnsWeight: Int {
        let weights = service.weights ?? Weights()
        if isPassing {
            return weights.passing
        }

        var worst = weights.passing
        for check in checks where check.value.serviceName.isEmpty || check.value.serviceName == service.name {
            switch check.value.status {
            case _ where check.value.isMaintenance: return 0
            case .passing: break
            case .warning: worst = weights.warning
            case .critical: return 0
            // Consul gives an unknown status a weight of 1.
            default: return 1
            }
        }

        return worst
    }
}
