// SPDX-License-Identifier: MIT

import FakeConsul

/// The files of `-report`. Each one's extension determines its format.
struct ReportFiles<Report> {
    typealias Format = KeyPath<Report, String>

    private var files: [(path: String, kind: OutputKind, format: Format)] = []

    var isEmpty: Bool { files.isEmpty }
    var hasHTML: Bool { files.contains { $0.kind == .htmlReport } }

    /// Throws if a file can't be written, so that the error comes before a long run and not after it.
    init(_ call: CommandCall, json: Format, html: Format, junit: Format) throws {
        let formats: [(ending: String, kind: OutputKind, format: Format)] = [
            (".html", .htmlReport, html), (".json", .jsonReport, json), (".xml", .junitReport, junit),
        ]
        let others: [String] =
            call.arguments + call.all.filter { $0.flag != "report" }.map(\.value) + (call.command ?? [])
        for path in call.names("report") ?? [] {
            guard let (_, kind, format) = formats.first(where: { path.hasSuffix($0.ending) }) else {
                throw CommandError("-report: \(path) must end with \(formats.map(\.ending).joined(separator: " or "))")
            }
            guard !others.contains(where: { Files.areSame($0, path) }) else {
                throw CommandError("-report: the command also uses \(path) for something else; choose another name")
            }

            do {
                try kind.requireWritable(path)
            } catch {
                throw CommandError("-report: \(error)")
            }
            files.append((path, kind, format))
        }
    }

    func write(_ report: Report) throws {
        for (path, kind, format) in files {
            do {
                try kind.write(Array(report[keyPath: format].utf8), to: path)
            } catch {
                throw CommandError("Failed to write the report: \(error.message)")
            }
        }
    }
}
