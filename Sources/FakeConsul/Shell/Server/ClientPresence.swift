// SPDX-License-Identifier: MIT

/// Tracks whether the test in this process has clients. Without clients, its clock doesn't have to wait.
///
/// May be used from any thread.
package final class ClientPresence: Sendable {
    private let state = Locked((hasClient: false, isClockTaken: false, blocked: QuiescenceDetector.Executors()))
    let realSleeps = RealSleeps()

    /// True if the test has asked for an address or for the clock, or a client has sent a request or slept.
    var mayHaveClients: Bool { state { $0.hasClient || $0.isClockTaken } }

    /// True once any code has asked for the simulation's clock. All clients are then trusted to use it.
    var isClockTaken: Bool { state { $0.isClockTaken } }

    /// True while a synchronous test waits for the asynchronous API.
    var isTestBlocking: Bool { state { !$0.blocked.isEmpty } }

    /// The executors that can't run a job before the test's own call returns, so that waiting for them would never end.
    /// A client that has the clock needs the thread pool, though.
    var executorsBlockedByTest: QuiescenceDetector.Executors {
        state { $0.isClockTaken ? $0.blocked.subtracting(.pool) : $0.blocked }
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

    func recordClockTaken() {
        state { $0.isClockTaken = true }
    }
}
