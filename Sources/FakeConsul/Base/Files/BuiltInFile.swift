// SPDX-License-Identifier: MIT

import CFakeConsulFiles

/// A file embedded in the binary, for the web UI, the built-in scenarios or the command line.
package struct BuiltInFile: @unchecked Sendable {
    let name: String
    /// The file's bytes in the binary's read-only data.
    private let bytes: UnsafeBufferPointer<UInt8>

    package var content: [UInt8] { Array(bytes) }

    private static let all: [BuiltInFile] = {
        var files: [BuiltInFile] = []
        var next = fake_consul_files()
        while let file = next?.pointee, let start = file.start, let end = file.end, let name = file.name {
            files.append(
                BuiltInFile(
                    name: String(cString: name),
                    bytes: UnsafeBufferPointer(start: start, count: end - start)
                )
            )

            next = next?.successor()
        }

        return files
    }()

    private static let byName = Dictionary(all.map { ($0.name, $0) }) { $1 }

    /// Returns the file with this name, or nil. Scenario files are prefixed with their directory: `Library/gone.hcl`.
    package static func named(_ name: String) -> BuiltInFile? {
        byName[name]
    }

    /// Returns the lines of a table, each split into its first word and the rest.
    package static func lines(of name: String) -> [(name: String, text: String)] {
        // Works on bytes, because splitting by `Character` took a quarter of an agent's startup time.
        Array(named(name)?.content ?? []).split(separator: UInt8(ascii: "\n")).map { line in
            let name = line.prefix { $0 != UInt8(ascii: " ") }
            return (
                String(decoding: name, as: UTF8.self),
                String(decoding: line.dropFirst(name.count + 1), as: UTF8.self)
            )
        }
    }

    /// Returns the names of the files in a directory, without their extensions, in the order of `CFakeConsulFiles.c`.
    package static func names(in folder: String) -> [String] {
        let prefix = folder + "/"
        let files = all.filter { $0.name.hasPrefix(prefix) }
        return files.map { file in String(file.name.dropFirst(prefix.count).prefix { $0 != "." }) }
    }
}
