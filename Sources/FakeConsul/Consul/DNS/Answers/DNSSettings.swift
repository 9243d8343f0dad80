// SPDX-License-Identifier: MIT

/// An agent's DNS settings, computed once for all questions (`consul agent/dns.go GetDNSConfig`).
struct DNSSettings: Sendable {
    let nodeName: String
    let datacenter: String
    /// Both domains are in lower case and end with a dot. The alternate one is `.` if there is none.
    let domain: String
    let alternateDomain: String
    /// In seconds.
    let nodeTTL: UInt32
    /// The addresses of the recursors, as `host:port`.
    let recursors: [String]
    let translatesWANAddresses: Bool
    let dns: AgentConfiguration.DNS
    let release: ConsulRelease
    /// Two regressions of the DNS server that Consul 1.19.0 uses unless `experiments` contains `v1dns`.
    let ignoresTags, sharesSRVTargets: Bool
    let domainQueryMetric: MetricsKey
    let reverseQueryMetric: MetricsKey
    private let strictTTLs: [String: UInt32]
    /// Sorted by length, the longest prefix first.
    private let prefixTTLs: [(prefix: String, ttl: UInt32)]

    init(_ configuration: AgentConfiguration, nodeName: String, datacenter: String) {
        dns = configuration.dns
        release = configuration.simulation.release
        let usesOldServer = configuration.identity.experiments.contains("v1dns")
        ignoresTags = release.has(.dnsIgnoresTags) && !usesOldServer
        sharesSRVTargets = release.has(.sharedSRVTargets) && !usesOldServer
        self.nodeName = nodeName
        self.datacenter = datacenter
        domain = Self.domain(dns.domain)
        alternateDomain = Self.domain(dns.alternateDomain)
        nodeTTL = Self.ttl(dns.nodeTTL)
        recursors = dns.recursors.map(Self.recursor)
        translatesWANAddresses = configuration.addresses.translateWAN
        domainQueryMetric = MetricsKey(.dnsDomainQuery, [nodeName])
        reverseQueryMetric = MetricsKey(.dnsPTRQuery, [nodeName])
        let ttls = dns.serviceTTL.sorted { $0.key.utf8.count > $1.key.utf8.count }
        strictTTLs = Dictionary(uniqueKeysWithValues: ttls.map { ($0.key, Self.ttl($0.value)) })
        prefixTTLs = ttls.filter { $0.key.hasSuffix("*") }.map {
            (prefix: String($0.key.dropLast()), ttl: Self.ttl($0.value))
        }
    }

    var compresses: Bool { !dns.disableCompression }

    /// Returns the TTL for a service: by its exact name, else by the longest matching prefix (`service_ttl`).
    func ttl(ofService service: String) -> UInt32 {
        if let ttl = strictTTLs[service] {
            return ttl
        }
        return prefixTTLs.first { service.hasPrefix($0.prefix) }?.ttl ?? 0
    }

    func isInZone(_ name: String) -> Bool {
        name.hasSuffix("." + domain) || name.hasSuffix("." + alternateDomain)
    }

    static func ttl(_ duration: Duration) -> UInt32 {
        UInt32(truncatingIfNeeded: duration.nanoseconds / 1_000_000_000)
    }

    private static func domain(_ text: String) -> String {
        DNSText.fullyQualified(text.lowercased())
    }

    private static func recursor(_ text: String) -> String {
        if let address = IPAddress(text) {
            return address.description(port: 53)
        }
        if text.hasPrefix("[") {
            return text.contains("]:") ? text : text + ":53"
        }

        return text.contains(":") ? text : text + ":53"
    }
}

/// Chooses between the addresses of a node or a service (`consul agent/translate_addr.go`).
struct DNSTranslation {
    /// True to prefer WAN addresses (`translate_wan_addrs`). This only applies to other datacenters.
    let usesWAN: Bool
    let type: DNSType
    private let release: ConsulRelease

    init(_ settings: DNSSettings, datacenter: String, type: DNSType) {
        release = settings.release
        usesWAN = settings.translatesWANAddresses && !settings.datacenter.hasSameBytes(as: datacenter)
        self.type = type
    }

    func address(of node: Node) -> String {
        let tagged = node.taggedAddresses
        return choose(node.address) { tagged?[$0] }
    }

    func address(of service: NodeService) -> String {
        let tagged = service.taggedAddresses
        return choose(service.address) { tagged?[$0]?.address }
    }

    /// Returns nil if the service has no port of that name. Without a name, returns the default port.
    func port(of service: NodeService, named name: String = "") -> Int? {
        let standard = release.has(.namedPorts) ? service.defaultPort : service.port
        let port = name.isEmpty ? standard : service.ports?.first { $0.name.hasSameBytes(as: name) }?.port
        guard usesWAN,
            port != nil,
            let tagged = service.taggedAddresses?["wan"]?.port,
            tagged != 0
        else {
            return port
        }

        return tagged
    }

    private func choose(_ plain: String, _ tagged: (String) -> String?) -> String {
        var plain = plain
        var v4 = tagged("lan_ipv4") ?? ""
        var v6 = tagged("lan_ipv6") ?? ""
        if usesWAN {
            plain = tagged("wan") ?? plain
            v4 = tagged("wan_ipv4") ?? v4
            v6 = tagged("wan_ipv6") ?? v6
        }

        if type != .a, !v6.isEmpty {
            return v6
        }
        if type != .aaaa, !v4.isEmpty {
            return v4
        }

        // Consul returns this address regardless of its family. If the family does not match the question, no record is
        // created.
        return plain
    }
}
