// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// A connection to a peer process. Each message has a four-byte length prefix.
final class PeerLink {
    /// Called for each message, and once with nil when the connection closes.
    var receive: (PeerMessage?) -> Void = { _ in }
    /// The purpose of the connection: LAN gossip, WAN gossip or cluster peering.
    var purpose = JoinPurpose.lan
    /// True once the peer has sent its hello message.
    private var hasReceivedHello = false
    /// Nil once closed.
    private var stream: SocketStream?
    private var input: [UInt8] = []

    /// The maximum size of a message. A new process receives the whole log in batches of 64 entries.
    private static let maxMessageSize = 256 << 20
    /// The maximum size of the first message, which comes from an unknown sender.
    private static let maxHelloSize = 64 << 10
    /// A peer that falls this many bytes behind is disconnected.
    private static let maxUnsentBytes = 512 << 20

    init(_ descriptor: Int32, on loop: EventLoop) {
        // Disable Nagle's algorithm, because clients are waiting for these messages.
        Sockets.set(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY)
        stream = SocketStream(descriptor, loop: loop) { [weak self] event in
            switch event {
            case .ready:
                break
            case .received(let bytes):
                self?.input += bytes
                self?.decodeMessages()
            case .ended, .failed:
                self?.close()
            }
        }

        // Start later, because the owner has not set `receive` yet.
        loop.later { [weak self] in self?.stream?.start() }
    }

    /// Opens a connection. Returns nil if that fails immediately.
    convenience init?(to address: SocketAddress, on loop: EventLoop) {
        guard let descriptor = try? Sockets.open(address.family, .stream) else { return nil }
        guard (try? Sockets.connect(descriptor, to: address)) != nil else {
            closeDescriptor(descriptor)
            return nil
        }
        self.init(descriptor, on: loop)
    }

    func send(_ message: PeerMessage) {
        let bytes = message.binaryEncoding
        stream?.send(UInt32(bytes.count).bigEndianBytes + bytes)
        if let unsent = stream?.unsent, unsent > Self.maxUnsentBytes {
            close()
        }
    }

    func close() {
        guard let stream = stream.take() else { return }
        stream.close()
        receive(nil)
        receive = { _ in }
    }

    private func decodeMessages() {
        var start = 0
        while stream != nil, input.count - start >= 4 {
            let count = Int(UInt32(bigEndianBytes: input[start..<start + 4]))
            if count > (hasReceivedHello ? Self.maxMessageSize : Self.maxHelloSize) {
                return close()
            }

            guard input.count - start - 4 >= count else { break }

            var reader = BinaryReader(Array(input[(start + 4)..<(start + 4 + count)]))
            start += 4 + count
            guard let message = try? reader.value(PeerMessage.self) else { return close() }

            if case .hello = message {
                hasReceivedHello = true
            }

            receive(message)
        }

        input.removeFirst(start)
    }
}
