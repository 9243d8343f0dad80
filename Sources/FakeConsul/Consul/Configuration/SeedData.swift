// SPDX-License-Identifier: MIT

/// The files of `simulation.seed_data`: Consul's configuration files, and the output of `consul kv export`.
///
/// Their contents replace that setting, so that a recording or another process doesn't need the folder.
struct SeedData: Sendable {
    typealias Reader = @Sendable (_ path: String) throws(FormatError) -> SeedData

    let files: [ConfigurationSource]

    /// Consul's default for `kv_max_value_size`.
    private static let defaultMaxValueSize = 512 << 10

    /// Returns the settings of the files, overridden by the others.
    func settings(
        under others: ConfigurationTree,
        _ release: ConsulRelease,
        _ report: ConfigurationReport
    ) throws(FormatError) -> ConfigurationTree {
        var tree = ConfigurationTree()
        for file in files where !file.isExport {
            tree.merge(try file.seedSettings(release, report))
        }
        for list in ["services", "checks"] {
            tree.set(["simulation", "seed_" + list], to: .int(tree.records(list).count))
        }
        tree.merge(others)

        var entries: [JSONValue] = []
        for file in files where file.isExport {
            entries += try file.entries(
                maxValueSize: tree.table("limits").int("kv_max_value_size") ?? Self.defaultMaxValueSize
            )
        }
        tree.set(["simulation", "seed_keys"], to: .string(JSONValue.array(entries).orderedJSON))
        tree.set(["simulation", "seed_data"], to: .string(""))
        return tree
    }

    /// Prefixes one of Consul's errors with the place of a value that it quotes, if a file has that.
    func locate(_ message: String) -> String {
        for value in message.quotedParts.reversed() {
            for file in files where !file.isExport {
                if let line = file.line(ofValue: value) {
                    return file.error(message, inLine: line).message
                }
            }
        }
        return message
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
}

extension ConfigurationSource {
    fileprivate var isExport: Bool { format == .json && text.first { $0 > UInt8(ascii: " ") } == UInt8(ascii: "[") }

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
            throw self.error(message + hint, inLine: line(ofFirst: words))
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

    fileprivate func entries(maxValueSize: Int) throws(FormatError) -> [JSONValue] {
        var path = ""
        do throws(FormatError) {
            let entries = try JSONParser.parse(text, .whole).elements
            for (index, entry) in entries.enumerated() {
                path = "[\(index)]"
                let pair = try KVPair(exported: entry)
                try reject(if: pair.value.count > maxValueSize, "the value is larger than \(maxValueSize) bytes")
            }
            return entries
        } catch {
            throw self.error(error.message, inLine: line(ofFirst: [path]))
        }
    }

    // Consul's own errors have no lines, so these methods find them afterwards.

    fileprivate func error(_ message: String, inLine line: Int?) -> FormatError {
        FormatError(name + (line.map { ":\($0)" } ?? "") + ": " + message)
    }

    /// Returns the line of a syntax error, or else that of the first of these fields that the file has.
    private func line(ofFirst paths: [String]) -> Int? {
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
