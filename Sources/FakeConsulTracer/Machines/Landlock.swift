// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The rules with which the kernel denies a process all writes, except in some folders. See landlock(7).
///
/// They don't cover the attributes of a file. They only cover `truncate` from Linux 6.2, and writing to an existing
/// file if `/dev/mqueue` exists.
final class Landlock {
    let descriptor: Int32

    // Older headers lack these.
    private static let createRuleset: Int32 = 444
    private static let addRule: Int32 = 445
    private static let writeFile: Int = 1 << 1
    private static let truncate: Int = 1 << 14
    /// The rights to remove, create and move each kind of file.
    private static let changeFolder: Int = 0x3ff0
    private static let messageQueues: String = "/dev/mqueue"

    /// Returns nil if the kernel lacks Landlock, or only has its first version, which denies moving a file at all.
    ///
    /// - Parameters:
    ///   - folders: everything below them may change.
    ///   - deviceFolders: the existing files below them may be written.
    init?(folders: [String], deviceFolders: [String]) {
        let askForVersion = 1
        let version = systemCall(Self.createRuleset, 0, 0, askForVersion)
        guard version >= 2 else { return nil }

        // Writing to a POSIX message queue needs a rule too, and a rule needs a mount.
        let opening: Int = Files.isDirectory(Self.messageQueues) ? Self.writeFile : 0
        let write: Int = version >= 3 ? opening | Self.truncate : opening
        let all = write | Self.changeFolder
        let result = withUnsafePointer(to: all) { systemCall(Self.createRuleset, Int(bitPattern: $0), 8) }
        guard result >= 0 else { return nil }

        descriptor = Int32(result)
        for folder in folders {
            allow(all, below: folder)
        }
        for folder in deviceFolders + [Self.messageQueues] {
            allow(write, below: folder)
        }
    }

    deinit {
        closeDescriptor(descriptor)
    }

    private func allow(_ rights: Int, below path: String) {
        let (onlyPath, pathBeneath): (Int32, Int) = (0o10_000_000, 1)
        guard let folder = try? Files.open(path, onlyPath) else { return }
        defer { closeDescriptor(folder) }

        let rule = [UInt8](contentOf: rights) + [UInt8](contentOf: folder)
        _ = rule.withUnsafeBytes {
            systemCall(Self.addRule, Int(descriptor), pathBeneath, Int(bitPattern: $0.baseAddress))
        }
    }
}
#endif
