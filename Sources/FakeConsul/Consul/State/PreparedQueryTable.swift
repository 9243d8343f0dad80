// SPDX-License-Identifier: MIT

/// The prepared queries by ID, by name and by session. Templates are also found by the name prefix that they match
/// (`consul agent/consul/state/prepared_query.go`).
typealias PreparedQueryTable = RecordTable<StoredQuery>

/// A query, and its compiled template if it is one.
final class StoredQuery: TableRecord {
    let query: PreparedQuery
    let template: QueryTemplate?

    /// - Throws: Consul's error for an invalid ID or template.
    init(_ query: PreparedQuery) throws(StateError) {
        _ = try PreparedQueryTable.key(id: query.id)
        self.query = query
        guard query.isTemplate else {
            template = nil
            return
        }

        do {
            template = try QueryTemplate(query)
        } catch {
            throw StateError("failed compiling template: " + error.message)
        }
    }

    var key: KVKey { .uuid(query.id) }

    var secondaryKeys: [KVKey] {
        (query.name.isEmpty ? [] : [CatalogKey.of("name", query.name)])
            + (query.isTemplate ? [CatalogKey.of("template", query.name)] : [])
            + (query.session.isEmpty ? [] : [CatalogKey.of("session", query.session, query.id)])
    }

    func write(to writer: inout BinaryWriter) {
        writer.value(query)
    }

    convenience init(from reader: inout BinaryReader) throws(FormatError) {
        let query = try reader.value(PreparedQuery.self)
        do throws(StateError) {
            try self.init(query)
        } catch {
            throw FormatError(error.message)
        }
    }
}

extension PreparedQueryTable {
    /// Returns the key for an ID. Throws Consul's error if the ID is invalid.
    static func key(id: String) throws(StateError) -> KVKey {
        do {
            return KVKey(try UUIDText.tableKey(id))
        } catch {
            throw StateError("failed prepared query lookup: index error: " + error.message)
        }
    }

    func get(_ id: String) throws(StateError) -> PreparedQuery? {
        self[try Self.key(id: id)]?.query
    }

    func get(_ id: String, watch: inout WatchSet) throws(StateError) -> PreparedQuery? {
        let found = try get(id)
        watch.insert(found == nil ? .table(.preparedQueries) : .record(.preparedQueries, .folded(id)))
        return found
    }

    func list(watch: inout WatchSet) -> [PreparedQuery] {
        watch.insert(.table(.preparedQueries))
        return all.map(\.query)
    }

    func named(_ name: String) -> PreparedQuery? {
        self[secondary: CatalogKey.of("name", name)]?.query
    }

    /// The template without a name, which matches every name that nothing else matches.
    var namelessTemplate: PreparedQuery? { self[secondary: CatalogKey.of("template", "")]?.query }

    /// Returns the queries that belong to a session, sorted by ID.
    func queries(ofSession session: String) -> [PreparedQuery] {
        all(withSecondaryPrefix: CatalogKey.of("session", session)).map(\.query)
    }

    /// Finds the query with this ID or name. If there is none, renders the template with the longest matching prefix.
    /// Returns nil if nothing matches.
    func resolve(_ idOrName: String, segment: String) throws(StateError) -> PreparedQuery? {
        guard !idOrName.isEmpty else { throw StateError("Missing query ID") }

        if UUIDText.isValid(idOrName), let query = try get(idOrName) {
            guard query.isTemplate else { return query }
            throw StateError("prepared query templates can only be resolved up by name, not by ID")
        }

        let found = self[secondary: CatalogKey.of("name", idOrName)] ?? longestTemplate(for: idOrName)
        return try found?.template?.render(idOrName, segment: segment) ?? found?.query
    }

    private func longestTemplate(for name: String) -> StoredQuery? {
        let templates = CatalogKey.of("template").bytes
        var prefix = KVKey.folded(name).bytes[...]
        while true {
            if let found = self[secondary: KVKey(templates + prefix + [0])] {
                return found
            }
            guard prefix.popLast() != nil else { return nil }
        }
    }
}

extension StateStore {
    func apply(_ change: RecordChange<PreparedQuery>, index: UInt64) -> CommandResult {
        do throws(StateError) {
            switch change {
            case .set(let query): try set(query, index: index)
            case .delete(let id): try deleteQuery(id, index: index)
            }
            return .done
        } catch {
            return .rejected(error.message)
        }
    }

    private func set(_ query: PreparedQuery, index: UInt64) throws(StateError) {
        guard !query.id.isEmpty else { throw StateError("Missing query ID") }

        let existing = try tables.preparedQueries.get(query.id)
        var query = query
        query.indexes = RaftIndexes(create: existing?.indexes.create ?? index, modify: index)
        try requireUniqueName(query)

        if !query.session.isEmpty, tables.sessions[query.session] == nil {
            throw StateError("invalid session \(GoQuote.quote(query.session))")
        }

        tables.preparedQueries.insert(try StoredQuery(query), index: index)
        touchQuery(query.id)
    }

    /// Throws if another query already uses the name as its name or ID. Only one template can have no name.
    private func requireUniqueName(_ query: PreparedQuery) throws(StateError) {
        if !query.name.isEmpty {
            if let other = tables.preparedQueries.named(query.name),
                !other.id.equalsIgnoringASCIICase(query.id)
            {
                throw StateError("name '\(query.name)' aliases an existing query name")
            }
        } else if query.isTemplate,
            let other = tables.preparedQueries.namelessTemplate,
            !other.id.equalsIgnoringASCIICase(query.id)
        {
            throw StateError("a query template with an empty name already exists")
        }

        if UUIDText.isValid(query.name), try tables.preparedQueries.get(query.name) != nil {
            throw StateError("name '\(query.name)' aliases an existing query ID")
        }
    }

    private func deleteQuery(_ id: String, index: UInt64) throws(StateError) {
        do throws(StateError) {
            let key = try PreparedQueryTable.key(id: id)
            if tables.preparedQueries.remove(key, index: index) != nil {
                touchQuery(id)
            }
        } catch {
            throw StateError("failed prepared query delete: " + error.message)
        }
    }

    func deleteQueries(ofSession session: String, index: UInt64) {
        for query in tables.preparedQueries.queries(ofSession: session) {
            try? deleteQuery(query.id, index: index)
        }
    }

    private func touchQuery(_ id: String) {
        touch(.record(.preparedQueries, .folded(id)))
        touch(.table(.preparedQueries))
    }
}

/// A validated template: a query whose string fields contain expressions (`consul
/// agent/consul/prepared_query/template.go`).
final class QueryTemplate: Sendable {
    private let query: PreparedQuery
    /// The parsed string fields of the service query, keyed by Consul's field names.
    private let trees: [String: HILTemplate]
    private let regexp: RegularExpression?

    /// - Throws: Consul's error for a template that can't be parsed, or can't be rendered for its own name.
    init(_ query: PreparedQuery) throws(StateError) {
        guard query.template.type == PreparedQuery.namePrefixMatch else {
            throw StateError("Bad Template.Type '\(query.template.type)'")
        }

        var trees: [String: HILTemplate] = [:]
        var service = query.service
        try service.mapStrings { (field, text) throws(StateError) in
            do throws(FormatError) {
                trees[field] = try HILParser.parse(text)
            } catch {
                throw StateError("Bad format '\(text)' in Service\(field): \(error.message)")
            }
            return text
        }

        do throws(FormatError) {
            regexp = query.template.regexp.isEmpty ? nil : try RegularExpression(query.template.regexp)
        } catch {
            throw StateError("Bad Regexp: " + error.message)
        }

        self.query = query
        self.trees = trees
        _ = try render(query.name, segment: "")
    }

    /// Renders the query for a name requested by an agent in the given segment.
    func render(_ name: String, segment: String) throws(StateError) -> PreparedQuery {
        let matches = regexp?.firstMatch(in: name) ?? []
        var scope = HILScope()
        scope.variables = [
            "name.full": name,
            "name.prefix": query.name,
            "name.suffix": suffix(of: name),
            "agent.segment": segment,
        ]

        scope.functions = ["match": { matches.indices.contains(Int($0)) ? matches[Int($0)] : "" }]
        var rendered = query
        try rendered.service.mapStrings { [trees] (field, text) throws(StateError) in
            guard let tree = trees[field] else { return text }
            do throws(FormatError) {
                return try scope.evaluate(tree)
            } catch {
                throw StateError("Bad evaluation for '\(text)' in Service\(field): \(error.message)")
            }
        }

        if query.template.removesEmptyTags {
            rendered.service.tags = (rendered.service.tags ?? []).filter { !$0.isEmpty }
        }

        return rendered
    }

    private func suffix(of name: String) -> String {
        guard name.utf8.starts(with: query.name.utf8) else { return name }
        return String(decoding: name.utf8.dropFirst(query.name.utf8.count), as: UTF8.self)
    }
}
