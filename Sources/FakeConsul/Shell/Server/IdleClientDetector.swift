// SPDX-License-Identifier: MIT

/// Decides when a host's clients have finished acting at the current virtual time, so that the clock may move.
///
/// For clients in this process, the `QuiescenceDetector` observes that. `RemoteClients` estimates it for the others.
final class IdleClientDetector {
    private struct OpenRequest {
        let record: JournalRecord
        /// True if it is meant to stay open: a blocking query, or a stream.
        var isWatch: Bool
        /// True if it has arrived during an advance.
        let isFromAdvance: Bool
    }

    /// Nil if all clients are in other processes.
    let presence: ClientPresence?
    /// Called when `checkIdle` may have another result than before, or with the reason why it never will.
    var onChange: (FakeConsulError?) -> Void = { _ in }
    /// Prints a note for the user. Tests replace it.
    var printNote: (String) -> Void = QuiescenceDetector.printNote
    /// The server that has the clients' connections; nil until it has been created.
    weak var server: HTTPServer?
    var isAdvancing = false
    /// The real time at which a client's request last began or ended.
    private(set) var lastTraffic = Instant(nanoseconds: 0)
    /// The number of responses that clients usually retry.
    private(set) var failureCount = 0

    private let loop: EventLoop
    private(set) var journal = Journal()
    private var open: [RequestID: OpenRequest] = [:]
    private var remote = RemoteClients()
    /// The results of `isRemote`, by the client's port.
    private var isPortRemote: [UInt16: Bool] = [:]
    /// True if something may have woken code in this process since it was last idle.
    private var hasActivity = true
    /// When that last happened, in microseconds of the monotonic clock.
    private var lastActivity: Int64 = 0
    private var idleWait: Int?
    /// The serial number of the current wait, so that late results of earlier ones are ignored.
    private var waitNumber = 0
    private var timer: EventID?
    private var isApproximate = false
    /// The numbers of requests since a client has last waited for a while, by path.
    private var repetitions: [String: (all: Int, failed: Int)] = [:]
    private var lastRequestTime = Instant(nanoseconds: 0)

    /// A request that needs more virtual time than this has made its client wait.
    static let maxQuickResponse = Duration.milliseconds(100)
    /// A correct client can have much work to do at once, but it has no reason to fail that often.
    private static let maxRepetitions = (all: 10_000, failed: 1_000)
    private static let maxTracked = 65_536

    init(presence: ClientPresence?, on loop: EventLoop) {
        self.presence = presence
        self.loop = loop
    }

    /// Follows the requests to a new world.
    func attach(to journal: Journal) {
        open = [:]
        self.journal = journal
        journal.adviceForRealTimers = { [presence] in
            guard let presence else { return "Count its requests while the clock follows real time" }
            return presence.isClockTaken
                ? nil : "No code has taken consul.clock, so pass that clock to your client, or use clock: .virtual"
        }
        journal.onOpen = { [weak self] in self?.requestDidBegin($0, $1) }
    }

    var mayBeInProcess: Bool { presence?.mayHaveClients == true }
    /// True if a client in this process may be running.
    var mayBeRunning: Bool { hasActivity && mayBeInProcess }
    /// True if any client may be reacting to something.
    var mayBeActing: Bool { remote.isAnyAwake || mayBeRunning }
    /// True if a client may be waiting for a real timer, and so needs real time to continue.
    var mayUseRealTimers: Bool { mayBeInProcess && presence?.isClockTaken == false }

    var hasOpenRequests: Bool { !open.isEmpty }

    /// The requests without a response, oldest first.
    var openRequests: [(record: JournalRecord, isWatch: Bool)] {
        open.values.map { ($0.record, $0.isWatch) }.sorted { $0.record.number < $1.record.number }
    }

    /// True if a request that has arrived during an advance waits for virtual time, and is no watch.
    var hasRequestFromAdvance: Bool { open.values.contains { $0.isFromAdvance && !$0.isWatch } }

    // MARK: What the clients do

    /// Records that the host has done something that may wake code in this process.
    func recordActivity() {
        hasActivity = true
        if idleWait != nil {
            lastActivity = WallClock.monotonicMicroseconds
        }
    }

    private func requestDidBegin(_ id: RequestID, _ record: JournalRecord) {
        // The shell doesn't see where a tunnel's requests end.
        guard !id.isFrom(.tunnel) else { return }

        let isWatch = record.requestIndex > 0
        if open.count < Self.maxTracked {
            open[id] = OpenRequest(record: record, isWatch: isWatch, isFromAdvance: isAdvancing)
        }
        // A watch's socket is looked up now, because it may be gone once its connection has been reset.
        if isWatch || remote.isAnyAwake, isRemote(record), remote.isAnyAwake {
            remote.requestDidBegin(id)
        }

        journal.skippedTime.recordRequest(at: record.at)
        if let presence {
            presence.recordClient()
            recordActivity()
            lastTraffic = loop.now
        }
        // The journal uses this ID for a connection that has failed.
        if id.serial == 0 {
            requestDidEnd(id, hasFailed: true, at: record.at)
        }
    }

    func streamDidBegin(_ id: RequestID) {
        open[id]?.isWatch = true
    }

    /// Records that a client has a response, or has lost its connection. Does nothing for other requests.
    ///
    /// - Parameter hasFailed: true for an error that clients usually retry, such as 500 or a reset.
    func requestDidEnd(_ id: RequestID, hasFailed: Bool, at now: Instant) {
        guard let request = open.removeValue(forKey: id) else { return }

        // The test may change the data that a watch waits for, and then advance the clock.
        let hasWaited = now - request.record.at > Self.maxQuickResponse || request.isWatch && !request.isFromAdvance
        if hasWaited, isRemote(request.record) {
            remote.forget(id)
            remote.wake(at: loop.clock.now, for: loop.timeouts.remoteClient)
        } else {
            remote.requestDidEndQuickly(id)
        }

        if presence != nil {
            recordActivity()
            lastTraffic = loop.now
            failureCount += hasFailed ? 1 : 0
            if !hasWaited {
                countRepetition(of: request.record, hasFailed: hasFailed)
            }
        }
    }

    /// Records that connections have been reset.
    func endRequests(at now: Instant, unless isOpen: (RequestID) -> Bool) {
        for id in open.keys.inOrder where !isOpen(id) {
            requestDidEnd(id, hasFailed: true, at: now)
        }
    }

    func clientDidHangUp(_ id: RequestID) {
        recordActivity()
        remote.forget(id)
        open[id] = nil
    }

    func sleepDidBegin(isRemote: Bool) {
        presence?.recordClient()
        recordActivity()
        if isRemote {
            remote.sleepDidBegin()
        }
    }

    func sleepDidEnd(isRemote: Bool) {
        recordActivity()
        repetitions = [:]
        if isRemote {
            remote.wake(at: loop.clock.now, for: loop.timeouts.remoteClient)
        }
    }

    /// Ends an advance early if a client sends requests in a loop that never waits.
    private func countRepetition(of request: JournalRecord, hasFailed: Bool) {
        let pause = request.at - exchange(&lastRequestTime, with: request.at)
        if !isAdvancing || pause > Self.maxQuickResponse || repetitions.count > 1_000 {
            repetitions.removeAll(keepingCapacity: true)
        }
        guard isAdvancing else { return }

        var count = repetitions[request.path] ?? (0, 0)
        count.all += 1
        count.failed += hasFailed ? 1 : 0
        repetitions[request.path] = count
        guard count.all == Self.maxRepetitions.all || count.failed == Self.maxRepetitions.failed else { return }

        repetitions = [:]
        let error = FakeConsulError(
            .timedOut,
            "the clock can't advance, because a client has sent \(request.method.name) \(request.path) "
                + "\(count.all) times without waiting. Let its loop sleep on consul.clock, also after an error"
        )
        loop.later(owner: self) { $0.onChange(error) }
    }

    /// Returns false if the request has come from a socket of this process, or has needed none.
    private func isRemote(_ request: JournalRecord) -> Bool {
        guard request.client != Request.inProcessAddress else { return false }
        guard presence != nil, let port = HostPort.splitAtLastColon(request.client).flatMap({ UInt16($0.port) }) else {
            return true
        }

        if isPortRemote.count >= 1_024 {
            isPortRemote = [:]
        }
        let isRemote =
            isPortRemote[port] ?? (Sockets.descriptor(boundTo: port, amongFirst: loop.descriptorLimit) == nil)
        isPortRemote[port] = isRemote
        return isRemote
    }

    // MARK: Waiting for them

    /// Returns true if no client can act before the clock moves. Otherwise, `onChange` is called later.
    ///
    /// - Parameter expectsNewClient: true to wait for this process even if the test has had no client so far.
    func checkIdle(expectsNewClient: Bool) -> Bool {
        guard idleWait == nil else { return false }

        if hasActivity, presence != nil, expectsNewClient || mayBeInProcess {
            startIdleWait()
            return false
        }
        if let deadline = remote.deadline(after: loop.clock.now) {
            checkAgain(at: deadline)
            return false
        }
        return true
    }

    func stopWaiting() {
        waitNumber += 1
        idleWait.take().map(QuiescenceDetector.shared.cancel)
        timer.take().map(loop.cancel)
    }

    /// Calls `completion` on another thread, once this process is idle. Returns the number of the wait.
    @discardableResult
    func awaitIdleProcess(_ completion: @escaping @Sendable (QuiescenceDetector.Outcome) -> Void) -> Int {
        let ignored = presence?.executorsBlockedByTest ?? []
        return QuiescenceDetector.shared.wait(limit: loop.timeouts.busyProcess, ignoring: ignored, completion)
    }

    private func startIdleWait() {
        waitNumber += 1
        idleWait = awaitIdleProcess { [loop, waitNumber] outcome in
            loop.perform { (loop.core as? Host)?.clock.clients.endIdleWait(waitNumber, outcome) }
        }
    }

    private func endIdleWait(_ number: Int, _ outcome: QuiescenceDetector.Outcome) {
        guard number == waitNumber, idleWait != nil else { return }

        stopWaiting()
        switch outcome {
        case .busy(let reason):
            return onChange(.busyProcess(reason, limit: loop.timeouts.busyProcess))
        case .unknown(let reason) where !exchange(&isApproximate, with: true):
            printNote(
                "the clock is approximate, because \(reason). A client that needs more than a moment for its work may "
                    + "miss some virtual time"
            )
        case .idle(let time) where time < lastActivity:
            // Another process or a real timer has woken a client since the scan.
            return onChange(nil)
        case .idle, .unknown:
            break
        }

        // TCP's own timers can hold back the rest of a request while every thread sleeps.
        guard server?.hasTransfer != true else { return checkAgain(at: loop.clock.now + .milliseconds(2)) }

        hasActivity = false
        onChange(nil)
    }

    private func checkAgain(at deadline: Instant) {
        timer.take().map(loop.cancel)
        timer = loop.schedule(at: deadline) { [weak self] in self?.onChange(nil) }
    }
}

/// Counts the clients in other processes that the clock has woken. Their threads can't be observed, so the clock waits
/// until each has sent a request or begun a sleep, but only for a limited real time.
private struct RemoteClients {
    private var awakeCount = 0
    private var deadline = Instant(nanoseconds: 0)
    /// The requests of woken clients. A quick response doesn't give its client more time, because a client with a real
    /// timer could otherwise hold up the clock at each of its requests.
    private var requests: Set<RequestID> = []

    var isAnyAwake: Bool { awakeCount > 0 }

    mutating func wake(at realTime: Instant, for limit: Duration) {
        awakeCount = realTime < deadline ? awakeCount + 1 : 1
        deadline = realTime + limit
    }

    mutating func sleepDidBegin() {
        awakeCount = max(0, awakeCount - 1)
    }

    mutating func requestDidBegin(_ id: RequestID) {
        awakeCount -= 1
        requests.insert(id)
    }

    mutating func requestDidEndQuickly(_ id: RequestID) {
        if !requests.isEmpty, requests.remove(id) != nil {
            awakeCount += 1
        }
    }

    mutating func forget(_ id: RequestID) {
        requests.remove(id)
    }

    /// Returns the real time until which the clock waits; nil if it may move.
    mutating func deadline(after realTime: Instant) -> Instant? {
        if realTime >= deadline {
            awakeCount = 0
        }
        return isAnyAwake ? deadline : nil
    }
}

extension FakeConsulError {
    fileprivate static func busyProcess(_ reason: String, limit: Duration) -> FakeConsulError {
        FakeConsulError(
            .timedOut,
            "the clock only moves while all code in this process waits, but for \(GoDuration.format(limit)), \(reason). "
                + "Look for a loop that spins or yields instead of sleeping on consul.clock. If another test computes "
                + "for that long, run the tests with --no-parallel"
        )
    }
}
