// SPDX-License-Identifier: MIT

/// Tracks whether the test in this process has clients. Without clients, its clock doesn't have to wait.
///
/// May be used from any thread.
package final class ClientPresence: Sendable {
    /// Belongs to the copies of a clock that the test has taken. `consul.clock.now` only keeps it for a moment.
    final class ClockReference: Sendable {
        private let presence: ClientPresence

        init(_ presence: ClientPresence) {
            self.presence = presence
            presence.state { $0.clockCount += 1 }
        }

        /// Records that the test's code has read the clock, or has slept on it.
        func recordUse(at time: Instant) {
            presence.state { $0.lastUse = time }
        }

        deinit {
            presence.state { $0.clockCount -= 1 }
        }
    }

    private let state = Locked(
        (hasClient: false, clockCount: 0, lastUse: Instant?.none, blocked: IdleMonitor.Executors())
    )

    /// True if the test has asked for an address or keeps the clock, or a client has sent a request or slept.
    var mayHaveClients: Bool { state { $0.hasClient || $0.clockCount > 0 } }
    var isClockHeld: Bool { state { $0.clockCount > 0 } }

    /// - Parameter rate: that of the clock; nil if it is paused.
    func clockUse(atRate rate: Double?) -> ClientPauses.ClockUse {
        state { $0.lastUse != nil || $0.clockCount > 0 ? .taken(lastUse: $0.lastUse) : .none(rate: rate) }
    }

    /// True while a synchronous test waits for the asynchronous API.
    var isTestBlocking: Bool { state { !$0.blocked.isEmpty } }

    /// The executors that can't run a job before the test's own call returns, so that waiting for them would never end.
    /// A client that has the clock needs the thread pool, though.
    var executorsBlockedByTest: IdleMonitor.Executors {
        state { $0.clockCount > 0 ? $0.blocked.subtracting(.pool) : $0.blocked }
    }

    /// Calls a closure that blocks the test's thread, which is either that of the main actor or one of the pool.
    package func whileBlocking<Value>(isMain: Bool, _ body: () throws -> Value) rethrows -> Value {
        let before = state { exchange(&$0.blocked, with: isMain ? .main : .pool) }
        defer { state { $0.blocked = before } }
        return try body()
    }

    func recordClient() {
        state { $0.hasClient = true }
    }
}
