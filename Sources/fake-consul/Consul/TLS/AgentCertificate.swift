// SPDX-License-Identifier: MIT

import FakeConsul

/// A TLS certificate for agents and its key, like those of `consul tls` (`consul tlsutil/generate.go`).
struct AgentCertificate: Sendable {
    /// Both in PEM.
    let certificate, key: String

    init(certificate: String, key: String) {
        self.certificate = certificate
        self.key = key
    }

    /// Creates a self-signed certificate authority.
    ///
    /// - Parameters:
    ///   - name: its common name; empty for `Consul Agent CA` and the serial number.
    ///   - days: how long it is valid; 0 for a year.
    ///   - clusterID: the cluster's ID. With the domain, it forms the certificate's URI. Empty for no URI.
    ///   - permittedDomains: the domains that it may sign certificates for; empty for all.
    static func authority(
        name: String,
        days: Int,
        clusterID: String,
        domain: String,
        permittedDomains: [String],
        now: Instant = WallClock().now
    ) throws(CryptoError) -> AgentCertificate {
        let (key, publicKey) = newKey()
        do throws(CryptoError) {
            var template = try template(publicKey, days: days == 0 ? 365 : days, from: now.seconds)
            template.keyUsage = [.certificateSigning, .crlSigning, .digitalSignature]
            template.subject = DistinguishedName(
                ofAuthority: name.isEmpty ? "Consul Agent CA \(decimal(template.serialNumber))" : name
            )
            template.isCA = true
            template.authorityKeyID = template.subjectKeyID

            if !clusterID.isEmpty {
                template.alternativeNames.uris = [SpiffeID.signing(clusterID: clusterID, domain: domain).uri]
            }
            if !permittedDomains.isEmpty {
                template.extraExtensions = [.permitting(permittedDomains)]
            }

            let certificate = try template.signed(by: key, issuer: template.subject)
            return AgentCertificate(certificate: certificate.pem, key: key.pem(with: publicKey))
        } catch {
            throw CryptoError("error generating CA certificate: \(error.message)")
        }
    }

    /// Creates a key, and a certificate for it that this authority signs.
    ///
    /// - Parameter isForServers: true to list the extended key usage for servers before that for clients, false for the
    ///   reverse; nil for no extended key usages.
    /// - Throws: Consul's message, also if a client that trusts the authority would reject the certificate.
    func sign(
        name: String,
        days: Int,
        dnsNames: [String],
        ipAddresses: [String],
        isForServers: Bool?,
        now: Instant = WallClock().now
    ) throws(CryptoError) -> AgentCertificate {
        let signer = try PrivateKey(pem: key)
        let issuer: Certificate
        do throws(CryptoError) {
            issuer = try Certificate(pem: certificate)
        } catch {
            throw CryptoError("failed to parse CA: \(error.message)")
        }

        let (key, publicKey) = Self.newKey()
        let signed: Certificate
        do throws(CryptoError) {
            var template = try Self.template(publicKey, days: days, from: now.seconds)
            template.subject = DistinguishedName(commonName: name)
            let uses = [ObjectID.serverAuthentication, .clientAuthentication]
            template.extendedKeyUsages = isForServers.map { $0 ? uses : uses.reversed() } ?? []
            template.authorityKeyID = issuer.subjectKeyID
            template.alternativeNames.dnsNames = dnsNames
            template.alternativeNames.ipAddresses = ipAddresses.compactMap { IPAddress($0) }
            guard signer.publicKey == issuer.publicKey else {
                throw CryptoError("x509: provided PrivateKey doesn't match parent's PublicKey")
            }

            signed = try template.signed(by: signer, issuer: issuer.subject)
        } catch {
            throw CryptoError("failed to create certificate: \(error.message)")
        }

        // Consul writes an invalid address into the certificate, and then cannot read it.
        if ipAddresses.contains(where: { IPAddress($0) == nil }) {
            throw CryptoError("failed to parse certificate")
        }

        try signed.verify(against: issuer, at: now)
        return AgentCertificate(certificate: signed.pem, key: key.pem(with: publicKey))
    }

    private static func template(
        _ key: PublicKey,
        days: Int,
        from now: Int64
    ) throws(CryptoError) -> CertificateTemplate {

        // The format has four digits for the year.
        guard (-700_000..<2_900_000).contains(days), now + Int64(days) * 86_400 < 253_402_300_800 else {
            throw CryptoError("asn1: structure error: cannot represent time as GeneralizedTime")
        }

        var template = CertificateTemplate(
            serialNumber: random(16),
            notBefore: now,
            notAfter: now + Int64(days) * 86_400,
            publicKey: key,
            keyUsage: [.digitalSignature, .keyEncipherment]
        )

        template.subjectKeyID = try CARoot.keyID(key)
        return template
    }

    private static func newKey() -> (PrivateKey, PublicKey) {
        let key = PrivateKey.ec(.p256, scalar: Curve.p256.group.privateKey(from: random(40)))
        return (key, key.publicKey)
    }

    private static func random(_ count: Int) -> [UInt8] {
        (0..<count).map { _ in .random(in: 0...255) }
    }

    /// Formats a number of up to 16 bytes in decimal.
    private static func decimal(_ number: [UInt8]) -> String {
        var digits = [Int](repeating: 0, count: 39)
        for byte in number {
            var carry = Int(byte)
            for index in digits.indices {
                (carry, digits[index]) = (carry + digits[index] << 8).quotientAndRemainder(dividingBy: 10)
            }
        }

        return digits.reversed().drop { $0 == 0 }.map { "\($0)" }.joined()
    }
}

extension DistinguishedName {
    /// The name that Consul gives its authorities.
    fileprivate init(ofAuthority commonName: String) {
        let parts: [(type: UInt64, value: String)] = [
            (6, "US"),
            (8, "CA"),
            (7, "San Francisco"),
            (9, "101 Second Street"),
            (17, "94105"),
            (10, "HashiCorp Inc."),
            (3, commonName),
        ]

        let fields = parts.map { type, value in
            DERWriter.make { $0.objectID(ObjectID(2, 5, 4, type)) } + DERWriter.make { $0.text(value) }
        }
        let sets = fields.flatMap { field in
            DERWriter.make { $0.constructed(.set) { $0.value(.sequence, field) } }
        }
        self.init(der: DERWriter.make { $0.value(.sequence, sets) })
    }
}

extension Certificate {
    /// Checks a leaf against its issuer like Go's `x509.Certificate.Verify`. The signature is known to be good.
    fileprivate func verify(against issuer: Certificate, at now: Instant) throws(CryptoError) {
        try requireValid(at: now)
        guard issuer.isCA,
            issuer.keyUsage.isEmpty || issuer.keyUsage.contains(.certificateSigning)
        else {
            let reason = "x509: invalid signature: parent certificate cannot sign this kind of certificate"
            throw CryptoError(
                "x509: certificate signed by unknown authority (possibly because of \(GoQuote.quote(reason)) while "
                    + "trying to verify candidate authority certificate \(GoQuote.quote(issuer.subject.commonName)))"
            )
        }

        try issuer.requireValid(at: now)
        let permitted = issuer.permittedDomains
        for name in alternativeNames.dnsNames where !permitted.isEmpty {
            if permitted.contains(where: { ".\(name)".lowercased().hasSuffix(".\($0)".lowercased()) }) {
                continue
            }

            throw CryptoError(
                "x509: a root or intermediate certificate is not authorized to sign for this name: DNS name "
                    + "\(GoQuote.quote(name)) is not permitted by any constraint"
            )
        }
    }

    private func requireValid(at now: Instant) throws(CryptoError) {
        let isEarly = now.seconds < notBefore
        guard isEarly || now > Instant(nanoseconds: 0) + .seconds(notAfter) else { return }

        let time = Timestamp.rfc3339(seconds: now.seconds)
        let limit = isEarly ? notBefore : notAfter
        throw CryptoError(
            "x509: certificate has expired or is not yet valid: current time \(time) is "
                + "\(isEarly ? "before" : "after") \(Timestamp.rfc3339(seconds: limit))"
        )
    }

    /// The domains that the authority may sign certificates for (RFC 5280, 4.2.1.10); empty for all.
    private var permittedDomains: [String] {
        var value = DERReader(extensions[.nameConstraints] ?? [])
        guard var lists = try? value.read(.sequence),
            var list = try? lists.read(.explicit(0))
        else {
            return []
        }

        var domains: [String] = []
        while var entry = try? list.read(.sequence) {
            if let name = try? entry.read(.implicit(2)).rest {
                domains.append(String(decoding: name, as: UTF8.self))
            }
        }

        return domains
    }
}

extension CertificateExtension {
    fileprivate static func permitting(_ domains: [String]) -> CertificateExtension {
        let names = domains.map { name in DERWriter.make { $0.value(.implicit(2), Array(name.utf8)) } }
        let value = DERWriter.make { der in
            der.sequence {
                $0.constructed(.explicit(0)) { der in
                    for name in names {
                        der.value(.sequence, name)
                    }
                }
            }
        }

        return CertificateExtension(id: .nameConstraints, isCritical: true, value: value)
    }
}
