// SPDX-License-Identifier: MIT

import FakeConsul

/// Compares the selectors of the exporter's health metrics with the checks that Consul itself creates.
extension RuleLint {
    /// Explains why a metric never has the check that a selector names; nil if it can.
    func missingCheck(in selector: PromQL.VectorSelector) -> String? {
        guard let check = BuiltInCheck(selectedBy: selector) else { return nil }

        if selector.metric != check.metric.name {
            return "only \(check.metric.name) has the check \(check.rawValue)"
        }
        if check == .serviceMaintenance, selector.matchers.contains(where: { $0.value == check.rawValue }) {
            return "the ID of that check ends with the service's ID; use \(check.matcher)"
        }
        return nil
    }

    /// Explains why all series of a selector are 0; nil if one of its checks can have one of its statuses.
    func unusedStatus(in selector: PromQL.VectorSelector) -> String? {
        guard selector.isOfCheckStatus, scraping.targetLabels.configured?.contains("status") != true else { return nil }

        let selected = ExporterMetric.statuses.filter { selector.allows($0, for: "status") }
        if selected == ["maintenance"] {
            let isOfNode = selector.metric == ExporterMetric.nodeStatus.name
            let check: BuiltInCheck = isOfNode ? .nodeMaintenance : .serviceMaintenance
            return
                "the series with status=\"maintenance\" are always 0, because maintenance mode adds a critical check; "
                + "use {\(check.matcher),status=\"critical\"}"
        }

        guard let check = BuiltInCheck(selectedBy: selector), !selected.contains(where: check.statuses.contains) else {
            return nil
        }
        return "the check \(check.rawValue) is always \(check.statuses.joined(separator: " or "))"
    }
}

private enum BuiltInCheck: String {
    case serfHealth
    case nodeMaintenance = "_node_maintenance"
    case serviceMaintenance = "_service_maintenance"

    /// Returns nil if the selector may also match other checks.
    init?(selectedBy selector: PromQL.VectorSelector) {
        let matcher = selector.matchers.first { $0.label == "check" && $0.sign.hasPrefix("=") }
        guard selector.isOfCheckStatus, let id = matcher?.value, !id.contains("|") else { return nil }

        self.init(rawValue: String(id.prefix { $0 != ":" && $0 != "." }))
    }

    var metric: ExporterMetric { self == .serviceMaintenance ? .serviceStatus : .nodeStatus }
    var statuses: [String] { self == .serfHealth ? ["passing", "critical"] : ["critical"] }
    var matcher: String { self == .serviceMaintenance ? "check=~\"\(rawValue):.+\"" : "check=\"\(rawValue)\"" }
}

extension PromQL.VectorSelector {
    fileprivate var isOfCheckStatus: Bool {
        metric == ExporterMetric.nodeStatus.name || metric == ExporterMetric.serviceStatus.name
    }

    /// True if the series exist only in maintenance mode, so that an alert doesn't need their values.
    var isOfMaintenanceCheck: Bool { matchers.contains(where: \.namesMaintenanceCheck) }
}

extension PromQL.Matcher {
    var namesMaintenanceCheck: Bool {
        label == "check" && sign.hasPrefix("=") && value.contains("maintenance") && !matches("serfHealth")
    }
}
