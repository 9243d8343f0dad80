// SPDX-License-Identifier: MIT

import FakeConsul

/// The server's side of an SMTP connection to a receiver. It accepts any sender and any password.
///
/// Each mail becomes an HTTP call whose JSON body has the fields `to`, `subject` and `body`.
struct MailSession {
    private enum State {
        case command
        case credentials
        case message
    }

    /// True if the client has just asked for TLS.
    private(set) var awaitsTLS = false

    private let host: String
    private var state = State.command
    private var recipients: [String] = []
    private var line: [UInt8] = []
    private var messageLines: [String] = []

    /// The rest of a longer line or message is dropped.
    private static let maxLineLength = 1_000
    private static let maxLines = 10_000

    init(of host: String) {
        self.host = host
    }

    static func greeting(of host: String) -> [UInt8] {
        Array("220 \(host) ESMTP\r\n".utf8)
    }

    /// Returns the replies to the client's bytes, and an HTTP request for each mail that they complete.
    mutating func receive(_ bytes: [UInt8], isEncrypted: Bool) -> (replies: [UInt8], calls: [[UInt8]]) {
        var replies = ""
        var calls: [[UInt8]] = []
        for byte in bytes where byte != UInt8(ascii: "\r") {
            guard byte == UInt8(ascii: "\n") else {
                line += line.count < Self.maxLineLength ? [byte] : []
                continue
            }

            let text = String(decoding: line.takeAll(), as: UTF8.self)
            switch state {
            case .command:
                replies += execute(text, isEncrypted: isEncrypted) + "\r\n"
            case .credentials:
                state = .command
                replies += "235 Authenticated\r\n"
            case .message where text == ".":
                state = .command
                calls.append(takeCall())
            case .message:
                messageLines += messageLines.count < Self.maxLines ? [String(text.trimmingPrefix("."))] : []
            }
        }
        return (Array(replies.utf8), calls)
    }

    /// Returns the reply to a mail for the receiver's HTTP response.
    func reply(toResponse bytes: [UInt8]) -> [UInt8] {
        Array((bytes.starts(with: "HTTP/1.1 2".utf8) ? "250 OK\r\n" : "451 The receiver is down\r\n").utf8)
    }

    private mutating func execute(_ command: String, isEncrypted: Bool) -> String {
        let words = command.uppercased().split(separator: " ")
        awaitsTLS = words.first == "STARTTLS" && !isEncrypted
        switch words.first {
        case "EHLO":
            return "250-\(host)\r\n" + (isEncrypted ? "" : "250-STARTTLS\r\n") + "250 AUTH PLAIN"
        case "STARTTLS" where awaitsTLS:
            return "220 Ready to start TLS"
        case "AUTH" where words.dropFirst().first == "PLAIN":
            state = words.count > 2 ? .command : .credentials
            return words.count > 2 ? "235 Authenticated" : "334 "
        case "MAIL", "RSET":
            recipients = []
            return "250 OK"
        case "RCPT":
            let address = command.drop { $0 != ":" }.drop { ":< ".contains($0) }.prefix { $0 != ">" }
            recipients += recipients.count < Self.maxLines ? [String(address)] : []
            return "250 OK"
        case "DATA":
            state = .message
            return "354 End the message with a dot"
        case "HELO", "NOOP":
            return "250 OK"
        case "QUIT":
            return "221 Bye"
        default:
            return "502 Not implemented"
        }
    }

    private mutating func takeCall() -> [UInt8] {
        let lines = messageLines.takeAll()
        let header = lines.prefix { !$0.isEmpty }
        // A header field continues on the lines that start with white space.
        let fromSubject = header.drop { !$0.lowercased().hasPrefix("subject:") }
        let subject = fromSubject.prefix(1) + fromSubject.dropFirst().prefix { $0.first?.isWhitespace == true }
        let json: JSONValue = [
            "to": .array(recipients.map(JSONValue.string)),
            "subject": .string(String(subject.joined().dropFirst("subject:".count).drop(while: \.isWhitespace))),
            "body": .string(lines.dropFirst(subject.isEmpty ? 0 : header.count + 1).joined(separator: "\n")),
        ]

        let body = Array(json.compact.utf8)
        return Array("POST /mail HTTP/1.1\r\nHost: \(host)\r\nContent-Length: \(body.count)\r\n\r\n".utf8) + body
    }
}
