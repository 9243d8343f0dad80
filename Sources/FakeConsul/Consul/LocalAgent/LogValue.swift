// SPDX-License-Identifier: MIT

/// A value in a log line. hclog prints it with Go's `%v` in a text log, and marshals it in a JSON log.
package protocol LogValue: Sendable {
    var logText: String { get }
    var logJSON: JSONValue { get }
}

/// A value whose Go type has no counterpart here.
package struct FormattedLogValue: LogValue {
    package let logText: String
    package let logJSON: JSONValue

    package init(_ text: String, json: JSONValue) {
        logText = text
        logJSON = json
    }
}

extension String: LogValue {
    package var logText: String { self }
    package var logJSON: JSONValue { .string(self) }
}

extension Bool: LogValue {
    package var logText: String { String(self) }
    package var logJSON: JSONValue { .bool(self) }
}

extension LogValue where Self: BinaryInteger {
    package var logText: String { String(self) }
    package var logJSON: JSONValue { .number(logText) }
}

extension Int: LogValue {}
extension UInt64: LogValue {}

extension Duration: LogValue {
    package var logText: String { GoDuration.format(self) }
    package var logJSON: JSONValue { nanoseconds.document }
}

extension RaftServer: LogValue {
    package var logText: String { goDescription }
    package var logJSON: JSONValue {
        .object(merging: ["Suffrage": suffrage == .voter ? 0 : 1, "ID": id.name, "Address": address])
    }
}

extension Member: LogValue {
    var logJSON: JSONValue {
        var json = JSONWriter()
        write(to: &json)
        return JSONValue.reading(json.bytes) ?? .null
    }
}

extension AgentIdentity {
    /// The server's address as Go's `net.TCPAddr`.
    var loggedServerAddress: FormattedLogValue {
        FormattedLogValue(serverAddress, json: .object(merging: ["IP": address, "Port": serverPort, "Zone": ""]))
    }
}
