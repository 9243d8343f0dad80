// SPDX-License-Identifier: MIT

/// The clients that sleep in virtual time, and what is known about those that may still be acting at the current time.
///
/// A new sleep is either a client that has finished its work, or a timeout for a request that is on its way. The clock
/// may move on after the first, but must wait in real time after the second. A sleep counts as the first kind if it
/// repeats a sleep that has just ended. Any other sleep may be a timeout, until the clock has waited for its request.
///
/// A client can also wait for a response that needs virtual time. That request is *parked*. Its response wakes the
/// client like the end of a sleep. Requests don't show which client has sent them, so they are only counted.
struct Sleepers {
    typealias Wake = ClockController.Wake

    struct Sleep {
        /// The task's identity; nil for a client in another process. A new task may reuse a finished task's identity,
        /// so durations are compared, too.
        let task: Int?
        let duration: Duration
    }

    private struct Sleeper {
        let wake: Wake
        /// Nil for a timer, which acts within `wake`, so that the clock need not wait for it.
        let sleep: Sleep?
        let number: Int
    }

    /// A sleep that may be a timeout.
    private struct PossibleTimeout {
        /// The ended sleep that it partly repeats, if any.
        let predecessor: Sleep?
        /// True if a request has arrived since the sleep began.
        var isFollowedByRequest = false
    }

    /// The reason why the clock waits in real time, which decides for how long.
    enum Reason {
        /// A woken client's task has not started running yet.
        case thread
        /// A client that is known to run in a loop has not reacted yet.
        case loop
        /// A client may still act, or may have ended.
        case unknown
        /// Each woken client has a request that waits for virtual time, but it may send several at once.
        case furtherRequests
    }

    private var queue = EventQueue<Sleeper>() { didSet { next = queue.next } }
    /// The earliest deadline. It is read several times for each event.
    private(set) var next: Instant?
    /// The numbers of the sleeps in the queue, and the reverse. Timers have none.
    private var numbers: [EventID: Int] = [:]
    private var ids: [Int: EventID] = [:]
    private var lastNumber = 0

    /// The durations of the ended sleeps whose clients have not gone back to sleep yet, by task.
    private var awake: [Int?: [Duration]] = [:]
    /// The number of woken clients whose tasks have not started running yet.
    private(set) var awaitingThread = 0
    /// The possible timeouts that the clock has not waited for yet, by number.
    private var possibleTimeouts: [Int: PossibleTimeout] = [:]
    /// The numbers of the sleeps that the clock has waited for while a request was pending.
    private var likelyTimeouts: Set<Int> = []
    /// True if a client that is not in `awake` has a reason to act.
    private var isClientActive = false
    /// The number of waits in a row after which a partly repeated sleep turned out not to be a timeout.
    private var needlessWaits = 0

    /// The pending requests that have arrived since the last wait, oldest first.
    private var newRequests: [(id: RequestID, isEarlyQuery: Bool)] = []
    private var parkedRequests: Set<RequestID> = []
    /// The ended sleeps whose clients probably wait for one of these.
    private var parkedSleeps: [Sleep] = []
    /// The number of responses to parked requests whose clients have not gone back to sleep yet.
    private var responseCount = 0
    /// The number of parked requests beyond one for each client.
    private var concurrentRequestCount = 0
    /// The tasks whose latest sleep has repeated the one before.
    private var loopingTasks: Set<Int?> = []
    /// True if the clients have reacted to the latest responses.
    private var hasRequestLoops = false

    /// After this many needless waits, a sleep only has to repeat either the task or the duration. This keeps loops
    /// with jitter fast, and those that start a task for each sleep.
    private static let maxNeedlessWaits = 3
    /// The limit for each list, because nothing empties them while the clock runs by itself.
    private static let maxTracked = 4_096

    /// The number of sleeps and timers.
    var count: Int { queue.count }
    var sleepCount: Int { numbers.count }

    /// True if no client is expected to act before the clock moves.
    var areSettled: Bool { awake.isEmpty && possibleTimeouts.isEmpty && !isClientActive && responseCount == 0 }

    /// True if a client sleeps, or probably will after its response.
    var hasClients: Bool { !numbers.isEmpty || !parkedSleeps.isEmpty }
    var hasParkedRequests: Bool { !parkedRequests.isEmpty }

    private var wakeCount: Int { awake.values.reduce(responseCount) { $0 + $1.count } }
    private var waitingRequestCount: Int { newRequests.count { !$0.isEarlyQuery } }

    /// The number of wake-ups that have led to neither a sleep nor a request that waits.
    private var missingReactions: Int {
        wakeCount - waitingRequestCount - possibleTimeouts.values.count { $0.predecessor == nil }
    }

    /// True if a woken client has not reacted, and no other request of its own can explain that.
    var isClientMissing: Bool { missingReactions > min(concurrentRequestCount, responseCount) }

    /// True if a client has had a reason to act, and no reaction has arrived.
    var lacksReaction: Bool { isClientMissing || isClientActive && possibleTimeouts.isEmpty && newRequests.isEmpty }

    var reasonToWait: Reason {
        guard awaitingThread == 0 else { return .thread }
        guard missingReactions > 0 || !possibleTimeouts.isEmpty || isClientActive else { return .furtherRequests }

        let isLoop = responseCount > 0 && hasRequestLoops || awake.keys.contains(where: loopingTasks.contains)
        return isLoop && isClientMissing ? .loop : .unknown
    }

    // MARK: Sleeps

    mutating func addTimer(at deadline: Instant, wake: @escaping Wake) -> EventID {
        queue.schedule(at: deadline, Sleeper(wake: wake, sleep: nil, number: 0))
    }

    mutating func add(_ sleep: Sleep, until deadline: Instant, wake: @escaping Wake) -> EventID {
        lastNumber += 1
        let id = queue.schedule(at: deadline, Sleeper(wake: wake, sleep: sleep, number: lastNumber))
        numbers[id] = lastNumber
        ids[lastNumber] = id

        if responseCount > 0, let index = parkedSleeps.firstIndex(where: { $0.task == sleep.task }) {
            responseCount -= 1
            hasRequestLoops = true
            markAwake(parkedSleeps.remove(at: index))
        }

        if takeAwake(of: sleep.task, lasting: sleep.duration) == nil {
            loopingTasks.remove(sleep.task)
            let predecessor = takeAwake(of: sleep.task, lasting: nil) ?? takeAwakeOfAnyTask(lasting: sleep.duration)
            if predecessor == nil || needlessWaits < Self.maxNeedlessWaits {
                possibleTimeouts[lastNumber] = PossibleTimeout(predecessor: predecessor)
            }
        } else if loopingTasks.count < Self.maxTracked {
            loopingTasks.insert(sleep.task)
        }

        return id
    }

    mutating func remove(_ id: EventID) {
        queue.cancel(id)
        guard let number = numbers.removeValue(forKey: id) else { return }

        ids[number] = nil
        likelyTimeouts.remove(number)
        // A sleep that is cancelled was probably a timeout.
        expectTimeouts()
        if let predecessor = possibleTimeouts.removeValue(forKey: number)?.predecessor {
            // It was a timeout, so the woken client is still awake.
            markAwake(predecessor)
        } else if awake.isEmpty {
            isClientActive = true
        }
    }

    /// Removes the client with the earliest deadline and returns its closure, if that deadline has been reached.
    mutating func takeNext(upTo time: Instant) -> Wake? {
        guard let next, next <= time, let (_, sleeper) = queue.popNext(upTo: time) else { return nil }

        if let sleep = sleeper.sleep, let id = ids.removeValue(forKey: sleeper.number) {
            numbers[id] = nil
            possibleTimeouts[sleeper.number] = nil
            awaitingThread += 1

            // The timeout of a retry would look like a repetition of this one.
            if likelyTimeouts.remove(sleeper.number) != nil, hasParkedRequests {
                isClientActive = true
            } else {
                markAwake(sleep)
            }
        }

        return sleeper.wake
    }

    /// Forgets that recent waits were needless, which says nothing about other clients or a later test.
    mutating func expectTimeouts() {
        needlessWaits = 0
    }

    /// Makes the clock wait for a client that may be about to start.
    mutating func expectClient() {
        isClientActive = true
    }

    mutating func markRunning() {
        awaitingThread = max(0, awaitingThread - 1)
    }

    /// Records that the clients have been idle for so long that the clock moves on.
    mutating func giveUpWaiting() {
        let partlyRepeated = possibleTimeouts.values.filter { $0.predecessor != nil }
        if !partlyRepeated.isEmpty {
            needlessWaits = partlyRepeated.contains(where: \.isFollowedByRequest) ? 0 : needlessWaits + 1
        }

        if responseCount > 0 {
            hasRequestLoops = !isClientMissing
        }
        if !newRequests.isEmpty {
            likelyTimeouts.formUnion(possibleTimeouts.keys)
            parkedSleeps += awake.flatMap { task, durations in durations.map { Sleep(task: task, duration: $0) } }
        }
        if wakeCount > 0 {
            concurrentRequestCount += max(0, waitingRequestCount - wakeCount) - max(0, missingReactions)
        }
        parkNewRequests()
        concurrentRequestCount = max(0, min(concurrentRequestCount, parkedRequests.count - 1))
        parkedSleeps = parkedSleeps.suffix(parkedRequests.count)

        responseCount = 0
        possibleTimeouts = [:]
        awake = [:]
        awaitingThread = 0
        isClientActive = false
    }

    // MARK: Requests

    /// Call it before the clock moves.
    mutating func parkNewRequests() {
        for request in newRequests.takeAll() where parkedRequests.count < Self.maxTracked {
            parkedRequests.insert(request.id)
        }
    }

    /// - Parameter isEarlyQuery: true for a blocking query outside an advance. It counts as parked at once, because the
    ///   test may change the data and then advance the clock.
    mutating func requestDidBegin(_ id: RequestID, isEarlyQuery: Bool) {
        if isEarlyQuery, responseCount > 0 {
            responseCount -= 1
        }
        if newRequests.count == Self.maxTracked {
            newRequests.removeFirst(Self.maxTracked / 2)
        }

        newRequests.append((id, isEarlyQuery))
        if !possibleTimeouts.isEmpty {
            possibleTimeouts[lastNumber]?.isFollowedByRequest = true
        }
    }

    /// Returns false if the request is not one of the tracked ones.
    mutating func requestDidEnd(_ id: RequestID, hasResponse: Bool) -> Bool {
        let new = newRequests.lastIndex { $0.id == id }.map { newRequests.remove(at: $0) }
        let wasParked = new?.isEarlyQuery ?? (parkedRequests.remove(id) != nil)
        if wasParked, hasResponse {
            responseCount += 1
        } else if wasParked {
            isClientActive = true
        }
        return new != nil || wasParked
    }

    // MARK: Woken clients

    private mutating func markAwake(_ sleep: Sleep) {
        if awake.count + (awake[sleep.task]?.count ?? 0) >= Self.maxTracked {
            awake = [:]
            isClientActive = true
        }
        awake[sleep.task, default: []].append(sleep.duration)
    }

    /// Removes an ended sleep of a task and returns it, if it had about this duration. Nil matches any duration.
    private mutating func takeAwake(of task: Int?, lasting duration: Duration?) -> Sleep? {
        guard var durations = awake[task] else { return nil }

        // A loop that sleeps until fixed deadlines subtracts the time that its requests took.
        let index = durations.firstIndex { ended in
            duration.map { (ended - ended / 10...ended + ended / 10).contains($0) } ?? true
        }
        guard let index else { return nil }

        let ended = durations.remove(at: index)
        awake[task] = durations.isEmpty ? nil : durations
        return Sleep(task: task, duration: ended)
    }

    private mutating func takeAwakeOfAnyTask(lasting duration: Duration) -> Sleep? {
        for task in Array(awake.keys) {
            if let sleep = takeAwake(of: task, lasting: duration) {
                return sleep
            }
        }
        return nil
    }
}
