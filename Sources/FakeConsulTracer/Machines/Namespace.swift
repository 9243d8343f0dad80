// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// A set of Linux namespaces. The tracer stays outside, and lets their first process make its system calls there.
final class Namespace {
    struct Kinds: OptionSet {
        let rawValue: Int32

        static let mounts = Kinds(rawValue: 0x2_0000)
        static let ipc = Kinds(rawValue: 0x800_0000)
        static let users = Kinds(rawValue: 0x1000_0000)
        static let processes = Kinds(rawValue: 0x2000_0000)
        static let network = Kinds(rawValue: 0x4000_0000)
    }

    let handle: OpaquePointer
    let parent: Namespace?
    /// The real ID of its first process.
    let process: pid_t
    /// The path at which the tracer finds its files. An absolute link below it leads to the user's own files.
    let root: String

    // Older headers lack these.
    private static let pidfdGetfd: Int32 = 438
    private static let mountSetattr: Int32 = 442

    init(_ kinds: Kinds, in parent: Namespace? = nil) throws(IOError) {
        var handle: OpaquePointer?
        let error = ChildProcess.spawnLock { _ in tracer_open_namespace(parent?.handle, kinds.rawValue, &handle) }
        guard let handle else { throw IOError("clone: " + SystemError(error).message) }

        self.handle = handle
        self.parent = parent
        process = tracer_namespace_process(handle)
        root = "/proc/\(process)/root"
    }

    /// Waits for its first process, so the tracer must have collected the exits of all others.
    deinit {
        kill()
        let byDescriptor = 3
        let descriptor = Int(tracer_namespace_descriptor(handle))
        while systemCall(SYS_waitid, byDescriptor, descriptor, 0, Int(WEXITED)) == -EINTR {}
        tracer_free_namespace(handle)
    }

    /// Kills its first process, and with it all others of a PID namespace.
    func kill() {
        tracer_kill_namespace(handle)
    }

    /// Makes a system call inside. The first process shares our memory, so an argument can be an address of ours.
    ///
    /// - Parameter subject: the start of the error message.
    @discardableResult
    func call(_ subject: String, _ number: Int32, _ arguments: any CallArgument...) throws(IOError) -> Int {
        var call = [Int(number), 0, 0, 0, 0, 0]
        var copies: [UnsafeMutableRawPointer] = []
        defer { copies.forEach { $0.deallocate() } }
        for (index, argument) in arguments.enumerated() {
            call[index + 1] = argument.value(keepingCopyIn: &copies)
        }

        let result = tracer_call_in_namespace(handle, call)
        guard result >= 0 else { throw IOError("\(subject): \(SystemError(Int32(-result)).message)") }
        return result
    }

    /// Writes a setting whose meaning depends on the writer's namespaces.
    func write(_ text: String, to path: String) throws(IOError) {
        let descriptor = try call("open " + path, SYS_open, path, Int(O_WRONLY))
        defer { _ = try? call("close", SYS_close, descriptor) }
        try call("write " + path, SYS_write, descriptor, text, text.utf8.count)
    }

    /// Returns a descriptor of ours for a new socket on its network.
    func openSocket(_ family: Int32, _ type: Int32) throws(IOError) -> Int32 {
        let theirs = try call("socket", SYS_socket, Int(family), Int(type))
        defer { _ = try? call("close", SYS_close, theirs) }

        let ours = Int32(systemCall(Self.pidfdGetfd, Int(tracer_namespace_descriptor(handle)), theirs))
        guard ours >= 0 else { throw IOError("pidfd_getfd: " + SystemError(-ours).message) }
        return ours
    }

    // MARK: Mounts

    func mount(_ type: String, at path: String, options: String = "") throws(IOError) {
        try call("mount \(type) at \(path)", SYS_mount, type, path, type, 0, options)
    }

    /// Makes a file or a folder appear at another path too, with the mounts below it.
    func bind(_ source: String, to path: String, isReadOnly: Bool) throws(IOError) {
        try call("bind " + source, SYS_mount, source, path, 0, Int(MS_BIND | MS_REC))
        if isReadOnly {
            try makeReadOnly(path)
        }
    }

    func makeReadOnly(_ path: String) throws(IOError) {
        let (recursive, readOnly) = (0x8000, 1)
        let attributes = [UInt8](contentOf: (readOnly, 0, 0, 0))
        try call("protect " + path, Self.mountSetattr, Int(AT_FDCWD), path, recursive, attributes, attributes.count)
    }

    func unmount(_ path: String) throws(IOError) {
        try call("unmount " + path, SYS_umount2, path, Int(MNT_DETACH))
    }
}

/// An argument of `Namespace.call`. Bytes and texts are passed by their address.
protocol CallArgument {
    func value(keepingCopyIn copies: inout [UnsafeMutableRawPointer]) -> Int
}

extension Int: CallArgument {
    func value(keepingCopyIn copies: inout [UnsafeMutableRawPointer]) -> Int {
        self
    }
}

extension [UInt8]: CallArgument {
    func value(keepingCopyIn copies: inout [UnsafeMutableRawPointer]) -> Int {
        let copy = UnsafeMutableRawPointer.allocate(byteCount: count, alignment: 8)
        copy.copyMemory(from: self, byteCount: count)
        copies.append(copy)
        return Int(bitPattern: copy)
    }
}

extension String: CallArgument {
    func value(keepingCopyIn copies: inout [UnsafeMutableRawPointer]) -> Int {
        (Array(utf8) + [0]).value(keepingCopyIn: &copies)
    }
}
#endif
