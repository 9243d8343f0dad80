// SPDX-License-Identifier: MIT

import FakeConsul

/// One start of a program with its cluster, which performs schedule after schedule. A driver blocks until the program
/// has ended, so it gets a thread of its own. That waits between the schedules, and with it the virtual clock.
final class ProgramStart: Sendable {
    /// Passes on a result, and blocks until the next request. Returns nil if the program must end.
    typealias Handover = @Sendable (ExamRun.Result) -> ExamRun.Request?

    private enum Phase {
        case running
        case waiting(ExamRun.Result)
        case resuming(ExamRun.Request?)
        case ended(Result<ExamRun.Result, any Error>)
    }

    private let phase = Locked(Phase.running)
    private let changed = ConditionVariable()

    /// - Parameter body: performs the schedules, and returns the result of the last one.
    init(_ body: @escaping @Sendable (@escaping Handover) throws -> ExamRun.Result) {
        Threads.start { [self] in enter(.ended(Result { try body(awaitRequest) })) }
    }

    /// True if the program has recovered from its latest schedule, and can perform another one.
    var isWaiting: Bool { phase { if case .waiting = $0 { true } else { false } } }

    func resume(with request: ExamRun.Request?) {
        assert(isWaiting)
        enter(.resuming(request))
    }

    func awaitResult() throws -> ExamRun.Result {
        var result = Result<ExamRun.Result, any Error>.failure(CancellationError())
        phase.wait(on: changed) { phase in
            switch phase {
            case .running, .resuming: return false
            case .waiting(let latest): result = .success(latest)
            case .ended(let last): result = last
            }
            return true
        }
        return try result.get()
    }

    /// Blocks until all processes are gone.
    func end() {
        guard isWaiting else { return }

        resume(with: nil)
        _ = try? awaitResult()
    }

    private func enter(_ new: Phase) {
        phase { $0 = new }
        changed.broadcast()
    }

    private func awaitRequest(after result: ExamRun.Result) -> ExamRun.Request? {
        enter(.waiting(result))

        var next: ExamRun.Request?
        phase.wait(on: changed) { phase in
            guard case .resuming(let request) = phase else { return false }
            next = request
            phase = .running
            return true
        }
        return next
    }
}

/// Performs the runs of one of the exam's jobs, with as few starts of the program as they allow.
final class ExamJob {
    typealias Launch = @Sendable (ExamRun.Request, @escaping ProgramStart.Handover) throws -> ExamRun.Result

    /// The number of schedules since the latest start.
    private var scheduleCount = 0
    /// All of those as a single one.
    private var sequence = RunSchedule([], seed: 0)

    private let launch: Launch
    private var start: ProgramStart?
    private var replicas = 0

    /// Limits the memory of a cluster, and the length of a sequence.
    private static let maxSchedules = 25

    init(_ launch: @escaping Launch) {
        self.launch = launch
    }

    func perform(_ request: ExamRun.Request, fromStart: Bool) throws -> ExamRun.Result {
        var result: ExamRun.Result
        if !fromStart, let start, start.isWaiting, replicas == request.replicas, scheduleCount < Self.maxSchedules {
            start.resume(with: request)
            result = try start.awaitResult()
        } else {
            end()
            let new = ProgramStart { [launch] in try launch(request, $0) }
            start = new
            replicas = request.replicas
            scheduleCount = 0
            sequence = RunSchedule([], seed: request.settings.schedule.seed)
            result = try new.awaitResult()
        }

        scheduleCount += 1
        result.outcome.faults.append(to: &sequence)
        result.outcome.sequence = scheduleCount > 1 ? sequence : nil
        return result
    }

    func end() {
        start.take()?.end()
    }
}
