// SPDX-License-Identifier: MIT

struct ConfigEntry: JSONWritable, Sendable {
    let kind: ConfigKind
    /// The fields of the kind's Go struct, without `Hash` and the indexes.
    var body: ConfigRecord
    /// The hash of the body, which is set when the entry is written.
    var hash: UInt64 = 0
    var indexes = RaftIndexes(create: 0, modify: 0)

    init(_ kind: ConfigKind, name: String) {
        self.kind = kind
        body = kind.schema.zero
        if kind.schema.position(of: "Name") != nil {
            body.set("Name", name)
        }
    }

    init(_ kind: ConfigKind, body: ConfigRecord) {
        self.kind = kind
        self.body = body
    }

    /// There is only one entry of kind `mesh`.
    var name: String { kind == .mesh ? "mesh" : body.text("Name") }

    var meta: StringMap? { body.stringMap("Meta") }

    /// The protocol of `service-defaults` or `proxy-defaults`.
    var protocolName: String {
        let named = body.text("Protocol")
        return named.isEmpty ? "tcp" : named.lowercased()
    }

    func equalsIgnoringIndexes(as other: ConfigEntry) -> Bool {
        kind == other.kind && hash == other.hash && body == other.body
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            // The structs of some kinds have no `Kind` field.
            if body.schema.position(of: "Kind") == nil {
                json.member("Kind", kind.rawValue)
            }

            body.writeMembers(to: &json)
            json.member("Hash", unlessZero: hash)
            json.member("CreateIndex", indexes.create)
            json.member("ModifyIndex", indexes.modify)
        }
    }

    /// Decodes an entry from the API or a configuration file, as Consul does (`DecodeConfigEntry`). Names may have any
    /// case or be in snake case, and values are converted if possible. Unknown names are errors.
    static func decode(
        _ document: JSONValue,
        _ release: ConsulRelease = .defaultRelease,
        readsIntegers: Bool = false
    ) throws(FormatError) -> ConfigEntry {
        let options = LooseObjectReader.Options(readsIntegers: readsIntegers, release: release)
        let kind = try ConfigKind.named(try kindName(of: document, options), release)
        let read = try LooseObjectReader.read(document, options: options) { reader in
            // Consul decodes these fields, but then sets them itself.
            _ = reader.uint64("Hash")
            reader.ignore("RaftIndex")
            return LooseObjectReader.fields(of: kind.schema)(&reader)
        }

        try reject(unused: read.unused, release)
        return ConfigEntry(kind, body: read.value)
    }

    /// Decodes, normalizes and validates an entry of `config_entries.bootstrap` in a configuration file.
    static func bootstrap(
        _ document: JSONValue,
        _ release: ConsulRelease
    ) throws(FormatError) -> ConfigEntry {
        var entry = try decode(document, release, readsIntegers: true)
        try entry.normalize(release)
        try entry.validate(release)
        return entry
    }

    static func kindName(
        of document: JSONValue,
        _ options: LooseObjectReader.Options
    ) throws(FormatError) -> String {
        switch document {
        case .object, .null:
            break
        default:
            let kind = GoValueFormatter(readsIntegers: options.readsIntegers).kind(document)
            throw FormatError("'' expected a map, got '\(kind)'")
        }

        let named = document.members.last { $0.name == "Kind" } ?? document.members.last { $0.name == "kind" }
        guard let named else {
            throw FormatError("Payload does not contain a kind/Kind key at the top level")
        }
        guard case .string(let name) = named.value else {
            throw FormatError("Kind value in payload is not a string")
        }

        return name
    }

    /// Rejects unknown keys (`validateUnusedKeys`).
    private static func reject(unused keys: [String], _ release: ConsulRelease) throws(FormatError) {
        let invalid = keys.filter { !["CreateIndex", "ModifyIndex", "kind", "Kind"].contains($0) }
        try ConfigRule.reject(
            invalid.map { key in
                let isNamespace = key.lowercased().hasSuffix("namespace")
                let isJWT = release.has(.routeFilters) && key.lowercased().contains("jwt")
                let message = "invalid config key \(GoQuote.quote(key))"
                guard isNamespace || isJWT else { return message }

                let feature = isNamespace ? "namespaces are" : "api-gateway jwt validation is"
                return "\(message), \(feature) a consul enterprise feature"
            }
        )
    }

    /// The names of all services that the entry refers to, sorted and without duplicates (`ListRelatedServices`). Empty
    /// for kinds that Consul does not check.
    var linkedServices: [String] {
        switch kind {
        case .serviceRouter:
            ([name] + body.records("Routes").compactMap { $0.record("Destination").map(target) })
                .sortedWithoutDuplicates
        case .serviceSplitter:
            body.records("Splits").map(target).filter { !isOwn($0) }.sortedWithoutDuplicates
        case .serviceResolver:
            resolverTargets.filter { !isOwn($0) }.sortedWithoutDuplicates
        case .ingressGateway:
            body.records("Listeners")
                .flatMap { $0.records("Services") }
                .map { $0.text("Name") }
                .filter { $0 != "*" }.sortedWithoutDuplicates
        case .boundAPIGateway:
            if case .map(let services) = body["Services"] {
                services.keys
            } else {
                []
            }
        default:
            []
        }
    }

    private func isOwn(_ service: String) -> Bool {
        service.utf8.elementsEqual(name.utf8)
    }

    /// Returns the service that a part of the entry names, or else the entry's own.
    private func target(_ record: ConfigRecord) -> String {
        record.has("Service") ? record.text("Service") : name
    }

    private var resolverTargets: [String] {
        let redirects = [body.record("Redirect")].compactMap { $0 }.map(target)
        return redirects
            + body.recordMap("Failover").flatMap { pair -> [String] in
                let targets = pair.value.records("Targets")
                // Services of peers are not known here.
                return targets.isEmpty ? [target(pair.value)] : targets.filter { !$0.has("Peer") }.map(target)
            }
    }
}

enum ConfigKind: String, BinaryCodable, CaseIterable, Sendable {
    case serviceDefaults = "service-defaults"
    case proxyDefaults = "proxy-defaults"
    case serviceRouter = "service-router"
    case serviceSplitter = "service-splitter"
    case serviceResolver = "service-resolver"
    case ingressGateway = "ingress-gateway"
    case terminatingGateway = "terminating-gateway"
    case serviceIntentions = "service-intentions"
    case mesh
    case exportedServices = "exported-services"
    case samenessGroup = "sameness-group"
    case apiGateway = "api-gateway"
    case boundAPIGateway = "bound-api-gateway"
    case httpRoute = "http-route"
    case tcpRoute = "tcp-route"
    case fileSystemCertificate = "file-system-certificate"
    case inlineCertificate = "inline-certificate"
    case jwtProvider = "jwt-provider"

    var schema: ConfigSchema { ConfigSchema[rawValue] }

    static func all(_ release: ConsulRelease) -> [ConfigKind] {
        allCases.filter { $0 != .fileSystemCertificate || release.has(.fileCertificates) }
    }

    /// Returns the kinds that appear in the client and in metrics, but that only Consul Enterprise servers accept.
    static func enterpriseKinds(_ release: ConsulRelease) -> [String] {
        ["control-plane-request-limit"] + (release.has(.rateLimitKind) ? ["rate-limit"] : [])
    }

    /// Returns the kind with this name. Throws Consul's error if the release has none.
    static func named(_ name: String, _ release: ConsulRelease) throws(FormatError) -> ConfigKind {
        guard let kind = all(release).first(where: { $0.rawValue == name }) else {
            throw FormatError("invalid config entry kind: \(name)")
        }
        return kind
    }

    /// True for kinds that are part of discovery chains. Their services can have virtual IPs.
    var isPartOfDiscoveryChain: Bool { Self.discoveryChainKinds.contains(self) }

    static let discoveryChainKinds: [ConfigKind] = [.serviceRouter, .serviceSplitter, .serviceResolver]

    var isCertificate: Bool { self == .inlineCertificate || self == .fileSystemCertificate }

    /// True for kinds that have a `Status`, which a controller updates.
    var hasStatusController: Bool { [.apiGateway, .httpRoute, .tcpRoute].contains(self) }
}
