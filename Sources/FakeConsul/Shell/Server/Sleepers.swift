// SPDX-License-Identifier: MIT

/// The clients that sleep in virtual time, and what is known about those that may still be acting at the current time.
///
/// A new sleep is either a client that has finished its work, or a timeout for a request that is on its way. The clock
/// may move on after the first, but must wait in real time after the second. A sleep counts as the first kind if it
/// repeats a sleep that has just ended. Any other sleep may be a timeout, until the clock has waited for its request.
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
    private var newRequests: [RequestID] = []
    /// The requests that wait for virtual time, and may have a timeout.
    private var requestsWithTimeouts: [RequestID] = []

    /// After this many needless waits, a sleep only has to repeat either the task or the duration. This keeps loops
    /// with jitter fast, and those that start a task for each sleep.
    private static let maxNeedlessWaits = 3
    /// The limit for each list, because nothing empties them while the clock runs by itself.
    private static let maxTracked = 4_096
    private static let maxRequestsPerTimeout = 8

    /// The number of sleeps and timers.
    var count: Int { queue.count }
    var sleepCount: Int { numbers.count }

    /// True if no client is expected to act before the clock moves.
    var areSettled: Bool { awake.isEmpty && possibleTimeouts.isEmpty && !isClientActive }

    var hasRequestsWithTimeouts: Bool { !requestsWithTimeouts.isEmpty && !numbers.isEmpty }

    // MARK: Sleeps

    mutating func addTimer(at deadline: Instant, wake: @escaping Wake) -> EventID {
        queue.schedule(at: deadline, Sleeper(wake: wake, sleep: nil, number: 0))
    }

    mutating func add(_ sleep: Sleep, until deadline: Instant, wake: @escaping Wake) -> EventID {
        lastNumber += 1
        let id = queue.schedule(at: deadline, Sleeper(wake: wake, sleep: sleep, number: lastNumber))
        numbers[id] = lastNumber
        ids[lastNumber] = id

        if takeAwake(of: sleep.task, lasting: sleep.duration) == nil {
            let predecessor = takeAwake(of: sleep.task, lasting: nil) ?? takeAwakeOfAnyTask(lasting: sleep.duration)
            if predecessor == nil || needlessWaits < Self.maxNeedlessWaits {
                possibleTimeouts[lastNumber] = PossibleTimeout(predecessor: predecessor)
            }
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
            if likelyTimeouts.remove(sleeper.number) != nil, !requestsWithTimeouts.isEmpty {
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

    mutating func markRunning() {
        awaitingThread = max(0, awaitingThread - 1)
    }

    /// Records that the clients have been idle for so long that the clock moves on.
    mutating func giveUpWaiting() {
        let partlyRepeated = possibleTimeouts.values.filter { $0.predecessor != nil }
        if !partlyRepeated.isEmpty {
            needlessWaits = partlyRepeated.contains(where: \.isFollowedByRequest) ? 0 : needlessWaits + 1
        }

        let requests = newRequests.takeAll().suffix(possibleTimeouts.count * Self.maxRequestsPerTimeout)
        requestsWithTimeouts = (requestsWithTimeouts + requests).suffix(Self.maxTracked)
        if !requests.isEmpty {
            likelyTimeouts.formUnion(possibleTimeouts.keys)
        }

        possibleTimeouts = [:]
        awake = [:]
        awaitingThread = 0
        isClientActive = false
    }

    // MARK: Requests

    mutating func requestDidBegin(_ id: RequestID) {
        if newRequests.count == Self.maxTracked {
            newRequests.removeFirst(Self.maxTracked / 2)
        }

        newRequests.append(id)
        if !possibleTimeouts.isEmpty {
            possibleTimeouts[lastNumber]?.isFollowedByRequest = true
        }
    }

    /// Returns false if the request is not one of the tracked ones.
    mutating func requestDidEnd(_ id: RequestID, hasResponse: Bool) -> Bool {
        if let index = newRequests.lastIndex(of: id) {
            newRequests.remove(at: index)
            return true
        }

        guard let index = requestsWithTimeouts.lastIndex(of: id) else { return false }

        requestsWithTimeouts.remove(at: index)
        isClientActive = isClientActive || hasResponse && !numbers.isEmpty
        return true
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
