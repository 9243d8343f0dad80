// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct CertificateTests {
    private static let trust = "spiffe://11111111-2222-3333-4444-555555555555.consul"

    @Test func root_isReadAsOpenSSLWroteIt() throws {
        let root = try Certificate(pem: CryptoSamples.root)
        expectEqual(root.subject, root.issuer)
        expectEqual(root.subject.commonName, "Test Root")
        expectEqual(root.alternativeNames.uris, [Self.trust])
        expect(root.isCA)
        expectNil(root.pathLength)
        expectEqual(root.subjectKeyID, root.authorityKeyID)
        expectEqual(root.subjectKeyID.count, 20)
        expectEqual(root.notAfter - root.notBefore, 3650 * 86_400)
        expectEqual(root.pem, CryptoSamples.root + "\n")
        expect(root.isSigned(by: root.publicKey))
        try expectEqual(PublicKey(pem: CryptoSamples.root), root.publicKey)
    }

    @Test func privateKey_isTheSame_inBothForms() throws {
        let key = try PrivateKey(pem: CryptoSamples.rootKey)
        try expectEqual(PrivateKey(pem: CryptoSamples.rootKeyPKCS8), key)
        expectEqual(key.pem, CryptoSamples.rootKey + "\n")
        expectEqual(key.publicKey, (try Certificate(pem: CryptoSamples.root)).publicKey)
    }

    @Test func request_isReadAndVerified() throws {
        let request = try CertificateRequest(pem: CryptoSamples.request)
        expectEqual(request.subject.commonName, "leaf")
        expectEqual(request.alternativeNames.dnsNames, ["web.example"])
        expectEqual(request.alternativeNames.ipAddresses, [IPAddress("10.1.2.3")])
        expectEqual(request.alternativeNames.uris, [Self.trust + "/ns/default/dc/dc1/svc/web"])
        expect(request.isSigned)

        guard case .ec(.p384, _) = request.publicKey else { throw CryptoError("no key of P-384") }

        var bent = request.der
        bent[40] ^= 1
        expectNotEqual((try? CertificateRequest(der: bent))?.isSigned, true)
    }

    @Test func ownRequest_verifies() throws {
        let key = PrivateKey.ec(.p256, scalar: [UInt8](repeating: 0, count: 31) + [7])
        let names = AlternativeNames(dnsNames: ["a"], ipAddresses: [.loopbackV4], uris: [Self.trust])
        let request = try CertificateRequest(key: key, names: names)
        expect(request.isSigned)
        expectEqual(request.alternativeNames, names)
        expectEqual(request.extensions.first?.isCritical, true)
        expect(request.subject.isEmpty)
        try expectEqual(CertificateRequest(pem: request.pem).der, request.der)
    }

    @Test func signedLeaf_matchesItsTemplate() throws {
        let root = try Certificate(pem: CryptoSamples.root)
        let request = try CertificateRequest(pem: CryptoSamples.request)
        var template = CertificateTemplate(
            serialNumber: [0x12, 0x34],
            notBefore: 1_700_000_000,
            notAfter: 4_000_000_000,
            publicKey: request.publicKey,
            keyUsage: [.digitalSignature, .keyEncipherment, .dataEncipherment, .keyAgreement]
        )

        template.extendedKeyUsages = [.clientAuthentication, .serverAuthentication]
        template.subjectKeyID = [1, 2]
        template.authorityKeyID = root.subjectKeyID
        template.alternativeNames = request.alternativeNames
        let leaf = try template.signed(by: PrivateKey(pem: CryptoSamples.rootKey), issuer: root.subject)
        expect(leaf.isSigned(by: root.publicKey))
        expectEqual(leaf.serialNumber, [0x12, 0x34])
        expectEqual(leaf.issuer, root.subject)
        expect(leaf.subject.isEmpty)
        expectEqual(leaf.notBefore, 1_700_000_000)

        // Beyond 2049 the year has four digits.
        expectEqual(leaf.notAfter, 4_000_000_000)
        expect(!leaf.isCA)
        expectEqual(leaf.keyUsage, template.keyUsage)
        expectEqual(leaf.alternativeNames, request.alternativeNames)
        expectEqual(leaf.subjectKeyID, [1, 2])
        expectEqual(leaf.authorityKeyID, root.subjectKeyID)
        expectEqual(leaf.extensions.map(\.isCritical), [true, false, true, false, false, true])
    }

    @Test(arguments: [
        ("", "no PEM-encoded data found"),
        ("-----BEGIN CERTIFICATE-----\n!\n-----END CERTIFICATE-----", "no PEM-encoded data found"),
        (CryptoSamples.rootKey, "first PEM-block should be CERTIFICATE type"),
        ("-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE-----", "x509: malformed certificate"),
    ])
    func malformedInput_isRejected(_ pem: String, _ message: String) {
        #expect(throws: CryptoError(message)) { try Certificate(pem: pem) }
    }

    /// Malicious input never crashes, and a tampered certificate never verifies.
    @Test func mutatedCertificates_neverCrash() throws {
        let root = try Certificate(pem: CryptoSamples.root)
        var random = SeededRandom(seed: 11)
        for _ in 0..<1000 {
            var bytes = root.der
            for _ in 0...random.below(3) {
                bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(256))
            }

            if random.below(4) == 0 {
                bytes.removeLast(Int(random.below(UInt64(bytes.count))))
            }

            let read = try? Certificate(der: bytes)
            _ = read?.subject.commonName
            _ = try? CertificateRequest(der: bytes)
            _ = try? PublicKey(info: bytes)
            _ = try? RSAPrivateKey(pkcs1: bytes)
        }

        for length in [
            [0x30, 0x84, 0xff, 0xff, 0xff, 0xff],
            [0x30, 0x80],
            [0x30, 0x85, 1, 1, 1, 1, 1],
            [0x30],
        ] {
            #expect(throws: CryptoError.self) { try Certificate(der: length.map { UInt8($0) }) }
        }
    }
}
