// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Gives scenarios the rules that their conditions need. It loads and checks each set of rules once.
final class RuleLoader: Sendable {
    private let call: CommandCall
    private let cluster: ClusterOptions
    private let loaded = Locked<[String: LoadedAlertRules]>([:])

    init(_ call: CommandCall, _ cluster: ClusterOptions) {
        self.call = call
        self.cluster = cluster
    }

    @Sendable func addRules(to scenario: Scenario) throws -> Scenario {
        var scenario = scenario
        scenario.source.flags += call.all.filter { ["prometheus", "target"].contains($0.flag) }.map {
            "-\($0.flag)=\($0.value)"
        }
        guard scenario.usesAlerts else { return try Subcommand.inspectingPrometheus(of: scenario, call, cluster) }

        // `-vary` can change any of these.
        let settings = scenario.prometheus?.json.compact ?? ""
        let key =
            "\(scenario.path(of: "")) \(settings) \(scenario.configuration) \(scenario.consulVersion?.description ?? "")"
        let rules = loaded { [scenario] loaded in
            Result {
                let rules = try loaded[key] ?? Subcommand.loadAlertRules(of: scenario, call, cluster)
                loaded[key] = rules
                return rules
            }
        }
        return try rules.get().added(to: scenario)
    }
}
