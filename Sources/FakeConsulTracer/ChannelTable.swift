// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The channels of a run, by the inodes of the programs' ends.
final class ChannelTable {
    /// In the order of their creation.
    private(set) var live: [Channel] = []
    /// The values of `SO_RCVTIMEO` and `SO_SNDTIMEO`, also for the programs' own Unix sockets.
    var timeouts: [ino_t: [Int32: Duration]] = [:]

    /// It keeps closed channels, whose errors and addresses a program can still ask for.
    private var byInode: [ino_t: Channel] = [:]

    private static let maxChannels = 500_000

    subscript(file: stat) -> Channel? { file.isSocket ? byInode[file.st_ino] : nil }

    func add(_ channel: Channel, descriptor: Int32) {
        channel.descriptor = descriptor
        live.append(channel)
        channel.flush()
    }

    /// Gives a thread its end of a channel, and returns that descriptor.
    func open(_ channel: Channel, in thread: Tracee, flags: Int32) throws -> Int {
        guard flags & ~(O_NONBLOCK | O_CLOEXEC) == 0 else { throw SystemError(EINVAL) }

        let listener = thread.kernel.listeners[isStream: channel.isStream]
        let theirs = try thread.inject(SYS_socket, Int(AF_UNIX), Int(listener.type | flags))
        do {
            guard byInode.count < Self.maxChannels else { throw SystemError(ENFILE) }

            let address = listener.address
            try thread.inject(SYS_connect, theirs, thread.scratch(address), address.count)
            guard let file = thread.file(Int32(theirs)) else { throw SystemError(ESRCH) }

            channel.inode = file.st_ino
            byInode[file.st_ino] = channel
            add(channel, descriptor: try accept(thread.process.id, at: listener.descriptor))
            return theirs
        } catch let error as SystemError where error.code != ESRCH {
            thread.tracer.abort(
                "\(thread.name) cannot get a simulated socket (\(error.message)): pass -real-time"
            )
            throw error
        }
    }

    /// Skips the connections of other processes, because any process can reach an abstract address.
    private func accept(_ process: pid_t, at listener: Int32) throws -> Int32 {
        while true {
            let descriptor = Int32(systemCall(SYS_accept4, Int(listener), 0, 0, Int(O_NONBLOCK | O_CLOEXEC)))
            guard descriptor >= 0 else { throw SystemError(-descriptor) }

            var peer: pid_t = 0
            var size = socklen_t(MemoryLayout<pid_t>.size)
            if getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0, peer == process {
                return descriptor
            }
            closeDescriptor(descriptor)
        }
    }

    /// Handles what the programs have done to their ends.
    func poll() {
        live.removeAll(where: \.isClosed)
        var interests = live.map(\.interest)
        while FakeConsulLibC.poll(&interests, nfds_t(interests.count), 0) < 0, errno == EINTR {}

        for (channel, interest) in zip(live, interests) where interest.revents != 0 {
            channel.handle(Int32(interest.revents))
        }
    }

    func closeAll() {
        for channel in live.takeAll() {
            channel.close()
        }
        byInode = [:]
    }
}

/// The sockets at which a machine's programs connect their ends of channels: one for streams, and one for messages.
final class ChannelListeners {
    typealias Listener = (descriptor: Int32, type: Int32, address: [UInt8])

    private var all: [Listener] = []

    /// An abstract address only exists in one network namespace.
    init(in namespace: Namespace?) throws(IOError) {
        for type in [SOCK_STREAM, SOCK_SEQPACKET].map({ Int32($0.rawValue) }) {
            let flags = type | O_NONBLOCK | O_CLOEXEC
            let descriptor = try namespace?.openSocket(AF_UNIX, flags) ?? socket(AF_UNIX, flags, 0)
            guard descriptor >= 0,
                let address = SocketAddress(unixName: "@fake-consul-\(UInt64.random(in: 0 ... .max))")
            else { throw IOError("socket: " + SystemError.last.message) }

            all.append((descriptor, type, address.bytes))
            guard (try? Sockets.bind(descriptor, to: address)) != nil, listen(descriptor, SOMAXCONN) == 0 else {
                throw IOError("listen: " + SystemError.last.message)
            }
        }
    }

    deinit {
        all.map(\.descriptor).forEach(closeDescriptor)
    }

    subscript(isStream isStream: Bool) -> Listener { all[isStream ? 0 : 1] }
}

extension Tracee {
    /// The channel in the first argument; nil for any other descriptor.
    var channel: Channel? { file(descriptor).flatMap { tracer.channels[$0] } }

    func file(_ descriptor: Int32) -> stat? {
        var file = stat()
        return stat("/proc/\(id)/fd/\(descriptor)", &file) == 0 ? file : nil
    }
}
#endif
