// SPDX-License-Identifier: MIT

/// A member of `watches`, with the checks and errors of a Consul agent (`agent/watch_handler.go`, `api/watch`).
struct ConfiguredWatch {
    let subject: WatchSubject
    let handler: WatchHandler
    /// True if the handler is in the deprecated field `handler`.
    let hasOldHandler: Bool
    let token: String
    /// The parameters of all requests.
    let query: [(name: String, value: String)]

    init(_ settings: JSONValue) throws {
        let members = settings.members
        let type = settings.text("type")
        let handlerType = settings["handler_type"] == nil ? "script" : settings.text("handler_type")
        guard ["http", "script"].contains(handlerType) else {
            throw FormatError("Handler type '\(handlerType)' not recognized")
        }

        if type.hasPrefix("connect_") {
            throw FormatError("Watch type \(type) is not allowed in agent config")
        }

        var parameters: [String: String] = [:]
        var tags: [String] = []
        var http: WatchHandler?
        do {
            for name in ["datacenter", "token", "type"] {
                _ = try Self.text(name, settings)
            }

            if type.isEmpty {
                throw FormatError("Watch type must be specified")
            }
            if handlerType == "http" {
                http = try Self.httpHandler(settings["http_handler_config"])
            }

            for (name, value) in members where !Self.commonSettings.contains(name) {
                switch (name, value) {
                case ("tag", _):
                    tags = try Self.texts(value, or: "Expecting tag to be a string or []string")
                case ("stale", .bool(let isOn)), ("passingonly", .bool(let isOn)):
                    parameters[name] = "\(isOn)"
                case ("stale", _), ("passingonly", _):
                    throw FormatError("Expecting \(name) to be a boolean")
                default:
                    parameters[name] = try Self.text(name, settings)
                }
            }

            if parameters["stale"] == "false" {
                parameters["stale"] = nil
            }

            subject = try WatchSubject(type, parameters, tags: tags)
        } catch let failure as FormatError {
            let rest = members.filter {
                !["datacenter", "token", "type", "handler_type"].contains($0.name)
            }
            throw FormatError("Failed to parse watch (\(JSONValue.object(rest).goSyntax)): \(failure.message)")
        }

        let script = settings["handler"]
        let arguments = settings["args"]
        if let script, script.string == nil {
            throw FormatError("Watch handler must be a string")
        }

        let words = try arguments.map { try Self.texts($0, or: "Watch args must be a list of strings") }
        let candidates: [WatchHandler?] = [script.map { .shell($0.text) }, words.map { .program($0) }, http]
        let handlers = candidates.compactMap { $0 }
        guard let handler = handlers.first else { throw FormatError("Must define a watch handler") }

        if handlers.count > 1 {
            throw FormatError("Only one watch handler allowed")
        }

        self.handler = handler
        hasOldHandler = script != nil
        token = settings.text("token")
        query = settings["datacenter"].map { [("dc", $0.text)] } ?? []
    }

    /// The settings that are not specific to a watch type.
    private static let commonSettings: Set = [
        "datacenter", "token", "type", "handler_type", "http_handler_config", "handler", "args",
    ]

    private static func text(_ name: String, _ settings: JSONValue) throws -> String {
        guard let value = settings[name] else { return "" }
        guard let text = value.string else { throw FormatError("Expecting \(name) to be a string") }
        return text
    }

    private static func texts(_ value: JSONValue, or errorMessage: String) throws -> [String] {
        if let text = value.string {
            return [text]
        }

        guard case .array(let elements) = value else { throw FormatError(errorMessage) }

        return try elements.map {
            guard let text = $0.string else { throw FormatError(errorMessage) }
            return text
        }
    }

    private static func httpHandler(_ settings: JSONValue?) throws -> WatchHandler {
        guard let settings else {
            throw FormatError("Handler type 'http' requires 'http_handler_config' to be set")
        }

        let head = "Failed to parse 'http_handler_config': "
        let url = settings.text("path")
        let timeout = settings.text("timeout")
        if url.isEmpty {
            throw FormatError(head + "Requires 'path' to be set")
        }

        guard let time = timeout.isEmpty ? .seconds(10) : try? GoDuration.parse(timeout) else {
            throw FormatError(head + "Failed to parse timeout: time: invalid duration \(GoQuote.quote(timeout))")
        }

        let method = settings.text("method")
        var request = HTTPProbe(url: url, method: method.isEmpty ? "POST" : method)
        request.tls.skipsVerification = settings["tls_skip_verify"] == .bool(true)
        // Unlike a check, a handler cannot override the host.
        for (name, value) in settings["header"]?.members ?? [] where !name.equalsIgnoringASCIICase("Host") {
            let values = value.string.map { [$0] } ?? value.elements.map(\.text)
            request.headers.append(HTTPProbeHeader(name: HTTPHeader(canonicalizing: name.utf8).name, values: values))
        }
        return .http(request, timeout: time)
    }
}

extension AgentConfiguration {
    /// Consul's error for the first invalid watch, or nil.
    package var watchError: String? {
        do {
            _ = try watches.map(ConfiguredWatch.init)
            return nil
        } catch {
            return "\(error)"
        }
    }
}

extension JSONValue {
    fileprivate var string: String? {
        if case .string(let text) = self {
            text
        } else {
            nil
        }
    }

    /// The value as Go's `%#v` writes it.
    fileprivate var goSyntax: String {
        switch self {
        case .object(let members):
            let fields =
                members
                .sorted { $0.name < $1.name }
                .map { "\(GoQuote.quote($0.name)):\($0.value.goSyntax)" }
            return "map[string]interface {}{\(fields.joined(separator: ", "))}"
        case .array(let elements):
            return "[]interface {}{\(elements.map(\.goSyntax).joined(separator: ", "))}"
        case .string(let text):
            return GoQuote.quote(text)
        default:
            return orderedJSON
        }
    }
}
