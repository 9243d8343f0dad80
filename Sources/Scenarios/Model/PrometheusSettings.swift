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
}

extension PrometheusSettings: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "prometheus",
            "A simulated Prometheus",
            Field<[String]>.texts("rules", upTo: 100, "Its rule files."),
            Field<String?>.optional(
                .text("config", "Its prometheus.yml. Default: the job consul scrapes the servers.")
            ),
            Field<Bool>.flag("exporter", "Also scrape consul_exporter."),
            Field<Bool>.flag("scrape_clients", "Also scrape the client agents."),
            Field<String?>.optional(.text("token", "Its ACL token, and the exporter's. Default: the scenario's.")),
            make: { rules, configuration, exporter, clients, token in
                if clients, configuration != nil {
                    throw FakeConsulError("cannot be combined with config; list them there", field: "scrape_clients")
                }
                return PrometheusSettings(
                    ruleFiles: rules,
                    configurationFile: configuration,
                    scrapesExporter: exporter,
                    scrapesClients: clients,
                    token: token
                )
            },
            parts: { ($0.ruleFiles, $0.configurationFile, $0.scrapesExporter, $0.scrapesClients, $0.token) }
        )
    ]

    static let field: Field<Self?> =
        Field<[Self]>.list("prometheus", upTo: 1, "The Prometheus rules for conditions on alerts.")
        .converted({ $0.first }, back: { $0.map { [$0] } ?? [] })
}

extension Scenario {
    /// True if a condition is about alerts.
    package var usesAlerts: Bool { (try? resolvedForAnyRun())?.alertConditions.isEmpty == false }

    /// Returns the location of a file that the scenario names.
    package func path(of file: String) -> String {
        file.hasPrefix("/") || directory.isEmpty ? file : directory + "/" + file
    }
}
