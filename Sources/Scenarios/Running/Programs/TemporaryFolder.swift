// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// A new, empty folder in the system's folder for temporary files. It never outlasts this process.
package struct TemporaryFolder: Sendable {
    package let path: String

    private static let maxDepth = 100

    /// - Parameter modeForRoot: its permissions if this process is root's, whose programs may change their user.
    package init(modeForRoot: mode_t) throws(FakeConsulError) {
        let parent = Environment["TMPDIR"] ?? "/tmp"
        // The name always has 13 digits. Its length moves the stack of a program that has it in a variable.
        path =
            (Files.realPath(of: parent) ?? parent)
            + "/fake-consul-\(String(UInt64.random(in: (1 << 63) ... .max), radix: 36))"
        ExitCleanup.add(.path(path))
        guard mkdir(path, 0o700) == 0, geteuid() != 0 || chmod(path, modeForRoot) == 0 else {
            defer { ExitCleanup.forget(.path(path)) }
            throw FakeConsulError("cannot create a folder in \(parent): \(SystemError.last.message)")
        }
    }

    /// Takes over a folder or a file that a program is about to create.
    package init(adopting path: String) {
        self.path = path
        ExitCleanup.add(.path(path))
    }

    /// Removes the folder with its content, but never follows a link. Ignores errors.
    package func remove() {
        Self.remove(path, in: AT_FDCWD, path: path, depth: 0)
        ExitCleanup.forget(.path(path))
    }

    private static func remove(_ name: String, in parent: Int32, path: String, depth: Int) {
        let folder = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        defer { unlinkat(parent, name, folder < 0 ? 0 : AT_REMOVEDIR) }
        guard folder >= 0 else { return }
        defer { closeDescriptor(folder) }

        fchmod(folder, 0o700)
        for child in (try? Files.names(in: path)) ?? [] where depth < maxDepth && child != "." && child != ".." {
            remove(child, in: folder, path: path + "/" + child, depth: depth + 1)
        }
    }
}
