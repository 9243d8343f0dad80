// SPDX-License-Identifier: MIT

import FakeConsul

/// A webhook receiver that stands for a pager. It accepts every request, unless a step has crashed it.
///
/// The agents' watches reach it at `http://NAME/`. Conditions such as `calls of pager containing c2 >= 1` count its
/// calls. If several receivers have the same `host`, a call belongs to the first one whose `containing` and `fields` it
/// matches.
public struct Receiver: Sendable {
    /// The name in conditions, which is also its host name.
    public var name: String
    /// The outside host that it stands for, such as `events.pagerduty.com`; nil for none.
    public var host: String?
    /// The texts that a call to `host` must all contain to be its call, such as a path.
    public var containing: [String]
    /// The fields that the JSON body of a call to `host` must all have, such as `channel='#pages'`; empty for any body.
    public var fields: String
    /// False if its calls reach no person, as for a dead man's switch. They then don't count as `pages`.
    public var pages: Bool

    /// Creates a receiver.
    public init(
        _ name: String,
        host: String? = nil,
        containing: [String] = [],
        fields: String = "",
        pages: Bool = true
    ) {
        self.name = name
        self.host = host
        self.containing = containing
        self.fields = fields
        self.pages = pages
    }

    /// False if it takes every call to its host.
    var selectsCalls: Bool { !containing.isEmpty || !fields.isEmpty }

    func fieldMatchers() throws(FakeConsulError) -> [FieldMatcher] {
        fields.isEmpty ? [] : try FieldMatcher.all(in: fields)
    }

    /// The response to a call. The clients of some services retry after any other one.
    var response: Response {
        guard let host else { return Response() }
        guard host != "hooks.slack.com" else { return .text("ok", .ok) }

        let isAsynchronous = host.hasSuffix(".pagerduty.com") || host.hasSuffix(".opsgenie.com")
        let body = #"{"ok":true,"status":"success","result":{"message_id":1,"chat":{"id":1}}}"#
        var response = Response.text(body, HTTPStatus(isAsynchronous ? 202 : 200))
        response.headers[.contentType] = "application/json"
        return response
    }
}

extension Receiver: ScenarioPart {
    /// Appends the receiver to the scenario.
    public func add(to scenario: inout Scenario) {
        scenario.receivers.append(self)
    }
}

extension Receiver: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "receiver",
            "A webhook receiver",
            Field<String>.text("name", "Its name, which is also its host name.")
                .converted(validName, back: { $0 }),
            Field<String?>.optional(
                Field<String>.text("host", "The outside host that it stands for, with HTTP, HTTPS and SMTP.")
                    .converted(validHost, back: { $0 })
            ),
            Field<[String]>.texts("containing", upTo: 100, "It only gets the calls to its host with all these texts."),
            Field<String?>.optional(
                .text("fields", "It only gets the calls to its host with these JSON fields, as in channel='#pages'.")
            ),
            Field<Bool>.flag("pages", else: true, "Its calls reach a person, and count as pages."),
            make: { Receiver($0, host: $1, containing: $2, fields: $3 ?? "", pages: $4) },
            parts: { ($0.name, $0.host, $0.containing, $0.fields.isEmpty ? nil : $0.fields, $0.pages) }
        )
    ]

    @Sendable private static func validName(_ name: String) throws -> String {
        guard !Program.hasReservedVariable(name) else {
            let reason = "other tools read \(Program.addressVariable(of: name)); use a name such as my-\(name)"
            throw FakeConsulError(reason, field: "name")
        }
        return try Program.validName(name)
    }

    @Sendable private static func validHost(_ host: String) throws -> String {
        let isName = host.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
        guard isName, (1...253).contains(host.count), IPAddress(host) == nil, host.lowercased() != "localhost" else {
            let form = "a host name without a scheme, a port or a path, such as events.pagerduty.com"
            throw FakeConsulError("must be " + form, field: "host")
        }
        return host.lowercased()
    }
}

extension Scenario {
    /// The outside hosts that receivers stand for.
    var receiverHosts: [String] { receivers.compactMap(\.host).unique }

    /// The outside hosts that the programs' certificate must be valid for.
    package var outsideHosts: [String] { receiverHosts + (prometheusInspector?.httpsHosts ?? []) }

    /// Throws if a receiver's selection of calls is invalid, or if an earlier receiver takes all its calls.
    func checkSelection(ofReceiver index: Int) throws(FakeConsulError) {
        let (receiver, path) = (receivers[index], "receiver[\(index)]")
        do {
            _ = try receiver.fieldMatchers()
        } catch {
            throw FakeConsulError(error.reason, field: path + ".fields")
        }

        guard let host = receiver.host else {
            guard receiver.selectsCalls else { return }
            throw FakeConsulError("containing and fields select among the calls to a host; set host", field: path)
        }
        if let other = receivers[..<index].first(where: { $0.host == host && !$0.selectsCalls }) {
            let advice = "give \(other.name) containing or fields, or put it last"
            throw FakeConsulError("\(other.name) takes all calls to this host; " + advice, field: path + ".host")
        }
    }

    /// Returns the index of the receiver that an action crashes; nil for any other action.
    func receiver(crashedBy action: Action) -> Int? {
        guard case .fault(.crash(let selector)) = action else { return nil }
        return receivers.firstIndex { selector == .named($0.name) }
    }

    /// The agents' settings as JSON.
    var parsedConfiguration: JSONValue {
        JSONValue.reading(Array(configuration.utf8))
            ?? (try? ConfigurationLoader.settings(of: AgentFlags(), over: configuration).settings) ?? .object([])
    }

    var watches: [JSONValue] {
        guard configuration.contains("watches"), let all = parsedConfiguration["watches"] else { return [] }
        return if case .array(let elements) = all { elements } else { [all] }
    }

    /// True if its processes may well include a monitor that calls a real pager.
    package var mayPage: Bool { hasWatchScripts || startsProcesses && !receivers.isEmpty }

    var hasWatchScripts: Bool { watches.contains { $0["args"] != nil || $0["handler"] != nil } }
}
