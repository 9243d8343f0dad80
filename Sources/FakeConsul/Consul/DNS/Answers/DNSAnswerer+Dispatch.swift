// SPDX-License-Identifier: MIT

/// Dispatches a question by the kind of lookup in its name (`consul agent/dns.go dispatch`).
extension DNSAnswerer {
    private static let kinds: Set<String> = [
        "service", "connect", "virtual", "ingress", "node", "query", "addr",
    ]

    /// Adds the records for a question to the reply. `isGlobal` becomes false if the answer depends on the client.
    mutating func dispatch(
        _ query: DNSQuery,
        into reply: inout DNSMessage,
        depth: Int,
        isGlobal: inout Bool
    ) throws(DNSLookupError) {
        let labels = DNSName(trimmed(query.name.lowercased())).labels
        guard let (kind, parts, suffixes) = Self.split(labels, type: query.type), !parts.isEmpty else {
            throw .invalidName
        }

        if kind == "query" {
            try preparedQuery(parts, suffixes, query, into: &reply, depth: depth, isGlobal: &isGlobal)
            return
        }

        if kind == "addr" {
            return try address(parts, query, into: &reply)
        }

        guard let locality = DNSLocality(suffixes, settings.release) else { throw .invalidName }

        let datacenter = locality.datacenter(orElse: settings.datacenter)
        switch kind {
        case "node":
            try node(
                parts.joined(separator: "."),
                datacenter: locality.peer.isEmpty ? datacenter : "",
                peer: locality.peer,
                query,
                into: &reply,
                depth: depth
            )
        case "virtual":
            let peer = locality.peer.isEmpty ? locality.peerOrDatacenter : locality.peer
            try virtual(parts[parts.count - 1], peer: peer, query, into: &reply)
        case "connect", "ingress":
            let lookup = DNSServiceLookup(
                service: parts[parts.count - 1],
                datacenter: datacenter,
                kind: kind == "connect" ? .connect : .ingress
            )
            try service(lookup, port: "", query, into: &reply, depth: depth)
        default:
            var lookup = DNSServiceLookup(
                service: "",
                datacenter: locality.peer.isEmpty ? datacenter : "",
                peer: locality.peer
            )
            (lookup.service, lookup.tag) = serviceAndTag(parts)
            try service(lookup, port: locality.port, query, into: &reply, depth: depth)
        }
    }

    /// Splits the labels at the last of `kinds`. In SRV questions, `_name._proto` is a service even without that label.
    private static func split(
        _ labels: [String],
        type: DNSType
    ) -> (kind: String, parts: [String], suffixes: [String])? {
        for index in labels.indices.reversed() {
            if kinds.contains(labels[index]) {
                return (labels[index], Array(labels[..<index]), Array(labels[(index + 1)...]))
            }
            if type == .srv, labels[index].hasPrefix("_") {
                return ("service", Array(labels[...index]), Array(labels[(index + 1)...]))
            }
        }

        return nil
    }

    /// Parses `_name._tag`, where `tcp` stands for no tag, or `tag.name`, where the tag may contain dots.
    private func serviceAndTag(_ parts: [String]) -> (service: String, tag: String) {
        if parts.count == 2, parts[0].hasPrefix("_"), parts[1].hasPrefix("_") {
            let tag = String(parts[1].dropFirst())
            return (String(parts[0].dropFirst()), tag == "tcp" ? "" : tag)
        }
        let tag = settings.ignoresTags ? "" : parts.dropLast().joined(separator: ".")
        return (parts[parts.count - 1], tag)
    }

    /// Returns a name in lower case without its zone. Like `trimDomain`, tries the longer zone first.
    func trimmed(_ name: String) -> String {
        var longer = settings.domain
        var shorter = settings.alternateDomain
        if shorter.utf8.count > longer.utf8.count {
            swap(&longer, &shorter)
        }

        for domain in [longer, shorter] where name.hasSuffix(domain) {
            if domain == longer, !name.hasSuffix("." + domain) {
                continue
            }
            return String(name.dropLast(domain.utf8.count))
        }

        return name
    }

    // MARK: Kinds without a service

    /// Answers `0a000001.addr` with the address that the label encodes.
    private func address(
        _ parts: [String],
        _ query: DNSQuery,
        into reply: inout DNSMessage
    ) throws(DNSLookupError) {
        guard parts.count == 1 else { throw .invalidName }

        let size = parts[0].utf8.count / 2
        guard size == 4 || size == 16 else {
            if settings.release.has(.malformedAddresses) {
                throw .invalidName
            }
            return
        }
        guard let bytes = try? Hex.decode(parts[0]),
            let address = IPAddress(bytes: bytes)
        else {
            throw .invalidName
        }

        var record = DNSRecord(ownName(of: query), address: address, ttl: settings.nodeTTL)
        if size == 16 {
            record.type = .aaaa
        }

        add(record, query, into: &reply)
    }

    private func add(_ record: DNSRecord, _ query: DNSQuery, into reply: inout DNSMessage) {
        if query.type == record.type || query.type == .any {
            reply.answers.append(record)
        } else {
            reply.additionals.append(record)
        }
    }

    private mutating func virtual(
        _ service: String,
        peer: String,
        _ query: DNSQuery,
        into reply: inout DNSMessage
    ) throws(DNSLookupError) {
        guard case .address(let address) = try find(.virtualIP(service: service, peer: peer)) else {
            return
        }

        let record = DNSRecord(ownName(of: query), address: address, ttl: settings.nodeTTL)
        if settings.release.has(.virtualAddresses) {
            add(record, query, into: &reply)
        } else {
            reply.answers.append(record)
        }
    }

    private func ownName(of query: DNSQuery) -> DNSName {
        DNSName(trimmed(query.name.lowercased()) + query.domain)
    }

    private mutating func node(
        _ name: String,
        datacenter: String,
        peer: String,
        _ query: DNSQuery,
        into reply: inout DNSMessage,
        depth: Int
    ) throws(DNSLookupError) {
        guard [.any, .a, .aaaa, .txt].contains(query.type) else { return }
        guard case .node(let node) = try find(.node(name: name, datacenter: datacenter, peer: peer)) else {
            throw .nameNotFound
        }

        if query.type != .txt {
            reply.answers += records(of: node, type: query.type, named: query.name, depth: depth)
        }

        let isAnswer = query.type == .txt || query.type == .any
        guard settings.dns.nodeMetaTXT || isAnswer else { return }

        let meta = metadata(of: node, named: query.question.name, ttl: settings.nodeTTL)
        if isAnswer {
            reply.answers += meta
        } else {
            reply.additionals += meta
        }
    }
}

/// The datacenter or peer and the port name, parsed from the labels after the lookup kind (`parseLocality`).
struct DNSLocality {
    private var datacenter = ""
    private(set) var peer = ""
    private(set) var port = ""
    /// A single label, which can name a peer or a datacenter.
    private(set) var peerOrDatacenter = ""

    init?(_ labels: [String], _ release: ConsulRelease) {
        let hasPorts = release.has(.namedPorts)
        switch labels.count {
        case 0:
            break
        case 1:
            peerOrDatacenter = labels[0]
        case 2, 4, 6:
            if labels.count == 6 && !hasPorts {
                return nil
            }

            for index in stride(from: 0, to: labels.count, by: 2) {
                switch labels[index + 1] {
                case "dc": datacenter = labels[index]
                case "peer": peer = labels[index]
                case "port" where hasPorts: port = labels[index]
                default: return nil
                }
            }

            if !datacenter.isEmpty && !peer.isEmpty {
                return nil
            }
        default:
            return nil
        }
    }

    func datacenter(orElse own: String) -> String {
        if !datacenter.isEmpty {
            return datacenter
        }
        return peerOrDatacenter.isEmpty ? own : peerOrDatacenter
    }
}
