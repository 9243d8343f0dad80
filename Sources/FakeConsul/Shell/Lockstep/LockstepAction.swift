// SPDX-License-Identifier: MIT

/// Something that the user's code has done to a socket.
struct LockstepAction {
    enum Kind: String, CaseIterable {
        case connect, listen, send, shutdown, close
    }

    let kind: Kind
    let socket: Int
    /// The position in the step, for error messages.
    let path: String
    private(set) var address = VirtualAddress(host: "", port: 0)
    private(set) var process: String?
    private(set) var bytes: [UInt8] = []

    var opensSocket: Bool { kind == .connect || kind == .listen }

    init(_ json: JSONValue, at path: String) throws(FakeConsulError) {
        self.path = path
        var fields = try StrictObject(json, at: path)
        let kind: Kind? = try fields.choice("action")
        let socket = try fields.integer("socket", in: .min ... .max)
        self.kind = try fields.required("action", kind)
        self.socket = try fields.required("socket", socket)

        if opensSocket {
            let host = try fields.text("host", upTo: 255)
            let port = try fields.integer("port", in: 0...65_535)
            address = VirtualAddress(host: try fields.required("host", host), port: try fields.required("port", port))
            process = try fields.text("process")
        } else if kind == .send {
            let encoded = try fields.requiredText("data", upTo: .max)
            guard let decoded = try? Base64.standard.decode(encoded) else {
                throw fields.error("data", "must be Base64")
            }
            bytes = decoded
        }

        try fields.finish()
    }
}
