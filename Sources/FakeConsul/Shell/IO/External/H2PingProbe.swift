// SPDX-License-Identifier: MIT

/// One HTTP/2 frame (RFC 9113 §4.1).
struct HTTP2Frame {
    static let data: UInt8 = 0
    static let headers: UInt8 = 1
    static let resetStream: UInt8 = 3
    static let settings: UInt8 = 4
    static let ping: UInt8 = 6
    static let continuation: UInt8 = 9

    /// END_STREAM for DATA and HEADERS, ACK for SETTINGS and PING.
    static let endOrAck: UInt8 = 1
    static let endHeaders: UInt8 = 4
    static let padded: UInt8 = 8
    static let priority: UInt8 = 0x20

    /// The first bytes that a client sends: the preface and its settings.
    static let clientPreface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + HTTP2Frame(type: settings).bytes

    var type: UInt8
    var flags: UInt8 = 0
    var stream: UInt32 = 0
    var payload: [UInt8] = []

    func has(_ flag: UInt8) -> Bool {
        flags & flag != 0
    }

    var bytes: [UInt8] {
        let length = payload.count
        return [UInt8(truncatingIfNeeded: length >> 16), UInt8(truncatingIfNeeded: length >> 8)] + [
            UInt8(truncatingIfNeeded: length),
            type,
            flags,
        ] + stream.bigEndianBytes + payload
    }

    /// The payload without padding and priority, or nil if the frame is malformed.
    var content: ArraySlice<UInt8>? {
        guard type == Self.data || type == Self.headers else { return payload[...] }

        var rest = payload[...]
        if has(Self.padded) {
            guard let padding = rest.popFirst(), rest.count >= Int(padding) else { return nil }
            rest = rest.dropLast(Int(padding))
        }

        if type == Self.headers && has(Self.priority) {
            if rest.count < 5 {
                return nil
            }
            rest = rest.dropFirst(5)
        }

        return rest
    }
}

struct HTTP2FrameReader {
    /// The maximum payload of a frame, unless the receiver allows more.
    private static let maxPayloadSize = 16_384
    private var buffer: [UInt8] = []

    mutating func feed(_ bytes: [UInt8]) {
        buffer += bytes
    }

    /// Returns the next frame, or nil if it is still incomplete.
    mutating func next() throws(FormatError) -> HTTP2Frame? {
        guard buffer.count >= 9 else { return nil }

        let length = Int(buffer[0]) << 16 | Int(buffer[1]) << 8 | Int(buffer[2])
        if length > Self.maxPayloadSize {
            throw FormatError("http2: frame too large")
        }

        guard buffer.count >= 9 + length else { return nil }

        let stream = UInt32(bigEndianBytes: buffer[5..<9]) & 0x7fff_ffff
        let payload = Array(buffer[9..<9 + length])
        defer { buffer.removeFirst(9 + length) }
        return HTTP2Frame(type: buffer[3], flags: buffer[4], stream: stream, payload: payload)
    }
}

extension UInt32 {
    package init(bigEndianBytes bytes: ArraySlice<UInt8>) {
        self = bytes.reduce(0) { $0 << 8 | UInt32($1) }
    }
}

/// Sends an HTTP/2 PING and waits for its echo (Consul's `CheckH2PING`).
final class H2PingProbe<Run: TaskContext<ProbeResult>>: ExternalTask {
    let run: Run
    private let address: String
    private let tls: ProbeTLS?
    private var frames = HTTP2FrameReader()
    private var isConnected = false

    private static var echo: [UInt8] { Array("fakeping".utf8) }

    init(_ address: String, _ tls: ProbeTLS?, _ run: Run) {
        self.address = address
        self.tls = tls
        self.run = run
    }

    func start() {
        run.startTimeout { [self] in fail(run.timeoutMessage) }
        let bytes = HTTP2Frame.clientPreface + HTTP2Frame(type: HTTP2Frame.ping, payload: Self.echo).bytes
        let dial = Dial(address: address, timeout: run.timeout, tls: tls, protocols: ["h2"], firstBytes: bytes)
        run.connect(dial, failed: fail) { [weak self] in self?.handleEvent($0) }
    }

    private func handleEvent(_ event: SocketStream.Event) {
        switch event {
        case .received(let bytes): received(bytes)
        case .ready: isConnected = true
        case .ended: fail("EOF")
        case .failed(let message): fail(message)
        }
    }

    private func received(_ bytes: [UInt8]) {
        frames.feed(bytes)
        do throws(FormatError) {
            while run.hasConnection, let frame = try frames.next() {
                received(frame)
            }
        } catch {
            run.finish(.critical, "HTTP2 ping failed: \(error.message)")
        }
    }

    private func received(_ frame: HTTP2Frame) {
        if frame.type == HTTP2Frame.settings && !frame.has(HTTP2Frame.endOrAck) {
            run.send(HTTP2Frame(type: HTTP2Frame.settings, flags: HTTP2Frame.endOrAck).bytes)
        }
        if frame.type == HTTP2Frame.ping && frame.has(HTTP2Frame.endOrAck) && frame.payload == Self.echo {
            run.finish(.passing, "HTTP2 ping was successful")
        }
    }

    private func fail(_ message: String) {
        run.finish(
            .critical,
            (isConnected ? "HTTP2 ping failed: " : "Failed to dial to \(address): ") + message
        )
    }
}
