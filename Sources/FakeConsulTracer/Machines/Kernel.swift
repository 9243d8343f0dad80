// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The state that a machine loses when it restarts: its processes, its mounts, its interfaces and its clock.
///
/// Without namespaces, only the clock is its own.
final class Kernel {
    let clock: SharedClock
    let listeners: ChannelListeners
    /// Nil without namespaces.
    let interface: NetworkInterface?
    /// Nil without namespaces, and after `shutDown`.
    private(set) var namespace: Namespace?
    /// The IDs that the programs see, of all processes so far.
    var processIDs: Set<pid_t> = []

    /// A descriptor for the root of its files; -1 without a namespace.
    private var root: Int32 = -1

    /// These are unlike most other numbers in logs, and leave room below the usual `pid_max` of 32,768.
    private static let firstIDs: Range<pid_t> = 10_000..<20_000
    private static let openat2: Int32 = 437

    /// - Parameters:
    ///   - namespace: a new namespace with the machine's files.
    ///   - random: it chooses the process IDs. Programs such as nginx derive their random numbers from those.
    init(in namespace: Namespace?, bootedAt boot: Instant, now: Instant, random: inout SeededRandom) throws(IOError) {
        self.namespace = namespace
        clock = try SharedClock(in: namespace, boot: boot, now: now)
        listeners = try ChannelListeners(in: namespace)
        guard let namespace, let parent = namespace.parent else {
            interface = nil
            return
        }

        interface = try NetworkInterface(in: namespace, linkedTo: parent)
        let setName = 15
        let firstID = random.pick(from: Self.firstIDs) ?? Self.firstIDs.lowerBound
        try namespace.call("prctl", SYS_prctl, setName, "init")
        try namespace.write(String(firstID - 1), to: "/proc/sys/kernel/ns_last_pid")
        // Most of these settings are those of the real computer.
        try namespace.bind("/proc/sys", to: "/proc/sys", isReadOnly: true)
        root = try Files.open(namespace.root, O_RDONLY)
    }

    deinit {
        shutDown()
    }

    /// Releases its mounts. The tracer must have collected the exits of its processes.
    func shutDown() {
        if root >= 0 {
            closeDescriptor(exchange(&root, with: -1))
        }
        namespace = nil
    }

    /// Resolves the links in an absolute path as the machine's programs would; nil if there is no such file.
    func realPath(of path: String) -> String? {
        guard root >= 0 else { return Files.realPath(of: path) }

        let (onlyPath, inRoot) = (0o10_000_000, 0x10)
        let how = [onlyPath | Int(O_CLOEXEC), 0, inRoot]
        var descriptor: Int32
        repeat {
            descriptor = how.withUnsafeBytes { how in
                path.withCString {
                    Int32(
                        systemCall(Self.openat2, Int(root), Int(bitPattern: $0), Int(bitPattern: how.baseAddress), 24)
                    )
                }
            }
            // A mount or a rename anywhere on the computer has interrupted the lookup.
        } while descriptor == -EAGAIN
        guard descriptor >= 0 else { return nil }

        defer { closeDescriptor(descriptor) }
        return Files.target(ofLink: "/proc/self/fd/\(descriptor)")
    }

    /// Returns the path at which the tracer finds a file of the machine. No folder in the path may be a link.
    func ourPath(of realPath: String) -> String {
        (namespace?.root ?? "") + realPath
    }
}
#endif
