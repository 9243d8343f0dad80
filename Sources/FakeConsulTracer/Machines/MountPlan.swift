// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The mounts through which each machine of a run sees the user's files. It only reads the real file system.
///
/// Root gets an overlay for each real mount. For another user, Linux rejects an overlay on a folder with a mount below
/// it, so each entry of such a folder gets a mount of its own.
struct MountPlan {
    struct Mount {
        enum Kind {
            /// An overlay on the real folder. If Linux rejects that, the folder is read-only.
            case overlay
            /// An overlay that only has the plan's own `entries`.
            case empty
            /// The same, but a restart of the machine discards its changes.
            case memory
            case readOnly
        }

        let path: String
        let kind: Kind
    }

    /// Each comes after those above it. The first is the root.
    private(set) var mounts: [Mount] = []
    /// The real folders, links and files that the lowest layer of our own needs a counterpart of. Files are empty.
    private(set) var entries: [String] = []

    private let realMounts: [String]

    static let memoryFolders = ["/run", "/dev/shm"]
    static let systemFolders = ["/proc", "/sys", "/dev"]
    /// True for root, except inside a user namespace.
    static let isPrivileged =
        geteuid() == 0 && lines(of: "/proc/self/uid_map").first?.split(separator: " ").last == "4294967295"

    private static let maxOverlays = 200
    private static let maxFolders = 5_000
    /// `/var/lib/postgresql/15` has this depth.
    private static let maxDepth = 4

    /// - Parameter workingFolders: real paths that programs must find and be able to write to, wherever they are.
    init(workingFolders: [String]) {
        realMounts = Self.lines(of: "/proc/self/mountinfo").compactMap(Self.mountPoint).unique.sorted()
        if Self.isPrivileged {
            mounts = [Mount(path: "/", kind: .overlay)]
            realMounts.filter { $0 != "/" }.forEach { add($0) }
        } else {
            mounts = [Mount(path: "/", kind: .empty)]
            split("/")
            entries += Self.foreignFolders + workingFolders.flatMap(\.ancestors).filter { !Self.isSpecial($0) }
        }

        mounts += Self.memoryFolders.map { Mount(path: $0, kind: .memory) }
        entries += runtimeFolders(in: "/run", depth: 2)
        for folder in workingFolders.unique.sorted() where Self.memoryFolders.contains(where: folder.isBelow) {
            entries += folder.ancestors.filter { path in Self.memoryFolders.contains(where: path.isBelow) } + [folder]
            mounts.append(Mount(path: folder, kind: .overlay))
        }
    }

    /// Returns the index of the mount that has a path. A mount point belongs to the mount above it.
    func index(ofMountWith path: String) -> Int {
        mounts.lastIndex { path.isBelow($0.path) } ?? 0
    }

    private static func isSpecial(_ path: String) -> Bool {
        (systemFolders + memoryFolders).contains(where: path.isInside)
    }

    private mutating func add(_ path: String) {
        // Docker mounts these files.
        guard !Self.isSpecial(path), !Machine.generatedFiles.contains(path), let status = stat(link: path) else {
            return
        }

        if status.isDirectory, !Self.isPrivileged, realMounts.contains(where: { $0.isBelow(path) }),
            access(path, R_OK) == 0
        {
            split(path)
        } else if !status.isLink {
            let isWritable = status.isDirectory && mounts.count < Self.maxOverlays
            mounts.append(Mount(path: path, kind: isWritable ? .overlay : .readOnly))
        }
    }

    private mutating func split(_ folder: String) {
        for name in (try? Files.names(in: folder)) ?? [] {
            let path = folder.appending(name: name)
            entries += Machine.generatedFiles.contains(path) ? [] : [path]
            add(path)
        }
    }

    /// Returns the folders and links that a machine's boot creates below `/run`, such as `/run/postgresql`.
    private func runtimeFolders(in folder: String, depth: Int) -> [String] {
        Self.children(of: folder, ofTypes: [DT_DIR, DT_LNK]).flatMap { path -> [String] in
            // With this folder, programs would ask systemd to start their services.
            guard path != "/run/systemd" else { return [] }

            let hasMore = depth > 1 && !realMounts.contains(path) && stat(link: path)?.isDirectory == true
            return [path] + (hasMore ? runtimeFolders(in: path, depth: depth - 1) : [])
        }
    }

    /// The folders of other users. In a user namespace, Linux can't copy them to the layer that takes the changes, so
    /// nothing below them would be writable. Their counterparts belong to us.
    private static let foreignFolders: [String] = {
        let mountPoints = Set(lines(of: "/proc/self/mountinfo").compactMap(mountPoint))
        var found: [String] = []
        var level = children(of: "/", ofTypes: [DT_DIR]).filter { !isSpecial($0) && $0 != "/usr" }
        for _ in 1..<maxDepth {
            level = level.flatMap { children(of: $0, ofTypes: [DT_DIR]) }.filter { path in
                guard !mountPoints.contains(path), let status = stat(link: path) else { return false }
                return (status.st_uid != geteuid() || status.st_gid != getegid()) && access(path, R_OK | X_OK) == 0
            }
            level = Array(level.prefix(maxFolders - found.count))
            found += level
        }
        return found
    }()

    /// Unlike `Files.names`, this learns the types without a call for each file.
    private static func children(of folder: String, ofTypes types: [Int]) -> [String] {
        guard let stream = opendir(folder) else { return [] }
        defer { closedir(stream) }

        var paths: [String] = []
        while let entry = readdir(stream) {
            guard types.contains(Int(entry.pointee.d_type)) else { continue }

            let start = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            let name = String(cString: start.assumingMemoryBound(to: CChar.self))
            paths += name == "." || name == ".." ? [] : [folder.appending(name: name)]
        }
        return paths.sorted()
    }

    private static func lines(of path: String) -> [Substring] {
        String(decoding: (try? Files.read(path)) ?? [], as: UTF8.self).split(separator: "\n")
    }

    /// Returns the fifth field of a line of `mountinfo`, which has octal escapes such as `\040`.
    private static func mountPoint(in line: Substring) -> String? {
        guard let field = line.split(separator: " ").dropFirst(4).first else { return nil }

        let parts = field.split(separator: "\\", omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(String(parts[0])) { path, part in
            path + String(Unicode.Scalar(UInt8(part.prefix(3), radix: 8) ?? 0)) + part.dropFirst(3)
        }
    }
}

/// These take absolute paths without a slash at the end.
extension String {
    func isBelow(_ folder: String) -> Bool {
        self != folder && utf8.starts(with: folder.appending(name: "").utf8)
    }

    func isInside(_ folder: String) -> Bool {
        self == folder || isBelow(folder)
    }

    func appending(name: some StringProtocol) -> String {
        (self == "/" ? "/" : self + "/") + name
    }

    /// Returns the rest of the path after a folder that it is inside, with its slash.
    func relative(to folder: String) -> String {
        String(decoding: utf8.dropFirst(folder == "/" ? 0 : folder.utf8.count), as: UTF8.self)
    }

    /// The folders above it, without the root, from the top down.
    fileprivate var ancestors: [String] {
        let names = split(separator: "/")
        return names.indices.dropFirst().map { "/" + names[..<$0].joined(separator: "/") }
    }
}

extension stat {
    /// Describes a file, or a link itself; nil if there is none.
    init?(link path: String) {
        self.init()
        guard lstat(path, &self) == 0 else { return nil }
    }

    var isSocket: Bool { st_mode & S_IFMT == S_IFSOCK }
    var isRegular: Bool { st_mode & S_IFMT == S_IFREG }
    var isDirectory: Bool { st_mode & S_IFMT == S_IFDIR }
    var isLink: Bool { st_mode & S_IFMT == S_IFLNK }
}
#endif
