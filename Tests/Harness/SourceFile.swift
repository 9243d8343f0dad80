// SPDX-License-Identifier: MIT

import Foundation

/// One of the project's source files, for the architecture tests.
struct SourceFile: Sendable {
    /// The path relative to the repository root.
    let path: String
    let text: String

    var name: String { String(path.split(separator: "/").last ?? "") }
    var lines: [Substring] { text.split(separator: "\n", omittingEmptySubsequences: false) }

    /// The source without comments and the contents of string literals.
    var code: String {
        var code: [UInt8] = []
        var inString = false
        var inComment = false
        var previous: UInt8 = 0
        var text = text
        text.withUTF8 { bytes in
            // Iterators are too slow in a debug build for all the sources.
            guard var next = bytes.baseAddress else { return }
            let end = next + bytes.count
            while next < end {
                let byte = next.pointee
                if byte == Self.newline {
                    inString = false
                    inComment = false
                } else if byte == Self.quote && previous != Self.backslash {
                    inString.toggle()
                } else if byte == Self.slash && previous == Self.slash && !inString && !inComment {
                    code.removeLast()
                    inComment = true
                }

                if !inString && !inComment {
                    code.append(byte)
                }
                previous = byte
                next += 1
            }
        }
        return String(decoding: code, as: UTF8.self)
    }

    private static let newline = UInt8(ascii: "\n")
    private static let quote = UInt8(ascii: "\"")
    private static let backslash = UInt8(ascii: "\\")
    private static let slash = UInt8(ascii: "/")

    static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent("../..")
        .standardized.path

    /// Every Swift file of a folder, or of some folders in it, by path.
    static func all(under folder: String, in parts: [String]? = nil) -> [SourceFile] {
        let folders = parts?.map { folder + "/" + $0 } ?? [folder]
        return folders.flatMap { folder -> [SourceFile] in
            let names = FileManager.default.enumerator(atPath: root + "/" + folder)?.compactMap { $0 as? String } ?? []
            return
                names
                .filter { $0.hasSuffix(".swift") && !$0.contains(".build") && $0 != "Package.swift" }
                .sorted()
                .map { SourceFile(path: folder + "/" + $0, text: text(at: folder + "/" + $0)) }
        }
    }

    static func text(at path: String) -> String {
        (try? String(contentsOfFile: root + "/" + path, encoding: .utf8)) ?? ""
    }

    /// Returns the location in the file system.
    static func path(of path: String) -> String {
        root + "/" + path
    }

    static func exists(_ path: String) -> Bool {
        FileManager.default.fileExists(atPath: root + "/" + path)
    }
}
