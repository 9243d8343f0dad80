// SPDX-License-Identifier: MIT

/// The settings that TLS connections of one kind share: certificates, trusted authorities and versions (OpenSSL's
/// `SSL_CTX`).
package final class TLSContext {
    let library: OpenSSL
    let handle: OpenSSL.Handle
    /// True if `TLSSession` verifies the peer's certificate. In server contexts, OpenSSL does so itself.
    private(set) var verifies = false

    /// Creates a context for accepted connections. With `verify_incoming`, clients must present a certificate.
    static func server(
        _ settings: AgentConfiguration.TLS.Listener,
        _ material: TLSMaterial
    ) throws(IOError) -> TLSContext {
        let context = try TLSContext(
            isServer: true,
            settings,
            material,
            needsPeer: settings.verifyIncoming
        )

        context.library.setProtocolChoice(context.handle, chooseHTTP1, nil)
        return context
    }

    /// Creates a context for accepted connections with Consul's defaults.
    package static func server(presenting material: TLSMaterial) throws(IOError) -> TLSContext {
        try server(AgentConfiguration.TLS.Listener(), material)
    }

    /// Creates a context for outgoing connections.
    ///
    /// - Parameter agent: the settings with the certificate to present and the authorities to trust. Without any, the
    ///   machine's authorities are trusted.
    /// - Parameter material: the content of the settings' files, if it is known already.
    package static func client(
        _ agent: AgentConfiguration.TLS.Listener?,
        _ material: TLSMaterial? = nil,
        verifies: Bool
    ) throws(IOError) -> TLSContext {
        var known = material ?? TLSMaterial()
        if let agent, material == nil {
            known = try TLSMaterial(agent)
        }

        let context = try TLSContext(isServer: false, agent ?? AgentConfiguration.TLS.Listener(), known)
        if agent.map({ $0.caFile.isEmpty && $0.caPath.isEmpty }) ?? true {
            _ = context.library.useDefaultTrust(context.handle)
            context.library.clearErrors()
        }

        context.verifies = verifies
        return context
    }

    /// Creates a context for outgoing connections that trusts only the CA certificates in a PEM string.
    static func client(trusting pem: String) throws(IOError) -> TLSContext {
        var material = TLSMaterial()
        material.authorities = TLSMaterial.certificates(in: pem)
        let context = try TLSContext(isServer: false, AgentConfiguration.TLS.Listener(), material)
        context.verifies = true
        return context
    }

    /// Creates a context for connections between the proxies of a service mesh. Both sides present a certificate.
    package static func mesh(_ material: TLSMaterial, isServer: Bool) throws(IOError) -> TLSContext {
        let settings = AgentConfiguration.TLS.Listener()
        let context = try TLSContext(isServer: isServer, settings, material, needsPeer: isServer)
        context.verifies = !isServer
        return context
    }

    /// - Parameter needsPeer: true to make OpenSSL reject peers without a trusted certificate.
    private init(
        isServer: Bool,
        _ settings: AgentConfiguration.TLS.Listener,
        _ material: TLSMaterial,
        needsPeer: Bool = false
    ) throws(IOError) {
        let library = try OpenSSL.shared.get()
        guard let handle = library.newContext(isServer ? library.serverMethod() : library.clientMethod()) else {
            throw IOError("cannot set up TLS: \(library.lastReason())")
        }

        self.library = library
        self.handle = handle
        let options = OpenSSL.Number.noRenegotiation | OpenSSL.Number.noCompression | OpenSSL.Number.noTickets
        _ = library.setContextOptions(handle, options)
        _ = library.setTicketCount(handle, 0)
        _ = library.controlContext(handle, OpenSSL.Number.setCacheMode, 0, nil)
        _ = library.controlContext(handle, OpenSSL.Number.setMode, OpenSSL.Number.modeReleaseBuffers, nil)
        try limit(to: settings)
        try present(material)
        trust(material.authorities, advertisesAuthorities: needsPeer)

        // In a client, OpenSSL must not abort the handshake itself. `TLSSession` checks the result, so that it can
        // report the names in the certificate.
        library.setVerification(handle, needsPeer ? OpenSSL.Number.requirePeerCertificate : 0, nil)
    }

    deinit {
        library.freeContext(handle)
    }

    // MARK: Settings

    /// Sets the minimum version, and the cipher suites for versions before 1.3. Security level 0 accepts short keys, as
    /// Go does.
    private func limit(to settings: AgentConfiguration.TLS.Listener) throws(IOError) {
        let versions = ["TLSv1_0": 0x0301, "TLSv1_1": 0x0302, "TLSv1_3": 0x0304]
        let minVersion = versions[settings.minVersion] ?? 0x0303
        guard library.controlContext(handle, OpenSSL.Number.setMinVersion, minVersion, nil) == 1 else {
            throw IOError("the installed OpenSSL does not support \(settings.minVersion)")
        }

        let suites = settings.cipherSuites.isEmpty ? ["DEFAULT"] : settings.cipherSuites.map(Self.openSSLName)
        guard library.setCipherList(handle, suites.joined(separator: ":") + ":@SECLEVEL=0") == 1 else {
            throw IOError(
                "the installed OpenSSL supports none of the configured TLS cipher suites: \(library.lastReason())"
            )
        }
    }

    /// Converts `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256` to `ECDHE-RSA-AES128-GCM-SHA256`.
    static func openSSLName(ofSuite name: String) -> String {
        let parts = name.split(separator: "_")
        guard parts.count > 5, parts[0] == "TLS", parts[3] == "WITH" else { return name }

        let suitePrefix = "\(parts[1])-\(parts[2])-"
        if parts[4] == "CHACHA20" {
            return suitePrefix + "CHACHA20-POLY1305"
        }

        let rest = parts[6...].filter { $0 != "CBC" }.joined(separator: "-")
        return suitePrefix + "AES\(parts[5])-\(rest)"
    }

    /// Sets the certificate to present to peers.
    private func present(_ material: TLSMaterial) throws(IOError) {
        guard let first = material.chain.first else { return }

        let prefix = "Failed to load cert/key pair: "
        let own = try certificate(first, prefix)
        defer { library.freeCertificate(own) }
        guard let key = decode(material.key, with: library.decodeKey) else {
            library.clearErrors()
            throw IOError(prefix + "tls: failed to parse private key")
        }
        defer { library.freeKey(key) }

        if library.isKeyOfCertificate(own, key) != 1 {
            library.clearErrors()
            let publicKey = library.publicKey(own)
            defer { library.freeKey(publicKey) }
            let isOfSameType = publicKey.map { library.keyType($0) == library.keyType(key) } ?? false
            let what = isOfSameType ? "private key does not match" : "private key type does not match"
            throw IOError(prefix + "tls: \(what) public key" + (isOfSameType ? "" : " type"))
        }

        guard library.useCertificate(handle, own) == 1, library.useKey(handle, key) == 1 else {
            throw IOError(prefix + library.lastReason())
        }

        for bytes in material.chain.dropFirst() {
            let intermediate = try certificate(bytes, prefix)
            // The context holds its own reference to a certificate of the chain.
            let added = library.controlContext(
                handle,
                OpenSSL.Number.addChainCertificate,
                1,
                UnsafeMutableRawPointer(intermediate)
            )

            library.freeCertificate(intermediate)
            if added != 1 {
                throw IOError(prefix + library.lastReason())
            }
        }
    }

    private func trust(_ authorities: [[UInt8]], advertisesAuthorities: Bool) {
        let store = library.trustStore(handle)
        for bytes in authorities {
            // Like Go, skip certificates that cannot be parsed.
            guard let authority = decode(bytes, with: library.decodeCertificate) else { continue }
            _ = library.trust(store, authority)
            if advertisesAuthorities {
                _ = library.nameClientAuthority(handle, authority)
            }
            library.freeCertificate(authority)
        }

        library.clearErrors()
    }

    private func certificate(_ bytes: [UInt8], _ prefix: String) throws(IOError) -> OpenSSL.Handle {
        guard let certificate = decode(bytes, with: library.decodeCertificate) else {
            library.clearErrors()
            throw IOError(prefix + "x509: malformed certificate")
        }
        return certificate
    }

    private func decode(_ bytes: [UInt8], with decoder: OpenSSL.Decoder) -> OpenSSL.Handle? {
        bytes.withUnsafeBufferPointer { buffer in
            var position = buffer.baseAddress
            return decoder(nil, &position, buffer.count)
        }
    }

    // MARK: Protocols

    /// Chooses HTTP/1.1 from a client's offer. Rejects clients that offer only other protocols.
    private static let chooseHTTP1: OpenSSL.ProtocolChoice = { _, chosen, chosenLength, offered, offeredLength, _ in
        guard let offered, let chosen, let chosenLength else { return OpenSSL.Number.protocolRejected }

        let offers = UnsafeBufferPointer(start: offered, count: Int(offeredLength))
        var start = 0
        while start < offers.count {
            let length = Int(offers[start])
            guard start + 1 + length <= offers.count else { break }

            if offers[(start + 1)..<(start + 1 + length)].elementsEqual("http/1.1".utf8) {
                chosen.pointee = offered + start + 1
                chosenLength.pointee = UInt8(length)
                return OpenSSL.Number.protocolChosen
            }

            start += 1 + length
        }

        return OpenSSL.Number.protocolRejected
    }
}

/// The TLS settings that all HTTPS listeners share. Certificates can change while the listeners are open. New
/// connections get the new ones.
package final class TLSAcceptor {
    /// The time limit from a client's connection to its first request (`limits.https_handshake_timeout`).
    let timeout: Duration
    private var context: TLSContext
    private var settings: AgentConfiguration.TLS.Listener
    /// The content of the configured files.
    private var files: TLSMaterial
    /// Returns the certificate that the servers issued to the agent. Nil without `auto_encrypt` and `auto_config`.
    private let autoTLS: (() -> AutoTLSCertificate?)?
    /// The server-issued certificate that `context` currently uses.
    private var issued: AutoTLSCertificate?

    init(
        _ settings: AgentConfiguration.TLS.Listener,
        timeout: Duration,
        autoTLS: (() -> AutoTLSCertificate?)? = nil
    ) throws(IOError) {
        self.timeout = timeout
        self.settings = settings
        self.autoTLS = autoTLS
        files = try Self.readFiles(settings, needsCertificate: autoTLS == nil)
        context = try .server(settings, files)
    }

    /// Applies new settings and reads the files again. If they are invalid, the old ones stay in use.
    package func reload(_ settings: AgentConfiguration.TLS.Listener) throws(IOError) {
        let files = try Self.readFiles(settings, needsCertificate: autoTLS == nil)
        context = try .server(settings, files)
        self.settings = settings
        self.files = files
        issued = nil
    }

    private static func readFiles(
        _ settings: AgentConfiguration.TLS.Listener,
        needsCertificate: Bool
    ) throws(IOError) -> TLSMaterial {
        var settings = settings
        if !needsCertificate {
            settings.verifyIncoming = false
        }
        return try TLSMaterial(settings)
    }

    /// Returns nil if there is no memory for another connection.
    func accept() -> TLSSession? {
        let current = autoTLS?()
        if current != issued {
            issued = current
            var material = files
            if let current {
                material.add(current)
            }
            context = (try? .server(settings, material)) ?? context
        }

        return .accepting(context)
    }

    /// Returns Go's plain-text response to a client that speaks HTTP to an HTTPS listener, or nil if the first bytes
    /// are not HTTP.
    static func responseToPlainHTTP(_ firstBytes: UnsafeRawBufferPointer) -> [UInt8]? {
        let methods = ["GET /", "HEAD ", "POST ", "PUT /", "OPTIO"]
        guard methods.contains(where: { firstBytes.starts(with: $0.utf8) }) else { return nil }
        return Array("HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n".utf8)
    }
}
