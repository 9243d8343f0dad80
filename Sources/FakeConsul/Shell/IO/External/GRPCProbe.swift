// SPDX-License-Identifier: MIT

/// Queries a gRPC server's health service (Consul's `CheckGRPC`).
final class GRPCProbe<Run: TaskContext<ProbeResult>>: ExternalTask {
    let run: Run
    private let target: String
    private let address: String
    private let service: String
    private let tls: ProbeTLS?
    private var frames = HTTP2FrameReader()
    private var headers = HPACKDecoder()
    private var block: [UInt8] = []
    private var blockEndsStream = false
    private var data: [UInt8] = []
    private var isConnected = false

    private static var maxResponseSize: Int { 4096 }
    /// gRPC's `minConnectTimeout`.
    private static var dialTimeout: Duration { .seconds(20) }

    init(_ target: String, _ tls: ProbeTLS?, _ run: Run) {
        self.target = target
        let parts = target.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        address = String(parts.first ?? "")
        service = parts.count > 1 ? String(parts[1]) : ""
        self.tls = tls
        self.run = run
    }

    func start() {
        let proxy: HTTPProxy?
        do throws(IOError) {
            // gRPC uses `HTTPS_PROXY` even without TLS.
            proxy = try HTTPProxy.configured(for: address, usesTLS: true, run.environment)
        } catch {
            return failConnection("transport: Error while dialing: \(error.message)")
        }

        run.startTimeout { [self] in fail(GRPCHealth.deadlineExceeded) }
        let request = GRPCHealth.request(service: service, authority: address)
        let dial = Dial(
            address: address,
            timeout: Self.dialTimeout,
            tls: tls,
            protocols: ["h2"],
            proxy: proxy.map { ProxyHandshake($0, as: .grpc) },
            firstBytes: HTTP2Frame.clientPreface + request
        )
        run.connect(dial, failed: { [self] in failConnection("transport: Error while dialing: \($0)") }) {
            [weak self] in
            self?.handleEvent($0)
        }
    }

    private func handleEvent(_ event: SocketStream.Event) {
        switch event {
        case .received(let bytes):
            received(bytes)
        case .ready:
            isConnected = true
        case .ended where !isConnected:
            failConnection("transport: authentication handshake failed: EOF")
        case .ended:
            failConnection("error reading server preface: EOF")
        case .failed(let message) where !isConnected:
            failConnection("transport: authentication handshake failed: \(message)")
        case .failed(let message):
            failConnection("error reading from server: \(message)")
        }
    }

    private func received(_ bytes: [UInt8]) {
        frames.feed(bytes)
        do {
            while run.hasConnection, let frame = try frames.next() {
                try received(frame)
            }
        } catch {
            failConnection("error reading server preface: http2: malformed frame")
        }
    }

    private func received(_ frame: HTTP2Frame) throws(FormatError) {
        guard let content = frame.content else { throw HPACKDecoder.malformed }

        switch frame.type {
        case HTTP2Frame.settings where !frame.has(HTTP2Frame.endOrAck):
            run.send(HTTP2Frame(type: HTTP2Frame.settings, flags: HTTP2Frame.endOrAck).bytes)
        case HTTP2Frame.ping where !frame.has(HTTP2Frame.endOrAck):
            let echo = HTTP2Frame(
                type: HTTP2Frame.ping,
                flags: HTTP2Frame.endOrAck,
                payload: frame.payload
            )
            run.send(echo.bytes)
        case HTTP2Frame.data:
            data += content
            if data.count > Self.maxResponseSize {
                throw HPACKDecoder.malformed
            }
            if frame.has(HTTP2Frame.endOrAck) {
                ended(with: [])
            }
        case HTTP2Frame.headers, HTTP2Frame.continuation:
            if frame.type == HTTP2Frame.headers {
                blockEndsStream = frame.has(HTTP2Frame.endOrAck)
            }

            block += content
            if block.count > 64 << 10 {
                throw HPACKDecoder.malformed
            }

            if frame.has(HTTP2Frame.endHeaders) {
                let fields = try headers.decode(block)
                block = []
                if blockEndsStream {
                    ended(with: fields)
                }
            }
        case HTTP2Frame.resetStream:
            fail(GRPCHealth.error(code: 13, message: "stream terminated by RST_STREAM"))
        default:
            break
        }
    }

    /// Evaluates the complete response: first the status in the trailers, then the message.
    private func ended(with trailers: [(name: String, value: String)]) {
        let status = trailers.first { $0.name == "grpc-status" }.flatMap { Int($0.value) } ?? 0
        if status != 0 {
            let message = trailers.first { $0.name == "grpc-message" }?.value ?? ""
            let decoded = PercentEncoding.decodePath(message.utf8).map {
                String(decoding: $0, as: UTF8.self)
            }
            return fail(GRPCHealth.error(code: status, message: decoded ?? message))
        }

        guard let serving = GRPCHealth.servingStatus(data) else {
            return fail(GRPCHealth.error(code: 13, message: "unexpected EOF"))
        }
        guard serving == "SERVING" else { return fail("gRPC \(target) serving status: \(serving)") }
        run.finish(.passing, "gRPC check \(target): success")
    }

    private func failConnection(_ message: String) {
        fail(GRPCHealth.error(code: 14, message: "connection error: desc = \(GoQuote.quote(message))"))
    }

    private func fail(_ message: String) {
        run.finish(.critical, message)
    }
}

/// The request and the response of gRPC's health service (grpc.health.v1), and gRPC's error messages.
enum GRPCHealth {
    static let userAgent = "grpc-go/1.56.3"

    static func request(service: String, authority: String) -> [UInt8] {
        // `POST` and `http` are in the static table. The other fields are literals that are not added to the dynamic
        // table.
        var fields: [UInt8] = [0x83, 0x86]
        fields += field(4, "/grpc.health.v1.Health/Check") + field(1, authority) + field(31, "application/grpc")
        fields += field("te", "trailers") + field("user-agent", userAgent)
        var message: [UInt8] = []

        if !service.isEmpty {
            message = [0x0a] + varint(service.utf8.count) + Array(service.utf8)
        }

        let framed = [0] + UInt32(truncatingIfNeeded: message.count).bigEndianBytes + message
        return HTTP2Frame(
            type: HTTP2Frame.headers,
            flags: HTTP2Frame.endHeaders,
            stream: 1,
            payload: fields
        ).bytes
            + HTTP2Frame(
                type: HTTP2Frame.data,
                flags: HTTP2Frame.endOrAck,
                stream: 1,
                payload: framed
            ).bytes
    }

    /// Returns the serving status in a message, with gRPC's name for it. Returns nil if the message is malformed.
    static func servingStatus(_ data: [UInt8]) -> String? {
        guard data.count >= 5, data[0] == 0 else { return nil }
        guard UInt32(bigEndianBytes: data[1..<5]) == UInt32(clamping: data.count - 5) else { return nil }

        let message = data[5...]
        guard message.count >= 2, message.first == 0x08 else { return "UNKNOWN" }

        switch message.last {
        case 0: return "UNKNOWN"
        case 1: return "SERVING"
        case 2: return "NOT_SERVING"
        case 3: return "SERVICE_UNKNOWN"
        case let other?: return "\(other)"
        case nil: return nil
        }
    }

    /// Returns Go's message for a status: `rpc error: code = NotFound desc = unknown service`.
    static func error(code: Int, message: String) -> String {
        let names = [
            "OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded", "NotFound", "AlreadyExists",
            "PermissionDenied", "ResourceExhausted", "FailedPrecondition", "Aborted", "OutOfRange", "Unimplemented",
            "Internal", "Unavailable", "DataLoss", "Unauthenticated",
        ]

        let name = names.indices.contains(code) ? names[code] : "Code(\(code))"
        return "rpc error: code = \(name) desc = \(message)"
    }

    static let deadlineExceeded = error(code: 4, message: "context deadline exceeded")

    private static func field(_ staticName: UInt8, _ value: String) -> [UInt8] {
        // Four bits hold an index below 15. For a larger one, they are all ones, and the rest follows.
        (staticName < 15 ? [staticName] : [15, staticName - 15]) + string(value)
    }

    private static func field(_ name: String, _ value: String) -> [UInt8] {
        [0] + string(name) + string(value)
    }

    private static func string(_ text: String) -> [UInt8] {
        let count = text.utf8.count
        return (count < 127 ? [UInt8(count)] : [127] + varint(count - 127)) + Array(text.utf8)
    }

    /// Encodes a number with seven bits per byte, the lowest first, as in Protocol Buffers and HPACK.
    private static func varint(_ number: Int) -> [UInt8] {
        var rest = number
        var bytes: [UInt8] = []
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }

        return bytes + [UInt8(truncatingIfNeeded: rest)]
    }
}
