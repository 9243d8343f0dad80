// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Checks that the OpenAPI document and the code agree.
struct SimDocumentEndpointTests {
    /// The schemas that follow from the forms of faults and wire actions.
    private static let derived: [(name: String, schema: Schema, summary: String)] = [
        ("ActiveFault", FaultSchemas.active, "An active fault, with the fields of its kind."),
        ("Fault", FaultSchemas.any, "A fault to inject."),
        ("WireAction", WireAction.schema, "An action: its name, or an object with its name and options."),
    ]

    /// With `UPDATE_DOCUMENTS=1` in the environment, these schemas are regenerated.
    @Test func faultsAndActions_areWhatTheCodeSays() throws {
        let isUpdate = ProcessInfo.processInfo.environment["UPDATE_DOCUMENTS"] == "1"
        var schemas = SimDocument.schemas.members
        for (name, schema, summary) in Self.derived {
            var json = JSONWriter()
            json.object { schema.writeMembers(to: &$0, summary: summary) }
            let place = try require(schemas.firstIndex { $0.name == name })
            let value = try require(JSONValue.reading(json.bytes))

            if !isUpdate {
                expectEqual(
                    schemas[place].value,
                    value,
                    "\(name) in openapi.json is old: UPDATE_DOCUMENTS=1 swift test --filter SimDocument"
                )
            }

            schemas[place].value = value
        }

        guard isUpdate else { return }

        let document = SimDocument.json.members.map { name, value in
            (
                name: name,
                value: name != "components"
                    ? value
                    : .object(
                        value.members.map { part in
                            (name: part.name, value: part.name == "schemas" ? .object(schemas) : part.value)
                        }
                    )
            )
        }

        let path = SourceFile.root + "/Sources/FakeConsul/Shell/WebUI/openapi.json"
        try (JSONValue.object(document).pretty(indentation: "  ") + "\n").write(
            toFile: path,
            atomically: true,
            encoding: .utf8
        )
    }

    @Test func served_isTheSame() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let served = world.send("GET", "/sim/v1/openapi.json", at: "s1")?.text ?? ""
        expectEqual(JSONValue.reading(Array(served.utf8)), SimDocument.json)
    }

    @Test func everyPath_isAnOperation_andEveryOperationAPath() throws {
        let paths = try require(SimDocument.json["paths"])
        let described = paths.members.flatMap { path in
            path.value.members.map {
                $0.name.uppercased() + " " + (path.name.split(separator: "{").first ?? "")
            }
        }

        let routed = SimAPI.operations.map { $0.method.name + " " + $0.path }
        expectEqual(described.sorted(), routed.sorted())
    }

    @Test func everyNamedSchema_isThere_andUsed() {
        let names = Set(SimDocument.schemas.members.map(\.name))
        let used = SimDocument.json.compact.split(separator: "\"").filter {
            $0.hasPrefix("#/components/schemas/")
        }
        expectEqual(Set(used.map { String($0.dropFirst(21)) }), names)
    }

    // MARK: Requests

    /// Values that a fault's members may have.
    private static let samples = Dictionary(
        (FaultJSONTests.examples + FaultJSONTests.forms.map(\.0)).flatMap { text in
            JSONValue.reading(Array(text.utf8))?.members.map { ($0.name, $0.value.orderedJSON) } ?? []
        }
    ) { first, _ in first }.merging([
        "selector": #""s1""#,
        "name": #""session-gone""#,
        "rule": #"{"action":"index_zero"}"#,
        "groups": #"[["s1"]]"#,
        "from": #"["s1"]"#,
        "waits": "false",
        "wipe_data": "false",
        "action": #""pause""#,
        "skip": "1",
        "without": "[]",
        "lasting": #""1s""#,
        "create": "true",
        "agent": #""c1""#,
        "matching": #""GET /v1/kv/*""#,
        "down": #""1s""#,
    ]) { $1 }

    private static func body(_ members: [Schema.Member]) -> String {
        "{"
            + members.map { member in
                var value = samples[member.name] ?? ""
                if case .text(let kinds) = member.schema, member.name == "kind" {
                    value = "\"\(kinds[0])\""
                }
                if value == #""s1""#, members[0].summary.contains("rolling deploy") {
                    value = #""web""#
                }
                if member.name == "to" {
                    value = if case .list = member.schema { #"["s2"]"# } else { #""s2""# }
                }
                if member.name == "to", members.contains(where: { $0.name == "waits" }) {
                    value = #""1.16""#
                }

                return "\"\(member.name)\":\(value)"
            }.joined(separator: ",") + "}"
    }

    private static var faultForms: [[Schema.Member]] {
        guard case .oneOf(let forms) = FaultSchemas.any else { return [] }

        return forms.compactMap { form in
            if case .object(let members) = form {
                members
            } else {
                nil
            }
        }
    }

    @Test func faults_takeWhatIsDescribed_andNothingElse() throws {
        let names = Set(FaultSchemas.any.memberNames)
        expectEqual(names, Set(Self.samples.keys))

        for members in Self.faultForms {
            #expect(throws: Never.self) { try Injection(body: Array(Self.body(members).utf8)) }
            let required = members.filter(\.isRequired)
            for left in required.indices {
                var fewer = required
                fewer.remove(at: left)
                #expect(throws: FakeConsulError.self) { try Injection(body: Array(Self.body(fewer).utf8)) }
            }

            let others = names.subtracting(members.map(\.name)).sorted()
            for other in others {
                let more = members + [Schema.Member(other, other == "to" ? .selector : .any)]
                #expect(throws: FakeConsulError.self) { try Injection(body: Array(Self.body(more).utf8)) }
            }
        }
    }

    @Test func requests_takeWhatIsDescribed() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        for operation in SimAPI.operations {
            let request = Self.described(operation.method, operation.path)?["requestBody"]
            guard let schema = request?["content"]?["application/json"]?["schema"],
                let fields = schema["properties"]
            else {
                continue
            }

            let names = fields.members.map(\.name)
            let path = operation.path + (operation.path.hasSuffix("/") ? "x" : "")
            for name in names {
                let response = world.send(operation.method.name, path, "{\"\(name)\":[[]]}", at: "s1")
                expectEqual(response?.status, 400)
                expectEqual(response?.text.contains("unknown field"), false)
            }

            let unknown = world.send(operation.method.name, path, #"{"no_such":1}"#, at: "s1")?.text ?? ""
            let known = names.isEmpty ? "" : "; valid fields are " + names.joined(separator: ", ")
            expectEqual(unknown, "no_such: unknown field" + known)
        }
    }

    /// Returns the description of an operation.
    private static func described(_ method: HTTPMethod, _ path: String) -> JSONValue? {
        let paths = SimDocument.json["paths"]?.members ?? []
        return paths.first { $0.name == path || path.hasSuffix("/") && $0.name.hasPrefix(path + "{") }?.value[
            method.name.lowercased()
        ]
    }

    @Test func wireAndJournal_takeWhatIsDescribed() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let documents = [("WireRule", "/sim/v1/faults"), ("JournalCheck", "/sim/v1/journal/verify")]
        for (name, path) in documents {
            let schema = try require(SimDocument.schemas[name])
            for member in schema.memberNames + ["no_such"] {
                let valid = member == "no_such" && name == "JournalCheck" ? #""at_most":1,"# : ""
                let object = "{\(valid)\"\(member)\":[[]]}"
                let body = name == "WireRule" ? #"{"kind":"wire","rule":\#(object)}"# : object
                let response = world.send("POST", path, body, at: "s1")
                expectEqual(response?.status, 400)
                expectEqual(response?.text.contains("unknown field"), member == "no_such", "\(member)")
            }
        }
    }

    // MARK: Responses

    /// The schemas that only occur in requests, or allow any value.
    private static let asked = [
        "Document", "Fault", "JournalCheck", "JournalMatch", "RequestMatch", "WireAction", "WireRule",
    ]

    @Test func responses_haveWhatIsDescribed_andEachMemberOccurs() throws {
        let world = try TestWorld(
            servers: 3,
            clients: 1,
            json: #"{"simulation":{"instance_counts":"web=2"}}"#
        )

        var checker = SchemaChecker()
        let orders = Self.faultForms.map { ("POST", "/sim/v1/faults", Self.body($0)) }
        let others = [
            ("PUT", "/sim/v1/clock", #"{"mode":"paused"}"#),
            ("POST", "/sim/v1/clock/advance", #"{"by":"5s"}"#),
            ("POST", "/sim/v1/elections", ""),
            ("POST", "/sim/v1/schedules", #"{"kind":"random_faults","for":"2m"}"#),
            ("GET", "/sim/v1/seed", ""),
            ("GET", "/sim/v1/trace", ""),
            ("GET", "/sim/v1/clock", ""),
            ("GET", "/sim/v1/faults", ""),
            ("GET", "/sim/v1/cluster", ""),
            ("GET", "/sim/v1/instances", ""),
            ("GET", "/sim/v1/committed", ""),
            ("DELETE", "/sim/v1/faults", ""),
            ("GET", "/sim/v1/cluster", ""),
            ("POST", "/sim/v1/reset", ""),
        ]

        let match = #""method":"GET","path":"/v1/kv/*","query":{"index":true},"agent":"s1","client":"@","token":"""#
        let rule =
            #"{"name":"r","match":{\#(match)},"actions":["hang"],"probability":"1/3","after":1,"count":2,"#
            + #""executes_request":true,"includes_in_flight":true}"#
        let wire = [
            ("POST", "/sim/v1/faults", #"{"kind":"wire","rule":\#(rule)}"#),
            ("POST", "/sim/v1/faults", #"{"kind":"wire","rule":{"action":{"reset":{}}}}"#),
            ("GET", "/v1/kv/x?index=1&wait=1s&hash=h", ""),
            ("GET", "/v1/status/leader", ""),
            ("DELETE", "/sim/v1/faults", ""),
            ("GET", "/v1/kv/x?index=1&wait=1s", ""),
            ("GET", "/v1/kv/x?token=t", ""),
            ("GET", "/sim/v1/journal", ""),
            ("GET", "/sim/v1/journal/summary", ""),
            ("POST", "/sim/v1/faults", #"{"kind":"fail","name":"connection-refused"}"#),
            ("POST", "/sim/v1/journal/verify", #"{"at_most":0}"#),
            ("DELETE", "/sim/v1/journal", ""),
            ("POST", "/sim/v1/faults", #"{"kind":"fail","name":"index-zero"}"#),
            ("POST", "/sim/v1/faults", #"{"kind":"restart","selector":"s3","wipe_data":true,"down":"1s"}"#),
            ("GET", "/sim/v1/failures", ""),
            ("DELETE", "/sim/v1/faults", ""),
        ]

        let withoutEffect = [
            ("POST", "/sim/v1/services", #"{"name":"api"}"#),
            ("POST", "/sim/v1/locks", #"{"key":"leader"}"#),
            ("GET", "/sim/v1/sessions", ""),
            ("POST", "/sim/v1/faults", #"{"kind":"wire","rule":{"match":{"method":"PUT"},"action":"hold"}}"#),
            ("POST", "/sim/v1/faults", #"{"kind":"gray","selector":"follower","error":"EOF"}"#),
            ("GET", "/v1/agent/services", ""),
            ("POST", "/sim/v1/test/check", ""),
            ("GET", "/sim/v1/test/report", ""),
            ("DELETE", "/sim/v1/faults", ""),
        ]

        // The crash of an agent would make its restart impossible.
        let possible = orders.filter { !$0.2.contains("leave") && !$0.2.contains(#""kind":"crash""#) }
        for (method, path, body) in [wire, others, possible, others, withoutEffect].joined() {
            let answered = world.send(method, path, body, at: "c1", within: .seconds(2))
            guard let response = answered, response.status == 200, path.hasPrefix("/sim/") else { continue }
            let responses = try require(Self.described(HTTPMethod(method), path)?["responses"]?["200"]?["content"])
            let schema = try require(responses["application/json"]?["schema"])
            let value = try require(JSONValue.reading(Array(response.text.utf8)))
            checker.check(value, against: schema, at: path)
        }

        let large = try TestWorld(servers: 1, clients: 60).send("GET", "/sim/v1/cluster", at: "s1")?.text ?? ""
        let groups = try require(JSONValue.reading(Array(large.utf8)))
        checker.check(groups, against: .object([("$ref", .string("/Cluster"))]), at: "a large cluster")

        let guarded = try TestWorld.withACLs("dc1=1+1")
        guarded.cluster.journal.contents = RequestLog()
        try guarded.manage("/v1/kv/a", "")
        let entry = try require(guarded.json("GET", "/sim/v1/journal", at: "s1").elements.first)
        checker.check(entry, against: .object([("$ref", .string("/JournalEntry"))]), at: "a request with a token")
        expect(checker.problems.isEmpty, "\(checker.problems)")

        for (name, schema) in SimDocument.schemas.members where !Self.asked.contains(name) {
            // Only DNS queries have a DNS status, only simulation tests have processes, and a test world has no bodies.
            // Only a host skips time.
            let missing = Set(schema.memberNames.map { name + "." + $0 }).subtracting(checker.seen).subtracting([
                "JournalEntry.dns_status", "JournalEntry.process", "JournalEntry.body",
                "JournalVerdict.lacks_only_skipped_time",
            ])
            expectEqual(missing, [])
        }
    }
}

/// The schemas of faults, which follow from their forms.
private enum FaultSchemas {
    static let any = Schema.oneOf(
        Fault.codecs.map { form in
            let required = Schema.Member("for", .duration, "How long to inject faults, in virtual time. At most 24h.")
            let own = form.name == "random_faults" ? required : lifetime
            let end = Fault.instantaneousKinds.contains(form.name) ? [] : [own]
            return .object([.init("kind", .text([form.name]), form.summary)] + form.members + end)
        }
    )

    static let active = Schema.object(
        [
            .init("id", .text(), "The fault's ID: f1, f2 ... in the order of injection."),
            .init("kind", .text(Fault.names)),
        ] + fields + [
            .init("since", .time),
            .init(
                "until",
                .time,
                optional: true,
                "When the fault expires."
            ),
            .init("agents", .list(.text()), "The names of the affected agents."),
            .init("summary", .text(), "One line with the fault as it was given, and the agents that this selected."),
            .init("matched", .integer, optional: true, "The number of requests that the fault has matched."),
            .init("applied", .integer, optional: true, "The number of requests to which the fault was applied."),
            .init(
                "held",
                .integer,
                optional: true,
                "The number of requests that a rule with the action hold holds now."
            ),
            .init(
                "verdict",
                .text(),
                optional: true,
                "Inconclusive if the fault has affected no client, or else passed."
            ),
            .init("reason", .text(), optional: true, "The evidence, or why the verdict is inconclusive."),
            .init(
                "warning",
                .text(),
                optional: true,
                "Why it is unknown whether the fault has affected a client. There is no verdict then."
            ),
            .init("waits_for", .text(), optional: true, "What a deployment or an upgrade is waiting for."),
            .init(
                "advisories",
                .list(.text()),
                optional: true,
                "The warnings and advice of an upgrade so far, oldest first."
            ),
        ]
    )

    private static let lifetime = Schema.Member(
        "for",
        .duration,
        optional: true,
        "How long the fault lasts, in virtual time. Default: until it is undone."
    )

    /// An active schedule only lists the kinds that are left.
    private static var fields: [Schema.Member] {
        (Fault.codecs.flatMap(\.members) + [lifetime]).distinct.filter { $0.name != "without" }.map {
            Schema.Member($0.name, $0.schema, optional: true, $0.summary)
        }
    }
}

extension JSONValue {
    /// The names of the members that a schema describes, in all of its forms.
    fileprivate var memberNames: [String] {
        (self["properties"]?.members.map(\.name) ?? []) + (self["anyOf"]?.elements.flatMap(\.memberNames) ?? [])
    }
}

/// Validates JSON values against schemas.
private struct SchemaChecker {
    var problems: [String] = []
    /// `Schema.member` of all that occurred.
    var seen: Set<String> = []

    mutating func check(_ value: JSONValue, against schema: JSONValue, at place: String) {
        if case .string(let reference)? = schema["$ref"] {
            let name = String(reference.split(separator: "/").last ?? "")
            guard let named = SimDocument.schemas[name] else {
                return problems.append("\(place): no schema \(name)")
            }
            return check(value, against: named, at: name)
        }

        if let forms = schema["anyOf"]?.elements {
            let fits = forms.contains { form in
                var trial = SchemaChecker()
                trial.check(value, against: form, at: place)
                return trial.problems.isEmpty
            }

            if !fits {
                problems.append("\(place): fits no form")
            }

            return
        }

        switch (schema["type"]?.text, value) {
        case (nil, _), ("boolean", .bool), ("number", .number), ("null", .null):
            break
        case ("integer", .number(let text)):
            if Int(text) == nil {
                problems.append("\(place): \(text)")
            }
        case ("string", .string(let text)):
            let values = schema["enum"]?.elements.map(\.text) ?? []
            if !values.isEmpty && !values.contains(text) {
                problems.append("\(place): \(text)")
            }
        case ("array", .array(let elements)):
            for element in elements {
                check(element, against: schema["items"] ?? .null, at: place)
            }
        case ("object", .object(let members)):
            for member in members {
                guard let description = schema["properties"]?[member.name] else {
                    problems.append("\(place): \(member.name) is not described")
                    continue
                }
                seen.insert(place + "." + member.name)
                check(member.value, against: description, at: place + "." + member.name)
            }
            for case .string(let name) in schema["required"]?.elements ?? [] where value[name] == nil {
                problems.append("\(place): \(name) is missing")
            }
        default:
            problems.append("\(place): \(value)")
        }
    }
}
