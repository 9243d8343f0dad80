// SPDX-License-Identifier: MIT

import FakeConsul

extension ScenarioComparison {
    private var titles: [String] { columns.map(\.title) }

    /// The rows with stand-ins for the values that are secret.
    private var shownRows: [(values: [String], runs: [RunMetrics])] {
        let fields: [String] = rows.flatMap { zip(names, $0.values).map { $0 + "=" + $1 } }
        let values: [String] = SecretFilter.ofEnvironment.withStandIns(fields).map { $0.cut(at: "=")?.1 ?? $0 }
        return rows.enumerated().map { (Array(values.dropFirst($0 * names.count).prefix(names.count)), $1.runs) }
    }

    /// The `raft_multiplier` of the runs, such as `raft_multiplier 5`.
    package var timing: String { ScenarioRun.timing(rows.flatMap { $0.runs.compactMap(\.raftMultiplier) }) }

    /// The results as a table, with a line for each combination of values.
    package var table: [[String]] {
        [names + titles + [""]]
            + shownRows.map { values, runs in
                let cells = titles.indices.map { number in
                    let (median, worst) = Self.summarize(runs, number)
                    return runs.count == 1 ? text(median, number) : "\(text(median, number)) (\(text(worst, number)))"
                }

                let verdict = Self.verdict(of: runs)
                let share =
                    "\(verdict.label): \(runs.count(where: \.verdict.isPass)) of \(runs.count) passed"
                    + (runs.lazy.compactMap(\.failureOfPrograms).first.map { "; " + $0 } ?? "")
                let single = verdict.isPass ? verdict.label : verdict.description
                let error = runs.first(where: \.isAborted).map { "ERROR: " + $0.verdict.reason }
                return values + cells + [error ?? (runs.count > 1 ? share : single)]
            }
    }

    private static func summarize(
        _ runs: [RunMetrics],
        _ number: Int
    ) -> (median: Measurement, worst: Measurement) {
        let sorted = runs.map { $0.numbers[number] }.sorted()
        return (sorted[sorted.count / 2], sorted[sorted.count - 1])
    }

    private func text(_ measured: Measurement, _ number: Int) -> String {
        switch columns[number].unit {
        case .count:
            "\(Int(measured.value))"
        case .milliseconds:
            (measured.isLowerBound ? "> " : "") + tenths(.milliseconds(Int(measured.value)))
        case .latency:
            GoDuration.format(.milliseconds(Int(measured.value)))
        case .percent:
            measured.value.short + "%"
        }
    }

    /// An HTML report with the worst run of each combination.
    package var html: String {
        HTMLReport.html("report.html", json: "[" + worstRuns.map(\.json).joined(separator: ",") + "]")
    }

    /// The results in the JUnit XML format, with a test case for each combination.
    package var junit: String {
        let checks = shownRows.map { values, runs in
            JUnit.Check(zip(names, values).map { "\($0)=\($1)" }.joined(separator: " "), Self.verdict(of: runs))
        }
        return JUnit.xml(title, raftMultipliers: [], allowsInconclusive: allowsInconclusive, checks)
    }

    /// The results as JSON. Ratios are in percent, and times in milliseconds. `cut_off` lists the columns whose numbers
    /// are only lower bounds.
    package var json: String {
        let rows = shownRows.map { values, runs -> JSONValue in
            let summaries = titles.indices.map { Self.summarize(runs, $0) }
            let numbers = { (numbers: [Measurement]) in
                JSONValue.object(zip(titles, numbers).map { ($0, .number($1.value.short)) })
            }
            let cutOff = zip(titles, summaries).filter { $1.median.isLowerBound || $1.worst.isLowerBound }.map(\.0)
            return [
                "values": .object(zip(names, values).map { ($0, .string($1)) }),
                "runs": .number(runs.count),
                "passed": .number(runs.count(where: \.verdict.isPass)),
                "verdict": .string(Self.verdict(of: runs).name),
                "reason": .string(Self.verdict(of: runs).reason),
                "median": numbers(summaries.map(\.median)),
                "worst": numbers(summaries.map(\.worst)),
                "cut_off": .array(cutOff.map(JSONValue.string)),
                "raft_multiplier": runs[0].raftMultiplier.map { .number($0) } ?? .null,
            ]
        }

        return JSONValue.array(rows).compact
    }
}
