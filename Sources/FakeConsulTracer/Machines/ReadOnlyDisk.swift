// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC
import Scenarios

/// Decides which of the user's files the programs may change, if their machines have no overlays.
///
/// The tracer asks it before each change. Landlock enforces the same folders if the kernel has it, in case another
/// thread changes a path after that check.
final class ReadOnlyDisk {
    enum Decision {
        case permit
        /// The call would fail with this error on a writable disk too.
        case fail(Int32)
        case refuse
    }

    /// The real paths of the run's temporary folders, and of the shared folders.
    private var folders: [String] = []
    /// The entries that programs have created in `sharedMemory`, by path.
    private var segments: [String: TemporaryFolder] = [:]
    private let usesLandlock: Bool

    /// Add all folders before the first use.
    private(set) lazy var landlock: Landlock? =
        usesLandlock ? Landlock(folders: folders + [Self.sharedMemory], deviceFolders: ["/dev", "/proc"]) : nil

    /// POSIX semaphores and shared memory are files in this folder, whatever `TMPDIR` says.
    private static let sharedMemory: String = Files.realPath(of: "/dev/shm") ?? "/dev/shm"

    init(usesLandlock: Bool) {
        self.usesLandlock = usesLandlock
    }

    func permitChanges(in folder: String) {
        folders.append(folder)
    }

    /// Call it when no program is left.
    func removeSharedMemory() {
        for segment in exchange(&segments, with: [:]).values {
            segment.remove()
        }
    }

    func decide(_ change: FileChange, of file: RealPath) -> Decision {
        let path = file.text
        // A folder's own name belongs to the folder above it.
        if folders.contains(where: change.isOfName ? path.isBelow : path.isInside) || isOwnSharedMemory(file, change) {
            return .permit
        }

        guard let status = file.status else {
            return change.mayCreate && file.folder.status?.isDirectory == true ? .refuse : .fail(ENOENT)
        }
        switch change {
        case .create:
            return .fail(EEXIST)
        case .open(let flags) where flags & (O_ACCMODE | O_TRUNC) == O_RDONLY:
            return .permit
        case .open:
            let isDevice = status.st_mode & S_IFMT == S_IFCHR && path.isBelow("/dev")
            let isOfProcess = status.isRegular && path.isBelow("/proc") && path.dropFirst(6).first?.isNumber == true
            // The kernel opens neither a folder nor a link for writing.
            return isDevice || isOfProcess || status.isDirectory || status.isLink ? .permit : .refuse
        default:
            return .refuse
        }
    }

    /// Programs may add entries to `sharedMemory`, and change those, but not the user's.
    private func isOwnSharedMemory(_ file: RealPath, _ change: FileChange) -> Bool {
        let path = file.text
        guard path.isBelow(Self.sharedMemory), path.utf8.elementsEqual(file.bytes),
            let name = path.relative(to: Self.sharedMemory).split(separator: "/").first
        else { return false }

        let entry = Self.sharedMemory.appending(name: name)
        if entry == path, change.mayCreate, file.status == nil, segments[entry] == nil {
            segments[entry] = TemporaryFolder(adopting: entry)
        }
        // Linux adds this to the path of an open file that has lost its name.
        return segments[entry] != nil || path.hasSuffix(" (deleted)") && file.status == nil
    }
}
#endif
