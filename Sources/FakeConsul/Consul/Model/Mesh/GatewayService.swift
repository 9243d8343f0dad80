// SPDX-License-Identifier: MIT

/// A service that a gateway makes reachable (`consul agent/structs GatewayService`).
struct GatewayService: BinaryRecord, JSONWritable, Sendable {
    var gateway = ""
    /// The service's name, or `*` in the record of a gateway that serves all services.
    var service = ""
    /// `ingress-gateway` or `terminating-gateway`.
    var gatewayKind = ServiceKind.typical
    /// The port of an ingress gateway for the service; 0 for other gateways.
    var port = 0
    var protocolName = ""
    var hosts: [String] = []
    var caFile = ""
    var certFile = ""
    var keyFile = ""
    var sni = ""
    var isFromWildcard = false
    var serviceKind = GatewayServiceKind.unknown
    var indexes = RaftIndexes()
    /// True if a terminating gateway sends the service's own name as the host.
    var rewritesHost = false

    static let wildcard = "*"

    /// Returns true if the records differ at most in their indexes.
    func isSame(as other: GatewayService) -> Bool {
        gateway.isSameName(as: other.gateway) && service.isSameName(as: other.service)
            && gatewayKind == other.gatewayKind && port == other.port && areSame(hosts, other.hosts)
            && isFromWildcard == other.isFromWildcard && serviceKind == other.serviceKind
            && zip(texts, other.texts).allSatisfy { $0.hasSameBytes(as: $1) }
    }

    private var texts: [String] { [protocolName, caFile, certFile, keyFile, sni] }

    /// Returns the service's addresses at the gateway: those of its own hosts or, if it has none, of the default hosts.
    func addresses(defaultHosts: [String]) -> [String] {
        guard port != 0 else { return [] }
        return (hosts.isEmpty ? defaultHosts : hosts).map { host in
            let dots = host.utf8.reversed().prefix { $0 == UInt8(ascii: ".") }.count
            return String(decoding: host.utf8.dropLast(dots), as: UTF8.self) + ":\(port)"
        }
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.object("Gateway") { $0.member("Name", gateway) }
            json.object("Service") { $0.member("Name", service) }
            json.member("GatewayKind", gatewayKind.name)
            json.member("Port", unlessZero: port)
            json.member("Protocol", unlessEmpty: protocolName)
            json.member("Hosts", unlessEmpty: hosts)
            json.member("CAFile", unlessEmpty: caFile)
            json.member("CertFile", unlessEmpty: certFile)
            json.member("KeyFile", unlessEmpty: keyFile)
            json.member("SNI", unlessEmpty: sni)
            json.member("FromWildcard", ifTrue: isFromWildcard)
            json.member("ServiceKind", unlessEmpty: serviceKind.rawValue)
            json.indexes(indexes)

            if json.has(.hostRewrite) {
                json.member("AutoHostRewrite", ifTrue: rewritesHost)
            }
        }
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&gateway, &service, &gatewayKind)
        io(&protocolName, &caFile, &certFile)
        io(&keyFile, &sni, &port)
        io(&hosts, &isFromWildcard)
        io(&serviceKind, &indexes, &rewritesHost)
    }
}

enum GatewayServiceKind: String, BinaryCodable, Sendable {
    case unknown = ""
    /// A service with instances.
    case service
    /// A destination outside the mesh, as described in `service-defaults`.
    case destination
}
