// SPDX-License-Identifier: MIT

/// The identity in a certificate of the mesh (`consul agent/connect/uri*.go`).
package enum SpiffeID: Equatable, Sendable {
    case service(host: String, partition: String, namespace: String, datacenter: String, service: String)
    case agent(host: String, partition: String, datacenter: String, agent: String)
    case meshGateway(host: String, partition: String, datacenter: String)
    case server(host: String, datacenter: String)
    /// A certificate authority. The cluster's ID and the domain form its trust domain.
    case signing(clusterID: String, domain: String)

    static func signing(for clusterID: String) -> SpiffeID {
        .signing(clusterID: clusterID, domain: "consul")
    }

    /// Returns the ID of a service in this cluster, with the Community Edition's only partition and namespace.
    package static func service(_ name: String, datacenter: String, host: String) -> SpiffeID {
        .service(
            host: host,
            partition: "default",
            namespace: "default",
            datacenter: datacenter,
            service: name
        )
    }

    package var host: String {
        switch self {
        case .service(let host, _, _, _, _), .agent(let host, _, _, _), .meshGateway(let host, _, _),
            .server(let host, _):
            host
        case .signing(let clusterID, let domain):
            "\(clusterID).\(domain)".lowercased()
        }
    }

    package var uri: String {
        switch self {
        case .service(let host, let partition, let namespace, let datacenter, let service):
            "spiffe://\(host)\(Self.path(partition))/ns/\(namespace)/dc/\(datacenter)/svc/\(service)".escapedAsURI
        case .agent(let host, let partition, let datacenter, let agent):
            "spiffe://\(host)\(Self.path(partition))/agent/client/dc/\(datacenter)/id/\(agent)".escapedAsURI
        case .meshGateway(let host, let partition, let datacenter):
            "spiffe://\(host)\(Self.path(partition))/gateway/mesh/dc/\(datacenter)".escapedAsURI
        case .server(let host, let datacenter):
            "spiffe://\(host)/agent/server/dc/\(datacenter)".escapedAsURI
        case .signing:
            "spiffe://\(host)"
        }
    }

    private static func path(_ partition: String) -> String {
        partition == "default" ? "" : "/ap/\(partition)"
    }

    /// Returns true if an authority with this ID may sign certificates for the other ID.
    func canSign(_ other: SpiffeID) -> Bool {
        switch other {
        case .signing: uri == other.uri
        case .service, .meshGateway, .server: other.host.lowercased() == host
        case .agent: false
        }
    }

    /// Parses the URI in a certificate. Throws Consul's error if it is invalid (`ParseCertURI`).
    package init(uri: String) throws(CryptoError) {
        guard let separator = uri.utf8.firstIndex(of: UInt8(ascii: ":")),
            uri[..<separator].lowercased() == "spiffe"
        else {
            throw CryptoError("SPIFFE ID must have 'spiffe' scheme")
        }

        let rest = uri[uri.utf8.index(after: separator)...]
        guard rest.hasPrefix("//") else { throw Self.malformed(uri) }

        let parts = rest.utf8.dropFirst(2)
            .split(
                separator: UInt8(ascii: "/"),
                omittingEmptySubsequences: false
            )
            .map { String(decoding: $0, as: UTF8.self) }

        let host = parts.first ?? ""
        let path = parts.dropFirst().map { PercentEncoding.decodePath($0.utf8).map(GoText.string) }
        if path.isEmpty {
            guard let dot = host.utf8.firstIndex(of: UInt8(ascii: ".")), dot > host.startIndex else {
                throw Self.malformed(uri)
            }

            self = .signing(
                clusterID: String(host[..<dot]),
                domain: String(host[host.utf8.index(after: dot)...])
            )

            return
        }

        guard !path.contains(where: { $0?.isEmpty ?? true }),
            let id = Self.matching(path.compactMap { $0 }, host: host)
        else {
            throw Self.malformed(uri)
        }

        self = id
    }

    private static func malformed(_ uri: String) -> CryptoError {
        CryptoError("SPIFFE ID is not in the expected format: \(uri)")
    }

    private static func matching(_ path: [String], host: String) -> SpiffeID? {
        if path.count == 4, path[0] == "agent", path[1] == "server", path[2] == "dc" {
            return .server(host: host, datacenter: path[3])
        }

        var path = path
        var partition = "default"
        if path.count > 2, path[0] == "ap" {
            partition = path[1]
            path.removeFirst(2)
        }

        switch path.count {
        case 6 where path[0] == "ns" && path[2] == "dc" && path[4] == "svc":
            return .service(
                host: host,
                partition: partition,
                namespace: path[1],
                datacenter: path[3],
                service: path[5]
            )
        case 6 where path[0] == "agent" && path[1] == "client" && path[2] == "dc" && path[4] == "id":
            return .agent(host: host, partition: partition, datacenter: path[3], agent: path[5])
        case 4 where path[0] == "gateway" && path[1] == "mesh" && path[2] == "dc":
            return .meshGateway(host: host, partition: partition, datacenter: path[3])
        default:
            return nil
        }
    }
}

extension String {
    /// The percent-encoded string, as Go's `url.URL.String` writes the path of a URI.
    fileprivate var escapedAsURI: String {
        utf8
            .map { byte in
                byte.isASCIILetter || byte.isASCIIDigit || "-_.~$&+,/:;=@!'()*".utf8.contains(byte)
                    ? String(UnicodeScalar(byte))
                    : "%" + Hex.encode([byte]).uppercased()
            }
            .joined()
    }
}
