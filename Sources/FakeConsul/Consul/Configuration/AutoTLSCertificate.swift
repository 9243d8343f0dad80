// SPDX-License-Identifier: MIT

/// The certificate that a client agent gets through `auto_encrypt` or `auto_config`, or a server for peering. All
/// fields are PEM-encoded.
struct AutoTLSCertificate: Equatable, Sendable, BinaryRecord {
    /// The agent's certificate, followed by the intermediates.
    var chain = ""
    var key = ""
    /// The roots of the Connect CA. With `verify_incoming`, they are trusted for client certificates, too.
    var roots = ""

    mutating func fields(_ io: inout some BinaryFields) {
        io(&chain, &key, &roots)
    }
}
