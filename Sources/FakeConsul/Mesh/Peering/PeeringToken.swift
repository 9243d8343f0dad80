// SPDX-License-Identifier: MIT

/// A token that lets another cluster dial this one (`structs.PeeringToken`).
struct PeeringToken: Sendable {
    var caPems: [String]?
    var manualServerAddresses: [String]?
    var serverAddresses: [String]?
    var serverName = ""
    var peerID = ""
    var establishmentSecret = ""
    var datacenter = ""
    var partition = "default"

    /// The token's string form: base64-encoded JSON.
    var encoded: String {
        var json = JSONWriter()
        json.object { json in
            json.member("CA", caPems)
            json.member("ManualServerAddresses", manualServerAddresses)
            json.member("ServerAddresses", serverAddresses)
            json.member("ServerName", serverName)
            json.member("PeerID", peerID)
            json.member("EstablishmentSecret", establishmentSecret)
            json.object("Remote") { json in
                json.member("Partition", partition)
                json.member("Datacenter", datacenter)
                json.key("Locality")
                json.null()
            }
        }

        return Base64.standard.encode(json.bytes)
    }
}

extension PeeringToken {
    /// Parses a token. Throws Consul's error if it is invalid.
    init(encoded: String) throws(ConsulError) {
        self.init()
        let bytes: [UInt8]
        do throws(FormatError) {
            bytes = try Base64.standard.decode(encoded)
        } catch {
            throw ConsulError.internal("failed to decode token: \(error.message)")
        }

        do throws(JSONError) {
            let shape = JSONStruct.plain("structs.PeeringToken", unknownFields: .ignored)
            try JSONObjectReader.read(JSONParser.parse(bytes, .whole), shape, rejectsUnknown: false) { read(&$0) }
        } catch {
            throw ConsulError.internal(error.message)
        }

        try validate()
    }

    private mutating func read(_ object: inout JSONObjectReader) {
        caPems = object.strings("CA")
        manualServerAddresses = object.strings("ManualServerAddresses")
        serverAddresses = object.strings("ServerAddresses")
        serverName = object.string("ServerName")
        peerID = object.string("PeerID")
        establishmentSecret = object.string("EstablishmentSecret")
        let remote = JSONStruct.plain("structs.PeeringTokenRemote", unknownFields: .ignored)
        let named = object.struct("Remote", remote) { object in
            (partition: object.string("Partition"), datacenter: object.string("Datacenter"))
        }
        partition = named?.partition ?? ""
        datacenter = named?.datacenter ?? ""
    }

    /// Validates the token as Consul does (`consul agent/rpc/peering/validate.go`).
    private func validate() throws(ConsulError) {
        for pem in caPems ?? [] {
            do throws(CryptoError) {
                _ = try Certificate(pem: pem)
            } catch {
                throw ConsulError.internal("peering token invalid CA: \(error.message)")
            }
        }

        let addresses = (manualServerAddresses ?? []) + (serverAddresses ?? [])
        if addresses.isEmpty {
            throw ConsulError.internal("peering token server addresses value is empty")
        }

        for address in addresses where !Self.isAddress(address) {
            throw ConsulError.internal("\(address) is not a valid peering server address")
        }

        if caPems?.isEmpty == false && serverName.isEmpty {
            throw ConsulError.internal("peering token server name value is empty")
        }
        if peerID.isEmpty {
            throw ConsulError.internal("peering token peer ID value is empty")
        }
    }

    /// Returns true for a host with a port from 1 to 65535.
    private static func isAddress(_ text: String) -> Bool {
        guard let parts = try? HostPort.split(text), let port = Int(parts.port) else { return false }
        return (1...65535).contains(port)
    }
}

extension LeaderView {
    /// Generates the token that another cluster needs to establish a peering (`consul agent/rpc/peering/service.go
    /// GenerateToken`).
    mutating func generatePeeringToken(
        for name: String,
        meta: StringMap?,
        addresses: [String]?
    ) throws(ConsulError) -> Prepared {
        try authorizer().require(.write, .peering)
        guard agent.configuration.connect.isEnabled else {
            throw .internal(
                "connect.enabled must be set to true in the server's configuration when generating peering tokens"
            )
        }
        guard agent.identity.grpcTLSPort != nil else {
            throw .internal("TLS for gRPC must be enabled when generating peering tokens")
        }

        let serverName = try peeringServerName()
        let roots = store.connect.roots.map(\.rootCert)
        let existing = store.peerings[name]
        if let existing, existing.dials {
            throw .internal(
                "cannot create peering with name: \(GoQuote.quote(existing.name)); there is already an "
                    + "established peering"
            )
        }

        var peering = existing ?? Peering(id: newPeeringID(), name: name)
        if existing == nil {
            peering.meta = meta
        }

        let secret = newPeeringSecret()
        let change = PeeringSecretsChange(
            kind: .generateToken,
            secrets: PeeringSecrets(peerID: peering.id, establishment: secret)
        )

        let store = store
        let datacenter = agent.identity.datacenter
        let id = peering.id
        return .propose(.peering(.write(peering, change))) { (result) throws(ConsulError) in
            try result.throwIfRejected("failed to write peering: ")
            let token = PeeringToken(
                caPems: roots,
                manualServerAddresses: addresses.flatMap { $0.isEmpty ? nil : $0 },
                serverAddresses: try Self.serverAddresses(store),
                serverName: serverName,
                peerID: id,
                establishmentSecret: secret,
                datacenter: datacenter
            )

            return .json(["PeeringToken": token.encoded])
        }
    }

    /// Returns the TLS server name for peering: `server.dc1.peering.<trust domain>`.
    func peeringServerName() throws(ConsulError) -> String {
        guard let domain = store.connect.trustDomain else {
            throw .internal("failed to fetch roots: CA has not finished initializing")
        }
        guard !store.connect.roots.isEmpty else { throw .authorityNotInitialized }
        return "server.\(agent.identity.datacenter).peering.\(domain)"
    }

    mutating func newPeeringID() -> String {
        newID { $0.peerings[id: $1] != nil }
    }

    mutating func newPeeringSecret() -> String {
        let salt: SecretSalt = cluster.random.salt
        return salt.salted(uuid: newID { $0.peerings.isTaken(salt.salted(uuid: $1)) })
    }

    /// Returns the gRPC addresses at which peers reach the servers. WAN addresses and TLS ports are preferred.
    static func serverAddresses(_ store: StateStore) throws(ConsulError) -> [String] {
        var watch = WatchSet(isRecording: false)
        let nodes = store.catalog.serviceNodes("consul", watch: &watch).value.compactMap {
            store.catalog.serviceNode($0)
        }
        let addresses = nodes.compactMap { instance -> String? in
            let address = instance.node.taggedAddresses?["wan"] ?? instance.node.address
            for name in ["grpc_tls_port", "grpc_port"] {
                guard let port = instance.service.meta?[name].flatMap({ Int($0) }),
                    port > 0
                else {
                    continue
                }
                return "\(address):\(port)"
            }

            return nil
        }

        guard !addresses.isEmpty else {
            throw .internal("a grpc bind port must be specified in the configuration for all servers")
        }

        return addresses
    }
}
