// SPDX-License-Identifier: MIT

import FakeConsul

/// Reads something from each replica of a program at a fixed rate, and tests it.
package struct Probe: Sendable {
    enum Source: Sendable {
        /// A whole URL, or only its end: `:8080/status`, `/status`.
        case url(String)
        case file(String)
        case command(String)
        /// The latest line of the output that contains this text.
        case output(String)
    }

    let name: String
    /// A program, or one replica.
    let target: String
    let rate: Rate
    let timeout: Duration
    /// Nil for any HTTP status from 200 to 299, or the exit status 0.
    let status: Int?
    /// Names and indexes, separated by dots; nil for the whole text.
    let jsonPath: String?
    let requiredText: String
    let source: Source
    /// The other parts of the request, if the source is a URL. The header's values and the body may have variables.
    let method: String
    let header: [(name: String, value: String)]
    let body: String

    private static let maxConcurrentReadings = 1_000

    var readsOutput: Bool { if case .output = source { true } else { false } }
    var readsURL: Bool { if case .url = source { true } else { false } }

    /// True if all runs have the same file, so that they must not overlap.
}

extension Probe: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "probe",
            "Reads the state of a program",
            Field<String>.text("name", "A name, for conditions and reports."),
            Field<String>.text("of", "A program, or one of its replicas."),
            Field<Rate>.stringEncoded(
                "rate",
                as: Rate.expectedFormat,
                else: .perSecond(1),
                "The rate for each replica."
            ),
            Field<Duration>.duration(
                "timeout",
                in: Duration.milliseconds(1)...Duration.seconds(3_600),
                else: .seconds(5),
                "The time after which a request or a command has failed."
            ),
            Field<Int?>.optional(.integer("status", in: 0...599, "The HTTP status or exit status that passes.")),
            Field<String?>.optional(.text("json", "The path of the value in a JSON text, such as members.0.role.")),
            Field<String>.text("contains", else: "", "A text that the value must contain to pass."),
            Field<Source>.inlined,
            Field<String>.text("method", else: "GET", "The method of the request."),
            headerField,
            Field<String>.body("body", "The body of the request: a string or any JSON value."),
            make: {
                try Probe(
                    name: $0,
                    target: $1,
                    rate: $2,
                    timeout: $3,
                    status: $4,
                    jsonPath: $5,
                    requiredText: $6,
                    source: $7,
                    method: $8,
                    header: $9,
                    body: $10
                )
                .validated()
            },
            parts: {
                (
                    $0.name, $0.target, $0.rate, $0.timeout, $0.status, $0.jsonPath, $0.requiredText, $0.source,
                    $0.method, $0.header, $0.body
                )
            }
        )
    ]

    /// As in Consul's checks, a field can have a list of values.
    private static let headerField: Field<[(name: String, value: String)]> =
        Field<JSONValue>.value("header", else: .object([]), "The header fields of the request.").converted { json in
            let fields = json.members.map { name, value in
                (
                    name: name,
                    value: (value.elements.isEmpty ? [value] : value.elements).map(\.text).joined(separator: ", ")
                )
            }
            guard case .object = json,
                fields.allSatisfy({ isToken($0.name) && !$0.value.isEmpty && !$0.value.contains(where: \.isNewline) })
            else {
                throw FakeConsulError(
                    #"must be names with values, such as { Host = "shop.example.com" }"#,
                    field: "header"
                )
            }
            return fields
        } back: { fields in
            .object(fields.map { ($0.name, .string($0.value)) })
        }

    private static func isToken(_ text: String) -> Bool {
        !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
    }

    private func validated() throws -> Self {
        guard timeout <= rate.interval * Self.maxConcurrentReadings else {
            let reason = "more than \(Self.maxConcurrentReadings) samples could overlap; lower the rate or the timeout"
            throw FakeConsulError(reason, field: "rate")
        }

        guard Self.isToken(method), method == method.uppercased() else {
            throw FakeConsulError("must be an HTTP method, such as POST", field: "method")
        }
        let requestFields = [("method", method != "GET"), ("header", !header.isEmpty), ("body", !body.isEmpty)]
        if !readsURL, let (field, _) = requestFields.first(where: \.1) {
            throw FakeConsulError("only applies to get", field: field)
        }

        switch source {
        case .url(let url) where !["/", ":", "http://", "https://"].contains(where: url.hasPrefix):
            throw FakeConsulError("must be like /status, :8080/status or https://$HOST:$PORT/status", field: "get")
        case .url where [301, 302, 303, 307, 308].contains(status):
            throw FakeConsulError("a probe follows redirects; to see one, use a command with curl", field: "status")
        case .file where status != nil, .output where status != nil:
            throw FakeConsulError("only applies to get and command", field: "status")
        default:
            return self
        }
    }
}

extension Probe.Source: CodecRepresentable {
    static let codecs: [Codec<Self>] = [
        Codec("get", "Requests a URL", .text("get", "A URL, or its end: /status, :8080/status."), make: { .url($0) }) {
            if case .url(let url) = $0 { url } else { nil }
        },
        Codec("file", "Reads a file", .text("file", "Its path, such as $TMPDIR/state."), make: { .file($0) }) {
            if case .file(let path) = $0 { path } else { nil }
        },
        Codec("command", "Runs a command", .text("command", "A shell command."), make: { .command($0) }) {
            if case .command(let command) = $0 { command } else { nil }
        },
        Codec("output", "Reads the output", .text("output", "The text that selects lines."), make: { .output($0) }) {
            if case .output(let text) = $0 { text } else { nil }
        },
    ]
}
