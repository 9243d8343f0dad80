// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC
import Scenarios

/// The files of all machines of one run. They are in memory, in a mount namespace that ends with the run or with us.
///
/// A machine's files are an overlay of four layers. From the top down, these are the machine's own changes, the image
/// that the setup has built, the base with the run's own folders, and the user's real files.
final class Storage {
    /// A file system of limited size, which takes the changes of one machine.
    struct Layer {
        /// Its path in the namespace.
        fileprivate let path: String
    }

    /// The layers of one machine.
    struct Layers {
        var disk: Layer
        /// It has the changes to `MountPlan.memoryFolders`.
        var memory: Layer

        fileprivate subscript(kind: MountPlan.Mount.Kind) -> Layer { kind == .memory ? memory : disk }
    }

    let namespace: Namespace

    private let plan: MountPlan
    private var count = 0

    static let diskSizeInGiB = 1
    /// The folder in which programs find the run's own folders.
    static let ownFolder = "/.fake-consul"
    /// All layers are below this folder. Each machine mounts its own `/proc`, so nothing else needs it.
    private static let stage = "/proc"
    private static let newRoot = stage + "/root"
    /// The folders that `makeCommonFolder` creates are below this one.
    private static let commonFolder = ownFolder + "/common"

    init(workingFolders: [String]) throws(IOError) {
        plan = MountPlan(workingFolders: workingFolders)
        // In a user namespace, the programs of root could not change their user.
        let (user, group) = (geteuid(), getegid())
        namespace = try Namespace(user == 0 ? [.mounts, .network] : [.mounts, .network, .users])
        if user != 0 {
            try namespace.write("\(user) \(user) 1", to: "/proc/self/uid_map")
            try namespace.write("deny", to: "/proc/self/setgroups")
            try namespace.write("\(group) \(group) 1", to: "/proc/self/gid_map")
        }
        // A process that enters the namespace would leave the chroot.
        guard Files.target(ofLink: namespace.root) == "/" else { throw IOError("fake-consul runs in a chroot") }

        try namespace.call("isolate the mounts", SYS_mount, 0, "/", 0, Int(MS_REC | MS_SLAVE))
        try namespace.mount("tmpfs", at: Self.stage, options: "size=\(Self.diskSizeInGiB)g,mode=755")
        for folder in [Self.newRoot, Self.stage + "/common"] + plan.mounts.indices.map(Self.base) {
            try makeFolder(at: folder)
        }
        for folder in MountPlan.systemFolders + ["/run", Self.commonFolder] {
            try makeFolder(at: Self.base(0) + folder)
        }
        plan.entries.forEach(addCounterpart)
        try Files.replace(namespace.root + Self.stage + "/init", with: Array("init\0".utf8), syncs: false, mode: 0o444)
    }

    private static func base(_ mount: Int) -> String {
        "\(stage)/base/\(mount)"
    }

    /// Creates a folder and those above it. Every user may read them, whatever our umask is.
    private func makeFolder(at path: String, mode: mode_t = 0o755) throws(IOError) {
        let parent = Files.directory(of: path)
        if !Files.isDirectory(namespace.root + parent) {
            try makeFolder(at: parent)
        }
        try Files.makeDirectories(namespace.root + path, mode: mode)
        chmod(namespace.root + path, mode)
    }

    /// Adds a folder, a link or an empty file to the base. Without it, the machines only lack that entry.
    private func addCounterpart(of path: String) {
        guard let status = stat(link: path) else { return }

        let index = plan.index(ofMountWith: path)
        let copy = namespace.root + Self.base(index) + path.relative(to: plan.mounts[index].path)
        if status.isLink {
            _ = symlink(Files.target(ofLink: path) ?? "", copy)
        } else if status.isDirectory {
            Self.makeFolder(copy, like: status)
        } else {
            mknod(copy, S_IFREG, 0)
        }
    }

    /// An overlay shows the attributes of a folder's topmost layer.
    private static func makeFolder(_ path: String, like status: stat) {
        mkdir(path, 0o700)
        if geteuid() == 0 {
            _ = chown(path, status.st_uid, status.st_gid)
        }
        chmod(path, status.st_mode & 0o7777 | 0o700)
        utimensat(AT_FDCWD, path, [status.st_atim, status.st_mtim], 0)
    }

    // MARK: Layers

    func makeLayers() throws(IOError) -> Layers {
        Layers(disk: try makeLayer(), memory: try makeLayer())
    }

    func makeLayer() throws(IOError) -> Layer {
        count += 1
        let layer = Layer(path: "\(Self.stage)/\(count)")
        try makeFolder(at: layer.path)
        try namespace.mount("tmpfs", at: layer.path, options: "size=\(Self.diskSizeInGiB)g,nr_inodes=256k,mode=755")
        return layer
    }

    /// Frees its memory. No machine may use it any more.
    func discard(_ layer: Layer) {
        try? namespace.unmount(layer.path)
    }

    /// Returns the path at which we find a machine's file in its own layer, where it only is once it has changed.
    ///
    /// A change through this path is visible in the overlay, but a program that watches the file gets no event.
    func ourPath(of path: String, in layers: Layers) -> String {
        let index = plan.mounts.lastIndex { path.isInside($0.path) } ?? 0
        let mount = plan.mounts[index]
        return "\(namespace.root)\(layers[mount.kind].path)/\(index)" + path.relative(to: mount.path)
    }

    // MARK: Machines

    /// Returns the namespaces for one boot of a machine, with its files.
    ///
    /// - Parameter sharedFolders: the real paths of the folders that are not overlaid.
    func makeNamespace(on layers: Layers, image: Layers?, sharedFolders: [String]) throws(IOError) -> Namespace {
        let machine = try Namespace([.mounts, .processes, .ipc, .network], in: namespace)
        let root = Self.newRoot
        for (index, mount) in plan.mounts.enumerated() {
            if index == 0 {
                try mountOverlay(index, in: machine, on: layers, image: image)
                try mountSystemFolders(in: machine)
            } else if mount.kind == .memory {
                try mountOverlay(index, in: machine, on: layers, image: image)
            } else if mount.kind == .readOnly
                || (try? mountOverlay(index, in: machine, on: layers, image: image)) == nil
            {
                // The folder may be gone, or we may be unable to enter its parent.
                guard (try? machine.bind(mount.path, to: root + mount.path, isReadOnly: false)) != nil else { continue }
                try machine.makeReadOnly(root + mount.path)
            }
        }

        try machine.bind(Self.stage + "/common", to: root + Self.commonFolder, isReadOnly: true)
        for folder in sharedFolders.sorted() {
            // The path has no links, but a machine has no folders of the user's below `/run`.
            try? Files.makeDirectories(machine.root + root + folder, mode: 0o755)
            try machine.bind(folder, to: root + folder, isReadOnly: false)
        }

        try machine.call("chdir", SYS_chdir, root)
        try machine.call("pivot_root", SYS_pivot_root, ".", ".")
        try machine.unmount(".")
        return machine
    }

    private func mountOverlay(_ index: Int, in machine: Namespace, on layers: Layers, image: Layers?) throws(IOError) {
        let mount = plan.mounts[index]
        let (upper, work) = ("\(layers[mount.kind].path)/\(index)", "\(layers[mount.kind].path)/work-\(index)")
        let ofImage = image.map { "\($0[mount.kind].path)/\(index)" }
        if mkdir(namespace.root + work, 0o700) == 0 {
            let model = ofImage.flatMap { stat(link: namespace.root + $0) } ?? stat(link: mount.path)
            model.map { Self.makeFolder(namespace.root + upper, like: $0) }
        }

        let escaped = mount.path.map { ",:\\".contains($0) ? "\\\($0)" : "\($0)" }.joined()
        let lower = [ofImage, Self.base(index), mount.kind == .overlay ? escaped : nil].compactMap { $0 }
        // Without `redirect_dir`, which needs privileges, a program can't rename a folder of a lower layer.
        let features = MountPlan.isPrivileged ? "redirect_dir=on" : "userxattr"
        let options = "lowerdir=\(lower.joined(separator: ":")),upperdir=\(upper),workdir=\(work),index=off,\(features)"
        try machine.mount("overlay", at: Self.newRoot + mount.path, options: options)
    }

    private func mountSystemFolders(in machine: Namespace) throws(IOError) {
        let root = Self.newRoot
        try machine.bind("/dev", to: root + "/dev", isReadOnly: true)
        try machine.mount("proc", at: root + "/proc")
        // The first process has our command line, which `pgrep -f` must not find.
        try machine.bind(Self.stage + "/init", to: root + "/proc/1/cmdline", isReadOnly: true)

        // Only a new mount shows the machine's own interfaces, and a container may forbid that.
        if (try? machine.mount("sysfs", at: root + "/sys")) == nil {
            try machine.bind("/sys", to: root + "/sys", isReadOnly: false)
        } else {
            try? machine.bind("/sys/fs/cgroup", to: root + "/sys/fs/cgroup", isReadOnly: false)
        }
        try machine.makeReadOnly(root + "/sys")
    }

    // MARK: The run's own folders

    /// Adds a folder to the base. Each machine then has a copy of its own. No machine may have started yet.
    func makeFolder() throws(IOError) -> ProgramFolder {
        count += 1
        let path = "\(Self.ownFolder)/tmp-\(count)"
        try makeFolder(at: Self.base(0) + path, mode: 0o1777)
        return ProgramFolder(path: path, ourPath: namespace.root + Self.base(0) + path)
    }

    /// Adds a folder that all machines can read, and in which they see our later changes.
    func makeCommonFolder() throws(IOError) -> ProgramFolder {
        count += 1
        let folder = "\(Self.stage)/common/\(count)"
        try makeFolder(at: folder)
        return ProgramFolder(path: "\(Self.commonFolder)/\(count)", ourPath: namespace.root + folder)
    }
}

extension Files {
    /// Returns the text of a symbolic link; nil for any other file.
    static func target(ofLink path: String) -> String? {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Int(PATH_MAX)) { buffer in
            let count = buffer.withMemoryRebound(to: CChar.self) { text in
                text.baseAddress.map { readlink(path, $0, text.count) } ?? -1
            }
            return count < 0 ? nil : String(decoding: buffer.prefix(count), as: UTF8.self)
        }
    }
}
#endif
