// SPDX-License-Identifier: MIT

/// Checks that a failure repeats, shrinks its faults, and reports it. The caller performs the runs:
///
///     while let settings = diagnosis.nextRun {
///         diagnosis.record(run(settings))
///     }
struct Diagnosis {
    /// The parts of a report that depend on the test and its language.
    struct Test {
        let name: String
        /// The command that runs the test.
        let command: String
        /// The advice for a failure that doesn't repeat.
        let advice: String
        /// The directory for the HTML report; nil for the default, and empty for none.
        var reportDirectory: String?
    }

    private enum Phase {
        case confirming, shrinking, describing
        case repeated(SimulationOutcome)
        case notRepeatable
    }

    private let first: SimulationOutcome
    private let originalFaults: Set<Int>?
    private var shortest: SimulationOutcome
    private var shrinker: Shrinker
    private var phase = Phase.confirming
    /// Nil once the diagnosis is complete.
    private(set) var nextRun: RunSettings?

    init(of first: SimulationOutcome, _ settings: RunSettings) {
        self.first = first
        originalFaults = settings.faults
        shortest = first
        shrinker = Shrinker(first.report.faults.map(\.number))

        if first.failure?.kind == .escape {
            phase = .notRepeatable
        } else if first.report.faults.isEmpty {
            shrink()
        } else {
            nextRun = RunSettings(faults: originalFaults, isRerun: true)
        }
    }

    private var shortestFaults: Set<Int>? {
        shortest.report.faults == first.report.faults ? originalFaults : Set(shortest.report.faults.map(\.number))
    }

    mutating func record(_ outcome: SimulationOutcome) {
        nextRun = nil
        switch phase {
        case .confirming where outcome.repeats(first):
            shrink()
        case .shrinking:
            if outcome.failure?.kind == first.failure?.kind {
                shortest = outcome
                shrinker.accept(outcome.report.faults.map(\.number))
            }
            shrink()
        case .describing where outcome.repeats(shortest):
            phase = .repeated(outcome)
        default:
            phase = .notRepeatable
        }
    }

    private mutating func shrink() {
        if let candidate = shrinker.nextCandidate() {
            phase = .shrinking
            nextRun = RunSettings(faults: Set(candidate), isRerun: true)
        } else {
            // This is exactly the run that the command repeats. It also leaves its cluster and its recording behind.
            phase = .describing
            nextRun = RunSettings(faults: shortestFaults, isRerun: true, recordsTimeline: true)
        }
    }

    var isRepeatable: Bool {
        if case .repeated = phase { true } else { false }
    }

    /// Writes the HTML report, and returns the error that describes the failure.
    func report(for test: Test) -> FakeConsulError {
        if let failure = first.failure, failure.kind == .escape {
            return FakeConsulError(.outsideSimulation, "The run cannot be repeated, because \(failure.message)")
        }
        guard case .repeated(let last) = phase else {
            let warning = "Another run with the same seed took a different course, so the seed may not reproduce this"
            let text = "\(FailureReport(run: first.report).text)\n\(warning) failure. \(test.advice)"
            return FakeConsulError(.simulationFailed, text, report: first.report)
        }

        let command = RepeatVariables.assignments(seed: first.report.seed, faults: shortestFaults) + " " + test.command
        let report = FailureReport(run: last.report, faultCount: first.report.faults.count, details: last.details)
        let lines = [report.text, save(report, of: test, command: command), "Repeat it with: " + command]

        // The final line break keeps XCTest's closing quote out of the command.
        let text = lines.compactMap { $0 }.map { $0 + "\n" }.joined()
        return FakeConsulError(.simulationFailed, text, report: last.report)
    }

    /// Writes the HTML report, if any, and returns the line that says where it is.
    private func save(_ report: FailureReport, of test: Test, command: String) -> String? {
        let directory = test.reportDirectory ?? ReportFile.defaultDirectory
        guard !directory.isEmpty, let html = report.html(title: test.name, command: command) else { return nil }

        do {
            return try "HTML timeline: " + ReportFile.write(html, of: report.run, test: test.name, to: directory)
        } catch {
            return "Cannot write the HTML timeline: " + error.message
        }
    }
}

extension SimulationOutcome {
    fileprivate func repeats(_ other: Self) -> Bool {
        // The messages of the same failure may differ in details.
        var expected = other.report
        expected.verdict = report.verdict
        return report == expected && failure?.kind == other.failure?.kind
    }
}
