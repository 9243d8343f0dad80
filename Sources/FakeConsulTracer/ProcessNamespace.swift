// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The PID namespace of one run, in which the process IDs follow the seed. Programs such as nginx and HAProxy derive
/// their random numbers from those IDs.
///
/// The tracer stays outside, and uses the real IDs.
final class ProcessNamespace {
    let handle: OpaquePointer

    private let firstID: pid_t
    /// The names with its IDs that programs have created outside `TMPDIR`.
    private var ownNames: Set<String> = []
    /// A socket whose address tells all other runs on this machine that such names are taken.
    private var reservation: Int32?

    /// These are unlike most other numbers in file names, and leave room below the usual `pid_max` of 32,768.
    private static let firstIDs: Range<pid_t> = 10_000..<20_000

    init(seed: UInt64) throws(SystemError) {
        var random = SeededRandom(seed: seed, name: "process IDs")
        let firstID = random.pick(from: Self.firstIDs) ?? Self.firstIDs.lowerBound

        var handle: OpaquePointer?
        let error = TracedProgram.spawnLock { _ in tracer_open_namespace(firstID, &handle) }
        guard let handle else { throw SystemError(error) }
        self.handle = handle
        self.firstID = firstID
    }

    deinit {
        reservation.map(closeDescriptor)
        tracer_free_namespace(handle)
    }

    /// Returns false if another run with these IDs has left this file behind, or may create it too.
    func claim(_ path: String) -> Bool {
        guard ownNames.count < SharedFiles.maxFiles else { return false }
        guard ownNames.insert(SharedFiles.realPath(of: path) ?? path).inserted else { return true }
        guard access(path, F_OK) != 0 else { return false }
        guard reservation == nil else { return true }

        reservation = try? Sockets.open(AF_UNIX, .stream)
        guard let reservation, let address = SocketAddress(unixName: "@fake-consul-ids-\(firstID)") else {
            return false
        }
        return (try? Sockets.bind(reservation, to: address)) != nil
    }

    /// Kills all its processes. The tracer must collect their exits before it releases the namespace.
    func kill() {
        tracer_kill_namespace(handle)
    }
}

extension Tracee {
    /// The ID that the program sees.
    var visibleID: pid_t {
        status.field("NSpid")?.split(separator: "\t").last.flatMap { pid_t($0) } ?? id
    }
}
#endif
