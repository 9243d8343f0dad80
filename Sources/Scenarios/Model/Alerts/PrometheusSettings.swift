// SPDX-License-Identifier: MIT

import FakeConsul

/// The block `prometheus` of a scenario file. Its paths are relative to the scenario's `directory`.
package struct PrometheusSettings: Sendable {
    package var ruleFiles: [String] = []
    package var configurationFile: String?
    package var scrapesExporter = false
    package var scrapesClients = false
    /// The token of the scrapes, the discovery and the exporter; nil for the scenario's.
    package var token: String?
    /// The time for which Alertmanager holds back a new alert.
    package var groupWait = defaultGroupWait
    /// The values of the label `severity` with which an alert pages; empty for all alerts.
    package var severities: [String] = []
    /// The matchers that an alert must meet to page, such as `page=true`.
    package var pageMatchers: [String] = []

    private static let defaultGroupWait = Duration.seconds(30)
    package static let groupWaitRange = Duration.zero...Duration.seconds(3_600)
}

extension PrometheusSettings: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "prometheus",
            "A simulated Prometheus",
            Field<[String]>.texts("rules", upTo: 100, "Its rule files."),
            Field<String?>.optional(
                .text(
                    "config",
                    "Its prometheus.yml, or that of a program. Default: the job consul scrapes the servers."
                )
            ),
            Field<Bool>.flag("exporter", "Also scrape consul_exporter."),
            Field<Bool>.flag("scrape_clients", "Also scrape the client agents."),
            Field<String?>.optional(.text("token", "Its ACL token, and the exporter's. Default: the scenario's.")),
            Field<Duration>.duration(
                "group_wait",
                in: groupWaitRange,
                else: defaultGroupWait,
                "The time for which an alert must fire until it pages, as in Alertmanager."
            ),
            Field<[String]>.texts("severities", upTo: 100, "The severities that page. Default: all."),
            Field<[String]>.texts("page_if", upTo: 100, "The label matchers that an alert must meet to page."),
            make: { rules, configuration, exporter, clients, token, groupWait, severities, pageMatchers in
                if clients, configuration != nil {
                    throw FakeConsulError("cannot be combined with config; list them there", field: "scrape_clients")
                }
                return PrometheusSettings(
                    ruleFiles: rules,
                    configurationFile: configuration,
                    scrapesExporter: exporter,
                    scrapesClients: clients,
                    token: token,
                    groupWait: groupWait,
                    severities: severities,
                    pageMatchers: pageMatchers
                )
            },
            parts: {
                (
                    $0.ruleFiles, $0.configurationFile, $0.scrapesExporter, $0.scrapesClients, $0.token, $0.groupWait,
                    $0.severities, $0.pageMatchers
                )
            }
        )
    ]

    static let field: Field<Self?> =
        Field<[Self]>.list("prometheus", upTo: 1, "The Prometheus rules for conditions on alerts.")
        .converted({ $0.first }, back: { $0.map { [$0] } ?? [] })
}

extension Scenario {
    package var hasRuleFiles: Bool { prometheus?.ruleFiles.isEmpty == false }

    /// True if it has a simulated Prometheus, or a condition that needs one.
    package var usesAlerts: Bool { hasRuleFiles || (try? resolvedForAnyRun())?.alertConditions.isEmpty == false }

    /// The seeds that a scenario with rule files runs with by default.
    package static let scrapeSeeds: ClosedRange<UInt64> = 1...4

    /// Returns the part of a scrape interval by which the steps of a run are late. Any four seeds in a row fall into
    /// different quarters.
    package static func scrapePhase(of seed: UInt64) -> Double {
        let (round, quarter) = (seed &- 1).quotientAndRemainder(dividingBy: 4)
        let thousandths: UInt64 = round &* 618 % 1_000
        let offset = Double(thousandths) / 1_000
        return (Double(quarter) + offset) / 4
    }

    package mutating func setRuleFiles(_ paths: [String]) {
        prometheus = PrometheusSettings(ruleFiles: paths)
    }

    /// Returns the location of a file that the scenario names.
    package func path(of file: String) -> String {
        file.hasPrefix("/") || directory.isEmpty ? file : directory + "/" + file
    }
}
