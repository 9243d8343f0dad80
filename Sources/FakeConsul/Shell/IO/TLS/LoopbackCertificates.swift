// SPDX-License-Identifier: MIT

/// A new CA, and its certificate for the HTTPS ports of agents on this machine. All are in PEM.
///
/// The keys don't follow from the seed, because clients trust the CA.
package struct LoopbackCertificates: Sendable {
    package let authority: String
    package let certificate: String
    package let key: String

    /// Creates certificates that are valid for some days, beginning one day before `now`.
    ///
    /// - Parameter hosts: further names for which the certificate is valid.
    package init(datacenters: [String], hosts: [String] = [], now: Instant, days: Int64) throws(CryptoError) {
        let start = now.seconds - 86_400
        let validity = start..<start + days * 86_400

        var (root, signer) = try Self.template(for: "fake-consul CA", validity)
        root.isCA = true
        root.keyUsage = [.certificateSigning, .crlSigning, .digitalSignature]
        root.authorityKeyID = root.subjectKeyID

        let names = datacenters.flatMap { ["client.\($0).consul", "server.\($0).consul"] }
        var (leaf, leafKey) = try Self.template(for: "fake-consul agent", validity)
        leaf.extendedKeyUsages = [.serverAuthentication, .clientAuthentication]
        leaf.authorityKeyID = root.subjectKeyID
        leaf.alternativeNames.dnsNames = names + ["localhost", "consul.service.consul"] + hosts
        leaf.alternativeNames.ipAddresses = ["127.0.0.1", "::1"].compactMap { IPAddress($0) }

        authority = try root.signed(by: signer, issuer: root.subject).pem
        certificate = try leaf.signed(by: signer, issuer: root.subject).pem
        key = leafKey.pem(with: leaf.publicKey)
    }

    private static func template(
        for name: String,
        _ validity: Range<Int64>
    ) throws(CryptoError) -> (CertificateTemplate, PrivateKey) {
        let key = PrivateKey.ec(.p256, scalar: Curve.p256.group.privateKey(from: randomBytes(40)))
        var template = CertificateTemplate(
            serialNumber: randomBytes(16),
            notBefore: validity.lowerBound,
            notAfter: validity.upperBound,
            publicKey: key.publicKey,
            keyUsage: [.digitalSignature, .keyEncipherment]
        )
        template.subject = DistinguishedName(commonName: name)
        template.subjectKeyID = try CARoot.keyID(template.publicKey)
        return (template, key)
    }

    private static func randomBytes(_ count: Int) -> [UInt8] {
        (0..<count).map { _ in .random(in: 0...255) }
    }
}
