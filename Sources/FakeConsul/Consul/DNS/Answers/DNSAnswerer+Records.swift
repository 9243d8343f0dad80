// SPDX-License-Identifier: MIT

/// The records of nodes and instances, and the resolution of CNAMEs (`consul agent/dns.go makeRecordFrom...`).
extension DNSAnswerer {
    struct Made {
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

        let target = DNSText.complete(node.address)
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
        _ subject: DNSRecordContext,
        _ asked: DNSQuery
    ) -> Made {
        let node = instance.node.value
        let serviceText = DNSTranslation(
            settings,
            datacenter: subject.datacenter,
            type: asked.type
        ).address(of: instance.service)

        let nodeText = DNSTranslation(settings, datacenter: node.datacenter, type: asked.type).address(of: node)
        let nodeAddress = IPAddress(nodeText)
        if serviceText.isEmpty {
            if nodeText.isEmpty {
                return Made()
            }

            guard let nodeAddress else { return records(ofName: nodeText, instance, subject, asked) }
            // The node's DNS name resolves to its own address, not to a tagged one such as the WAN address.
            let isOwn = node.address.hasSameBytes(as: nodeText)
            return records(of: nodeAddress, isNodes: isOwn, instance, subject, asked)
        }

        if let address = IPAddress(serviceText) {
            if settings.sharesSRVTargets && asked.type == .srv && subject.peer.isEmpty {
                let target = DNSName("\(instance.service.name).service.\(subject.datacenter).\(asked.domain)")
                return Made(
                    answers: [serviceRecord(to: target, instance, subject, asked)],
                    additionals: [DNSRecord(target, address: address, ttl: subject.ttl)]
                )
            }

            return records(of: address, isNodes: false, instance, subject, asked)
        }

        // If a service's address is its own DNS name, a CNAME would refer to itself.
        if let nodeAddress, DNSText.complete(serviceText).hasSameBytes(as: asked.name) {
            return records(of: nodeAddress, isNodes: true, instance, subject, asked)
        }

        return records(ofName: serviceText, instance, subject, asked)
    }

    private func records(
        of address: IPAddress,
        isNodes: Bool,
        _ instance: InstanceHealth,
        _ subject: DNSRecordContext,
        _ asked: DNSQuery
    ) -> Made {
        guard asked.type == .srv else {
            return Made(answers: record(address, type: asked.type, asked.question.name, subject.ttl))
        }

        let target = DNSName(
            isNodes
                ? subject.nodeName(instance.node.value.name, domain: asked.domain)
                : subject.addressName(address, domain: asked.domain)
        )

        return Made(
            answers: [serviceRecord(to: target, instance, subject, asked)],
            additionals: [DNSRecord(target, address: address, ttl: subject.ttl)]
        )
    }

    private mutating func records(
        ofName name: String,
        _ instance: InstanceHealth,
        _ subject: DNSRecordContext,
        _ asked: DNSQuery
    ) -> Made {
        let target = DNSText.complete(name)
        var more: [DNSRecord] = []
        for var record in resolve(target, depth: subject.depth) where [.cname, .a, .aaaa].contains(record.type) {
            record.ttl = subject.ttl
            more.append(record)
            if more.count == Self.maxTargetRecords && !asked.hasEDNS {
                break
            }
        }

        if asked.type == .srv {
            return Made(
                answers: [serviceRecord(to: DNSName(target), instance, subject, asked)],
                additionals: more
            )
        }

        let alias = DNSRecord(asked.question.name, .cname, ttl: subject.ttl, .name(DNSName(target)))
        return Made(answers: [alias] + more)
    }

    private func serviceRecord(
        to target: DNSName,
        _ instance: InstanceHealth,
        _ subject: DNSRecordContext,
        _ asked: DNSQuery
    ) -> DNSRecord {
        let translation = DNSTranslation(settings, datacenter: subject.datacenter, type: .any)
        let port = translation.port(of: instance.service, named: subject.port) ?? 0
        let service = DNSService(
            weight: UInt16(truncatingIfNeeded: instance.dnsWeight),
            port: UInt16(truncatingIfNeeded: port),
            target: target
        )

        return DNSRecord(asked.question.name, .srv, ttl: subject.ttl, .service(service))
    }

    // MARK: CNAME resolution

    private mutating func resolve(_ name: String, depth: Int) -> [DNSRecord] {
        if settings.isOwn(name.lowercased()) {
            guard depth > 0 else { return [] }

            var reply = DNSMessage()
            var isGlobal = true
            let question = DNSQuestion(name: DNSName(name), type: .any)

            // Records that were found before an error are kept.
            let asked = DNSQuery(
                question: question,
                name: name,
                domain: responseDomain(of: name),
                hasEDNS: false
            )

            try? dispatch(asked, into: &reply, depth: depth - 1, isGlobal: &isGlobal)
            return spend(reply.answers.count) ? reply.answers : []
        }

        guard !settings.recursors.isEmpty,
            case .records(let records)? = try? find(.name(DNSName(name)))
        else {
            return []
        }

        return spend(records.count) ? records : []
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
