// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// The files of the machines on which one run starts its programs.
package protocol MachineDisks: AnyObject {
    /// While it is true, the commands without a machine write the image from which all machines start. In
    /// virtual time, the other commands wait until it is false.
    var isBuildingImage: Bool { get set }

    /// Returns a new folder for a `TMPDIR`. Fill it before the first program starts.
    func makeFolder() throws -> ProgramFolder
    /// Returns a new folder for files that we write at any time, and that programs on any machine read.
    func makeCommonFolder() throws -> ProgramFolder
    /// Lets all machines write to a folder on the user's disk, which is created if necessary.
    func share(_ folder: String) throws
    /// Returns the path at which we can read a file of an agent's machine; nil if the machine lacks the file.
    func ourPath(of path: String, at agent: Int) -> String?
}

/// A folder that ends with its run.
package struct ProgramFolder {
    /// The path at which programs find it.
    package let path: String
    /// The path at which we find it.
    package let ourPath: String

    package init(path: String, ourPath: String) {
        self.path = path
        self.ourPath = ourPath
    }
}

/// The user's own disk, which all machines share in real time, and where the system forbids namespaces.
package final class UserDisk: MachineDisks {
    package var isBuildingImage = false

    private var folders: [TemporaryFolder] = []

    package init() {}

    deinit {
        removeFolders()
    }

    package func makeFolder() throws -> ProgramFolder {
        try makeFolder(modeForRoot: 0o1777)
    }

    package func makeCommonFolder() throws -> ProgramFolder {
        try makeFolder(modeForRoot: 0o755)
    }

    private func makeFolder(modeForRoot mode: mode_t) throws -> ProgramFolder {
        let folder = try TemporaryFolder(modeForRoot: mode)
        folders.append(folder)
        return ProgramFolder(path: folder.path, ourPath: folder.path)
    }

    package func share(_ folder: String) throws {
        try Files.makeDirectories(folder, mode: 0o777)
    }

    package func ourPath(of path: String, at agent: Int) -> String? {
        path
    }

    /// Call it when no program is left.
    package func removeFolders() {
        for folder in folders.takeAll() {
            folder.remove()
        }
    }
}
