// SPDX-License-Identifier: MIT

/// Something that the user's code has done to a socket.
struct LockstepAction {
    enum Kind: String, CaseIterable {
        case connect, listen, bind, send, shutdown, close
        case keepAlive = "keep_alive"
        case sendTo = "send_to"
    }

    let kind: Kind
    let socket: Int
    /// The position in the step, for error messages.
    let path: String
    /// The place in the user's code, for a report.
    let place: String?
    private(set) var address = VirtualAddress(host: "", port: 0)
    private(set) var process: String?
    private(set) var bytes: [UInt8] = []
    private(set) var keepAlive: VirtualSocket.KeepAlive?

    var opensSocket: Bool { kind == .connect || kind == .listen || kind == .bind }

    init(_ json: JSONValue, at path: String) throws(FakeConsulError) {
        self.path = path
        var fields = try StrictObject(json, at: path)
        let kind: Kind? = try fields.choice("action")
        let socket = try fields.integer("socket", in: .min ... .max)
        self.kind = try fields.required("action", kind)
        self.socket = try fields.required("socket", socket)
        place = try fields.text("place")

        if opensSocket || kind == .sendTo {
            let host = try fields.text("host", upTo: 255)
            let port = try fields.integer("port", in: 0...65_535)
            address = VirtualAddress(host: try fields.required("host", host), port: try fields.required("port", port))
        }
        if opensSocket {
            process = try fields.text("process")
        } else if kind == .send || kind == .sendTo {
            let encoded = try fields.requiredText("data", upTo: .max)
            guard let decoded = try? Base64.standard.decode(encoded) else {
                throw fields.error("data", "must be Base64")
            }
            guard kind == .send || decoded.count <= VirtualDatagramSocket.maxLength else {
                throw fields.error("data", "a datagram can have at most \(VirtualDatagramSocket.maxLength) bytes")
            }
            bytes = decoded
        }

        if kind == .connect || kind == .keepAlive, var settings = try fields.object("keep_alive") {
            keepAlive = try Self.keepAlive(from: &settings)
        }

        try fields.finish()
    }

    /// Reads the socket options, with Linux's units and limits.
    private static func keepAlive(from fields: inout StrictObject) throws(FakeConsulError) -> VirtualSocket.KeepAlive {
        var result = VirtualSocket.KeepAlive()
        result.idle = try fields.integer("idle", in: 1...32_767).map { .seconds($0) } ?? result.idle
        result.interval = try fields.integer("interval", in: 1...32_767).map { .seconds($0) } ?? result.interval
        result.count = try fields.integer("count", in: 1...127) ?? result.count
        try fields.finish()
        return result
    }
}
