// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// The certificates and the key from the configured files (`consul tlsutil/config.go`). Errors have the messages of
/// Consul and Go.
package struct TLSMaterial: Sendable {
    /// The agent's own certificate and then the intermediate ones, in DER. Empty for none.
    package var chain: [[UInt8]] = []
    /// The private key in DER, of any type.
    package var key: [UInt8] = []
    /// The trusted authorities, in DER. Empty for none.
    package var authorities: [[UInt8]] = []

    private static let maxFileSize = 16 << 20
    /// The maximum number of files in a directory of certificates, and the maximum depth of its folders.
    private static let maxFiles = 4096
    private static let maxFolderDepth = 16

    package init() {}

    init(_ settings: AgentConfiguration.TLS.Listener) throws(IOError) {
        if !settings.certFile.isEmpty && !settings.keyFile.isEmpty {
            do throws(IOError) {
                try readPair(settings.certFile, settings.keyFile)
            } catch {
                throw IOError("Failed to load cert/key pair: \(error.message)")
            }
        }

        for file in try Self.authorityFiles(settings) {
            try readAuthorities(file)
        }

        if settings.verifyIncoming && authorities.isEmpty {
            throw IOError("VerifyIncoming set but no CA certificates were provided")
        }
        if settings.verifyIncoming && chain.isEmpty {
            throw IOError(Self.missingPair)
        }
        if settings.verifyOutgoing && authorities.isEmpty {
            throw IOError("VerifyOutgoing set but no CA certificates were provided")
        }
    }

    /// Adds the certificate and roots that the servers issued. A configured certificate takes precedence.
    mutating func add(_ issued: AutoTLSCertificate) {
        authorities += Self.certificates(in: issued.roots)
        guard chain.isEmpty else { return }
        chain = Self.certificates(in: issued.chain)
        key = PEMBlock.first(in: issued.key)?.bytes ?? []
    }

    /// Returns the certificates in a PEM string, in DER.
    static func certificates(in pem: String) -> [[UInt8]] {
        PEMBlock.blocks(in: pem).filter { $0.type == "CERTIFICATE" }.map(\.bytes)
    }

    /// Reads the TLS files that were passed to one of Consul's CLI commands. Error messages match Consul's API package.
    package init(ofClient settings: AgentConfiguration.TLS.Listener) throws(IOError) {
        if !settings.certFile.isEmpty {
            try readPair(settings.certFile, settings.keyFile)
        }

        let isFolder = settings.caFile.isEmpty
        if isFolder, !settings.caPath.isEmpty, access(settings.caPath, F_OK) != 0 {
            throw IOError("lstat \(settings.caPath): no such file or directory")
        }

        for file in try Self.authorityFiles(settings) {
            let text: String
            do throws(IOError) {
                text = try Self.read(file)
            } catch {
                throw IOError("Error loading \(isFolder ? "file from CAPath" : "CA File"): \(error.message)")
            }

            guard add(authoritiesIn: text) else {
                throw IOError("Error loading CA \(isFolder ? "Path" : "File"): Couldn't parse PEM in: \(file)")
            }
        }
    }

    /// Returns the expiry of the configured certificate, in seconds since 1970; nil if there is none, or it is invalid.
    static func certificateExpiry(_ settings: AgentConfiguration.TLS.Listener) -> Int64? {
        var material = TLSMaterial()
        guard !settings.certFile.isEmpty,
            (try? material.readPair(settings.certFile, settings.keyFile)) != nil,
            let certificate = try? Certificate(der: material.chain[0])
        else {
            return nil
        }

        return certificate.notAfter
    }

    /// Returns the errors that Consul reports at startup, even if no client uses TLS (`NewConfigurator`).
    static func validationErrors(of configuration: AgentConfiguration) -> [String] {
        let tls = configuration.tls
        var validationErrors: [String] = []
        for settings in [tls.grpc, tls.https, tls.internalRPC] {
            for message in Self.validationErrors(of: settings) where !validationErrors.contains(message) {
                if message == missingPair && configuration.usesAutoTLS {
                    continue
                }
                validationErrors.append(message)
            }
        }

        return validationErrors
    }

    /// Returns several errors, so that a missing certificate does not hide a missing CA.
    private static func validationErrors(of settings: AgentConfiguration.TLS.Listener) -> [String] {
        var pair = AgentConfiguration.TLS.Listener()
        var authorities = AgentConfiguration.TLS.Listener()
        pair.certFile = settings.certFile
        pair.keyFile = settings.keyFile
        authorities.caFile = settings.caFile
        authorities.caPath = settings.caPath
        let found = [pair, authorities].compactMap(validationError)
        return found.isEmpty ? [validationError(of: settings)].compactMap { $0 } : found
    }

    private static func validationError(of settings: AgentConfiguration.TLS.Listener) -> String? {
        do throws(IOError) {
            _ = try TLSMaterial(settings)
            return nil
        } catch {
            return error.message
        }
    }

    private static let missingPair =
        "VerifyIncoming requires either a Cert and Key pair in the configuration file, or "
        + "auto_encrypt/auto_config be enabled"

    // MARK: The agent's certificate

    private mutating func readPair(_ certFile: String, _ keyFile: String) throws(IOError) {
        let certBlocks = PEMBlock.blocks(in: try Self.read(certFile))
        let keyBlocks = PEMBlock.blocks(in: try Self.read(keyFile))
        chain = certBlocks.filter { $0.type == "CERTIFICATE" }.map(\.bytes)

        if chain.isEmpty {
            throw Self.noCertificate(certBlocks.map(\.type))
        }

        let isKey: (PEMBlock) -> Bool = { $0.type == "PRIVATE KEY" || $0.type.hasSuffix(" PRIVATE KEY") }
        guard let found = keyBlocks.first(where: isKey) else { throw Self.noKey(keyBlocks.map(\.type)) }
        key = found.bytes
    }

    private static func noCertificate(_ types: [String]) -> IOError {
        if types.isEmpty {
            return IOError("tls: failed to find any PEM data in certificate input")
        }

        if types.count == 1 && types[0].hasSuffix("PRIVATE KEY") {
            return IOError(
                "tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs "
                    + "may have been switched"
            )
        }

        return IOError(
            "tls: failed to find \"CERTIFICATE\" PEM block in certificate input after skipping PEM blocks of the "
                + "following types: [\(types.joined(separator: " "))]"
        )
    }

    private static func noKey(_ types: [String]) -> IOError {
        if types.isEmpty {
            return IOError("tls: failed to find any PEM data in key input")
        }
        if types == ["CERTIFICATE"] {
            return IOError("tls: found a certificate rather than a key in the PEM for the private key")
        }

        return IOError(
            "tls: failed to find PEM block with type ending in \"PRIVATE KEY\" in key input after skipping PEM blocks "
                + "of the following types: [\(types.joined(separator: " "))]"
        )
    }

    // MARK: Trusted authorities

    /// Returns the configured file, or all files in the configured directory and its subdirectories.
    private static func authorityFiles(_ settings: AgentConfiguration.TLS.Listener) throws(IOError) -> [String] {
        if !settings.caFile.isEmpty {
            return [settings.caFile]
        }
        if settings.caPath.isEmpty {
            return []
        }

        var files: [String] = []
        try collect(settings.caPath, depth: 0, into: &files)

        if files.isEmpty {
            throw IOError("Error loading from CAPath: no CAs found")
        }

        return files
    }

    private static func collect(_ path: String, depth: Int, into files: inout [String]) throws(IOError) {
        guard Files.isDirectory(path) else { return files.append(path) }

        for name in try Files.names(in: path) where files.count < maxFiles && depth < maxFolderDepth {
            try collect(
                path.hasSuffix("/") ? path + name : path + "/" + name,
                depth: depth + 1,
                into: &files
            )
        }
    }

    private mutating func readAuthorities(_ file: String) throws(IOError) {
        let text: String
        do throws(IOError) {
            text = try Self.read(file)
        } catch {
            throw IOError("Error loading from \(file): \(error.message)")
        }

        if !add(authoritiesIn: text) {
            throw IOError("failed to parse PEM \(text)")
        }
    }

    /// Returns false if the string contains no certificate.
    private mutating func add(authoritiesIn text: String) -> Bool {
        let found = Self.certificates(in: text)
        authorities += found
        return !found.isEmpty
    }

    private static func read(_ path: String) throws(IOError) -> String {
        guard let bytes = try Files.read(path) else {
            throw IOError("open \(path): no such file or directory")
        }

        if bytes.count > maxFileSize {
            throw IOError("read \(path): file too large")
        }

        return String(decoding: bytes, as: UTF8.self)
    }
}
