// SPDX-License-Identifier: MIT

import FakeConsul

/// A webhook receiver that stands for a pager. It accepts every request, unless a step has crashed it.
///
/// The agents' watches reach it at `http://NAME/`. Conditions such as `calls of pager containing c2 >= 1` count its
/// calls.
public struct Receiver: Sendable {
    /// The name in conditions, which is also its host name.
    public var name: String
    /// The outside host that it stands for, such as `events.pagerduty.com`; nil for none.
    public var host: String?
    /// False if its calls reach no person, as for a dead man's switch. They then don't count as `pages`.
    public var pages: Bool

    /// Creates a receiver.
    public init(_ name: String, host: String? = nil, pages: Bool = true) {
        self.name = name
        self.host = host
        self.pages = pages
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
                Field<String>.text("host", "The outside host that it stands for, with HTTP and HTTPS.")
                    .converted(validHost, back: { $0 })
            ),
            Field<Bool>.flag("pages", else: true, "Its calls reach a person, and count as pages."),
            make: { Receiver($0, host: $1, pages: $2) },
            parts: { ($0.name, $0.host, $0.pages) }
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
    package var receiverHosts: [String] { receivers.compactMap(\.host) }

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
