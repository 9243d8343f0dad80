// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension ImpactAnalysis {
    private static let maxRows = 25
    private static let maxNames = 8

    /// A header, a row for each of the worst failures, and rows for each key that summarize its other failures.
    var table: [[String]] {
        var rows = [["Failure", "Quorum", "Dead instances", "Still listed", "Services down"]]
        for failure in harmfulFailures.prefix(Self.maxRows) {
            rows.append(row(name(of: failure), [failure]))
        }

        for key in keys {
            let all = failures.filter { $0.key == key }
            let survived = all.filter { violations(of: $0).isEmpty }
            for (word, isPass) in [("inconclusive", false), ("harmless", true)] {
                let group = survived.filter { verdict(of: $0).isPass == isPass }
                if !group.isEmpty {
                    rows.append(row("\(key) (\(group.count) of \(all.count) \(word))", group))
                }
            }
        }

        return rows.map { $0.map(Self.printable) }
    }

    func name(of failure: Failure) -> String {
        let hasDatacenters = nodes.first?.datacenter != nodes.last?.datacenter
        return "\(failure.key)=\(failure.value)" + (hasDatacenters ? "@" + failure.datacenter : "")
    }

    private var harmfulFailures: [Failure] { failures.filter { !violations(of: $0).isEmpty } }

    /// Returns a row with the worst values of some failures.
    private func row(_ name: String, _ failures: [Failure]) -> [String] {
        let upTo = failures.count > 1 ? "up to " : ""
        let dead = failures.map(\.deadInstances).max() ?? 0
        let withQuorum = failures.filter(\.keepsQuorum)
        var listed: [String] = []
        if let time = withQuorum.compactMap(\.listedFor).max() {
            listed.append(upTo + GoDuration.format(time))
        }
        if let count = withQuorum.map(\.stillListed).max(), count > 0 {
            listed.append("\(count) forever")
        }
        if failures.contains(where: { !$0.keepsQuorum && $0.stillListed > 0 }) {
            listed.append("until quorum returns")
        }

        let down = failures.flatMap(violations).filter { $0 != Self.consul }
        return [
            name,
            withQuorum.count == failures.count ? "kept" : "lost",
            dead > 0 ? "\(upTo)\(dead)" : "0",
            listed.isEmpty ? "-" : listed.joined(separator: ", "),
            down.isEmpty ? "-" : Self.list(down),
        ]
    }

    /// The lines below the table: what the analysis leaves out, and the verdict.
    var notes: [String] {
        var lines: [String] = []
        let harmful = harmfulFailures
        if harmful.count > Self.maxRows {
            lines.append("Not shown: \(counted(harmful.count - Self.maxRows, "harmful failure")). -json lists all.")
        }
        if !unhealthyServices.isEmpty {
            lines.append("No healthy instance to begin with: \(Self.list(unhealthyServices)).")
        }
        if !syntheticNodes.isEmpty {
            lines.append(
                "Kubernetes nodes that are not machines, and never fail: \(Self.list(syntheticNodes.sorted()))."
            )
        }

        for key in keys {
            let names = nodes(without: key)
            guard !names.isEmpty else { continue }
            lines.append("Nodes without the key \(key), which no \(key) failure includes: \(Self.list(names)).")
        }

        let down = Set(failures.flatMap { $0.servicesDown + ($0.keepsQuorum ? [] : [Self.consul]) })
        let accepted = down.filter { allowed.contains($0.lowercased()) }.sorted()
        if !accepted.isEmpty {
            lines.append("Allowed to go down, and not shown: \(Self.list(accepted)).")
        }

        let undecided = unhealthyServices + untestedServices.values.flatMap { $0 } + failures.flatMap(\.servicesAtRisk)
        let needless = allowed.subtracting(down.union(undecided).map { $0.lowercased() }).sorted()
        if !needless.isEmpty {
            lines.append("Allowed to go down, but no failure takes them down: \(Self.list(needless)).")
        }

        lines.append("Times were measured with raft_multiplier \(raftMultiplier).")
        lines.append(verdict.description)
        return lines.map(Self.printable)
    }

    /// A test case for each failure, and one for the services that no failure tests.
    var junit: String {
        JUnit.xml(
            "impact",
            raftMultipliers: [raftMultiplier],
            isOfCopy: isOfCopy,
            allowsInconclusive: allowsInconclusive,
            [JUnit.Check("coverage", coverage)] + failures.map { JUnit.Check(name(of: $0), verdict(of: $0)) }
        )
    }

    /// The whole report as JSON.
    var json: String {
        let report: JSONValue = [
            "verdict": .string(verdict.name),
            "reason": .string(verdict.reason),
            "warning": isOfCopy ? .string(DatacenterCopy.reportWarning) : .null,
            "raft_multiplier": .number(raftMultiplier),
            "unhealthy_services": Self.array(unhealthyServices),
            "synthetic_nodes": Self.array(syntheticNodes.sorted()),
            "nodes_without_key": .object(keys.filter { $0 != "node" }.map { ($0, Self.array(nodes(without: $0))) }),
            "failures": .array(failures.map(value)),
        ]
        return report.prettyJSON
    }

    private func value(of failure: Failure) -> JSONValue {
        [
            "key": .string(failure.key),
            "value": .string(failure.value),
            "datacenter": .string(failure.datacenter),
            "verdict": .string(verdict(of: failure).name),
            "reason": .string(verdict(of: failure).reason),
            "nodes": Self.array(failure.nodes.map(\.name)),
            "keeps_quorum": .bool(failure.keepsQuorum),
            "services_down": Self.array(failure.servicesDown),
            "dead_instances": .number(failure.deadInstances),
            "still_listed": .number(failure.stillListed),
            "listed_seconds": failure.listedFor.map(JSONValue.seconds) ?? .null,
        ]
    }

    private func nodes(without key: String) -> [String] {
        nodes.filter { domain(of: $0, by: key) == nil && !syntheticNodes.contains($0.name) }.map(\.name)
    }

    private static func array(_ texts: [String]) -> JSONValue {
        .array(texts.map(JSONValue.string))
    }

    static func list(_ names: [String]) -> String {
        abbreviated(names, to: maxNames) { $0 }
    }

    /// Replaces control characters, so that names from a snapshot can't control the terminal.
    private static func printable(_ text: String) -> String {
        String(
            String.UnicodeScalarView(text.unicodeScalars.map { $0.properties.generalCategory == .control ? "?" : $0 })
        )
    }
}
