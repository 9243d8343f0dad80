// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Starts threads whose stack is large enough for the core.
package enum Threads {
    /// The usual size for a main thread. Darwin's default for other threads, 512 KiB, is too small for the core.
    private static let stackSize = 8 << 20

    /// Starts a thread for a caller that has no way to report a failure, which therefore ends the process.
    package static func start(_ body: @escaping @Sendable () -> Void) {
        do throws(IOError) {
            try startOrThrow(body)
        } catch {
            preconditionFailure(error.message)
        }
    }

    /// - Throws: If the process has reached its limit of threads or memory.
    static func startOrThrow(_ body: @escaping @Sendable () -> Void) throws(IOError) {
        Platform.detach(try create(body))
    }

    package static var processors: Int { max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN))) }

    /// Runs `work` with every item, on all cores, and returns the results in the order of the items.
    ///
    /// - Parameter bytesEach: the minimum memory per item. Fewer cores are used if four times that much is not
    ///   available for each.
    package static func map<Item: Sendable, Result: Sendable>(
        _ items: [Item],
        bytesEach: Int = 0,
        _ work: @escaping @Sendable (Item) -> Result
    ) -> [Result] {
        let next = Locked(0)
        let results = Locked([Result?](repeating: nil, count: items.count))
        let cores = min(items.count, processors, max(1, Memory.limit.bytes / max(1, 4 * bytesEach)))
        let worker: @Sendable () -> Void = {
            while true {
                let index = next { number in
                    defer { number += 1 }
                    return number
                }

                if index >= items.count {
                    return
                }

                let result = work(items[index])
                results { $0[index] = result }
            }
        }

        let threads = (0..<cores).compactMap { _ in try? create(worker) }
        if threads.isEmpty {
            worker()
        }

        threads.forEach(Platform.join)
        return results { $0.compactMap { $0 } }
    }

    private static func create(_ body: @escaping @Sendable () -> Void) throws(IOError) -> Platform.Thread {
        var attributes = pthread_attr_t()
        pthread_attr_init(&attributes)
        pthread_attr_setstacksize(&attributes, stackSize)
        var thread = Platform.emptyThread
        let box = Unmanaged.passRetained(ThreadBody(body))
        let failure = pthread_create(&thread, &attributes, { ThreadBody.run($0) }, box.toOpaque())
        pthread_attr_destroy(&attributes)

        guard failure == 0 else {
            box.release()
            throw IOError("cannot start a thread: \(SystemError(failure).message)")
        }
        return thread
    }
}

private final class ThreadBody: Sendable {
    let run: @Sendable () -> Void

    init(_ run: @escaping @Sendable () -> Void) {
        self.run = run
    }

    /// The start routine. macOS passes a pointer, Linux an optional one.
    static func run(_ box: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
        if let box {
            Unmanaged<ThreadBody>.fromOpaque(box).takeRetainedValue().run()
        }
        return nil
    }
}

/// A value protected by a mutex. It is the shell's only lock, because everything else runs on an event loop.
package final class Locked<Value>: @unchecked Sendable {
    private let mutex: UnsafeMutablePointer<pthread_mutex_t>
    private var value: Value

    package init(_ value: Value) {
        self.value = value
        mutex = .allocate(capacity: 1)
        mutex.initialize(to: pthread_mutex_t())
        pthread_mutex_init(mutex, nil)
    }

    deinit {
        pthread_mutex_destroy(mutex)
        mutex.deallocate()
    }

    package func callAsFunction<Result>(_ body: (inout Value) -> Result) -> Result {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return body(&value)
    }

    /// Blocks until `body` returns true. It is called at once, and after each broadcast of the condition.
    package func wait(on condition: ConditionVariable, until body: (inout Value) -> Bool) {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        while !body(&value) {
            pthread_cond_wait(condition.handle, mutex)
        }
    }
}

/// Wakes the threads that wait for a change of a `Locked` value.
package final class ConditionVariable: @unchecked Sendable {
    fileprivate let handle = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)

    package init() {
        handle.initialize(to: pthread_cond_t())
        pthread_cond_init(handle, nil)
    }

    deinit {
        pthread_cond_destroy(handle)
        handle.deallocate()
    }

    package func broadcast() {
        pthread_cond_broadcast(handle)
    }
}

/// An object for each thread. A thread must remove its object before it exits.
struct ThreadLocal<Value: AnyObject>: Sendable {
    /// Nil if the process has run out of keys. Then no thread has an object.
    private let key: pthread_key_t?

    init() {
        var key = pthread_key_t()
        self.key = pthread_key_create(&key, nil) == 0 ? key : nil
    }

    var value: Value? {
        get { reference?.takeUnretainedValue() }
        nonmutating set {
            guard let key else { return }

            let old = reference
            pthread_setspecific(key, newValue.map { Unmanaged.passRetained($0).toOpaque() })
            old?.release()
        }
    }

    private var reference: Unmanaged<Value>? {
        guard let key, let pointer = pthread_getspecific(key) else { return nil }
        return .fromOpaque(pointer)
    }
}

/// Jobs from other threads for an event loop.
final class JobQueue: Sendable {
    enum Job {
        case action(@Sendable () -> Void)
        case swift(UnownedJob)
    }

    enum Phase {
        case awake, asleep
        /// The loop has stopped. Its remaining jobs run serially on a detached thread.
        case ended, draining
    }

    private struct State {
        var jobs: [Job] = []
        var phase = Phase.awake
        var thread: pthread_t?
    }

    private let locked = Locked(State())

    /// Adds a job and returns the previous phase. The caller must wake a loop that was asleep, and call `drain` if the
    /// loop had stopped.
    func add(_ job: Job) -> Phase {
        locked { state in
            state.jobs.append(job)
            let previous = state.phase
            if previous == .asleep {
                state.phase = .awake
            }
            if previous == .ended {
                state.phase = .draining
            }

            return previous
        }
    }

    /// Marks the loop as ended. Returns true if there are jobs left, for which `drain` must be called.
    func end() -> Bool {
        locked { state in
            state.thread = nil
            state.phase = state.jobs.isEmpty ? .ended : .draining
            return state.phase == .draining
        }
    }

    /// Runs the jobs that are left after the loop's end, until the queue is empty.
    func drain(_ run: (Job) -> Void) {
        thread = pthread_self()
        while let job = locked(
            { state in
                if state.jobs.isEmpty {
                    state.thread = nil
                    state.phase = .ended
                }
                return state.jobs.isEmpty ? nil : state.jobs.removeFirst()
            }
        ) {
            run(job)
        }
    }

    func takeAll() -> [Job] {
        locked { $0.jobs.takeAll() }
    }

    /// Returns true if there are no jobs. In that case, the next caller of `add` must wake the loop.
    func mayFallAsleep() -> Bool {
        locked { state in
            state.phase = state.jobs.isEmpty ? .asleep : .awake
            return state.jobs.isEmpty
        }
    }

    func wokeUp() {
        locked { $0.phase = .awake }
    }

    var thread: pthread_t? {
        get { locked { $0.thread } }
        set { locked { $0.thread = newValue } }
    }

    /// True if the caller is on the loop's thread.
    var isCurrent: Bool { thread.map { pthread_equal($0, pthread_self()) != 0 } ?? false }
}
