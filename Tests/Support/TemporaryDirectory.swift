// SPDX-License-Identifier: MIT

import Foundation

/// A new directory that is removed with the last reference to it.
public final class TemporaryDirectory {
    public let path: String

    public init() {
        let url = FileManager.default.temporaryDirectory.appendingPathComponent("fake-consul-\(UUID().uuidString)")
        path = url.path
        try? FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    deinit {
        try? FileManager.default.removeItem(atPath: path)
    }

    public func content(_ name: String) -> [UInt8] {
        [UInt8](FileManager.default.contents(atPath: path + "/" + name) ?? Data())
    }

    public func write(_ bytes: [UInt8], to name: String) {
        _ = FileManager.default.createFile(atPath: path + "/" + name, contents: Data(bytes))
    }

    public func permissions(of name: String) -> Int? {
        let attributes = try? FileManager.default.attributesOfItem(atPath: path + "/" + name)
        return (attributes?[.posixPermissions] as? NSNumber)?.intValue
    }
}
