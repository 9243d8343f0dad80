// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// A number that identifies the descendants of a process, even if they leave its process group.
///
/// They inherit it in an environment variable, and as the limit on their number of file locks, which Linux doesn't
/// enforce. nginx and PostgreSQL overwrite their environment, and the limit needs an unlimited hard limit.
package struct ProcessTag {
    package let number: UInt

    private static let lock: Locked<Void> = Locked(())
    private static let maxMembers: UInt = 1_000_000

    package init() {
        number = UInt.random(in: 1_000_000_000_000..<9_000_000_000_000)
    }

    /// Creates a tag whose number begins with that of another, which therefore also marks its processes.
    init(_ index: UInt, of family: ProcessTag) {
        number = family.number * Self.maxMembers + index % Self.maxMembers
    }

    /// The environment variable, as `NAME=value`.
    package var variable: String { namePrefix + "=1" }

    private var namePrefix: String { "FAKE_CONSUL_PROGRAM_\(number)" }

    /// The IDs of all processes. Only Linux lists them.
    static var allIDs: [pid_t] { ((try? Files.names(in: "/proc")) ?? []).compactMap { pid_t($0) } }

    /// Starts a process with the limit.
    func marking(_ spawn: () throws(IOError) -> ChildProcess) throws(IOError) -> ChildProcess {
        try Self.lock { _ in
            // Other systems reject this number.
            let fileLocks: Int32 = 10
            var old = rlimit()
            getrlimit(fileLocks, &old)
            setrlimit(fileLocks, [rlimit(rlim_cur: rlim_t(number), rlim_max: old.rlim_max)])
            defer { setrlimit(fileLocks, &old) }
            return Result(catching: spawn)
        }.get()
    }

    func isInEnvironment(of id: pid_t) -> Bool {
        let environment: [UInt8] = (try? Files.read("/proc/\(id)/environ")) ?? []
        let prefix = Array(namePrefix.utf8)
        return environment.split(separator: 0).contains { $0.starts(with: prefix) }
    }

    private func isInLimits(of id: pid_t) -> Bool {
        guard let limits = try? Files.read("/proc/\(id)/limits") else { return false }
        return String(decoding: limits, as: UTF8.self).cut(at: " \(number)") != nil
    }

    func killProcesses() {
        // We have the limit ourselves while another thread starts a process.
        for id in Self.allIDs where id != getpid() && (isInEnvironment(of: id) || isInLimits(of: id)) {
            ChildProcess.send(SIGKILL, to: id)
        }
    }
}
