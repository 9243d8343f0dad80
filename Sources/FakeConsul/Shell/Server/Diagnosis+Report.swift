// SPDX-License-Identifier: MIT

/// Reports a complete diagnosis to the user.
extension Diagnosis {
    /// The parts of a report that depend on the test and its language.
    struct Test {
        let name: String
        /// The command that runs the test.
        let command: String
        /// The advice for a seed whose runs differ.
        let advice: String
        /// A sentence for the case that the command may not run the test.
        var commandNote: String?
        /// The directory for the HTML report; nil for the default, and empty for none.
        var reportDirectory: String?
    }

    /// Writes the HTML report, and returns the error that describes the failure.
    func report(for test: Test) -> FakeConsulError {
        let text = text(for: test)
        guard first.failure?.kind != .escape else { return FakeConsulError(.outsideSimulation, text) }
        return FakeConsulError(.simulationFailed, text, report: failureReport.run)
    }

    /// Writes the HTML report, and returns the message and the member `failure` of a lockstep result.
    func result(for test: Test, run id: Int) -> (message: String, failure: JSONValue) {
        let fields: JSONMembers = [
            "run": id,
            "rule": first.failure?.rule?.name,
            "schedule": schedule.text,
            "reruns": reruns.total,
            "failed_reruns": reruns.failed,
            "remembered": remembered?.document,
        ]
        return (text(for: test), fields.document)
    }

    private func text(for test: Test) -> String {
        let main = explain(test) + commandLine(of: test)
        guard !otherFailures.isEmpty else { return main }

        let heading = "The search has also found \(counted(otherFailures.count, "other failure")):\n"
        let others = otherFailures.map { "  \($0.headline)\n    \($0.faults.schedule.assignment)\n" }
        return [main, "\n", heading, others.joined()].joined()
    }

    private func explain(_ test: Test) -> String {
        if let failure = first.failure, failure.kind == .escape {
            return "The run cannot be reproduced, because \(failure.message)"
        }

        let warning = """
            Another run with the same seed took a different course. \(reruns.failed) of \(reruns.total) reruns \
            failed in the same way. \(test.advice)
            """
        let lines = [failureReport.text, saveHTML(of: test), isDeterministic ? nil : warning]
        return lines.compactMap { $0 }.joined(separator: "\n")
    }

    private func command(of test: Test) -> String {
        schedule.assignment + " " + test.command
    }

    /// The final line break keeps XCTest's closing quote out of the command.
    private func commandLine(of test: Test) -> String {
        guard isRepeatable else { return "" }

        let note = test.commandNote.map { $0 + "\n" } ?? ""
        return "\n\(note)Reproduce it with: \(command(of: test))\n"
    }

    /// Writes the HTML report, if any, and returns the line that says where it is.
    private func saveHTML(of test: Test) -> String? {
        let report = failureReport
        let directory = test.reportDirectory ?? ReportFile.defaultDirectory
        guard !directory.isEmpty, let html = report.html(title: test.name, command: command(of: test)) else {
            return nil
        }

        do {
            return try "HTML timeline: " + ReportFile.write(html, of: report.run, test: test.name, to: directory)
        } catch {
            return "Cannot write the HTML timeline: " + error.message
        }
    }
}
