// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Finds a moment at which every other thread of this process sleeps, and so do the processes that it has just started.
///
/// The kernel reports one thread at a time, so a thread could wake another one that has already been examined, and then
/// fall asleep itself. A scan therefore only counts if no thread has used any CPU time between its start and its end.
final class ThreadScanner {
    enum Result {
        case asleep, busy
        /// The system doesn't report the states of threads.
        case unknown
    }

    private final class Entry {
        let status: ThreadStatus
        var timeAtStart: Int64?
        /// Its CPU time when it was last found asleep.
        var timeAsleep: Int64?

        init(_ status: ThreadStatus) {
            self.status = status
        }
    }

    private var threads: [Entry] = []
    /// The thread that has last been found busy, and so is most likely to be busy again.
    private var suspect: Entry?
    private let loopback = LoopbackBarrier()

    /// Names the thread that has last been found busy.
    var busyThread: String? { suspect?.status.description }

    /// The threads that the last scan has found in the middle of a job, such as in `usleep`.
    var occupiedThreads: [ThreadStatus.ID] { threads.compactMap { $0.status.mayAwaitWork ? nil : $0.status.id } }

    func scan() -> Result {
        // Another process may stay busy, and is only awaited while it is new.
        if let status = suspect?.status, !status.isOfOtherProcess, status.isAsleep(hasRun: true) == false {
            return .busy
        }

        var hasEnded = false
        for thread in threads {
            thread.timeAtStart = thread.status.cpuTime
            hasEnded = hasEnded || thread.timeAtStart == nil
        }
        let children = ThreadStatus.ofNewDescendants
        if hasEnded || !children.isEmpty || ThreadStatus.count != threads.count + 1 {
            guard let hasChanged = updateThreads(adding: children) else { return .unknown }
            guard !hasChanged else { return .busy }
        }

        loopback?.awaitDelivery()
        for thread in threads {
            guard let isAsleep = thread.status.isAsleep(hasRun: thread.timeAsleep != thread.timeAtStart) else {
                return .unknown
            }
            guard isAsleep else {
                suspect = thread
                return .busy
            }
            thread.timeAsleep = thread.timeAtStart
        }

        for thread in threads where thread.status.cpuTime != thread.timeAtStart {
            suspect = thread
            return .busy
        }
        return .asleep
    }

    /// Returns true if each thread sleeps at some time within a few milliseconds, though maybe not all at once.
    func findsEachThreadAsleep() -> Bool {
        _ = updateThreads(adding: ThreadStatus.ofNewDescendants)
        var awake = threads
        for _ in 0..<50 where !awake.isEmpty {
            QuiescenceDetector.pause(for: .microseconds(100))
            awake.removeAll { $0.status.isAsleep(hasRun: true) == true }
        }
        return awake.isEmpty
    }

    /// Returns true if a thread has started or ended; nil if the system doesn't list them.
    private func updateThreads(adding others: [ThreadStatus]) -> Bool? {
        guard let all = ThreadStatus.allIDs else { return nil }

        let own = Set(all).subtracting([ThreadStatus.currentID])
        let ids = own.union(others.map(\.id))
        let old = Set(threads.map(\.status.id))
        let new = own.subtracting(old).map { ThreadStatus($0) } + others.filter { !old.contains($0.id) }
        threads = threads.filter { ids.contains($0.status.id) } + new.map(Entry.init)
        return ids != old
    }
}

/// Waits for the packets that are on their way over the loopback interface, by sending one more behind them. macOS
/// delivers them in a thread of the kernel, and so does Linux under load.
private final class LoopbackBarrier {
    private let socket: Int32
    private let address: SocketAddress

    private static let timeoutMilliseconds: Int32 = 100

    init?() {
        guard let any = SocketAddress(ip: "127.0.0.1", port: 0), let socket = try? Sockets.open(AF_INET, .datagram)
        else { return nil }

        guard (try? Sockets.bind(socket, to: any)) != nil, let address = SocketAddress(boundTo: socket) else {
            closeDescriptor(socket)
            return nil
        }
        self.socket = socket
        self.address = address
    }

    deinit {
        closeDescriptor(socket)
    }

    func awaitDelivery() {
        var byte: UInt8 = 0
        while recv(socket, &byte, 1, 0) >= 0 {}

        Sockets.send(socket, [0], to: address)
        var request = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        _ = poll(&request, 1, Self.timeoutMilliseconds)
    }
}
