// SPDX-License-Identifier: MIT

/// The TLS contexts of health checks. They are created when first needed, and then reused.
package final class ProbeTLSContexts {
    /// The agent's current settings (`tls.internal_rpc`).
    private let agentSettings: () -> AgentConfiguration.TLS.Listener
    private var cache: [ProbeTLS: TLSContext] = [:]

    init(
        agentSettings: @escaping () -> AgentConfiguration.TLS.Listener = {
            AgentConfiguration.TLS.Listener()
        }
    ) {
        self.agentSettings = agentSettings
    }

    /// Makes the next connections read the certificate files again, because they may have changed.
    func removeAll() {
        cache = [:]
    }

    /// Creates the session for a new connection to a host. The settings may override the server name.
    func session(
        _ settings: ProbeTLS,
        to host: String,
        protocols: [String]
    ) throws(IOError) -> TLSSession {
        let context = try context(for: settings)
        let name = settings.serverName.isEmpty ? host : settings.serverName
        guard !name.isEmpty || settings.skipsVerification else {
            throw IOError("tls: either ServerName or InsecureSkipVerify must be specified in the tls.Config")
        }
        guard let session = TLSSession.connecting(context, to: name, protocols: protocols) else {
            throw IOError("tls: out of memory")
        }
        return session
    }

    private func context(for settings: ProbeTLS) throws(IOError) -> TLSContext {
        // Clients choose these certificates, so a cache of them would be unbounded.
        if !settings.caCertificates.isEmpty {
            return try .client(trusting: settings.caCertificates)
        }

        var kind = settings
        kind.serverName = ""

        if let context = cache[kind] {
            return context
        }

        let agent = settings.usesAgentTLS ? agentSettings() : nil
        let context = try TLSContext.client(agent, verifies: !settings.skipsVerification)
        cache[kind] = context
        return context
    }
}

/// Go's messages for TLS errors of clients.
enum TLSErrorMessages {
    /// - Parameter reason: OpenSSL's message.
    static func failure(_ reason: String, _ session: TLSSession) -> String {
        if let message = verification(session) {
            return "tls: failed to verify certificate: x509: " + message
        }
        if let alert = reason.split(separator: "alert ", maxSplits: 1).last, reason.contains("alert ") {
            return "remote error: tls: " + (alerts[String(alert)] ?? String(alert))
        }
        if reason.contains("wrong version number") || reason.contains("packet length") {
            return "tls: first record does not look like a TLS handshake"
        }

        return reason.contains("unexpected eof") ? "EOF" : "tls: " + reason
    }

    /// Returns Go's message for an invalid certificate, or nil if it is valid or was not verified.
    private static func verification(_ session: TLSSession) -> String? {
        switch session.verificationResult {
        case 0: nil
        case 9, 10: "certificate has expired or is not yet valid"
        case 62, 64: wrongNameMessage(session)
        default: "certificate signed by unknown authority"
        }
    }

    /// Returns Go's message for a certificate that does not have the expected name.
    private static func wrongNameMessage(_ session: TLSSession) -> String {
        let certificate = session.peerCertificate.flatMap { try? Certificate(der: $0) }
        let names = certificate?.alternativeNames
        let wanted = session.serverName
        let isIP = IPAddress(wanted) != nil
        let valid = isIP ? names?.ipAddresses.map(\.description) ?? [] : names?.dnsNames ?? []

        if !valid.isEmpty {
            return "certificate is valid for \(valid.joined(separator: ", ")), not \(wanted)"
        }

        if names?.ipAddresses.isEmpty == true, certificate?.subject.commonName.equalsIgnoringASCIICase(wanted) == true,
            !isIP
        {
            return "certificate relies on legacy Common Name field, use SANs instead"
        }

        return isIP
            ? "cannot validate certificate for \(wanted) because it doesn't contain any IP SANs"
            : "certificate is not valid for any names, but wanted to match \(wanted)"
    }

    private static let alerts = [
        "unknown ca": "unknown certificate authority",
        "protocol version": "protocol version not supported",
        "certificate unknown": "unknown certificate",
        "certificate expired": "expired certificate",
        "unexpected message": "unexpected message",
        "no application protocol": "no application protocol",
    ]
}
