// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// The machine's OpenSSL, version 3 or 1.1. It is loaded when TLS is first used. So nothing links to it, and processes
/// without TLS never load it.
///
/// It has only the functions that this folder needs. As in C, the caller must free the objects that they create.
final class OpenSSL: @unchecked Sendable {
    typealias Handle = OpaquePointer

    /// The library of this machine, or the error if it could not be loaded.
    static let shared: Result<OpenSSL, IOError> = load(Platform.openSSLNames)

    static func load(_ names: [String]) -> Result<OpenSSL, IOError> {
        for name in names {
            guard let library = dlopen(name, RTLD_NOW | RTLD_LOCAL) else { continue }
            do throws(IOError) {
                return .success(try OpenSSL(Symbols(library: library, name: name)))
            } catch {
                return .failure(error)
            }
        }

        return .failure(
            IOError("TLS requires OpenSSL, which was not found: tried \(names.joined(separator: ", "))")
        )
    }

    // The functions, by type.
    let serverMethod: @convention(c) () -> Handle?
    let clientMethod: @convention(c) () -> Handle?
    let memoryMethod: @convention(c) () -> Handle?
    let newContext: @convention(c) (Handle?) -> Handle?
    let newSession: @convention(c) (Handle?) -> Handle?
    let newBuffer: @convention(c) (Handle?) -> Handle?
    let trustStore: @convention(c) (Handle?) -> Handle?
    let publicKey: @convention(c) (Handle?) -> Handle?
    let verificationRules: @convention(c) (Handle?) -> Handle?
    let peerCertificate: @convention(c) (Handle?) -> Handle?
    let freeContext: @convention(c) (Handle?) -> Void
    let freeSession: @convention(c) (Handle?) -> Void
    let freeCertificate: @convention(c) (Handle?) -> Void
    let freeKey: @convention(c) (Handle?) -> Void
    let setAccepting: @convention(c) (Handle?) -> Void
    let setConnecting: @convention(c) (Handle?) -> Void
    let useDefaultTrust: @convention(c) (Handle?) -> Int32
    let keyType: @convention(c) (Handle?) -> Int32
    let handshake: @convention(c) (Handle?) -> Int32
    let shutdown: @convention(c) (Handle?) -> Int32
    let pendingInBuffer: @convention(c) (Handle?) -> Int
    let verificationResult: @convention(c) (Handle?) -> Int
    let useCertificate, useKey, isKeyOfCertificate: @convention(c) (Handle?, Handle?) -> Int32
    let trust, nameClientAuthority: @convention(c) (Handle?, Handle?) -> Int32
    let controlContext, controlSession: @convention(c) (Handle?, Int32, Int, UnsafeMutableRawPointer?) -> Int
    let setCipherList, verifyIP: @convention(c) (Handle?, UnsafePointer<CChar>?) -> Int32
    let verifyName: @convention(c) (Handle?, UnsafePointer<CChar>?, Int) -> Int32
    let setNameFlags: @convention(c) (Handle?, UInt32) -> Void
    let read, readBuffer: @convention(c) (Handle?, UnsafeMutableRawPointer?, Int32) -> Int32
    let write, writeBuffer: @convention(c) (Handle?, UnsafeRawPointer?, Int32) -> Int32
    let setBuffers: @convention(c) (Handle?, Handle?, Handle?) -> Void
    let setContextOptions: @convention(c) (Handle?, UInt64) -> UInt64
    let setTicketCount: @convention(c) (Handle?, Int) -> Int32
    let setVerification: @convention(c) (Handle?, Int32, UnsafeRawPointer?) -> Void
    let setProtocols: @convention(c) (Handle?, UnsafePointer<UInt8>?, UInt32) -> Int32
    let setProtocolChoice: @convention(c) (Handle?, ProtocolChoice?, UnsafeMutableRawPointer?) -> Void
    let decodeCertificate: Decoder
    let decodeKey: Decoder
    let encodeCertificate: @convention(c) (Handle?, UnsafeMutablePointer<UnsafeMutablePointer<UInt8>?>?) -> Int32
    let error: @convention(c) (Handle?, Int32) -> Int32
    let nextError: @convention(c) () -> UInt
    let clearErrors: @convention(c) () -> Void
    let errorReason: @convention(c) (UInt) -> UnsafePointer<CChar>?

    typealias Decoder =
        @convention(c) (UnsafeMutableRawPointer?, UnsafeMutablePointer<UnsafePointer<UInt8>?>, Int) -> Handle?
    /// Chooses one of the protocols that a client offers (ALPN).
    typealias ProtocolChoice =
        @convention(c) (
            Handle?, UnsafeMutablePointer<UnsafePointer<UInt8>?>?, UnsafeMutablePointer<UInt8>?, UnsafePointer<UInt8>?,
            UInt32, UnsafeMutableRawPointer?
        ) -> Int32

    private init(_ symbols: Symbols) throws(IOError) {
        serverMethod = try symbols.find("TLS_server_method")
        clientMethod = try symbols.find("TLS_client_method")
        newContext = try symbols.find("SSL_CTX_new")
        freeContext = try symbols.find("SSL_CTX_free")
        setContextOptions = try symbols.find("SSL_CTX_set_options")
        controlContext = try symbols.find("SSL_CTX_ctrl")
        setCipherList = try symbols.find("SSL_CTX_set_cipher_list")
        setTicketCount = try symbols.find("SSL_CTX_set_num_tickets")
        setVerification = try symbols.find("SSL_CTX_set_verify")
        useCertificate = try symbols.find("SSL_CTX_use_certificate")
        useKey = try symbols.find("SSL_CTX_use_PrivateKey")
        trustStore = try symbols.find("SSL_CTX_get_cert_store")
        useDefaultTrust = try symbols.find("SSL_CTX_set_default_verify_paths")
        nameClientAuthority = try symbols.find("SSL_CTX_add_client_CA")
        setProtocolChoice = try symbols.find("SSL_CTX_set_alpn_select_cb")
        decodeCertificate = try symbols.find("d2i_X509")
        decodeKey = try symbols.find("d2i_AutoPrivateKey")
        encodeCertificate = try symbols.find("i2d_X509")
        freeCertificate = try symbols.find("X509_free")
        freeKey = try symbols.find("EVP_PKEY_free")
        trust = try symbols.find("X509_STORE_add_cert")
        isKeyOfCertificate = try symbols.find("X509_check_private_key")
        publicKey = try symbols.find("X509_get_pubkey")

        // OpenSSL 3.0 renamed some functions.
        keyType = try symbols.find("EVP_PKEY_get_base_id", or: "EVP_PKEY_base_id")
        newSession = try symbols.find("SSL_new")
        freeSession = try symbols.find("SSL_free")
        memoryMethod = try symbols.find("BIO_s_mem")
        newBuffer = try symbols.find("BIO_new")
        setBuffers = try symbols.find("SSL_set_bio")
        writeBuffer = try symbols.find("BIO_write")
        readBuffer = try symbols.find("BIO_read")
        pendingInBuffer = try symbols.find("BIO_ctrl_pending")
        setAccepting = try symbols.find("SSL_set_accept_state")
        setConnecting = try symbols.find("SSL_set_connect_state")
        handshake = try symbols.find("SSL_do_handshake")
        read = try symbols.find("SSL_read")
        write = try symbols.find("SSL_write")
        shutdown = try symbols.find("SSL_shutdown")
        error = try symbols.find("SSL_get_error")
        controlSession = try symbols.find("SSL_ctrl")
        setProtocols = try symbols.find("SSL_set_alpn_protos")
        verificationRules = try symbols.find("SSL_get0_param")
        verifyName = try symbols.find("X509_VERIFY_PARAM_set1_host")
        setNameFlags = try symbols.find("X509_VERIFY_PARAM_set_hostflags")
        verifyIP = try symbols.find("X509_VERIFY_PARAM_set1_ip_asc")
        verificationResult = try symbols.find("SSL_get_verify_result")
        peerCertificate = try symbols.find("SSL_get1_peer_certificate", or: "SSL_get_peer_certificate")
        nextError = try symbols.find("ERR_get_error")
        clearErrors = try symbols.find("ERR_clear_error")
        errorReason = try symbols.find("ERR_reason_error_string")
    }

    /// The functions of the loaded library, by name.
    private struct Symbols {
        let library: UnsafeMutableRawPointer
        let name: String

        func find<Function>(_ symbol: String, or older: String? = nil) throws(IOError) -> Function {
            guard let address = dlsym(library, symbol) ?? older.flatMap({ dlsym(library, $0) }) else {
                throw IOError("\(name) is too old: missing symbol \(symbol)")
            }
            return unsafeBitCast(address, to: Function.self)
        }
    }

    /// Constants from OpenSSL's headers. They are the same in 1.1 and 3.
    enum Number {
        static let noPartialWildcards: UInt32 = 0x4
        static let neverCheckSubject: UInt32 = 0x20
        static let noRenegotiation: UInt64 = 1 << 30
        static let noCompression: UInt64 = 1 << 17
        static let noTickets: UInt64 = 1 << 14
        static let setMode: Int32 = 33
        static let modeReleaseBuffers = 0x10
        static let setCacheMode: Int32 = 44
        static let setServerName: Int32 = 55
        static let addChainCertificate: Int32 = 89
        static let setMinVersion: Int32 = 123
        /// Verifies the peer's certificate, and fails if it has none.
        static let requirePeerCertificate: Int32 = 1 | 2
        static let errorSyscall: Int32 = 5
        static let errorWantsRead: Int32 = 2
        static let errorWantsWrite: Int32 = 3
        static let errorZeroReturn: Int32 = 6
        static let protocolChosen: Int32 = 0
        static let protocolRejected: Int32 = 2
    }

    /// Returns OpenSSL's message for the last error on this thread, and empties the error queue.
    func lastReason() -> String {
        var reason = ""
        while case let code = nextError(), code != 0 {
            if let text = errorReason(code) {
                reason = String(cString: text)
            }
        }

        return reason.isEmpty ? "unknown error" : reason
    }
}
