// SPDX-License-Identifier: MIT

#if !canImport(Darwin)
import CFakeConsulLinux
import FakeConsulLibC

/// The state of a thread, from its files in `/proc`.
package final class ThreadStatus {
    package let id: pid_t
    package let folder: String
    /// The reason why the files of a live thread could not be opened.
    package let error: SystemError?

    /// True if `isRunnable` has last found it in the call `futex`, which waits for a lock or for work.
    package private(set) var wasInFutex = false

    private static let futexPrefix = Array("\(SYS_futex) ".utf8).withUnsafeBytes { $0.loadUnaligned(as: UInt32.self) }

    /// Its process, if that is another one than ours.
    private var otherProcess: pid_t?
    private let callFile: Int32
    private let stateFile: Int32

    package init(_ id: pid_t) {
        self.id = id
        folder = "/proc/\(id)/task/\(id)"
        stateFile = open(folder + "/stat", O_RDONLY | O_CLOEXEC)
        callFile = open(folder + "/syscall", O_RDONLY | O_CLOEXEC)
        let last = SystemError.last
        // The files of a thread that is exiting belong to root.
        error =
            min(callFile, stateFile) < 0 && (![EACCES, ENOENT, ESRCH].contains(last.code) || Self.hasMemory(folder))
            ? last : nil
    }

    deinit {
        closeDescriptor(callFile)
        closeDescriptor(stateFile)
    }

    private static func hasMemory(_ folder: String) -> Bool {
        guard let firstDigit = (try? Files.read(folder + "/statm"))?.first else { return false }
        return firstDigit != UInt8(ascii: "0")
    }

    /// True if it is running or waiting for a CPU; nil if the kernel doesn't say.
    ///
    /// The state S doesn't prove the opposite, because a thread can be preempted after it has set that.
    package var isRunnable: Bool? {
        var start: UInt32 = 0
        guard pread(callFile, &start, 4, 0) == 4 else { return Self.hasMemory(folder) ? nil : false }

        wasInFutex = start == Self.futexPrefix
        return UInt8(truncatingIfNeeded: start) == UInt8(ascii: "r")
    }

    /// The letter that `ps` shows; nil if the thread is gone.
    package var state: Unicode.Scalar? {
        let letter = fake_consul_thread_state(stateFile)
        return letter == 0 ? nil : Unicode.Scalar(letter)
    }

    /// Returns a value from a file with lines such as `Name:\tnginx`.
    package func field(_ name: String, in file: String = "status") -> String? {
        let prefix = Array("\(name):\t".utf8)
        let line = (try? Files.read("\(folder)/\(file)"))?.split(separator: UInt8(ascii: "\n")).first {
            $0.starts(with: prefix)
        }
        return line.map { String(decoding: $0.dropFirst(prefix.count), as: UTF8.self) }
    }
}

/// The threads of this process. `ThreadStatus+Darwin.swift` has the same members.
extension ThreadStatus {
    typealias ID = pid_t

    static var currentID: ID { fake_consul_thread_id() }

    /// Nil if `/proc` is missing, or belongs to another PID namespace.
    static var allIDs: [ID]? {
        let ids = ((try? Files.names(in: "/proc/self/task")) ?? []).compactMap { ID($0) }
        return ids.contains(currentID) ? ids : nil
    }

    /// The number of threads, which is much cheaper than their IDs.
    static var count: Int {
        var status = stat()
        return stat("/proc/self/task", &status) == 0 ? Int(status.st_nlink) - 2 : 0
    }

    /// The threads of the processes that this one has started within the last five seconds, and of their descendants.
    ///
    /// An older process is probably a server, which need never be idle.
    static var ofNewDescendants: [ThreadStatus] {
        fake_consul_has_children() ? newDescendants(of: getpid(), threads: allIDs ?? []) : []
    }

    private static func newDescendants(of parent: pid_t, threads: [ID]) -> [ThreadStatus] {
        threads.flatMap { words(in: "/proc/\(parent)/task/\($0)/children").compactMap { pid_t($0) } }
            .filter(isNew)
            .flatMap { process in
                let ids = ((try? Files.names(in: "/proc/\(process)/task")) ?? []).compactMap { ID($0) }
                let statuses = ids.map { ThreadStatus($0) }.filter { $0.error == nil }
                statuses.forEach { $0.otherProcess = process }
                return statuses + newDescendants(of: process, threads: ids)
            }
    }

    private static func isNew(_ process: pid_t) -> Bool {
        // The start time is the 20th field after the name, in clock ticks since the system has booted.
        let fields = words(in: "/proc/\(process)/stat").reversed().prefix { !$0.hasSuffix(")") }.reversed()
        guard let start = fields.dropFirst(19).first.flatMap({ Double($0) }),
            let now = words(in: "/proc/uptime").first.flatMap({ Double($0) })
        else { return false }
        return now - start / Double(sysconf(Int32(_SC_CLK_TCK))) < 5
    }

    private static func words(in path: String) -> [String] {
        ((try? Files.read(path)) ?? []).split(separator: UInt8(ascii: " ")).map { String(decoding: $0, as: UTF8.self) }
    }

    var isOfOtherProcess: Bool { otherProcess != nil }

    /// The CPU time in nanoseconds; nil if the thread is gone. In another process, it is that of all its threads.
    var cpuTime: Int64? {
        let time = fake_consul_cpu_time(otherProcess ?? id, otherProcess == nil)
        return time < 0 ? nil : Int64(time)
    }

    /// True if it won't run before something wakes it; nil if the system doesn't say. A thread that waits for the disk
    /// continues by itself.
    ///
    /// - Parameter hasRun: false if its CPU time is the same as when it was last found asleep.
    func isAsleep(hasRun: Bool) -> Bool? {
        if let isRunnable, isRunnable || !hasRun {
            return !isRunnable
        }
        guard let state else { return error == nil ? true : nil }
        return state != "R" && state != "D"
    }

    /// False if the thread was last found in a call in which a thread pool doesn't wait for work.
    var mayAwaitWork: Bool { wasInFutex || error != nil }

    var description: String { "\(id) (\(field("Name") ?? "ended"))" }
}
#endif
