// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// JSON of the wrong shape is rejected with Consul's error message, at every field of every request body.
struct WrongShapeTests {
    struct Document: Sendable, CustomTestStringConvertible {
        let target: String
        /// The prefix that Consul adds to the decoder's message.
        var errorPrefix = "Request decode failed: "
        /// Fields, by the last component of their path, that also accept values of these kinds.
        var takes: [String: Set<String>] = [:]
        let text: String

        var testDescription: String { target }
    }

    /// Durations are strings or numbers, and an `interface{}` accepts anything. Structs that Consul decodes with
    /// `json.Unmarshal` accept unknown members.
    private static let time: Set<String> = ["string", "number"]
    private static let anything: Set<String> = ["string", "number", "bool", "array", "object"]

    private static let check = """
        "CheckID": "c", "Name": "c", "Status": "passing", "Notes": "n", "TTL": "10s", "HTTP": "", "Header": {"X": ["y"]},
        "Method": "", "Body": "", "DisableRedirects": false, "TCP": "", "UDP": "", "GRPC": "", "GRPCUseTLS": false,
        "Interval": "0s", "Timeout": "1s", "AliasNode": "", "AliasService": "", "TLSServerName": "", "TLSSkipVerify": true,
        "DockerContainerID": "", "Shell": "", "ScriptArgs": [], "SuccessBeforePassing": 1, "FailuresBeforeWarning": 1,
        "FailuresBeforeCritical": 2, "DeregisterCriticalServiceAfter": "1h", "OutputMaxSize": 5
        """

    /// Consul only checks strings and numbers here, and ignores other types.
    private static let checkTimes = Dictionary(
        uniqueKeysWithValues: [
            "TTL",
            "Interval",
            "Timeout",
            "DeregisterCriticalServiceAfter",
        ].map { ($0, anything) }
    )

    static let documents: [Document] = [
        Document(
            target: "/v1/agent/service/register",
            takes: checkTimes.merging(["a": anything, "Config": ["object"], "Connect": ["object"]]) { a, _ in a },
            text: """
                {"Kind": "", "ID": "s", "Name": "s", "Tags": ["a"], "Address": "1.2.3.4", "Port": 80, "Meta": {"k": "v"},
                 "TaggedAddresses": {"lan": {"Address": "1.2.3.4", "Port": 1}}, "Weights": {"Passing": 1, "Warning": 1},
                 "EnableTagOverride": true, "Token": "", "SocketPath": "", "Check": {\(check)},
                 "Checks": [{"CheckID": "d", "TTL": "1s"}], "Locality": {"Region": "r", "Zone": "z"},
                 "Proxy": {"Mode": "", "Config": {"a": 1}}, "Connect": {"Native": false}}
                """
        ),
        Document(
            target: "/v1/agent/check/register",
            takes: checkTimes,
            text:
                "{\"ID\": \"i\", \"ServiceID\": \"\", \"Token\": \"\", \(check.replacing("\"CheckID\": \"c\", ", with: ""))}"
        ),
        Document(target: "/v1/agent/check/update/t", text: #"{"Status": "passing", "Output": "o"}"#),
        Document(
            target: "/v1/catalog/register",
            takes: checkTimes.merging(["Definition": ["object"]]) { a, _ in a },
            text: """
                {"Datacenter": "dc1", "ID": "adf4238a-882b-9ddc-4a9d-5b6758e4159e", "Node": "n", "Address": "1.2.3.4",
                 "TaggedAddresses": {"lan": "1.2.3.4"}, "NodeMeta": {"k": "v"}, "SkipNodeUpdate": false,
                 "Service": {"ID": "s", "Service": "s", "Tags": ["a"], "Meta": {"k": "v"}, "Port": 80, "Address": "x",
                   "Weights": {"Passing": 1, "Warning": 1}, "EnableTagOverride": false},
                 "Check": {"Node": "n", "CheckID": "c", "Name": "c", "Notes": "n", "Status": "passing", "ServiceID": "s",
                   "Definition": {"Interval": "10s", "Timeout": "1s", "TCP": "1.2.3.4:1", "Header": {"X": ["y"]}}},
                 "Checks": [{"Node": "n", "CheckID": "d", "Status": "passing"}], "Token": ""}
                """
        ),
        Document(
            target: "/v1/catalog/deregister",
            text: #"{"Datacenter": "dc1", "Node": "none", "ServiceID": "s", "CheckID": "c", "Token": ""}"#
        ),
        Document(
            target: "/v1/session/create",
            takes: ["LockDelay": anything, "": ["object"]],
            text: """
                {"LockDelay": "15s", "Name": "n", "Node": "node1", "Checks": ["serfHealth"], "NodeChecks": ["serfHealth"],
                 "ServiceChecks": [], "Behavior": "release", "TTL": "30s"}
                """
        ),
        Document(
            target: "/v1/txn",
            errorPrefix: "Failed to parse body: ",
            takes: ["Interval": time, "Definition": ["object"]],
            text: """
                [{"KV": {"Verb": "set", "Key": "k", "Value": "dg==", "Flags": 1, "Index": 1, "Session": ""}},
                 {"Node": {"Verb": "set", "Node": {"Node": "n", "Address": "1.2.3.4", "Meta": {"k": "v"}}}},
                 {"Service": {"Verb": "set", "Node": "n", "Service": {"ID": "s", "Service": "s", "Port": 1, "Tags": ["a"]}}},
                 {"Check": {"Verb": "set", "Check": {"Node": "n", "CheckID": "c", "Name": "c", "Status": "passing",
                   "Definition": {"Interval": "10s"}}}}]
                """
        ),
    ]

    private static let kinds = [
        "null": "null",
        "bool": "true",
        "number": "1.5",
        "string": "\"x\"",
        "array": "[true]",
        "object": "{\"x\":1}",
    ]

    private static let decoderMessages = [
        "json: cannot unmarshal ",
        "json: unknown field ",
        "time: ",
        "strconv.",
        "illegal base64",
        "invalid character",
    ]

    @Test(arguments: documents)
    func wrongKind_returnsConsulsError_atEveryField(_ document: Document) throws {
        let world = try TestWorld()
        _ = world.text("PUT", "/v1/agent/check/register", #"{"ID": "t", "Name": "t", "TTL": "10s"}"#)
        let json = try JSONParser.parse(Array(document.text.utf8), .whole)
        let whole = world.text("PUT", document.target, document.text)
        expectEqual(whole.status, 200, "\(whole)")

        for (number, location) in json.locations.enumerated() {
            for (kind, text) in Self.kinds.sorted(by: { $0.key < $1.key }) {
                var left = number
                var body: [UInt8] = []
                json.write(to: &body, replacing: &left, by: Array(text.utf8))
                let id = world.submit("PUT", document.target, body: body)
                guard let (response, _) = world.takeResponse(to: id, within: .zero) else {
                    expectEqual(kind, "null", "\(location) as \(kind) is not answered")
                    expect(world.hangUps[id] != nil, "\(location) as \(kind) is not answered")
                    continue
                }

                let result = (status: response.status.code, text: response.text)
                let takes =
                    kind == "null" || kind == location.kind && kind != "object" && kind != "array" && kind != "number"
                    || document.takes[location.name]?.contains(kind) ?? false
                expect(!result.text.contains("Optional("), "\(location) \(kind): \(result)")

                guard !takes else { continue }

                let hasKnownMessage = Self.decoderMessages.contains { result.text.hasPrefix(document.errorPrefix + $0) }
                expectEqual(result.status, 400, "\(location) as \(kind): \(result)")
                expect(hasKnownMessage, "\(location) as \(kind): \(result)")
            }
        }
    }

    @Test func truncatedDocuments_areRejected_atEveryByte() throws {
        let world = try TestWorld()
        for document in Self.documents {
            let bytes = Array(document.text.utf8)
            for end in stride(from: 1, to: bytes.count - 1, by: 7) {
                let result = world.send("PUT", document.target, body: Array(bytes[..<end]))
                let text = result.text
                expectEqual(result.status, .badRequest, "\(document.target) \(end): \(text)")
                expectEqual(
                    text,
                    document.errorPrefix + "unexpected EOF",
                    "\(document.target) \(end): \(text)"
                )
            }
        }
    }

    /// Without ACLs, a token's body is not decoded. An event's payload can be any bytes.
    @Test(arguments: ["null", "[]", "{\"Token\":1}", "{", "\u{0}", "x"])
    func undecodedBodies_areAcceptedUnchanged(_ body: String) throws {
        let world = try TestWorld()
        expect(world.text("PUT", "/v1/agent/token/default", body) == (401, "ACL support disabled"))
        world.write("/v1/event/fire/e", body)
    }
}

extension JSONValue {
    fileprivate struct ValueLocation: CustomStringConvertible {
        let name: String
        let kind: String
        var description: String { "\(name) (\(kind))" }
    }

    /// Every value in document order, with its name or the name of its enclosing list.
    fileprivate var locations: [ValueLocation] { locations(named: "") }

    private func locations(named name: String) -> [ValueLocation] {
        let own = [ValueLocation(name: name, kind: goKind)]
        switch self {
        case .array(let elements): return own + elements.flatMap { $0.locations(named: name) }
        case .object(let members): return own + members.flatMap { $0.value.locations(named: $0.name) }
        default: return own
        }
    }
}
