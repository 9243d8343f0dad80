// SPDX-License-Identifier: MIT

#if !canImport(Darwin)
import CFakeConsulLinux

/// The timer of a task's sleep, which `CFakeConsulSleeps` has taken from Dispatch. The sleep only ends after `start`.
struct SleepTimer: @unchecked Sendable {
    fileprivate let sleep: UnsafeMutablePointer<fake_consul_sleep>

    /// The time until the deadline, on the clock that the task sees. Must not be read after `start`.
    var duration: Duration { .nanoseconds(sleep.pointee.duration) }
    /// The runtime's job that ends the sleep. Must not be read after `start`.
    var job: UnsafeRawPointer { UnsafeRawPointer(sleep.pointee.job) }

    /// Must be called exactly once, from any thread.
    ///
    /// - Parameters:
    ///   - delay: the real time after which the job runs; nil for the deadline that the task has asked for.
    ///   - willEnd: called just before the job runs.
    func start(after delay: Duration?, willEnd: @escaping @Sendable () -> Void = {}) {
        sleep.pointee.owner = Unmanaged.passRetained(Callback(willEnd)).toOpaque()
        sleep.pointee.will_end = { owner in
            owner.map { Unmanaged<Callback>.fromOpaque($0).takeRetainedValue().call() }
        }
        sleep.pointee.start(sleep, delay.map { max(0, $0.nanoseconds) } ?? -1)
    }
}

private final class Callback {
    let call: () -> Void

    init(_ call: @escaping () -> Void) {
        self.call = call
    }
}

/// The functions that `CFakeConsulSleeps` and `FakeConsulSystemClocks` call on a task's thread, if they are linked.
struct SleepHooks {
    /// Returns true to take a timer that would call the function at this address.
    let claims: (UInt) -> Bool
    let take: (SleepTimer) -> Void
    /// Returns the calling task's virtual time, if it has one.
    let taskTime: () -> Instant?

    static let isSupported = true
    /// Only written before the C code gets its hooks.
    private nonisolated(unsafe) static var installed: Self?

    /// Must be called only once.
    func install() {
        Self.installed = self
        fake_consul_set_sleep_hooks(
            .init(
                claims: { SleepHooks.installed?.claims(UInt(bitPattern: $0)) == true },
                take: { sleep in
                    if let sleep {
                        SleepHooks.installed?.take(SleepTimer(sleep: sleep))
                    }
                },
                task_time: { SleepHooks.installed?.taskTime()?.nanoseconds ?? 0 }
            )
        )
    }
}
#endif
