// SPDX-License-Identifier: MIT

#if canImport(Darwin)
/// A program on macOS can't replace the functions that the system's libraries call, so it never gets such a timer.
struct SleepTimer: @unchecked Sendable {
    let duration: Duration
    let job: UnsafeRawPointer

    func start(after delay: Duration?, willEnd: @escaping @Sendable () -> Void = {}) {}
}

/// Has the members of `SleepHooks+Linux.swift`. Nothing calls them.
struct SleepHooks {
    let claims: (UInt) -> Bool
    let take: (SleepTimer) -> Void
    let taskTime: () -> Instant?

    static let isSupported = false

    func install() {}
}
#endif
