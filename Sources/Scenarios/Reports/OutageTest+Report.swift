// SPDX-License-Identifier: MIT

import FakeConsul

extension OutageTest {
    package var verdict: Verdict {
        Verdict(summarizing: applicableRows.map { ($0.outage.name, verdict(of: $0)) }, "row")
    }

    private var applicableRows: [Row] { rows.filter(\.isApplicable) }

    private static let inapplicable = "doesn't apply: none of the monitor's requests was denied or filtered"

    /// The heading, and a line for each outage.
    package var table: [[String]] {
        let texts = rows.map(text)
        return [["outage", "due", "result"]]
            + rows.enumerated().map { index, row in
                let verdict = row.shown.verdict
                let isRepeated = !verdict.isPass && !verdict.isFailure && texts.prefix(index).last == texts[index]
                let result =
                    "\(row.isApplicable ? verdict.label : "SKIP")  \(isRepeated ? "for the same reason" : texts[index])"
                return [row.outage.name, row.outage.isPageDue ? "page" : "silence", result]
            }
    }

    /// The counts, and how the runs were performed.
    package var summary: String {
        let outages = rows.filter { !$0.outage.isHealthy }
        var lines: [String] = []
        if !outages.isEmpty {
            let tested = outages.filter(\.isApplicable).map(\.shown)
            let skipped = outages.count - tested.count
            let counts = [
                tested.isEmpty ? nil : ScenarioSuite(tested).counts, skipped > 0 ? "\(skipped) skipped" : nil,
            ]
            let text = counts.compactMap { $0 }.joined(separator: ", ")
            lines.append("\(counted(outages.count, "outage")): \(text). Their targets were \(targets.text).")
            lines.append("They leave out the alerts that also page in the healthy cluster, which is their control run.")
        }
        if rows.contains(where: { $0.outage.isHealthy && $0.shown.checks[0].verdict.isFailure }) {
            lines.append(
                "The healthy cluster has failed. Fix the alert that pages without an outage. If it reaches no person, "
                    + "give its calls a receiver with pages = false, or select the pages of rule files with -page-if."
            )
        }
        if pause >= .seconds(1), outages.contains(where: { $0.runs[0].seed == 1 }) {
            lines.append(
                "The monitor pauses for up to \(brief(pause)), and each outage began at the worst moment for it."
            )
        }
        if outages.contains(where: { $0.runs.count > 1 }) {
            lines.append("Further seeds began at other moments, and the table shows a failed run, or else the slowest.")
        }
        lines.append(rows[0].shown.scenario.trafficText)
        if let run = rows.first?.shown, !run.scenario.receivers.isEmpty {
            lines.append("The monitor ran for \(brief(warmUp)) before each outage. To change that, pass -warm-up.")
        }
        if let run = outages.first(where: { !$0.outage.isPageDue })?.shown,
            let last = run.record.history.steps.compactMap(\.finished).max()
        {
            lines.append("Silence lasts until \(brief(run.duration - last)) after the outage.")
        }
        return lines.joined(separator: "\n")
    }

    private var allRuns: [ScenarioRun] { rows.flatMap { $0.runs + [$0.longRun].compactMap { $0 } } }

    /// The time that the test has waited for a missing page; nil if no page is missing.
    package var longestWait: Duration? {
        rows.compactMap(\.longRun).first { $0.checks[0].verdict.isFailure }.map { $0.duration - $0.outageStart }
    }

    /// The names of the monitor's alerts; nil if they are unknown.
    package var alertNames: [String]? { allRuns.lazy.compactMap(\.record.alerts?.names).first }

    /// The names of the alerts that have fired in any run.
    package var firedAlerts: Set<String> { Set(allRuns.flatMap { $0.record.alerts?.fired ?? [] }) }

    /// Returns the reason why an alert may not work, if all runs have one.
    package func note(about alert: String) -> String? {
        let notes = allRuns.map { $0.record.alerts?.notes[alert] }
        return notes.contains(nil) ? nil : notes.first ?? nil
    }

    /// Each job with its targets.
    package var scrapeTargets: [String] { (rows.first?.shown.record.alerts?.targets ?? []).map(hidingSecrets) }

    /// The doubts about the scraped targets, and about a monitor's calls and files. Those about rules are in notes.
    package var warnings: [String] {
        let ofPrograms = rows.filter { $0.shown.scenario.alertRules == nil }.flatMap { $0.shown.checks[0].warnings }
        // Each run can name other files.
        let mentions = [Limitation.readOnlyDisk.mention, Limitation.readOnlyFiles.mention]
        let ofFiles = allRuns.flatMap(\.warnings).filter { mentions.contains(where: $0.hasSuffix) }.prefix(1)
        return (rows.flatMap { $0.shown.record.alerts?.assumptions ?? [] } + ofPrograms + ofFiles).unique.filter(
            isRelevant
        )
        .map(hidingSecrets)
    }

    /// A credential is only known to the runs in which the monitor has sent it.
    private func hidingSecrets(in text: String) -> String {
        rows.reduce(text) { $1.shown.hidingSecrets(in: $0) }
    }

    /// Returns false for the remark that nothing has called a receiver, if other runs have calls.
    private func isRelevant(_ remark: String) -> Bool {
        !remark.hasPrefix(ReceiverLog.noCalls)
            || allRuns.allSatisfy { run in
                !run.record.notifications.contains { line in
                    run.scenario.receivers.contains { $0.pages && line.text.hasPrefix($0.name + " ") }
                }
            }
    }

    private func verdict(of row: Row) -> Verdict {
        switch row.shown.verdict {
        case .failed: .failed(text(of: row))
        case .inconclusive: .inconclusive(text(of: row))
        case .passed:
            Verdict.Evidence(row.runs.count, "run", detail: text(of: row)).map { .passed($0) } ?? row.shown.verdict
        }
    }

    private func text(of row: Row) -> String {
        row.shown.hidingSecrets(in: result(of: row))
    }

    private func result(of row: Row) -> String {
        guard row.isApplicable else { return Self.inapplicable }

        let (run, check) = (row.shown, row.shown.checks[0])
        let count = row.runs.count { $0.verdict.name == run.verdict.name }
        let share = count < row.runs.count ? ", in \(count) of \(row.runs.count) runs" : ""
        // For example, the monitor has crashed.
        guard run.verdict.name == check.verdict.name else { return run.verdict.reason + share }

        let page = row.outage.isHealthy ? nil : firstPage(of: run)
        switch (check.verdict, row.outage.isPageDue) {
        case (.passed, true):
            return page.map { "\($0.text) after \(brief($0.delay))" } ?? check.verdict.reason
        case (.passed, false):
            return "no page"
        case (.failed, true):
            if let longRun = row.longRun, let late = firstPage(of: longRun),
                longRun.checks[0].verdict.isPass
            {
                return "late: \(late.text) after \(brief(late.delay)), and the limit is \(brief(deadline))\(share)"
            }

            // An inconclusive run may have got the page.
            let longRun = row.longRun.flatMap { $0.checks[0].verdict.isFailure ? $0 : nil }
            let waited = longRun.map { $0.duration - $0.outageStart - .seconds(1) } ?? deadline
            let remarks = [run.findings.first?.text, row.longRun?.checks[0].remark, check.remark]
            let causes = remarks.compactMap { $0 }.filter(isRelevant)
            return "no page within \(brief(waited))\(share)" + (causes.first.map { "; " + $0 } ?? "")
        case (.failed, false) where row.outage.isHealthy:
            let texts = (run.record.pages[0] ?? []).map(\.text).unique
            return texts.prefix(3).joined(separator: "; ") + (texts.count > 3 ? "; and others" : "") + share
        case (.failed, false):
            return (page.map { "\($0.text) after \(brief($0.delay))" } ?? check.verdict.reason) + share
        case (.inconclusive, _):
            return (check.remark ?? check.verdict.reason) + share
        }
    }

    /// Returns the first page since the outage has begun.
    private func firstPage(of run: ScenarioRun) -> (text: String, delay: Duration)? {
        let pages = (run.record.pages[0] ?? []).map { ($0.text, $0.at - run.record.startedAt - run.outageStart) }
        return pages.first { $1 >= .zero }
    }

    // MARK: Files

    /// The report of each outage's worst run, and then that of the healthy cluster.
    package var html: String {
        let rows = applicableRows.filter { !$0.outage.isHealthy } + rows.filter(\.outage.isHealthy)
        return ScenarioSuite(rows.map(\.shown)).html
    }

    package var junit: String {
        JUnit.xml(
            "alerts test",
            raftMultipliers: rows.map(\.shown.raftMultiplier),
            isOfCopy: rows.contains { !$0.shown.scenario.copyOf.isEmpty },
            allowsInconclusive: allowsInconclusive,
            rows.map { row in
                row.isApplicable
                    ? JUnit.Check(row.outage.name, verdict(of: row), details: row.shown.description)
                    : JUnit.Check(row.outage.name, nil, details: Self.inapplicable)
            }
        )
    }

    package var json: String {
        let outages = rows.map { row -> JSONValue in
            [
                "outage": .string(row.outage.name),
                "due": row.outage.isPageDue ? "page" : "silence",
                "verdict": .string(row.isApplicable ? row.shown.verdict.name : "skipped"),
                "reason": .string(text(of: row)),
                "command": .string(row.shown.command),
                "runs": .array(row.runs.map(json)),
            ]
        }
        let report: JSONValue = [
            "verdict": .string(verdict.name),
            "reason": .string(verdict.reason),
            "outages": .array(outages),
            "fired": .array(firedAlerts.sorted().map(JSONValue.string)),
        ]
        return report.compact
    }

    private func json(of run: ScenarioRun) -> JSONValue {
        let pages = (run.record.pages[0] ?? []).prefix(100).map { page -> JSONValue in
            [
                "after": .seconds(page.at - run.record.startedAt - run.outageStart),
                "name": .string(run.hidingSecrets(in: page.name)),
                "receiver": page.receiver.map(JSONValue.string) ?? .null,
            ]
        }
        return [
            "seed": .number("\(run.seed)"), "start": .seconds(run.outageStart), "verdict": .string(run.verdict.name),
            "pages": .array(pages),
        ]
    }
}

extension ScenarioRun {
    /// The time of an outage's first step.
    fileprivate var outageStart: Duration { scenario.steps[0].at ?? .zero }
}
