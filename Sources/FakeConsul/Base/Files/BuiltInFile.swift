// SPDX-License-Identifier: MIT

import CFiles

/// A file that is a part of the binary: of the web pages, the built-in scenarios, or the command line.
package struct BuiltInFile: @unchecked Sendable {
    let name: String
    /// Its place in the binary, which is constant.
    private let bytes: UnsafeBufferPointer<UInt8>

    package var content: [UInt8] { Array(bytes) }

    private static let all: [BuiltInFile] = {
        var files: [BuiltInFile] = []
        var next = cfiles_files()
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

    /// Returns the file with this name, or nil. Files of scenarios have their folder before it: `Library/gone.hcl`.
    package static func named(_ name: String) -> BuiltInFile? {
        byName[name]
    }

    /// Returns the lines of a table, without the word that each begins with.
    static func lines(of name: String) -> [(name: String, text: String)] {
        // In bytes, because characters took a quarter of an agent's start.
        Array(named(name)?.content ?? []).split(separator: UInt8(ascii: "\n")).map { line in
            let name = line.prefix { $0 != UInt8(ascii: " ") }
            return (
                String(decoding: name, as: UTF8.self),
                String(decoding: line.dropFirst(name.count + 1), as: UTF8.self)
            )
        }
    }

    /// The names of the files in a folder, without folder and ending, in the order of `CFiles.c`.
    package static func names(in folder: String) -> [String] {
        all.map(\.name)
            .filter { $0.hasPrefix(folder + "/") }
            .map { name in String(name.dropFirst(folder.count + 1).prefix { $0 != "." }) }
    }
}
