// SPDX-License-Identifier: MIT

/// The files of `simulation.seed_data`.
///
/// Their contents replace that setting, so that a recording or another process doesn't need the folder.
struct SeedData: Sendable {
    typealias Reader = @Sendable (_ path: String) throws(FormatError) -> SeedData

    struct File: Sendable, Equatable {
        /// The path as the user knows it, for error messages.
        let path: String
        /// The path within the folder.
        let name: String
        let bytes: [UInt8]

        private static let keyFolder = "kv/"

        /// Returns true if a file with this path within the folder is loaded.
        static func isLoaded(_ name: String) -> Bool {
            name.hasPrefix(keyFolder) || ConfigurationFormat(fileName: name) != nil
        }

        /// Nil for the value of a key.
        fileprivate var source: ConfigurationSource? {
            guard !name.hasPrefix(Self.keyFolder), let format = ConfigurationFormat(fileName: name) else { return nil }
            return ConfigurationSource(name: path, format: format, text: bytes)
        }

        fileprivate var pair: KVPair { KVPair(key: KVKey(String(name.trimmingPrefix(Self.keyFolder))), value: bytes) }
    }

    /// A record or a setting that a file defines.
    struct Item: Sendable {
        /// Nil for a setting.
        let kind: SeedRecord.Kind?
        /// Never a secret.
        let name: String
        let file: String
    }

    let path: String
    let files: [File]
    /// A note for each of the folder's other files.
    var skipped: [String] = []
    /// The keys, services and other items that were loaded from the files.
    var items: [Item] = []
    /// Warnings about files that may not have the intended effect.
    var notes: [String] = []
    /// Tells the user about a file that may not have the intended effect.
    var printNote: @Sendable (String) -> Void = { _ in }
    /// The other sources of the configuration, for loading it again.
    @Boxed var inputs: AgentConfiguration.Inputs? = nil

    /// Consul's default for `kv_max_value_size`.
    private static let defaultMaxValueSize = 512 << 10

    /// Returns the settings of the files, overridden by the others, and fills `items`.
    mutating func settings(
        under others: ConfigurationTree,
        _ release: ConsulRelease,
        _ report: ConfigurationReport
    ) throws(FormatError) -> ConfigurationTree {
        var tree = ConfigurationTree()
        var records: [SeedRecord] = []
        for file in files {
            guard let source = file.source else {
                records.append(SeedRecord(kind: .key, file: file.path, body: file.pair.exported))
                items.append(Item(kind: .key, name: file.pair.key.text, file: file.name))
                continue
            }

            if let found = try source.seedRecords(release) {
                records += found
                items += found.map { Item(kind: $0.kind, name: $0.name, file: file.name) }
            } else {
                let settings = try source.seedSettings(release, report)
                tree.merge(settings)

                // An application's own JSON can look like settings.
                let names = settings.json.members.map(\.name)
                let unexpected = names.filter { !["service", "services", "check", "checks"].contains($0) }
                items += unexpected.map { Item(kind: nil, name: $0, file: file.name) }
                for (list, kind) in [("services", SeedRecord.Kind.service), ("checks", .check)] {
                    items += settings.records(list).map { definition in
                        let name = SeedRecord(kind: kind, file: file.path, body: definition.json).name
                        return Item(kind: kind, name: name, file: file.name)
                    }
                }

                if names.isEmpty {
                    report.seedNotes.append("\(file.path) has no data")
                } else if source.format == .json, file.name != "agent.json", !unexpected.isEmpty {
                    let list = abbreviated(unexpected) { $0 }
                    report.seedNotes.append(
                        "\(file.path) sets \(list) for the agents. To load it as a key, move it into the subfolder kv"
                    )
                }
            }
        }
        for list in ["services", "checks"] {
            tree.set(["simulation", "seed_" + list], to: .int(tree.records(list).count))
        }
        tree.merge(others)

        let keys = records.filter { $0.kind == .key }
        try check(keys, maxValueSize: tree.table("limits").int("kv_max_value_size") ?? Self.defaultMaxValueSize)

        // Flags have 64 bits, which only a string keeps. The other records stay JSON, so that recordings hide secrets.
        let rest: JSONMembers = ["records": records.filter { $0.kind != .key }]
        tree.set(["simulation", "seed_keys"], to: .string(JSONValue.array(keys.map(\.body)).orderedJSON))
        tree.set(["simulation", "seed_records"], to: .value(rest.document))
        tree.set(["simulation", "seed_data"], to: .string(""))
        return tree
    }

    private func check(_ keys: [SeedRecord], maxValueSize: Int) throws(FormatError) {
        for key in keys {
            do throws(FormatError) {
                let pair = try KVPair(exported: key.body)
                try reject(if: pair.value.count > maxValueSize, "the value is larger than \(maxValueSize) bytes")
            } catch {
                guard let source = files.first(where: { $0.path == key.file })?.source else {
                    throw key.error(error.message)
                }
                throw source.error(error.message, inLine: source.line(ofFirst: ["[\(key.position ?? 0)]"]))
            }
        }
    }

    /// Prefixes one of Consul's errors with the place of a value that it quotes, if a file has that.
    func locate(_ message: String) -> String {
        guard !files.contains(where: { message.hasPrefix($0.path + ":") }) else { return message }

        let sources = files.compactMap(\.source)
        // Consul puts the name of a check in single quotes.
        let check = message.cut(at: "register check '")?.1.cut(at: "': ")?.0
        let values: [Substring] = (check.map { [Substring($0)] } ?? []) + message.quotedParts
        for value in values.reversed() {
            for file in sources.filter({ !$0.isList }) + sources.filter(\.isList) {
                if let line = file.line(ofValue: value) {
                    return file.error(message, inLine: line).message
                }
            }
        }
        return message
    }
}

extension SeedData {
    /// Returns lines that say what a start or a reset has loaded from which file, and what it has skipped.
    ///
    /// - Parameter serversHaveData: true if the servers continue from a data directory, and so take no seed data.
    func summary(serversHaveData: Bool) -> [String] {
        var lines: [String] = []
        let kinds: [SeedRecord.Kind?] = SeedRecord.Kind.allCases.map { $0 } + [nil]
        for kind in kinds {
            let own = items.filter { $0.kind == kind }
            guard !own.isEmpty else { continue }

            // A later file replaces a record with the same name. The other kinds are merged or rejected.
            var loaded: [Item] = []
            var replaced: [Item] = []
            var names: Set<String> = []
            for item in own.reversed() {
                if [.key, .service, .check].contains(kind), !names.insert(item.name).inserted {
                    replaced.append(item)
                } else {
                    loaded.append(item)
                }
            }

            if serversHaveData, kind?.isKeptByServers == true {
                lines.append("skipping \(Self.list(own)), because the data directory has data; `sim reset` replaces it")
                continue
            }
            lines.append("loaded " + Self.list(loaded.reversed()))
            if !replaced.isEmpty {
                lines.append("skipping \(Self.list(replaced.reversed())), because a later one has the same name")
            }
        }
        return lines + skipped + notes
    }

    /// Describes items of one kind: `2 services: db (db.json), web (web.hcl)`.
    private static func list(_ items: [Item]) -> String {
        let noun = items.first?.kind?.noun ?? (singular: "setting", plural: "settings")
        let names = abbreviated(items) { "\($0.name.shortened(to: 100)) (\($0.file.shortened(to: 200)))" }
        return counted(items.count, noun.singular, plural: noun.plural) + ": " + names
    }
}

extension KVPair {
    /// Reads an entry of `consul kv export`. As in `consul kv import`, the names of its fields are case-insensitive.
    init(exported entry: JSONValue) throws(FormatError) {
        let fields = JSONValue.object(entry.members.map { ($0.name.lowercased(), $0.value) }.filter { !$0.1.isNull })
        guard case .string(let name)? = fields["key"], !name.isEmpty, !name.hasPrefix("/") else {
            throw FormatError("each entry of `consul kv export` needs a key that doesn't begin with a slash")
        }
        guard case .string(let text) = fields["value"] ?? .string(""), let value = try? Base64.standard.decode(text)
        else {
            throw FormatError("the value of \(GoQuote.quote(name)) must be in Base64")
        }
        guard let flags = UInt64(fields["flags"]?.text ?? "0") else {
            throw FormatError("the flags of \(GoQuote.quote(name)) must be an unsigned integer")
        }

        self.init(key: KVKey(name), value: value, flags: flags)
    }

    var exported: JSONValue {
        .object(merging: ["key": key.text, "flags": flags, "value": Base64.standard.encode(value)])
    }
}

extension ConfigurationSource {
    fileprivate var isList: Bool { format == .json && text.first { $0 > UInt8(ascii: " ") } == UInt8(ascii: "[") }

    /// Returns the data in a file, or nil if the file has an agent's settings.
    fileprivate func seedRecords(_ release: ConsulRelease) throws(FormatError) -> [SeedRecord]? {
        do throws(FormatError) {
            try reject(if: text.allSatisfy { $0 <= UInt8(ascii: " ") }, "the file is empty; fill it or delete it")
            var body = format == .json ? try JSONParser.parse(text, .whole) : try HCL.decode(GoText.string(text))
            if case .array(let elements) = body {
                var records: [SeedRecord] = []
                for (position, element) in elements.enumerated() {
                    let kind = try SeedRecord.Kind(of: element) ?? .key
                    records.append(SeedRecord(kind: kind, file: name, position: position, body: element))
                }
                return records
            }

            if SeedRecord.isRules(body) {
                let policy = (name.split(separator: "/").last ?? "").prefix { $0 != "." }
                body = .object(merging: ["Name": String(policy), "Rules": GoText.string(text)])
            }

            guard let kind = try SeedRecord.Kind(of: body) else { return nil }
            if kind == .configEntry, format == .hcl {
                body = try ClientConfigEntry(parsing: text, release).json
            }
            return [SeedRecord(kind: kind, file: name, body: body)]
        } catch {
            throw self.error(error.message, inLine: line(ofFirst: []))
        }
    }

    fileprivate func seedSettings(
        _ release: ConsulRelease,
        _ report: ConfigurationReport
    ) throws(FormatError) -> ConfigurationTree {
        let tree: ConfigurationTree
        do {
            tree = try read(report, release)
        } catch {
            let message = String(error.message.trimmingPrefix("failed to parse \(name): "))
            let words = message.split { " '\n".contains($0) }.reversed().map(String.init)
            let repeated = ["service", "check"].first { message.contains("'\($0)' expected a map") }
            let hint = repeated.map { "; to define several in one file, name each block \($0)s" } ?? ""
            let advice = message.contains("invalid config key") ? SeedRecord.advice(readAs: "an agent's settings") : ""
            throw self.error(message.trimmingWhitespace() + hint + advice, inLine: line(ofFirst: words))
        }

        guard !tree.isForProduction else {
            throw error("this is the file of a production agent; pass it as the cluster's configuration", inLine: 1)
        }
        // Consul's error has nothing that could identify the file.
        if let index = tree.records("services").firstIndex(where: { !$0.has("name") }) {
            throw error("Service name missing", inLine: line(ofFirst: ["services[\(index)]", "service"]))
        }
        // These are needed before the folder is read.
        if let key = ["seed_data", "from", "consul_version"].first(where: tree.table("simulation").has) {
            throw error("seed data cannot set simulation.\(key)", inLine: line(ofFirst: ["simulation." + key]))
        }
        return tree
    }

    // Consul's own errors have no lines, so these methods find them afterwards.

    fileprivate func error(_ message: String, inLine line: Int?) -> FormatError {
        FormatError(name + (line.map { ":\($0)" } ?? "") + ": " + message)
    }

    /// Returns the line of a syntax error, or else that of the first of these fields that the file has.
    fileprivate func line(ofFirst paths: [String]) -> Int? {
        do {
            let document = try LocatedDocument(
                parsing: text,
                lists: ["service", "services", "check", "checks", "watches"]
            )
            let lines = Dictionary(
                document.positions.map { ($0.replacing("[0]", with: ""), $1.line) },
                uniquingKeysWith: max
            )
            return paths.lazy.compactMap { document.positions[$0]?.line ?? lines[$0.replacing("[0]", with: "")] }.first
        } catch {
            return error.line
        }
    }

    fileprivate func line(ofValue value: Substring) -> Int? {
        let lines = text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        return lines.firstIndex { String(decoding: $0, as: UTF8.self).quotedParts.contains(value) }.map { $0 + 1 }
    }
}

extension String {
    fileprivate var quotedParts: [Substring] {
        split(separator: "\"", omittingEmptySubsequences: false).enumerated().filter { $0 % 2 == 1 && !$1.isEmpty }.map(
            \.1
        )
    }
}
