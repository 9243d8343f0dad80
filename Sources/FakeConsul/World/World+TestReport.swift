// SPDX-License-Identifier: MIT

/// Consul's part of a failed test's report, for every language.
extension World {
    private static let maxRequests = 10
    private static let maxEarlierErrors = 5
    private static let maxChecks = 10
    private static let maxWarnings = 10
    private static let maxOtherLogLines = 5
    private static let maxLineLength = 400

    /// The active faults, the last requests and errors, the failing checks and the agents' log.
    var testReport: [String] {
        let reader = journalReader
        let records = cluster.journal.inOrder.filter { record in
            guard let start = test.start, let end = record.endedAt else { return !record.isFromHelper }
            return !record.isFromHelper && end >= start
        }
        let errors = records.dropLast(Self.maxRequests).filter(\.isShownAsFailed).suffix(Self.maxEarlierErrors)
        let last = records.suffix(Self.maxRequests)

        var lines: [String] = cluster.faultStates.map { "Fault: \($0.id) \($0.summary)" }
        lines += Self.section("Earlier errors", errors.map { reader.entry($0).description })
        lines +=
            last.isEmpty ? ["No requests"] : Self.section("Last requests", last.map { reader.entry($0).description })
        return withoutSecrets(lines + failingCheckLines + logLines)
    }

    /// The failing checks and the agents' log, for a report whose timeline has the requests.
    package var checksAndLog: [String] { withoutSecrets(failingCheckLines + logLines) }

    private var failingCheckLines: [String] {
        // An agent knows a check's latest output, which reaches the catalog only after minutes.
        var checks = cluster.agents.filter { cluster.links[$0.machine] != .dead }.flatMap { $0.local.state.allChecks }
        let local = Set(checks.map { [$0.node, $0.id] })
        for datacenter in cluster.datacenterNames {
            let listed = cluster.newestStore(of: datacenter)?.catalog.checks.map { $0.value.value } ?? []
            checks += listed.filter { !local.contains([$0.node, $0.id]) }
        }

        let failing = checks.filter { $0.status != .passing }
        var lines = failing.prefix(Self.maxChecks).map { check in
            "\(check.id) on \(check.node) is \(check.status.name)" + (check.output.isEmpty ? "" : ": " + check.output)
        }
        if failing.count > lines.count {
            lines.append("and \(failing.count - lines.count) more")
        }
        return Self.section("Failing checks", lines)
    }

    /// The latest warnings and errors of all agents, and the latest other lines of those that clients have used.
    private var logLines: [String] {
        let start = test.start ?? readyAt
        let used = cluster.journal.exposure.receivers
        var warnings: [(entry: AgentLog.Entry, agent: String)] = []
        var others = warnings
        for agent in cluster.agents {
            for entry in agent.log.entries(from: 0) where entry.time >= start {
                if entry.level >= .warn {
                    // Keep only the last occurrence of a repeated line.
                    warnings.removeAll { $0.agent == agent.name && $0.entry.line == entry.line }
                    warnings.append((entry, agent.name))
                } else if entry.level >= .info, used.contains(agent.number) {
                    others.append((entry, agent.name))
                }
            }
            warnings = Array(warnings.sorted { $0.entry.time < $1.entry.time }.suffix(Self.maxWarnings))
        }

        let shown = warnings + others.sorted { $0.entry.time < $1.entry.time }.suffix(Self.maxOtherLogLines)
        let lines = shown.sorted { $0.entry.time < $1.entry.time }.map { "\($0.agent): \($0.entry.text)" }
        return Self.section("Agent log", lines)
    }

    private static func section(_ title: String, _ lines: [String]) -> [String] {
        lines.isEmpty ? [] : [title + ":"] + lines.map { "  " + $0 }
    }

    private func withoutSecrets(_ lines: [String]) -> [String] {
        guard !lines.isEmpty else { return [] }

        var secrets = timeline?.secrets ?? SecretFilter()
        for agent in cluster.serverAgents + [cluster.agents[cluster.defaultAgent]] {
            secrets.addAll(of: agent.configuration)
        }
        for record in cluster.journal.inOrder {
            secrets.add(cluster.journal.contents?[record.number]?.sentToken ?? "")
        }
        return lines.map { secrets.hide(in: $0).shortenedInTheMiddle(to: Self.maxLineLength) }
    }
}
