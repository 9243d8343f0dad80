// SPDX-License-Identifier: MIT

/// The report of a failed run of the user's code, as text and as HTML.
struct FailureReport {
    /// The run as the subject of a sentence.
    let name: String
    let run: SimulationReport
    /// The time from the start of the run to the failure.
    let time: Duration
    /// The number of faults before shrinking; nil if they were not shrunk.
    var faultCount: Int?
    var details: TimelineRecorder.Details?
    var isShrinkingIncomplete = false
    var changes: [RunFaults.Change] = []
    var remarks: [String] = []

    private static let maxHTMLRows = 1_000

    var text: String {
        let heading = "\(name) failed after \(RunTimeline.format(time)): \(run.verdict.reason)"
        var lines = [heading]
        if let place = details?.timeline.placeOfViolation {
            lines.append("The request was sent at " + place)
        }
        return (lines + remarks + cause).joined(separator: "\n")
    }

    /// The lines with the faults and the timeline.
    var cause: [String] {
        var lines: [String] = []
        if let faultCount, faultCount > run.faults.count {
            let heading = "Faults that cause it (\(run.faults.count) of \(faultCount)):"
            lines.append(run.faults.isEmpty ? "It also fails without faults." : heading)
        } else if !run.faults.isEmpty {
            lines.append("Faults:")
        } else if faultCount != nil {
            lines.append("It fails without random faults.")
        }
        lines += run.faults.map { "  \(RunTimeline.format($0.time))  \($0.summary)" }
        if !changes.isEmpty {
            lines.append("Changes of the data, each undone afterwards:")
            lines += changes.map { "  \(RunTimeline.format($0.time))  \($0.summary)" }
        }
        lines +=
            isShrinkingIncomplete ? ["Shrinking has used up its runs, so fewer or shorter faults may suffice."] : []
        lines += details?.timeline.lines ?? []

        return lines
    }

    /// Returns the HTML report; nil if there is nothing to show.
    ///
    /// - Parameter command: the command that reproduces the run.
    func html(title: String, command: String) -> String? {
        guard let details, !details.timeline.rows.isEmpty else { return nil }

        let rows = details.timeline.selection(limit: Self.maxHTMLRows).map { position -> JSONValue in
            let row = details.timeline.rows[position]
            let time = JSONValue.number(GoFloat.json(row.time.inSeconds))
            return .object(merging: ["from": time, "label": "\(row.source): \(details.timeline.summary(of: row))"])
        }

        let total = details.timeline.rows.count + details.timeline.droppedCount
        let check: JSONMembers = ["what": run.verdict.reason, "verdict": run.verdict.name, "reason": ""]
        let data: JSONMembers = [
            "scenario": "\(title), seed \(run.seed)",
            "summary": total > rows.count ? "The list shows \(rows.count) of \(total) events." : "",
            "verdict": run.verdict.name,
            "command": command,
            "raft_multiplier": details.raftMultiplier,
            "trace": run.traceHash,
            "expectations": [check.document],
            "timeline": rows,
            "history": JSONValue.reading(details.history) ?? JSONValue.null,
        ]
        return HTMLReport.html("report.html", json: data.document.orderedJSON)
    }
}
