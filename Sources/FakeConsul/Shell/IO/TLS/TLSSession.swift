// SPDX-License-Identifier: MIT

/// Encrypts and decrypts the bytes of one TLS connection. It owns no socket: `receive` decrypts what the peer has sent,
/// and `output` collects the encrypted bytes to send.
package final class TLSSession {
    package enum Progress: Equatable {
        case inProgress
        /// The peer will send nothing more.
        case ended
        /// The connection has failed. If `output` contains an alert, it must still be sent.
        case failed(String)
    }

    /// The encrypted bytes for the socket. The first `sent` of them have been sent.
    private(set) var output: [UInt8] = []
    private var sent = 0
    /// True once the handshake is complete and the application can send and receive.
    private(set) var isEstablished = false

    /// The name that the peer's certificate must have. Empty to accept any name.
    private(set) var serverName = ""
    private let context: TLSContext
    private let handle: OpenSSL.Handle
    private let incoming: OpenSSL.Handle
    private let outgoing: OpenSSL.Handle
    private var hasFailed = false
    private var hasSentCloseNotify = false

    /// A little more than the largest TLS record.
    private static let chunkSize = 17 << 10

    /// Creates a session for a connection from a client. Returns nil if there is no memory for it.
    package static func accepting(_ context: TLSContext) -> TLSSession? {
        guard let session = TLSSession(context) else { return nil }
        context.library.setAccepting(session.handle)
        return session
    }

    /// Creates a session for a connection to a server. `output` then contains the first bytes to send.
    ///
    /// - Parameters:
    ///   - serverName: the name to request and to expect in the certificate. Empty for none.
    ///   - protocols: the protocols to offer, in order of preference (ALPN).
    package static func connecting(
        _ context: TLSContext,
        to serverName: String,
        protocols: [String] = []
    ) -> TLSSession? {
        guard let session = TLSSession(context) else { return nil }

        let library = context.library
        library.setConnecting(session.handle)
        session.expect(serverName)

        if !protocols.isEmpty {
            let list = protocols.flatMap { [UInt8(clamping: $0.utf8.count)] + $0.utf8.prefix(255) }
            _ = library.setProtocols(session.handle, list, UInt32(list.count))
        }

        _ = session.continueHandshake()
        session.collect()
        return session
    }

    private init?(_ context: TLSContext) {
        let library = context.library
        guard let handle = library.newSession(context.handle) else { return nil }
        guard let incoming = library.newBuffer(library.memoryMethod()),
            let outgoing = library.newBuffer(library.memoryMethod())
        else {
            library.freeSession(handle)
            return nil
        }

        // The session owns both buffers now.
        library.setBuffers(handle, incoming, outgoing)
        self.context = context
        self.handle = handle
        self.incoming = incoming
        self.outgoing = outgoing
    }

    deinit {
        context.library.freeSession(handle)
    }

    private func expect(_ serverName: String) {
        self.serverName = serverName
        guard !serverName.isEmpty else { return }

        let library = context.library
        let rules = library.verificationRules(handle)
        if IPAddress(serverName) != nil {
            _ = library.verifyIP(rules, serverName)
            return
        }

        let host = serverName.count > 1 && serverName.hasSuffix(".") ? String(serverName.dropLast()) : serverName
        library.setNameFlags(rules, OpenSSL.Number.neverCheckSubject | OpenSSL.Number.noPartialWildcards)
        _ = library.verifyName(rules, host, host.utf8.count)
        var name = Array(host.utf8CString)
        _ = library.controlSession(handle, OpenSSL.Number.setServerName, 0, &name)
    }

    /// OpenSSL's number for the result of verifying the peer's certificate. 0 if it is valid or was not verified.
    var verificationResult: Int { context.verifies ? context.library.verificationResult(handle) : 0 }

    /// The peer's certificate in DER, or nil if it has presented none.
    package var peerCertificate: [UInt8]? {
        let library = context.library
        guard let certificate = library.peerCertificate(handle) else { return nil }
        defer { library.freeCertificate(certificate) }
        let count = library.encodeCertificate(certificate, nil)
        guard count > 0 else { return nil }

        var bytes = [UInt8](repeating: 0, count: Int(count))
        bytes.withUnsafeMutableBufferPointer { buffer in
            var position = buffer.baseAddress
            _ = library.encodeCertificate(certificate, &position)
        }

        return bytes
    }

    // MARK: Receiving

    /// Decrypts bytes from the socket, and passes the plaintext to `consume`.
    package func receive(_ bytes: UnsafeRawBufferPointer, _ consume: (UnsafeRawBufferPointer) -> Void) -> Progress {
        guard !hasFailed,
            bytes.count <= Int(Int32.max)
        else {
            return .failed("tls: connection has failed")
        }

        let library = context.library
        library.clearErrors()

        if !bytes.isEmpty {
            let taken = library.writeBuffer(incoming, bytes.baseAddress, Int32(bytes.count))
            guard taken == Int32(bytes.count) else { return fail("tls: out of memory") }
        }
        defer { collect() }

        if !isEstablished {
            let progress = continueHandshake()
            guard isEstablished else { return progress }
        }

        return read(consume)
    }

    private func continueHandshake() -> Progress {
        let result = context.library.handshake(handle)
        if result == 1 {
            if verificationResult != 0 {
                return fail("certificate verify failed")
            }
            isEstablished = true
            return .inProgress
        }

        return progress(after: result)
    }

    private func read(_ consume: (UnsafeRawBufferPointer) -> Void) -> Progress {
        let library = context.library
        return withUnsafeTemporaryAllocation(byteCount: Self.chunkSize, alignment: 16) { buffer in
            while true {
                let count = library.read(handle, buffer.baseAddress, Int32(buffer.count))
                guard count > 0 else { return progress(after: count) }
                consume(UnsafeRawBufferPointer(rebasing: buffer[..<Int(count)]))
            }
        }
    }

    private func progress(after result: Int32) -> Progress {
        switch context.library.error(handle, result) {
        case OpenSSL.Number.errorWantsRead, OpenSSL.Number.errorWantsWrite: return .inProgress
        case OpenSSL.Number.errorZeroReturn: return .ended
        case OpenSSL.Number.errorSyscall: return fail("unexpected EOF")
        default: return fail(context.library.lastReason())
        }
    }

    private func fail(_ reason: String) -> Progress {
        hasFailed = true
        return .failed(reason)
    }

    // MARK: Sending

    /// Encrypts the application's bytes into `output`. Before the handshake is complete, and after a failure, they are
    /// lost.
    package func send(_ bytes: [UInt8]) {
        guard isEstablished, !hasFailed, !hasSentCloseNotify, !bytes.isEmpty else { return }

        let library = context.library
        library.clearErrors()
        bytes.withUnsafeBytes { all in
            var rest = all[...]
            while !rest.isEmpty {
                let part = UnsafeRawBufferPointer(rebasing: rest.prefix(1 << 20))
                let count = library.write(handle, part.baseAddress, Int32(part.count))
                guard count > 0 else {
                    hasFailed = true
                    break
                }

                rest = rest.dropFirst(Int(count))
            }
        }

        collect()
    }

    /// Notifies the peer that nothing more will be sent (`close_notify`).
    package func sendCloseNotify() {
        guard isEstablished, !hasFailed, !hasSentCloseNotify else { return }
        hasSentCloseNotify = true
        context.library.clearErrors()
        _ = context.library.shutdown(handle)
        collect()
    }

    /// Removes the encrypted bytes, for a caller that sends them itself.
    package func takeOutput() -> [UInt8] {
        output.takeAll()
    }

    var unsent: Int { output.count - sent }

    /// Sends as much of `output` as the socket accepts. Returns true if everything has been sent.
    func flush(to descriptor: Int32) throws(SystemError) -> Bool {
        while unsent > 0 {
            do throws(SystemError) {
                sent += try Sockets.send(descriptor, output, from: sent)
            } catch {
                if error.isWouldBlock {
                    return false
                }
                throw error
            }
        }

        sent = 0
        output = []
        return true
    }

    /// Moves encrypted bytes from OpenSSL's buffer to `output`.
    private func collect() {
        let library = context.library
        let count = library.pendingInBuffer(outgoing)
        guard count > 0, count <= Int(Int32.max) else { return }

        if sent > output.count / 2 {
            output.removeFirst(sent)
            sent = 0
        }

        let start = output.count
        output += [UInt8](repeating: 0, count: count)
        let moved = output.withUnsafeMutableBytes { buffer in
            library.readBuffer(outgoing, buffer.baseAddress.map { $0 + start }, Int32(count))
        }
        output.removeLast(count - max(0, Int(moved)))
    }
}
