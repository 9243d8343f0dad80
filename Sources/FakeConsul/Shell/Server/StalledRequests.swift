// SPDX-License-Identifier: MIT

/// Explains a test that hangs because it awaits a response that needs virtual time, while its clock is manual.
final class StalledRequests {
    /// The number of calls of `wait` in progress. A request is meant to stay open during those.
    var waitCount = 0

    /// The host owns both.
    private unowned let clock: ClockController
    private let loop: EventLoop
    private var isChecking = false
    /// The number of checks in a row between which the test has not advanced the clock.
    private var checkCount = 0
    private var reported: Set<UInt64> = []

    private var hasReportedClients = false
    /// The clients' number of failed requests at the last check.
    private var failureCount = 0

    /// A test may have a watch or a sleeping client for a long time without waiting for it.
    private static let checksForWatch = 4
    private static let maxNotes = 3

    init(of clock: ClockController, on loop: EventLoop) {
        self.clock = clock
        self.loop = loop
    }

    /// Schedules a check if a client may need virtual time. Call it in every iteration of the event loop.
    func scheduleCheck() {
        let clients = clock.clients
        guard !isChecking, clock.isManual, reported.count < Self.maxNotes,
            clients.hasOpenRequests
                || !hasReportedClients && (clock.sleepingClientCount > 0 || clients.failureCount > failureCount)
        else { return }

        isChecking = true
        let (advanceCount, lastRequest) = (clock.explicitAdvanceCount, clock.position.request)
        let ignored = clients.presence?.executorsBlockedByTest ?? []
        loop.schedule(after: loop.timeouts.stalledRequest) { [loop] in
            // The test may only be waiting for a thread that other tests occupy.
            _ = QuiescenceDetector.shared.wait(limit: loop.timeouts.busyProcess, ignoring: ignored) { _ in
                loop.perform { (loop.core as? Host)?.stalledRequests.check(upTo: lastRequest, after: advanceCount) }
            }
        }
    }

    private func check(upTo lastRequest: UInt64, after advanceCount: Int) {
        isChecking = false
        let hasNewFailures = exchange(&failureCount, with: clock.clients.failureCount) < clock.clients.failureCount
        guard clock.explicitAdvanceCount == advanceCount, !clock.isAdvancing, waitCount == 0, clock.virtual.isPaused
        else {
            checkCount = 0
            return
        }

        checkCount += 1
        for (request, isWatch) in clock.clients.openRequests where request.number <= lastRequest {
            let isDue = !isWatch || request.requestIndex > 0 && checkCount >= Self.checksForWatch
            if isDue, reported.count < Self.maxNotes, reported.insert(request.number).inserted {
                clock.clients.printNote(Self.note(on: request))
            }
        }

        guard checkCount >= Self.checksForWatch, hasNewFailures || clock.sleepingClientCount > 0,
            !exchange(&hasReportedClients, with: true)
        else { return }

        let cause = hasNewFailures ? "keeps getting errors" : "sleeps on the simulation's clock"
        clock.clients.printNote(
            "a client \(cause), and the test doesn't advance its manual clock. Run the client in a task, and call "
                + "advance(by:) or wait(until:)"
        )
    }

    static func note(on request: JournalRecord) -> String {
        "\(request.method.name) \(request.path) waits for the manual clock. Send it from a task, and call advance(by:) "
            + "or wait(until:)"
    }
}
