// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul

struct FilesTests {
    private let folder = TemporaryDirectory()

    @Test func replacedFile_isReadBack() throws {
        let path = folder.path + "/f"
        try expectNil(Files.read(path))

        let content = (0..<70_000).map { UInt8(truncatingIfNeeded: $0) }
        try Files.replace(path, with: content, syncs: true)
        try expectEqual(Files.read(path), content)

        try Files.replace(path, with: [], syncs: false)
        try expectEqual(Files.read(path), [])
        expectEqual(folder.permissions(of: "f"), 0o600)
        try expectEqual(Files.names(in: folder.path), ["f"])

        try Files.remove(path)
        try Files.remove(path)
        try expect(Files.names(in: folder.path).isEmpty)
    }

    @Test func directories_areMadeWithTheirParents() throws {
        try Files.makeDirectories(folder.path + "/a/b//c/", mode: 0o755)
        try Files.makeDirectories(folder.path + "/a/b/c", mode: 0o755)
        expect(Files.isDirectory(folder.path + "/a/b/c"))
        try expect(Files.names(in: folder.path + "/none").isEmpty)
    }

    @Test func errors_matchGo() throws {
        folder.write([], to: "file")
        let path = folder.path + "/file/sub"
        #expect(throws: IOError("mkdir \(folder.path)/file: not a directory")) {
            try Files.makeDirectories(path, mode: 0o755)
        }
        #expect(throws: IOError("open \(path): not a directory")) { try Files.read(path) }
    }

    @Test func directory_thatCannotBeMade_isRejectedForItsReason() throws {
        // Something is there, and is not a directory: true for every user.
        let link = folder.path + "/link"
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: "/nowhere/at/all")
        #expect(throws: IOError("mkdir \(link): file exists")) {
            try Files.makeDirectories(link, mode: 0o755)
        }
    }

    @Test(.enabled(if: geteuid() != 0, "root may write everywhere"))
    func directory_belowAnUnwritableOne_isDenied() throws {
        let closed = folder.path + "/closed"
        try Files.makeDirectories(closed, mode: 0o500)
        let path = closed + "/data/deeper"
        #expect(throws: IOError("mkdir \(closed)/data: permission denied")) {
            try Files.makeDirectories(path, mode: 0o755)
        }
    }

    @Test(arguments: [("/a/b", "/a"), ("/a", "/"), ("a", "."), ("a/b/", "a"), ("/", "/")])
    func directory_isThePathBeforeTheName(_ path: String, _ directory: String) {
        expectEqual(Files.directory(of: path), directory)
    }
}
