// SPDX-License-Identifier: MIT

/// Replaces tokens and gossip keys in a recording or a journal. Each secret always gets the same placeholder.
///
/// Secrets that the simulation generated from its seed are kept, because a replay generates them again and requests use
/// them.
struct TokenMask {
    private var placeholders: [String: String] = [:]
    var isGenerated: (String) -> Bool = { _ in false }

    /// False if people read the placeholders, and must not take them for what the client has sent.
    private var isForReplay = true
    /// The further fields to hide, in lowercase and without separators. A replay would need them.
    private var otherSecrets: Set<String> = []

    private static let credentials: Set = [
        "authorization", "proxyauthorization", "cookie", "bearertoken", "privatekey", "password", "serviceaccountjwt",
        "oidcclientsecret",
    ]

    /// Returns the headers and the body of a request, without Consul's secrets. The values of keys stay.
    mutating func contents(of request: Request) -> (headers: [String: String], body: [UInt8]?) {
        isForReplay = false
        otherSecrets = Self.credentials.union(request.rawPath == "/v1/operator/keyring" ? ["key"] : [])
        let headers = request.headers.fields.map { field in
            let scheme = ["Bearer ", "Basic "].first(where: field.value.hasPrefix) ?? ""
            let secret = namesSecret(field.name.name) ? String(field.value.dropFirst(scheme.count)) : nil
            return (field.name.name.lowercased(), secret.map { scheme + placeholder(for: $0) } ?? field.value)
        }

        return (Dictionary(headers) { $0 + ", " + $1 }, safeBody(of: request))
    }

    /// Returns nil if the body may have secrets that can't be replaced.
    private mutating func safeBody(of request: Request) -> [UInt8]? {
        guard request.rawPath != "/v1/snapshot" else { return nil }
        guard !request.body.isEmpty, !Self.hasClientData(request) else { return request.body }
        return request.rawPath.hasPrefix("/v1/") ? maskedJSON(request.body) : masked(request.body)
    }

    private static func hasClientData(_ request: Request) -> Bool {
        ["/v1/kv/", "/v1/snapshot", "/v1/event/"].contains { request.path.starts(with: $0.utf8) }
    }

    /// Returns the secrets in a document, such as a configuration or a fault.
    static func secrets(in document: JSONValue) -> [String] {
        var mask = TokenMask()
        _ = mask.masked(document)
        return mask.placeholders.keys.sorted()
    }

    private mutating func placeholder(for secret: String) -> String {
        if let known = placeholders[secret] {
            return known
        }

        var placeholder = secret
        let isPublic = secret.isEmpty || secret == ACLToken.anonymousSecret || ACLUUID.isReserved(secret)
        if !isPublic, !isForReplay {
            placeholder = "(hidden \(placeholders.count + 1))"
        } else if !isPublic, !isGenerated(secret) {
            // Some requests accept only UUIDs.
            let number = hexadecimal(UInt64(placeholders.count + 1)).suffix(12)
            placeholder = UUIDText.isValid(secret) ? "746f6b65-6e00-4000-8000-\(number)" : "token-\(number)"
        }

        placeholders[secret] = placeholder
        return placeholder
    }

    /// A text that is no valid key stays, so that a replay rejects it too.
    private mutating func placeholder(forKey key: String) -> String {
        guard let size = (try? Base64.standard.decode(key))?.count, [16, 24, 32].contains(size) else { return key }

        let number: [UInt8] = Array(hexadecimal(UInt64(placeholders.count + 1), digits: size).utf8)
        let placeholder: String = placeholders[key] ?? Base64.standard.encode(number)
        placeholders[key] = placeholder
        return placeholder
    }

    /// Replaces the keys in a keyring's file, or in a request to change the keyring.
    private mutating func masked(keyring bytes: [UInt8]) -> [UInt8] {
        guard let document = JSONValue.reading(bytes) else { return bytes }
        return Array(document.mappingTexts { placeholder(forKey: $1) }.orderedJSON.utf8)
    }

    mutating func masked(_ input: Input) -> Input {
        switch input {
        case .request(let request, let id, let agent):
            .request(masked(request), id, agent: agent)
        case .reload(let agent, let record, let files):
            .reload(agent: agent, record.map { masked($0) }, files.map { masked($0) })
        case .processJoined(let process, let agents):
            .processJoined(process: process, agents.map { masked($0) })
        case .checkpoint(let saved):
            .checkpoint(saved.map { masked($0) })
        case .control(.inject(let injection), let id):
            .control(.inject(masked(injection)), id)
        case .control, .driverRequest, .fetched, .handlerEnded:
            input
        case .dns, .resolverAnswer, .probe, .command, .relay, .hangUp, .effectCompleted, .heartbeats, .file,
            .processExited, .processHung,
            .processLeaving, .processTerminating, .missedCall, .listenFailed, .effectsTaken, .end:
            input
        }
    }

    mutating func masked(_ origin: WorldOrigin) -> WorldOrigin {
        var origin = origin
        origin.configuration = masked(origin.configuration)
        origin.data = origin.data.map { masked($0) }
        return origin
    }

    /// A wire rule can match a token, or set one in a header.
    private mutating func masked(_ injection: Injection) -> Injection {
        (try? Injection(body: masked(injection.body))) ?? injection
    }

    private mutating func masked(_ saved: Checkpoint) -> Checkpoint {
        var saved = saved
        for (index, agent) in saved.agents.enumerated() {
            saved.agents[index].record = masked(agent.record)
            for file in [KeyringFile.lan, .wan] {
                saved.agents[index].keyrings[file] = agent.keyrings[file].map { masked(keyring: $0) }
            }
        }

        for (index, query) in saved.queries.enumerated() {
            saved.queries[index].request = query.request.map { masked($0) }
        }

        return saved
    }

    private mutating func masked(_ agent: AgentRecord) -> AgentRecord {
        var agent = agent
        agent.configuration = masked(agent.configuration)
        agent.data = masked(agent.data)
        let tokens = JSONValue.reading(agent.tokens).map { masked($0, isSecret: true).orderedJSON }
        agent.tokens = Array((tokens ?? "").utf8)
        return agent
    }

    private mutating func masked(_ data: AgentData) -> AgentData {
        var data = data
        data.files = masked(data.files)

        // Another process may have sent data that cannot be decoded.
        do throws(FormatError) {
            try data.replaceSecrets { placeholder(for: $0) }
        } catch {
            return AgentData()
        }

        return data
    }

    private mutating func masked(_ files: LocalFiles) -> LocalFiles {
        var files = files
        for name in [KeyringFile.lan, .wan].map(\.rawValue) {
            files[.serf][name] = files[.serf][name].map { masked(keyring: $0) }
        }

        for folder in LocalFile.Folder.allCases where folder != .serf {
            for (name, content) in files[folder].pairs {
                // The fields of this file are named after the kinds of tokens.
                let tokens = folder == .data && name == AgentTokens.fileName ? JSONValue.reading(content) : nil
                files[folder][name] =
                    tokens.map { Array(masked($0, isSecret: true).orderedJSON.utf8) } ?? masked(content)
            }
        }

        return files
    }

    private mutating func masked(_ record: ConfigurationRecord) -> ConfigurationRecord {
        var record = record
        record.settings = masked(record.settings)
        do throws(FormatError) {
            try record.copy?.replaceSecrets { placeholder(for: $0) }
        } catch {
            // A recording that can't be replayed is better than one with secrets.
            record.copy = nil
        }

        return record
    }

    private mutating func masked(_ request: Request) -> Request {
        var request = request
        if let token = request.headers[.consulToken] {
            request.headers[.consulToken] = placeholder(for: token)
        }
        if request.headers[.authorization] != nil {
            request.headers[.authorization] = request.bearerToken.map { "Bearer " + placeholder(for: $0) }
        }

        if request.query.isMalformed {
            // The broken escape keeps the query malformed.
            request.rawQuery = Redaction.query(request.rawQuery) + "&%"
        } else if request.query.has("token") {
            let pairs = request.query.pairs.map {
                ($0.name, $0.name == "token" ? placeholder(for: $0.value) : $0.value)
            }
            request.rawQuery = QueryParameters(pairs: pairs).encoded
        }

        let path = Redaction.path(request.rawPath)
        if path != request.rawPath {
            request.rawPath = path
            request.path = Array(path.utf8)
        }

        if !Self.hasClientData(request) {
            if request.declaredLength == request.body.count {
                request.declaredLength = nil
            }
            let isOfKeyring: Bool = request.rawPath == "/v1/operator/keyring"
            request.body = isOfKeyring ? masked(keyring: request.body) : masked(request.body)
        }

        return request
    }

    /// Replaces secrets in a JSON document. A body without secrets is returned unchanged. Otherwise all members are
    /// preserved, including duplicates.
    private mutating func masked(_ body: [UInt8]) -> [UInt8] {
        maskedJSON(body) ?? body
    }

    /// Returns nil if the body is not JSON.
    private mutating func maskedJSON(_ body: [UInt8]) -> [UInt8]? {
        guard let document = JSONValue.reading(body) else { return nil }
        let masked = masked(document)
        return masked == document ? body : Array(masked.orderedJSON.utf8)
    }

    /// - Parameter isHeader: true for the HTTP headers of a health check or of a watch's handler.
    private mutating func masked(_ value: JSONValue, isSecret: Bool = false, isHeader: Bool = false) -> JSONValue {
        switch value {
        case .string(let text) where isSecret:
            .string(placeholder(for: text))
        case .array(let elements):
            .array(elements.map { masked($0, isSecret: isSecret, isHeader: isHeader) })
        case .object(let members):
            .object(
                members.map { member in
                    if member.name == "encrypt", case .string(let key) = member.value {
                        return (member.name, .string(placeholder(forKey: key)))
                    }
                    if member.name == "path", case .string(let url) = member.value, url.contains("://") {
                        return (member.name, .string(SecretFilter().withStandIns([url]).joined()))
                    }

                    let isSecret = isSecret || namesSecret(member.name, isHeader: isHeader)
                    let holdsHeaders = member.name == "header" || member.name == "Header"
                    return (member.name, masked(member.value, isSecret: isSecret, isHeader: holdsHeaders))
                }
            )
        default:
            value
        }
    }

    /// Returns true if a field holds tokens: `Token`, `SecretID`, `X-Consul-Token`, `acl.tokens`, `acl_master_token`. A
    /// login's bearer token is signed, so a placeholder would be rejected.
    private func namesSecret(_ name: String, isHeader: Bool = false) -> Bool {
        let plain = String(
            decoding: name.utf8.filter { !"_-".utf8.contains($0) }.map(\.lowercasedASCII),
            as: UTF8.self
        )
        if isHeader, Self.credentials.contains(plain) || plain.hasSuffix("key") || plain.hasSuffix("secret") {
            return true
        }
        return ["tokens", "secretid", "bootstrapsecret"].contains(plain) || otherSecrets.contains(plain)
            || plain.hasSuffix("token") && plain != "bearertoken"
    }
}
