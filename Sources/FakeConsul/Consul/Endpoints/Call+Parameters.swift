// SPDX-License-Identifier: MIT

extension Call {
    /// Parses the parameters that all reads share, in Consul's order (`consul agent/http.go parse`).
    func queryOptions() throws(ConsulError) -> QueryOptions {
        var options = QueryOptions(datacenter: datacenter, token: token, filter: query["filter"] ?? "")
        try parseConsistency(into: &options)
        try parseCacheControl(into: &options)
        try parseWait(into: &options)
        return options
    }

    /// Returns the options and any parse error's message, for handlers that respond despite the error (`/v1/peerings`).
    func optionsAndError() -> (options: QueryOptions, errorMessage: String) {
        var options = QueryOptions(token: token)
        let message = errorMessage { () throws(ConsulError) in
            try parseConsistency(into: &options)
            try parseCacheControl(into: &options)
            try parseWait(into: &options)
        }

        return (options, message)
    }

    /// Like `optionsAndError`, but for `/v1/catalog/datacenters`, which only parses the consistency and cache
    /// parameters.
    func cacheOptionsAndErrors() -> (options: QueryOptions, errorMessages: String) {
        var options = QueryOptions(token: token)
        let first = errorMessage { () throws(ConsulError) in try parseConsistency(into: &options) }
        let second = errorMessage { () throws(ConsulError) in try parseCacheControl(into: &options) }
        return (options, first + second)
    }

    private func errorMessage(_ parse: () throws(ConsulError) -> Void) -> String {
        do {
            try parse()
        } catch {
            return error.message
        }
        return ""
    }

    /// The value of `?datacenter` or `?dc`. Defaults to the agent's datacenter.
    var datacenter: String { datacenter(or: "") }

    func datacenter(or named: String) -> String {
        nonEmpty(query["datacenter"]) ?? nonEmpty(query["dc"]) ?? nonEmpty(named) ?? agent.identity.datacenter
    }

    /// The first of `?token`, `X-Consul-Token`, `Authorization: Bearer`, and the agent's default token.
    var token: String {
        let token = nonEmpty(request.sentToken) ?? agent.tokens.user
        return request.hidesData ? "\(Authorizer.denyReadsPrefix)\(token)" : token
    }

    private func parseConsistency(into options: inout QueryOptions) throws(ConsulError) {
        var stale = query.has("stale")
        let consistent = query.has("consistent")
        options.useCache = query.has("cached") && agent.requests.usesCache

        if let text = nonEmpty(query["max_stale"]) {
            guard let duration = try? GoDuration.parse(text) else {
                throw .badRequest("Invalid max_stale value \(GoQuote.quote(text))")
            }
            options.maxStale = duration
            stale = stale || duration > .zero
        }

        if !stale && !consistent && !options.useCache && !query.has("leader") {
            stale = applyDiscoveryDefault(to: &options)
        }
        if stale && consistent {
            throw .staleAndConsistent
        }
        if options.useCache && consistent {
            throw .cachedAndConsistent
        }

        options.consistency =
            if stale {
                .stale
            } else if consistent {
                .consistent
            } else {
                .default
            }
    }

    /// Applies `discovery_max_stale`: without a consistency mode, reads of the catalog and of health are stale.
    private func applyDiscoveryDefault(to options: inout QueryOptions) -> Bool {
        let limit = agent.requests.discoveryMaxStale
        guard limit > .zero,
            request.rawPath.hasPrefix("/v1/catalog") || request.rawPath.hasPrefix("/v1/health")
        else {
            return false
        }

        options.maxStale = limit
        return true
    }

    private func parseCacheControl(into options: inout QueryOptions) throws(ConsulError) {
        guard let header = request.headers[.cacheControl] else { return }

        for part in header.lowercased().split(separator: ",") {
            let directive = part.trimmingASCIISpaces()
            if directive == "must-revalidate" {
                options.mustRevalidate = true
            }

            if let age = try seconds(of: directive, named: "max-age=") {
                options.maxAge = age
                if age == .zero {
                    options.mustRevalidate = true
                }
            }

            if let age = try seconds(of: directive, named: "stale-if-error=") {
                options.staleIfError = age
            }
        }
    }

    private func seconds(of directive: String, named name: String) throws(ConsulError) -> Duration? {
        guard directive.hasPrefix(name) else { return nil }
        guard let seconds = Int64(directive.dropFirst(name.count)) else { throw .invalidCacheControl }
        // An overflow wraps around, as in Go.
        return .nanoseconds(seconds &* 1_000_000_000)
    }

    func waitOptions() throws(ConsulError) -> QueryOptions {
        var options = QueryOptions()
        try parseWait(into: &options)
        return options
    }

    private func parseWait(into options: inout QueryOptions) throws(ConsulError) {
        if let text = nonEmpty(query["wait"]) {
            guard let wait = try? GoDuration.parse(text) else { throw .invalidWait }
            options.maxWait = wait
        }

        if let text = nonEmpty(query["index"]) {
            guard text.utf8.allSatisfy({ $0.isASCIIDigit }),
                let index = UInt64(text)
            else {
                throw .invalidIndex
            }
            options.minIndex = index
        }
    }

    /// Returns nil for an empty value as well, because Consul treats it like a missing one.
    func nonEmpty(_ text: String?) -> String? {
        text?.isEmpty == false ? text : nil
    }

    /// Returns a parameter as a number, or nil. The errors are those of Go's `strconv.ParseUint`.
    func unsigned(_ name: String) throws(ConsulError) -> UInt64? {
        guard let text = query[name] else { return nil }
        guard !text.isEmpty, text.utf8.allSatisfy(\.isASCIIDigit) else {
            throw .internal(FormatError.syntax("ParseUint", text).message)
        }
        guard let value = UInt64(text) else {
            throw .internal(FormatError.range("ParseUint", text).message)
        }

        return value
    }

    // MARK: The catalog

    /// The pairs from all `?node-meta=key:value` parameters. If a key is repeated, its last value wins.
    var nodeMeta: [(key: String, value: String)] {
        guard query.has("node-meta") else { return [] }

        let meta = StringMap(
            query.all("node-meta").map { text in
                let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
                return (key: String(parts[0]), value: parts.count == 2 ? String(parts[1]) : "")
            }
        )

        return meta.pairs
    }

    var hasSamenessGroup: Bool {
        nonEmpty(query["sg"]) != nil || nonEmpty(query["sameness-group"]) != nil
    }

    var tags: [String]? { query.has("tag") ? query.all("tag") : nil }
    var isNearNode: Bool { nonEmpty(query["near"]) != nil }

    /// The source of the query. `?near` names the node from which distances are measured (`parseSource`).
    var source: QuerySource {
        var source = QuerySource(datacenter: datacenter)
        if let near = nonEmpty(query["near"]) {
            source.node = near == "_agent" ? agent.identity.nodeName : near
        }
        return source
    }

    /// The client's address: the first one in `X-Forwarded-For`, or else the connection's (`sourceAddrFromRequest`).
    var clientAddress: String {
        let forwarded = request.headers[.forwardedFor] ?? ""
        let first = forwarded.split(separator: ",", omittingEmptySubsequences: false).first ?? ""
        if let address = IPAddress(String(first.trimmingASCIISpaces())) {
            return address.description
        }
        return IPAddress(String(Request.host(of: request.remoteAddress)))?.description ?? ""
    }

    func write(
        _ metric: Metric.Event? = nil,
        _ labels: [String] = [],
        in datacenter: String? = nil,
        _ prepare: @escaping Write.Preparation
    ) -> Operation {
        let series = metric.map { MetricsKey($0, labels) }
        return .write(
            Write(
                datacenter: datacenter ?? self.datacenter,
                token: token,
                metric: series,
                prepare: prepare
            )
        )
    }

    func name(orReject message: String) throws(ConsulError) -> String {
        guard !tail.isEmpty else { throw .badRequest(message) }
        return tailText
    }

    /// Decodes the body (`decodeBody`).
    func decode<Value>(
        _ shape: JSONStruct,
        orReject makeError: (String) -> ConsulError = { undecodable(reworded($0)) },
        _ fields: (inout JSONObjectReader) -> Value
    ) throws(ConsulError) -> Value {
        try attempt(JSONObjectReader.read(readJSONBody(), shape, release: release, fields), makeError)
    }

    static func undecodable(_ message: String) -> ConsulError {
        .badRequest("Request decode failed: " + message)
    }

    /// Adds a hint if the field is for Consul Enterprise (`rewordUnknownEnterpriseFieldError`).
    static func reworded(_ message: String) -> String {
        message == "json: unknown field \"Namespace\""
            ? message + " - Namespaces are a Consul Enterprise feature"
            : message
    }

    // MARK: Consul Enterprise

    /// Rejects `?ns`, `?partition` and the equivalent headers (`parseEntMeta`).
    func rejectNamespaces() throws(ConsulError) {
        try rejectFeature(.consulNamespace, "ns", of: "Namespaces")
        try rejectPartitions()
    }

    /// Rejects `?partition` and the equivalent header (`parseEntMetaPartition`).
    func rejectPartitions() throws(ConsulError) {
        try rejectFeature(.consulPartition, "partition", of: "Partitions")
    }

    private func rejectFeature(
        _ header: HTTPHeader,
        _ parameter: String,
        of feature: String
    ) throws(ConsulError) {
        func enterpriseError(_ location: String, _ name: String) -> ConsulError {
            .badRequest("Invalid \(location): \"\(name)\" - \(feature) are a Consul Enterprise feature")
        }

        if nonEmpty(request.headers[header]) != nil {
            throw enterpriseError("header", header.name)
        }
        if nonEmpty(query[parameter]) != nil {
            throw enterpriseError("query parameter", parameter)
        }
    }
}

extension CompiledFilter {
    static func compile<Value: Filterable>(
        _ options: QueryOptions,
        for type: Value.Type
    ) throws(ConsulError) -> CompiledFilter? {
        try options.filter.isEmpty ? nil : checked(options.filter, for: type.filterSchema)
    }
}

extension Optional<CompiledFilter> {
    func applied<Value: Filterable>(to values: [Stored<Value>]) -> [Stored<Value>] {
        guard let self else { return values }
        return values.filter { self.matches($0.value) }
    }

    func applied<Value: Filterable>(to values: [Value]) -> [Value] {
        guard let self else { return values }
        return values.filter { self.matches($0) }
    }
}

extension Stored: JSONWritable where Value: JSONWritable {
    func write(to json: inout JSONWriter) {
        value.write(to: &json)
    }
}

extension HTTPHeader {
    static let consulNamespace = HTTPHeader("X-Consul-Namespace")
    static let consulPartition = HTTPHeader("X-Consul-Partition")
}
