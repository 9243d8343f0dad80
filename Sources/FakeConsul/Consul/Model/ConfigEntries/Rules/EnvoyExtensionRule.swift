// SPDX-License-Identifier: MIT

/// The rules for Envoy extensions (`consul agent/envoyextensions`).
enum EnvoyExtensionRule {
    static func validationErrors(of extensions: [ConfigRecord]) -> [String] {
        extensions.enumerated().compactMap { index, record in
            let context = "invalid EnvoyExtensions[\(index)]"
            let name = record.text("Name")
            if name.isEmpty {
                return "\(context): Name is required"
            }

            for field in ["EnvoyVersion", "ConsulVersion"] {
                if let part = malformedPart(of: record.text(field)) {
                    return "\(context).\(field): Malformed constraint: \(part)"
                }
            }

            do throws(FormatError) {
                try check(name, arguments: record.opaque("Arguments") ?? .null)
                return nil
            } catch {
                return "\(context)[\(name)]: \(error.message)"
            }
        }
    }

    private static func check(_ name: String, arguments: JSONValue) throws(FormatError) {
        switch name {
        case "builtin/aws/lambda": try checkLambda(arguments)
        case "builtin/ext-authz": try EnvoyAuthorizationRule.check(arguments)
        case "builtin/lua": try checkLua(arguments)
        case "builtin/property-override": try EnvoyPropertyRule.check(arguments)
        case "builtin/wasm": try EnvoyWasmRule.check(arguments)
        default: throw FormatError("name \(GoQuote.quote(name)) is not a built-in extension")
        }
    }

    private static func checkLua(_ arguments: JSONValue) throws(FormatError) {
        let record = try read(arguments, as: "Lua")
        let proxy = record.text("ProxyType")
        let listener = record.text("Listener")
        var errors: [String] = []

        if !record.has("Script") {
            errors.append("missing Script value")
        }
        if !isConnectProxy(proxy) {
            errors.append("unexpected ProxyType \(GoQuote.quote(proxy))")
        }
        if !isDirection(listener) {
            errors.append("unexpected Listener \(GoQuote.quote(listener))")
        }

        try ConfigRule.reject(errors)
    }

    private static func checkLambda(_ arguments: JSONValue) throws(FormatError) {
        try ConfigRule.reject(try read(arguments, as: "AWSLambda").has("ARN") ? [] : ["ARN is required"])
    }

    /// Reads arguments like mapstructure, by default without weak type conversions.
    ///
    /// - Parameter prefix: the prefix for error messages.
    static func read<Value>(
        _ arguments: JSONValue,
        isWeak: Bool = false,
        prefix: String = "error decoding extension arguments: ",
        _ fields: (inout LooseObjectReader) -> Value
    ) throws(FormatError) -> Value {
        do throws(FormatError) {
            return try LooseObjectReader.read(arguments, options: .init(isWeak: isWeak), fields).value
        } catch {
            throw FormatError(prefix + error.message)
        }
    }

    static func read(
        _ arguments: JSONValue,
        as name: String,
        prefix: String = "error decoding extension arguments: "
    ) throws(FormatError) -> ConfigRecord {
        try read(arguments, prefix: prefix, LooseObjectReader.fields(of: ConfigSchema[name]))
    }

    /// Returns true for the only supported kind of proxy, which is also the default.
    static func isConnectProxy(_ text: String) -> Bool {
        text.isEmpty || text == "connect-proxy"
    }

    static func isDirection(_ text: String) -> Bool {
        text == "inbound" || text == "outbound"
    }

    /// Returns the first malformed part of a list of version constraints, or nil (`hashicorp/go-version`).
    private static func malformedPart(of constraints: String) -> String? {
        guard !constraints.isEmpty else { return nil }
        return constraints.split(separator: ",", omittingEmptySubsequences: false).map(String.init).first {
            constraint?.isMatch($0) == false
        }
    }

    private static let constraint = try? RegularExpression(
        #"^\s*(=|!=|>|<|>=|<=|~>|)\s*v?[0-9]+(\.[0-9]+)*"#
            + #"((-[0-9A-Za-z\-~]+|[A-Za-z\-~][0-9A-Za-z\-~]*)(\.[0-9A-Za-z\-~]+)*)?"#
            + #"(\+[0-9A-Za-z\-~]+(\.[0-9A-Za-z\-~]+)*)?\s*$"#
    )
}

/// The arguments of `builtin/property-override` (`consul agent/envoyextensions/builtin/property-override`).
///
/// Envoy's own types are not known here, so a path is accepted even if no such field exists.
enum EnvoyPropertyRule {
    private struct Patch {
        var resource = ""
        var direction = ""
        var services: [String] = []
        let operation: String
        let path: String
        let value: JSONValue?
    }

    private static let resources = ["cluster", "cluster-load-assignment", "listener", "route"]

    static func check(_ arguments: JSONValue) throws(FormatError) {
        let (patches, proxy) = try EnvoyExtensionRule.read(arguments, isWeak: true) { object in
            _ = object.bool("Debug")
            let patches = object.structs("Patches") { readPatch(&$0) }
            return (patches ?? [], object.string("ProxyType", type: "api.ServiceKind"))
        }

        if patches.isEmpty {
            throw FormatError("at least one patch is required")
        }

        var errors = patches.enumerated().compactMap { index, patch in
            validationError(of: patch).map { "invalid Patches[\(index)]: \($0)" }
        }
        if let message = missing(proxy.isEmpty ? "connect-proxy" : proxy, "ProxyType", from: ["connect-proxy"]) {
            errors.append(message)
        }

        try ConfigRule.reject(errors)
    }

    private static func readPatch(_ object: inout LooseObjectReader) -> Patch {
        var patch = Patch(
            operation: object.string("Op"),
            path: object.string("Path"),
            value: object.interface("Value")
        )

        _ = object.struct("ResourceFilter") { filter in
            patch.resource = filter.string("ResourceType")
            patch.direction = filter.string("TrafficDirection")
            let services = filter.structs(
                "Services",
                fields: LooseObjectReader.fields(of: ConfigSchema["ServiceReference"])
            )

            patch.services = (services ?? []).map { $0.text("Name") }
        }

        return patch
    }

    private static func validationError(of patch: Patch) -> String? {
        if patch.resource.isEmpty && patch.direction.isEmpty && patch.services.isEmpty {
            return "field ResourceFilter is required"
        }

        if let validationError = missing(patch.resource, "ResourceType", from: resources)
            ?? missing(patch.direction, "TrafficDirection", from: ["inbound", "outbound"])
        {
            return validationError
        }

        if !patch.services.isEmpty && patch.direction != "outbound" {
            return "patch contains non-empty ResourceFilter.Services but ResourceFilter.TrafficDirection is not "
                + #""outbound""#
        }

        if patch.services.contains("") {
            return "service name is required"
        }
        if let validationError = missing(patch.operation, "Op", from: ["add", "remove"]) {
            return validationError
        }
        if patch.value != nil && patch.operation != "add" {
            return "field Value is not supported for \(patch.operation) operation"
        }

        return validationError(ofPath: patch.path) ?? missingValue(of: patch)
    }

    private static func validationError(ofPath path: String) -> String? {
        if path.isEmpty || path == "/" {
            return "non-empty, non-root Path is required"
        }

        let names = path.utf8
            .drop { $0 == UInt8(ascii: "/") }
            .split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        return names.contains(where: \.isEmpty) ? "empty field name in path" : nil
    }

    private static func missingValue(of patch: Patch) -> String? {
        guard patch.operation == "add", patch.value == nil else { return nil }
        return "non-nil Value is required; use an empty map to reset all fields on a message or the 'remove' op to "
            + "unset fields"
    }

    private static func missing(_ text: String, _ field: String, from known: [String]) -> String? {
        if known.contains(text) {
            return nil
        }
        if text.isEmpty {
            return "field \(field) is required"
        }

        let supported = known.joined(separator: ", ")
        return "invalid \(field) '\(GoQuote.quote(text))'; supported values: \(supported)"
    }
}

/// The arguments of `builtin/wasm` (`consul agent/envoyextensions/builtin/wasm`).
enum EnvoyWasmRule {
    private static let runtimes = ["", "v8", "wamr", "wavm", "wasmtime"]

    static func check(_ arguments: JSONValue) throws(FormatError) {
        let record = try EnvoyExtensionRule.read(arguments, as: "Wasm")
        let network = record.text("Protocol")
        let proxy = record.text("ProxyType")
        let listener = record.text("ListenerType")
        let machine = record.record("PluginConfig")?.record("VmConfig")
        var errors: [String] = []

        if !["tcp", "http"].contains(network) {
            errors.append(#"unsupported Protocol \#(GoQuote.quote(network)), expected "tcp" or "http""#)
        }
        if !EnvoyExtensionRule.isConnectProxy(proxy) {
            errors.append(#"unsupported ProxyType \#(GoQuote.quote(proxy)), only "connect-proxy" is supported"#)
        }
        if !EnvoyExtensionRule.isDirection(listener) {
            errors.append(#"unsupported ListenerType \#(GoQuote.quote(listener)), expected "inbound" or "outbound""#)
        }

        let runtime = machine?.text("Runtime") ?? ""
        if !runtimes.contains(runtime) {
            errors.append("unsupported runtime \(GoQuote.quote(runtime))")
        }

        let code = machine?.record("Code")
        let remote = code?.record("Remote")
        let target = remote?.record("HttpURI")
        let service = target?.record("Service")?.text("Name") ?? ""
        let isLocal = code?.record("Local")?.has("Filename") ?? false

        if isLocal == !(service.isEmpty && !(target?.has("URI") ?? false)) {
            errors.append("VmConfig.Code must provide exactly one of Local or Remote data source")
        }
        if !isLocal {
            errors += self.validationErrors(ofRemote: remote, target, service: service)
        }

        try ConfigRule.reject(errors)
    }

    /// Validates a remote code source.
    private static func validationErrors(
        ofRemote remote: ConfigRecord?,
        _ target: ConfigRecord?,
        service: String
    ) -> [String] {
        var validationErrors: [String] = []
        let uri = target?.text("URI") ?? ""
        if service.isEmpty || uri.isEmpty {
            validationErrors.append("both Service and URI are required for Remote data sources")
        }
        if remote?.has("SHA256") != true {
            validationErrors.append("SHA256 checksum is required for Remote data sources")
        }

        do throws(FormatError) {
            _ = try ClientURL(parsing: uri)
        } catch {
            validationErrors.append("invalid HttpURI.URI: parse \(GoQuote.quote(uri)): \(error.message)")
        }

        _ = duration(target?.text("Timeout") ?? "", "HttpURI.Timeout", &validationErrors, " as a duration")
        let policy = remote?.record("RetryPolicy")
        if let retries = policy?.int("NumRetries"), retries < 0 {
            validationErrors.append("RetryPolicy.NumRetries must be greater than or equal to 0")
        }

        let intervals = ["BaseInterval", "MaxInterval"].map {
            policy?.record("RetryBackOff")?.text($0) ?? ""
        }
        let base = duration(intervals[0], "RetryBackOff.BaseInterval", &validationErrors)
        let maximum = duration(intervals[1], "RetryBackOff.MaxInterval", &validationErrors)
        let quoted = intervals.map { GoQuote.quote($0) }

        if !intervals[0].isEmpty && base <= .zero {
            validationErrors.append(
                "RetryBackOff.BaseInterval \(quoted[0]) must be greater than zero and less than or equal to "
                    + "RetryBackOff.MaxInterval \(quoted[1])"
            )
        }

        if !intervals[1].isEmpty && maximum < base {
            validationErrors.append(
                "RetryBackOff.MaxInterval \(quoted[1]) must be greater than or equal to "
                    + "RetryBackOff.BaseInterval \(quoted[0])"
            )
        }

        return validationErrors
    }

    /// Parses the duration of a field. Returns zero if the string is empty or malformed.
    private static func duration(
        _ text: String,
        _ field: String,
        _ errors: inout [String],
        _ suffix: String = ""
    ) -> Duration {
        guard !text.isEmpty else { return .zero }

        do throws(FormatError) {
            return try GoDuration.parse(text)
        } catch {
            errors.append("failed to parse \(field) \(GoQuote.quote(text))\(suffix): \(error.message)")
            return .zero
        }
    }
}
