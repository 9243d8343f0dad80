// SPDX-License-Identifier: MIT

import FakeConsul

/// A call of a receiver, an alert that fires, or an alert that Alertmanager would send.
package struct Page: Sendable {
    package var at: Instant
    /// The time until which an alert has fired. For anything else, it equals `at`.
    package var until: Instant
    /// A few words about its subject, such as `NodeDown{node="c2"}`.
    let name: String
    /// The hashes of the labels of each alert or check that it reports; empty for a call in a monitor's own words.
    let subjects: Set<Int>
    var receiver: String?
    /// False for a call that only says that nothing is wrong, or that resolves or acknowledges a problem.
    var reportsProblem = true
    /// True if its receiver got the same call during the setup.
    var repeatsSetup = false
    /// The labels of the alerts in a message of Alertmanager.
    fileprivate var alerts: (firing: [[String: String]], resolved: [[String: String]]) = ([], [])
    /// The group in Alertmanager's default title, such as `[FIRING:2] NodeDown`, and its number of firing alerts.
    fileprivate var group: (name: String, count: Int)?

    /// Creates the page of some series of an alert.
    package init(at time: Instant, name: String, series: [String]) {
        at = time
        until = time
        self.name = name
        subjects = Set(series.map(\.hashValue))
    }

    package func reports(anyOf series: Set<String>) -> Bool {
        series.contains { subjects.contains($0.hashValue) }
    }

    package func mentions(alert: String) -> Bool {
        alerts.firing.contains { $0["alertname"] == alert }
            || name.split(whereSeparator: " ()".contains).contains(alert[...])
    }

    /// The name with the receiver.
    var text: String { name + (receiver.map { " to " + $0 } ?? "") }

    /// Returns the name of an alert, with the labels that say where its problem is.
    package static func name(ofAlerts alerts: [[String: String]]) -> String {
        guard let labels = alerts.first else { return "" }

        let places = ["service_name", "node", "member"].filter { labels[$0] != nil }
        let shown = (places.isEmpty ? ["instance"] : places).compactMap { name in
            labels[name].map { "\(name)=\(GoQuote.quote($0))" }
        }
        return (labels["alertname"] ?? "an alert") + (shown.isEmpty ? "" : "{\(shown.joined(separator: ","))}")
            + (alerts.count > 1 ? " and \(alerts.count - 1) more" : "")
    }
}

extension Page {
    /// The fields with a title in the messages of PagerDuty, Slack, Opsgenie and others.
    private static let titleFields = [
        "payload.summary", "description", "attachments.0.title", "title", "summary", "message", "text", "content",
        "subject",
    ]

    /// Reads a call. It knows the bodies of Alertmanager's webhooks, of watches, and of the usual paging services.
    init(_ request: Request, body: JSONValue?, to receiver: String, at time: Instant) {
        if case .array(let alerts)? = body?["alerts"], body?["status"] != nil {
            let firing = alerts.filter { $0.text("status") != "resolved" }
            let resolved = alerts.filter { $0.text("status") == "resolved" }
            let labels = { (alert: JSONValue) in
                Dictionary((alert["labels"]?.members ?? []).map { ($0.name, $0.value.text) }) { $1 }
            }
            let reported = firing.isEmpty ? resolved : firing
            let series = reported.map { $0.text("status") + ($0["labels"]?.compact ?? "") }
            self.init(at: time, name: Self.name(ofAlerts: reported.map(labels)), series: series)
            self.alerts = (firing.map(labels), resolved.map(labels))
            reportsProblem = !firing.isEmpty
        } else {
            let text = request.body.isEmpty ? request.target : String(decoding: request.body, as: UTF8.self)
            // A watch of a service has the checks inside each instance.
            let checks = (body?.elements ?? []).flatMap { $0["Checks"]?.elements ?? [$0] }
            let failing = checks.first { $0.text("Status") == "critical" }
            let title =
                Self.titleFields.lazy.compactMap { body?.texts(at: $0)?.first }.first { !$0.isEmpty }
                ?? failing.map { "\($0.text("CheckID")) on \($0.text("Node"))" } ?? text
            let words = title.prefix(200).split { $0 <= " " }.drop { $0.hasPrefix("[FIRING:") }
            let (labels, resolved) = Self.alerts(in: body, withText: title)
            let named = labels.isEmpty ? resolved : labels
            let name = named.isEmpty ? words.joined(separator: " ").shortened(to: 60) : Self.name(ofAlerts: named)
            let group = labels.isEmpty ? Self.group(inTitle: title) : nil
            // Alertmanager's default title has the values of the labels that its alerts share.
            let series =
                labels.map { "\($0.sorted(by: <))" } + (group == nil ? [] : [title])
                + checks.filter { $0["CheckID"] != nil && $0.text("Status") != "passing" }.map { check in
                    ["Node", "CheckID", "Status"].map { check.text($0) }.joined(separator: " ")
                }
            self.init(at: time, name: name, series: series)

            let isResolved =
                ["event_action", "event_type"].contains { ["resolve", "acknowledge"].contains(body?.text($0)) }
                || ["RECOVERY", "ACKNOWLEDGEMENT"].contains(body?.text("message_type"))
                || ["/close", "/acknowledge"].contains(where: request.rawPath.hasSuffix)
                || ["[RESOLVED]", "%5BRESOLVED%5D"].contains { text.contains($0) || request.target.contains($0) }
                    && !text.contains("[FIRING")
            let isHealthy =
                if case .array? = body { checks.allSatisfy { $0.text("Status") == "passing" } } else {
                    false
                }
            alerts = (labels, resolved)
            self.group = group
            reportsProblem = !isResolved && !isHealthy && body != .null && (resolved.isEmpty || !labels.isEmpty)
        }
        self.receiver = receiver
    }

    private static func group(inTitle title: String) -> (name: String, count: Int)? {
        guard let (status, rest) = title.cut(at: "] "),
            let count = status == "[RESOLVED" ? 0 : status.cut(at: "[FIRING:").flatMap({ Int($0.1) })
        else { return nil }

        // The labels in parentheses are those that the alerts happen to share.
        return (rest.prefix { $0 != "(" }.filter { $0 != " " }, count)
    }

    /// Reads the alerts in Alertmanager's default details for PagerDuty, or in its default text, as for Telegram.
    private static func alerts(
        in body: JSONValue?,
        withText text: String
    ) -> (firing: [[String: String]], resolved: [[String: String]]) {
        let details = ["firing", "resolved"].map { status in
            (body?.texts(at: "payload.custom_details." + status) ?? body?.texts(at: "details." + status))?.first
        }
        let (firing, resolved) = text.cut(at: "Alerts Resolved:") ?? (text, "")
        return (labels(in: details[0] ?? firing.cut(at: "Alerts Firing:")?.1 ?? ""), labels(in: details[1] ?? resolved))
    }

    /// Reads a list of alerts, in which a line ` - name = value` follows `Labels:`.
    private static func labels(in details: String) -> [[String: String]] {
        details.split(separator: "Labels:\n").map { alert in
            let lines = alert.split(separator: "\n").prefix { $0.hasPrefix(" - ") }
            return Dictionary(lines.compactMap { String($0.dropFirst(3)).cut(at: " = ") }) { $1 }
        }
        .filter { $0["alertname"] != nil }
    }
}

extension [Page] {
    /// The calls of one receiver that report a problem. When an alert resolves, Alertmanager also repeats the others of
    /// its group, which is no new page.
    ///
    /// A call is ambiguous if only its title describes the alerts, and counts fewer than the group's previous call.
    /// Without `send_resolved`, such a call reports a new alert. With it, the call may only resolve an old one.
    var reportingProblems: (certain: [Page], ambiguous: [Page]) {
        var firing: Set<[String: String]> = []
        var counts: [String: Int] = [:]
        var ambiguous: [Page] = []
        let certain = filter { call in
            if let (name, count) = call.group, let previous = counts.updateValue(count, forKey: name),
                count < previous, call.reportsProblem
            {
                ambiguous.append(call)
                return false
            }

            let onlyResolves = !call.alerts.resolved.isEmpty && firing.isSuperset(of: call.alerts.firing)
            firing.formUnion(call.alerts.firing)
            firing.subtract(call.alerts.resolved)
            return call.reportsProblem && !onlyResolves
        }
        return (certain, ambiguous)
    }
}
