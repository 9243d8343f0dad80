// SPDX-License-Identifier: MIT

import Foundation

enum Fixtures {
    /// A file of the repository.
    static func file(_ path: String) throws -> [UInt8] {
        var root = URL(fileURLWithPath: #filePath)
        for _ in 0..<4 {
            root.deleteLastPathComponent()
        }
        return Array(try Data(contentsOf: root.appendingPathComponent(path)))
    }

    /// A rule file of `fixtures/alerts`.
    static func rules(_ name: String) throws -> [UInt8] {
        try file("fixtures/alerts/\(name).yml")
    }
}
