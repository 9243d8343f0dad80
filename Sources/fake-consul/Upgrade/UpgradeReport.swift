// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The requests in a recording that get a different response from another Consul release.
struct UpgradeReport {
    /// Requests of one kind whose responses differ in the same way.
    struct Finding {
        /// The method and the path of the first request.
        let request: String
        /// The methods and paths of all requests.
        var requests: Set<String> = []
        var count = 0
        /// The number of the first request among all requests to agents.
        let first: Int
        let difference: ResponseDifference
        /// The statuses and the message, or the names of fields.
        var details: [String]
        /// The reason for the difference.
        var change: Change?

        /// True if the difference can break a program.
        var isHarmful: Bool { difference.kind <= .changed && change?.effect != .adds }
    }

    let from: ConsulRelease
    let to: ConsulRelease
    /// The release of the agents that get the requests, if only the leader changes its own.
    private let agents: ConsulRelease?
    /// The same comparison for agents of each release, while the leader has the other one.
    private(set) var mixed: [UpgradeReport] = []
    let requestCount: Int
    let coverage: ComparisonCoverage
    /// The reasons why the comparison could have missed a breaking change.
    private var gaps: [String] = []
    var allowsInconclusive = false
    /// The findings, harmful ones first.
    private(set) var findings: [Finding] = []

    /// Fails if the upgrade can break the recorded program, even if only while its agent still has the old release.
    var verdict: Verdict {
        let breaking = ([self] + mixed.filter { $0.agents == from }).map { $0.findings.filter(\.isHarmful) }
        let violation = breaking.first { !$0.isEmpty }.map { "\(counted($0.count, "breaking change")) in Consul \(to)" }
        let rejected = coverage.rejectedCount > 0 ? ", which both reject \(coverage.rejectedCount)" : ""
        let detail = "compared between Consul \(from) and \(to)\(rejected)"
        return Verdict(
            violation: violation,
            gaps: gaps,
            evidence: coverage.acceptedCount > 0 ? .init(coverage.comparedCount, "response", detail: detail) : nil,
            otherwise: coverage.programCount > 0
                ? "both releases rejected every request: record a run in which the program works"
                : "the recording has no requests to agents, except for their own watches, /v1/status and the web UI: "
                    + "check that the program uses CONSUL_HTTP_ADDR"
        )
    }

    /// Replays a recording against two releases and compares the responses.
    ///
    /// - Parameter from: the release before the upgrade; nil for the recorded one.
    /// - Throws: `FakeConsulError` if the recording is corrupt, or itself contains an upgrade.
    init(
        _ recording: Recording,
        from: ConsulRelease? = nil,
        to: ConsulRelease
    ) throws(FakeConsulError) {
        for case .inject(let injection) in recording.operations {
            guard case .upgrade = injection.fault else { continue }
            throw FakeConsulError(
                "the recording contains an upgrade, so responses cannot be compared: record a run without one"
            )
        }

        let release = try recording.release()
        let from = from ?? release
        let recorded = try Rerun(recording, as: release)
        func run(as other: ConsulRelease) throws(FakeConsulError) -> Rerun {
            other == release ? recorded : try Rerun(recording, as: other, following: recorded)
        }

        let before = try run(as: from)
        try self.init(recording, before, from: from, to: to, agents: nil)
        mixed = [
            try UpgradeReport(recording, run(as: to), from: to, to: from, agents: to),
            try UpgradeReport(recording, before, from: from, to: to, agents: from),
        ]

        for index in mixed.indices {
            mixed[index].findings.removeAll { $0.difference.kind == .added }
        }

        gaps = try findGaps(in: recording)
    }

    private static func mayHideRequests(_ operation: ControlOperation) -> Bool {
        guard case .inject(let injection) = operation else { return false }
        return !["scale", "deploy", "transfer_leadership"].contains(injection.fault.kind)
    }

    private func findGaps(in recording: Recording) throws(FakeConsulError) -> [String] {
        var gaps = [recording.truncation].compactMap { $0 }
        if recording.requestsBeforeReset > 0 {
            let requests = counted(recording.requestsBeforeReset, "request")
            gaps.append("a reset removed \(requests) from the recording: record a run without `sim reset`")
        }

        if recording.requestNames.contains(where: { $0.path == "PUT /v1/agent/leave" }) {
            gaps.append("an agent left, and no recording shows refused connections: record a run without `leave`")
        } else if !coverage.uncompared.isEmpty {
            let names = abbreviated(coverage.uncompared.unique, to: 3) { $0 }
            gaps.append(
                "\(counted(coverage.uncompared.count, "request")) got no response to compare, or only the error of an "
                    + "outage (\(names)): record a run without faults"
            )
        } else if recording.operations.contains(where: Self.mayHideRequests) {
            gaps.append(
                "faults may have refused connections, which no recording shows, or replaced responses: "
                    + "record a run without faults"
            )
        }

        if try recording.hasAgentReleases() {
            gaps.append("some agents keep their releases: record with -sim-consul-version, and without agent_versions")
        }
        if max(from, to) > .newest {
            gaps.append("fake-consul knows Consul's changes only up to \(ConsulRelease.newest)")
        }

        // After a divergence, the recorded requests name sessions and indexes that no rerun has.
        let replay = try Replay(recording)
        while replay.difference == nil, try replay.step() {}
        if replay.verdict.isFailure {
            gaps.append(replay.verdict.reason + ": record the run again")
        }

        return gaps
    }

    private init(
        _ recording: Recording,
        _ before: Rerun,
        from: ConsulRelease,
        to: ConsulRelease,
        agents: ConsulRelease?
    ) throws(FakeConsulError) {
        self.from = from
        self.to = to
        self.agents = agents
        requestCount = before.responses.count
        let after = try Rerun(recording, as: to, agents: agents, following: before)
        let names = recording.requestNames
        coverage = ComparisonCoverage(of: names, before, after)
        findings = ResponseComparison(requests: names).findings(before, after)
        try explain(recording, before)
        findings.sort { a, b in
            (a.isHarmful ? 0 : 1, a.difference.kind, a.first) < (b.isHarmful ? 0 : 1, b.difference.kind, b.first)
        }
    }

    /// Bisects the changes, in release order, to find the first change that causes each difference.
    private mutating func explain(_ recording: Recording, _ before: Rerun) throws(FakeConsulError) {
        let changes = (to.changes(since: from) + from.changes(since: to)).sorted {
            $0.span.lowerBound < $1.span.lowerBound
        }
        if changes.isEmpty {
            return findings = []
        }

        // A run with another seed and none of the changes reveals the noise: IDs, times, latencies and the version
        // number.
        var reseeded = recording
        reseeded.seed &+= 1
        let isNoise = try isReproduced(in: reseeded, before, without: changes[...])
        findings = zip(findings, isNoise).filter { !$0.1 }.map(\.0)
        var known: [Int: [Bool]] = [:]

        for number in findings.indices {
            var without = 0
            var with = changes.count
            while with - without > 1 {
                let middle = (without + with) / 2
                if known[middle] == nil {
                    known[middle] = try isReproduced(in: recording, before, without: changes[middle...])
                }

                if known[middle]?[number] ?? false {
                    with = middle
                } else {
                    without = middle
                }
            }

            findings[number].change = changes[without]
        }

        merge()
    }

    /// Returns, for each finding, whether it still occurs when some of the changes are left out.
    private func isReproduced(
        in recording: Recording,
        _ before: Rerun,
        without left: ArraySlice<Change>
    ) throws(FakeConsulError) -> [Bool] {
        if findings.isEmpty {
            return []
        }

        let release = left.reduce(to) { $0.toggling($1) }
        let run = try Rerun(
            recording,
            as: release,
            agents: agents,
            following: before,
            until: Set(findings.map(\.first))
        )

        return findings.map { run.differences(from: before, at: $0.first)[$0.difference] != nil }
    }

    /// Puts fields of the same requests into one finding if they differ for the same reason.
    private mutating func merge() {
        var merged: [Finding] = []
        for finding in findings {
            let index = merged.firstIndex {
                $0.first == finding.first && $0.difference.kind == finding.difference.kind
                    && $0.change == finding.change
            }

            if let index {
                merged[index].details += finding.details
            } else {
                merged.append(finding)
            }
        }

        findings = merged
    }
}

extension Rerun {
    /// Compares the responses of two runs to the same request.
    fileprivate func differences(from before: Rerun, at number: Int) -> [ResponseDifference: String] {
        guard let old = before.responses[number] else { return [:] }
        return (responses[number] ?? .missing).differences(from: old)
    }
}

/// Compares two runs of a recording, and groups what differs.
private struct ResponseComparison {
    private struct Key: Hashable {
        let request: String
        let difference: ResponseDifference
    }

    let requests: [Recording.RequestName]

    /// Returns the differences in the order in which they first occur.
    func findings(_ before: Rerun, _ after: Rerun) -> [UpgradeReport.Finding] {
        var findings: [UpgradeReport.Finding] = []
        var indexes: [Key: Int] = [:]
        for (number, request) in requests.enumerated() {
            let differences = after.differences(from: before, at: number)
            if differences.isEmpty {
                continue
            }

            for (difference, details) in differences.sorted(by: { $0.key < $1.key }) {
                let key = Key(request: request.route, difference: difference)
                if indexes[key] == nil {
                    indexes[key] = findings.count
                    findings.append(
                        .init(
                            request: request.path,
                            first: number,
                            difference: difference,
                            details: [details]
                        )
                    )
                }

                guard let index = indexes[key] else { continue }

                findings[index].count += 1
                findings[index].requests.insert(request.path)
            }
        }

        return findings
    }
}

extension UpgradeReport: CustomStringConvertible {
    var description: String { (paragraphs + [verdict.description]).joined(separator: "\n\n") }

    /// The findings, each above the sentence that explains it.
    var paragraphs: [String] {
        var parts: [String] = []
        let sections =
            [
                ("Breaking changes in Consul \(to)", findings.filter(\.isHarmful)),
                ("Compatible changes", findings.filter { !$0.isHarmful }),
            ]
            + mixed.map {
                ("During the upgrade, with the agent on \($0.from) and the leader on \($0.to)", $0.findings)
            }

        for (title, var rest) in sections {
            if !rest.isEmpty {
                parts.append("\(title):")
            }

            while let first = rest.first {
                var lines = rest.filter { $0.change == first.change }.map(\.text)
                if let change = first.change {
                    lines.append("    Since \(change.since): \(change.text)")
                }
                parts.append(lines.joined(separator: "\n"))
                rest.removeAll { $0.change == first.change }
            }
        }

        return parts
    }

    var junit: String {
        let check = JUnit.Check("Consul \(from) to \(to)", verdict, details: description)
        return JUnit.xml("upgrade", raftMultipliers: [], allowsInconclusive: allowsInconclusive, [check])
    }

    var json: String {
        let mixedReports = mixed.map { report in
            JSONValue.object([
                ("agent", .string(report.from.description)),
                ("leader", .string(report.to.description)),
                ("findings", .array(report.findings.map(\.json))),
            ])
        }

        let document = JSONValue.object([
            ("verdict", .string(verdict.name)),
            ("reason", .string(verdict.reason)),
            ("from", .string(from.description)),
            ("to", .string(to.description)),
            ("requests", .number(String(requestCount))),
            ("compared", .number(String(coverage.comparedCount))),
            ("findings", .array(findings.map(\.json))),
            ("mixed", .array(mixedReports)),
        ])

        return document.pretty(indentation: "    ")
    }
}

extension UpgradeReport.Finding {
    /// `PUT /v1/event/fire/deploy (3 times): 200, now 413: ...`.
    fileprivate var text: String {
        let others = requests.count - 1
        let subject = request + (others == 0 ? "" : " and " + counted(others, "other"))
        return "\(subject)\(count == 1 ? "" : " (\(count) times)"): \(outcome)"
    }

    private var outcome: String {
        let fields = details.prefix(5).map { $0.isEmpty ? "content" : "`\($0)`" }.joined(separator: ", ")
        let names = details.count > 5 ? "\(fields) and \(details.count - 5) more" : fields
        return switch difference.kind {
        case .rejected, .status, .accepted, .reworded: details[0]
        case .missing: "the response no longer has \(names)"
        case .changed: "the response has a different \(names)"
        case .added: "the response now has \(names)"
        }
    }

    fileprivate var json: JSONValue {
        var members: [(name: String, value: JSONValue)] = [
            ("requests", .array(requests.sorted().map(JSONValue.string))),
            ("count", .number(String(count))),
            ("harmful", .bool(isHarmful)),
            ("difference", .string("\(difference.kind)")),
            ("outcome", .string(outcome)),
        ]

        if let change {
            members.append(("since", .string(change.since)))
            members.append(("reason", .string(change.text)))
        }

        return .object(members)
    }
}
