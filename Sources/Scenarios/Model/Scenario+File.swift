// SPDX-License-Identifier: MIT

import FakeConsul

/// Scenarios as files, in HCL or JSON.
extension Scenario {
    /// The origin of a scenario, for reports.
    package struct Source: Sendable {
        /// The file, or the name of a built-in scenario.
        package var name = ""
        /// The original `name`, to which the lines belong. An outage of `alerts test` has a name of its own.
        var file = ""
        /// The arguments of the command that reproduces a run, without the flags; nil for `scenario run NAME`.
        package var arguments: [String]?
        /// The flags that have changed the scenario, for the command that reproduces a run.
        package var flags: [String] = []
        /// The values that a comparison has set, as `FIELD=VALUE`.
        var variedFields: [String] = []
        /// How to reproduce a run, if not with `scenario run`.
        package var reproduction: String?
        fileprivate var document: LocatedDocument?

        /// Prefixes the error with its location: `outage.hcl:12:8: crash: must be a string`.
        fileprivate func locate(_ error: LocatedDocument.Failure) -> FakeConsulError {
            FakeConsulError((name.isEmpty ? "" : name + ":") + error.description)
        }

        /// Returns the line of a part such as `step[2]`, or 0 if there is no file.
        func line(of part: String) -> Int {
            document?.locate(FakeConsulError("", field: part)).line ?? 0
        }
    }

    private static let maxFileSize = 4 << 20
    private static let maxErrors = 20

    /// Reads the scenario file at a path.
    ///
    /// - Throws: `FakeConsulError` if the file can't be read, or with one line per error in it.
    public init(contentsOf path: String) throws(FakeConsulError) {
        let bytes: [UInt8]?
        do {
            bytes = try Files.read(path)
        } catch {
            throw FakeConsulError(error.message)
        }

        guard let bytes else { throw FakeConsulError("open \(path): no such file or directory") }
        try self.init(parsing: String(decoding: bytes, as: UTF8.self), name: path)
    }

    /// Parses a scenario file.
    ///
    /// - Parameter name: the file's name, for errors and reports.
    /// - Throws: `FakeConsulError` with one line per error: `outage.hcl:12:8: crash: must be a string, not 3`.
    public init(parsing text: String, name: String = "") throws(FakeConsulError) {
        guard text.utf8.count <= Self.maxFileSize else {
            throw FakeConsulError("the file is larger than 4 MiB")
        }

        var source = Source(name: name, file: name)
        let document: LocatedDocument
        do throws(LocatedDocument.Failure) {
            document = try LocatedDocument(
                parsing: Array(text.utf8),
                lists: [
                    "instances", "given", "program", "service", "probe", "receiver", "prometheus", "load", "step",
                    "expect",
                ]
            )
        } catch {
            guard text.split(whereSeparator: \.isNewline).contains(where: { $0.hasPrefix("services:") }) else {
                throw source.locate(error)
            }
            throw FakeConsulError(
                "\(name.isEmpty ? "this" : name) is a Compose file, but a scenario runs programs without containers. "
                    + "docs/guides/stacks.md shows how to describe its services"
            )
        }

        source.document = document
        var file = document.value

        // `$schema` is only there for editors.
        if case .object(let members) = file {
            file = .object(members.filter { $0.name != "$schema" })
        }

        do throws(FakeConsulError) {
            try self.init(file, at: "")
        } catch {
            let validationErrors = [error] + Self.validationErrors(in: file).filter { $0 != error }
            let lines = validationErrors.prefix(Self.maxErrors).map(document.locate).sorted { $0.line < $1.line }
            throw FakeConsulError(lines.map { source.locate($0).reason }.joined(separator: "\n"))
        }

        self.source = source
        _ = try withErrorLocations { () throws(FakeConsulError) in try resolvedForAnyRun() }
        try withErrorLocations(checkSecuritySettings)
        if !seedData.isEmpty, !seedData.hasPrefix("/") {
            seedData = (Files.realPath(of: folderOfFile) ?? folderOfFile) + "/" + seedData
        }
        if startsProcesses || prometheus != nil {
            directory = try withErrorLocations(absoluteDirectory)
        }
    }

    private var folderOfFile: String { source.name.isEmpty ? "." : Files.directory(of: source.name) }

    /// With an absolute path, a shrunk scenario works wherever it is saved.
    private func absoluteDirectory() throws(FakeConsulError) -> String {
        let path = directory.hasPrefix("/") ? directory : folderOfFile + "/" + directory
        guard Files.isDirectory(path), let resolved = Files.realPath(of: path) else {
            throw FakeConsulError("\(path) is not a folder", field: "directory")
        }
        return resolved
    }

    /// Validates each part of a file separately and returns the errors, including unknown top-level keys.
    private static func validationErrors(in file: JSONValue) -> [FakeConsulError] {
        func validationError<Part: CodecRepresentable>(
            _: Part.Type,
            _ json: JSONValue,
            at path: String
        ) -> FakeConsulError? {
            do throws(FakeConsulError) {
                _ = try Part(json, at: path)
            } catch {
                return error
            }
            return nil
        }

        func validationErrors<Part: CodecRepresentable>(_ part: Part.Type, in list: String) -> [FakeConsulError] {
            (file[list]?.elements ?? []).enumerated().compactMap {
                validationError(part, $1, at: "\(list)[\($0)]")
            }
        }

        let names = codecs[0].members.map(\.name)
        let unknownMembers = file.members.filter { !names.contains($0.name) }.prefix(maxErrors)
        let unknown = unknownMembers.compactMap { validationError(Self.self, .object([$0]), at: "") }
        let ofPrograms = validationErrors(Program.self, in: "program") + validationErrors(Probe.self, in: "probe")
        return unknown + ofPrograms + validationErrors(Given.self, in: "given")
            + validationErrors(Load.self, in: "load")
            + validationErrors(Step.self, in: "step") + validationErrors(Expect.self, in: "expect")
    }

    /// Adds line and column to the errors of the closure, if the scenario comes from a file.
    func withErrorLocations<Value>(_ body: () throws(FakeConsulError) -> Value) throws(FakeConsulError) -> Value {
        do throws(FakeConsulError) {
            return try body()
        } catch {
            throw source.document.map { source.locate($0.locate(error)) } ?? error
        }
    }

    /// The scenario as a file that `init(parsing:)` reads.
    public var text: String {
        let json = json
        // HCL would parse ${ as an interpolation.
        guard case .object(let members) = json,
            !json.compact.contains("${")
        else {
            return json.prettyJSON + "\n"
        }

        var lines: [String] = []
        var wasBlock = true
        for (name, value) in members {
            let blocks: [JSONValue]
            if case .array(let elements) = value {
                blocks = elements
            } else {
                blocks = name == "config" ? [value] : []
            }

            for block in blocks.isEmpty ? [value] : blocks {
                if blocks.isEmpty {
                    lines.append("\(name) = \(value.hcl)")
                } else {
                    if !wasBlock || name == "config" {
                        lines.append("")
                    }
                    lines.append("\(name) \(block.hclBlock())")
                }

                wasBlock = !blocks.isEmpty
            }

            if !blocks.isEmpty {
                wasBlock = false
            }
        }

        return lines.joined(separator: "\n") + "\n"
    }

    package static var schema: String {
        let members = [Schema.Member("$schema", .text(), optional: true)] + codecs[0].members
        return SimDocument.schema("A scenario for fake-consul", .object(members))
    }
}

extension JSONValue {
    package var hcl: String {
        switch self {
        case .object(let members):
            members.isEmpty ? "{}" : "{ " + members.map { "\($0.hclName) = \($1.hcl)" }.joined(separator: ", ") + " }"
        case .array(let elements):
            "[" + elements.map(\.hcl).joined(separator: ", ") + "]"
        case .string(let text):
            GoQuote.quote(text)
        default:
            compact
        }
    }

    /// The members of an object in file syntax.
    var memberText: String {
        guard case .object(let members) = self else { return hcl }
        return members.map { "\($0) = \($1.hcl)" }.joined(separator: "  ")
    }

    /// The members as the body of a block, with the member `name` as its label.
    ///
    /// - Parameter width: a longer block gets a line for each member.
    package func hclBlock(width: Int = 100) -> String {
        guard case .object(let members) = self else { return hcl }

        let label = self["name"].map { $0.compact + " " } ?? ""
        let rest = members.filter { $0.name != "name" }.map { "\($0.hclName) = \($1.hcl)" }
        let line = label + "{ " + rest.joined(separator: "  ") + " }"
        if line.count <= width {
            return line
        }

        return label + "{\n" + rest.map { "  \($0)\n" }.joined() + "}"
    }

    /// The value as single-line JSON.
    package var compact: String { sortingMembers.orderedJSON }

    /// `json` also sorts members, but it rounds large numbers such as seeds, as Go does.
    private var sortingMembers: JSONValue {
        switch self {
        case .object(let members):
            .object(members.sorted { $0.name < $1.name }.map { ($0.name, $0.value.sortingMembers) })
        case .array(let elements): .array(elements.map(\.sortingMembers))
        case .number(let text) where UInt64(text) == nil: .number(String(decoding: json, as: UTF8.self))
        default: self
        }
    }

    package static func number(_ number: Int) -> JSONValue {
        .number("\(number)")
    }

    package static func seconds(_ time: Duration) -> JSONValue {
        .number(String(time.inSeconds))
    }
}

extension String {
    /// The name of a member in HCL, in quotes if it needs them.
    fileprivate var hclName: String {
        let isPlain = utf8.allSatisfy { $0.isLetter || $0 == UInt8(ascii: "_") } && !isEmpty
        return isPlain ? self : JSONValue.string(self).compact
    }
}

extension UInt8 {
    fileprivate var isLetter: Bool { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(self | 0x20) }
}

extension JSONValue: ExpressibleByStringLiteral, ExpressibleByDictionaryLiteral {
    package init(stringLiteral text: String) {
        self = .string(text)
    }

    package init(dictionaryLiteral members: (String, JSONValue)...) {
        self = .object(members.map { (name: $0, value: $1) })
    }
}

/// The built-in scenarios. To add one, put a file in `Library` and list it in `CFakeConsulFiles.c`.
extension Scenario {
    /// The name in reports: the file name without directory and extension.
    package var title: String {
        String((source.name.split(separator: "/").last ?? "unnamed").split(separator: ".").first ?? "unnamed")
    }

    /// The names of the built-in scenarios.
    public static var names: [String] { BuiltInFile.names(in: "Library") }

    /// Returns the source of a built-in scenario.
    package static func file(named name: String) throws(FakeConsulError) -> String {
        guard let file = BuiltInFile.named("Library/\(name).hcl") else {
            let suggestion = SpellingSuggestion.hint(for: name, among: names) ?? ""
            throw FakeConsulError("unknown scenario \(GoQuote.quote(name))\(suggestion)")
        }
        return String(decoding: file.content, as: UTF8.self)
    }

    /// Reads a built-in scenario, such as `leader-loss`.
    public init(named name: String) throws(FakeConsulError) {
        try self.init(parsing: Self.file(named: name), name: name)
    }
}
