// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

struct DataDirectoryRegistrationsTests {
    private let folder = TemporaryDirectory()

    @Test func files_areNamedByTheHashOfTheID_andComeBack() throws {
        let directory = try DataDirectory(folder.path)
        try expect(directory.registrations().isEmpty)

        try directory.perform(.write(.services, id: "web", [1]))
        try directory.perform(.write(.services, id: "web", [2]))
        try directory.perform(.write(.services, id: "a/../b", [3]))
        try directory.perform(.write(.checkState, id: "web", [4]))
        let names = try Files.names(in: folder.path + "/services")
        expectEqual(names.count, 2)
        expect(names, contains: "4b5e57f6eb2f42b9039b3d1e13929295f231749c510cbe341cd68036d9af97e2")

        let files = try directory.registrations()
        expectEqual(Set(files[.services].pairs.map(\.value)), [[2], [3]])

        // The folder for check states must not be read as a check.
        expect(files[.checks].isEmpty)
        expectEqual(files[.checkState].pairs.map(\.value), [[4]])

        try directory.perform(.remove(.services, id: "web"))
        try directory.perform(.remove(.services, id: "web"))
        try expectEqual(directory.registrations()[.services].pairs.map(\.value), [[3]])
    }

    @Test func unfinishedFiles_areLeftOut() throws {
        let directory = try DataDirectory(folder.path)
        try directory.perform(.write(.checks, id: "c", [1]))
        folder.write([9], to: "checks/abc.tmp")
        try expectEqual(directory.registrations()[.checks].pairs.map(\.value), [[1]])
    }
}
