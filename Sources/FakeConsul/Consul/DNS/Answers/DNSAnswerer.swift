// SPDX-License-Identifier: MIT

/// Builds the response to one question from the results of lookups, as Consul's agents do (`consul agent/dns.go`).
///
/// If results are missing, a run lists the lookups that it needs. The next run starts over, with the same random
/// numbers.
struct DNSAnswerer {
    let settings: DNSSettings
    let request: DNSMessage
    let question: DNSQuestion
    let name: String
    let isTCP: Bool
    let client: String
    /// The agent's time in seconds since 1970, which is the zone's serial number.
    let clock: Int64
    let results: [DNSLookup: DNSLookupResult]
    var random: SeededRandom
    private(set) var missing: [DNSLookup] = []
    /// The question's name without the zone, if it has the form of no lookup.
    private(set) var invalidName: String?
    /// The number of records that may still be generated. Without a limit, names that refer to each other could produce
    /// any number.
    private(set) var budget = Self.maxRecords

    /// The maximum number of CNAMEs that are followed within the zone.
    static let maxDepth = 3
    private static let maxRecords = 20_000

    /// Returns the result of a lookup. If there is none yet, records the lookup as missing and throws `.pending`.
    mutating func find(_ lookup: DNSLookup) throws(DNSLookupError) -> DNSLookupResult {
        guard let result = results[lookup] else {
            if !missing.contains(lookup) {
                missing.append(lookup)
            }
            throw .pending
        }

        if case .failure(let error) = result {
            throw .failed(error)
        }

        return result
    }

    mutating func consumeBudget(_ count: Int) -> Bool {
        budget -= count
        return budget >= 0
    }

    var baseReply: DNSMessage {
        var reply = DNSMessage(answering: request)
        reply.flags.insert(.authoritative)
        if !settings.recursors.isEmpty {
            reply.flags.insert(.recursionAvailable)
        }
        return reply
    }

    func empty(_ code: DNSResponseCode) -> DNSMessage {
        var reply = baseReply
        reply.code = code
        reply.authorities = [soa]
        Self.addOptions(to: &reply, answering: request, isGlobal: true)
        return reply
    }

    // MARK: Questions about the agent's own zone

    /// Returns the response, or nil if lookups are missing.
    mutating func answerInZone() -> DNSMessage? {
        var reply = baseReply
        var isGlobal = true
        do throws(DNSLookupError) {
            switch question.type {
            case .soa:
                let servers = try nameservers()
                reply.answers = [soa]
                reply.authorities = servers.records
                reply.additionals = servers.glue
            case .ns:
                let servers = try nameservers()
                reply.answers = servers.records
                reply.additionals = servers.glue
            case .axfr:
                reply.code = .notImplemented
            default:
                let query = DNSQuery(
                    question: question,
                    name: name,
                    domain: responseDomain(of: name),
                    hasEDNS: request.options != nil
                )
                try dispatch(query, into: &reply, depth: Self.maxDepth, isGlobal: &isGlobal)
            }
        } catch .pending {
            return nil
        } catch {
            if case .invalidName = error {
                invalidName = trimmed(name.lowercased())
            }

            reply.code = error.code
            if error.code == .noError || error.code == .nameError {
                reply.authorities.append(soa)
            }
        }

        guard missing.isEmpty else { return nil }

        Self.addOptions(to: &reply, answering: request, isGlobal: isGlobal)
        DNSTrimming(
            settings: settings,
            isTCP: isTCP,
            payloadSize: request.payloadSize,
            type: question.type
        ).trim(&reply)

        return reply
    }

    /// Echoes the client's payload size, and sets the client subnet scope for which the response is valid (`setEDNS`).
    static func addOptions(to reply: inout DNSMessage, answering request: DNSMessage, isGlobal: Bool) {
        guard let size = request.options?.recordClass else { return }

        var options: [DNSOption] = []
        if var subnet = request.clientSubnet {
            let isForAll = isGlobal || reply.code != .noError
            subnet.scopeLength = isForAll ? 0 : subnet.sourceLength
            options.append(.subnet(subnet))
        }

        var record = DNSRecord(.root, .opt, ttl: 0, .options(options))
        record.recordClass = size
        reply.additionals.append(record)
    }

    // MARK: The zone itself

    var soa: DNSRecord {
        let isAlternate = name.hasSuffix("." + settings.alternateDomain)
        let domain = isAlternate ? settings.alternateDomain : settings.domain
        let soa = settings.dns.soa
        let zone = DNSAuthority(
            server: DNSName("ns." + domain),
            mailbox: DNSName("hostmaster." + domain),
            serial: UInt32(truncatingIfNeeded: clock),
            refresh: UInt32(clamping: soa.refresh),
            retry: UInt32(clamping: soa.retry),
            expire: UInt32(clamping: soa.expire),
            minTTL: UInt32(clamping: soa.minTTL)
        )

        return DNSRecord(DNSName(domain), .soa, ttl: zone.minTTL, .authority(zone))
    }

    private mutating func nameservers() throws(DNSLookupError) -> (records: [DNSRecord], glue: [DNSRecord]) {
        var found: [InstanceHealth]
        do throws(DNSLookupError) {
            found = try healthy(DNSServiceLookup(service: "consul", datacenter: settings.datacenter))
        } catch .pending {
            throw .pending
        } catch {
            return ([], [])
        }

        random.shuffle(&found)
        let domain = responseDomain(of: name)
        var (records, glue): ([DNSRecord], [DNSRecord]) = ([], [])
        for instance in found where DNSText.isValidHostName(instance.node.value.name) {
            let node = instance.node.value
            let server = "\(node.name).node.\(node.datacenter).\(domain)".lowercased()
            records.append(DNSRecord(DNSName(domain), .ns, ttl: settings.nodeTTL, .name(DNSName(server))))
            glue += self.records(of: node, type: .any, named: server, depth: Self.maxDepth)

            if records.count >= Self.maxNameservers {
                break
            }
        }

        return (records, glue)
    }

    private static let maxNameservers = 3

    /// Returns the zone of a name, keeping the name's letter case. If both of the agent's zones match, the longer one
    /// applies.
    func responseDomain(of name: String) -> String {
        let zones = [settings.domain, settings.alternateDomain]
        return DNSName(name).suffixes.first { zones.contains($0.lowercased()) } ?? settings.domain
    }

    // MARK: Reverse lookups

    enum ReverseAnswer {
        case reply(DNSMessage)
        case pending
        /// The catalog does not have the address, but the recursors may.
        case unknown
    }

    mutating func answerReverse() -> ReverseAnswer {
        var reply = baseReply
        if question.type == .soa {
            reply.authorities = [soa]
        }

        let reverseName = name.lowercased()
        do throws(DNSLookupError) {
            var target: String?
            if case .named(let node, let datacenter)? = try findIgnoringFailure(.nodeAt(reverseName: reverseName)) {
                target = "\(node).node.\(datacenter).\(settings.domain)"
            } else if let address = DNSReverse.address(of: reverseName),
                case .named(let service, let datacenter)? = try findIgnoringFailure(.serviceAt(address: address))
            {
                target = "\(service).service.\(datacenter).\(settings.domain)"
            }

            if let target {
                reply.answers = [DNSRecord(question.name, .ptr, ttl: 0, .name(DNSName(target)))]
            } else if settings.recursors.isEmpty, settings.release.has(.unknownAddresses) {
                reply.code = .nameError
                reply.authorities.append(soa)
            } else {
                return .unknown
            }
        } catch {
            return .pending
        }

        Self.addOptions(to: &reply, answering: request, isGlobal: true)
        return .reply(reply)
    }

    /// Returns the result of a lookup, or nil if it failed. Consul then continues as if nothing was found.
    private mutating func findIgnoringFailure(_ lookup: DNSLookup) throws(DNSLookupError) -> DNSLookupResult? {
        do throws(DNSLookupError) {
            return try find(lookup)
        } catch .pending {
            throw .pending
        } catch {
            return nil
        }
    }

    static func recursionFailure(to request: DNSMessage) -> DNSMessage {
        var reply = DNSMessage(answering: request)
        reply.flags.insert(.recursionAvailable)
        reply.code = .serverFailure
        addOptions(to: &reply, answering: request, isGlobal: true)
        return reply
    }
}

struct DNSQuery {
    let question: DNSQuestion
    let name: String
    let domain: String
    let hasEDNS: Bool

    var type: DNSType { question.type }
}
