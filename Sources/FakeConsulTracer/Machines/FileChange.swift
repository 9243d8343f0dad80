// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import FakeConsulLibC

/// The effect of a system call on a file.
enum FileChange: Equatable {
    /// It writes to a descriptor that is open for writing.
    case write
    /// It opens the file with these flags, which can change or create it.
    case open(flags: Int32)
    /// It changes the file's size or its times.
    case modify
    /// It changes the file's permissions, its owner or its extended attributes.
    case attributes
    /// It adds a name, and fails if that exists.
    case create
    /// It adds a name, or gives that to another file.
    case replace
    case remove

    /// True if it changes the folder's entry, and so doesn't follow a link.
    var isOfName: Bool { self == .create || self == .replace || self == .remove }

    var mayCreate: Bool {
        guard case .open(let flags) = self else { return self == .create || self == .replace }
        return flags & O_CREAT != 0
    }
}
#endif
