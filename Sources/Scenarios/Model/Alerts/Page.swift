// SPDX-License-Identifier: MIT

import FakeConsul

/// A call of a receiver, an alert that fires, or an alert that Alertmanager would send.
package struct Page: Sendable {
    package var at: Instant
    /// The time until which an alert has fired. For anything else, it equals `at`.
    package var until: Instant
    /// A few words about its subject, such as `NodeDown{node="c2"}`.
    let name: String
    /// The hashes of the things that it reports. They are the same in another run that reports the same.
    let subjects: Set<Int>
    var receiver: String?
    /// The hash of its words, without those that may be random IDs; nil if its format is known.
    fileprivate var shape: Int?
    /// The words of a short call whose format is unknown.
    fileprivate var words: [Substring] = []
    /// False for a call that only says that nothing is wrong, or that resolves or acknowledges a problem.
    var reportsProblem = true
    /// True if its receiver got the same call during the setup, apart from its timestamps.
    var repeatsSetup = false
    /// True if it is the first page of an alert that was already firing in the computed past.
    package var hasAlwaysFired = false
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
        alerts.firing.contains { $0["alertname"] == alert } || name.split(separator: " ").contains(alert[...])
    }

    /// True if its format is unknown, so that its subject may also contain a random ID.
    var isOpaque: Bool { shape != nil }
    /// True if it is a call in a monitor's own words.
    var isFreeText: Bool { isOpaque && alerts.firing.isEmpty && group == nil }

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
    private static let maxComparedBytes = 1_000
    /// The fields with a title in the messages of PagerDuty, Slack, Opsgenie and others.
    private static let titleFields = [
        "payload.summary", "description", "attachments.0.title", "title", "summary", "message", "text", "content",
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
            let allWords = (request.target + text).split { !$0.isLetter && !$0.isNumber && !"._-".contains($0) }
            let subject = allWords.filter(Self.isSubject)
            self.init(at: time, name: name, series: [subject.joined(separator: " ")])
            shape = subject.filter { !Self.mayBeID($0) }.joined(separator: " ").hashValue
            self.words = text.utf8.count <= Self.maxComparedBytes ? allWords : []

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
            group = labels.isEmpty ? Self.group(inTitle: title) : nil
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
        let details = ["firing", "resolved"].map { body?.texts(at: "payload.custom_details." + $0)?.first }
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

    /// Returns false for a time, an index or a measurement, but true for an address, or a name such as `web-2`.
    private static func isSubject(_ word: Substring) -> Bool {
        word.first?.isLetter == true || IPAddress(String(word)) != nil
    }

    /// Some names look the same, such as `NodeDown` or `server-1`.
    private static func mayBeID(_ word: Substring) -> Bool {
        let hasMixedCase = word.dropFirst().contains(where: \.isUppercase) && word.contains(where: \.isLowercase)
        return word.count >= 6 && (hasMixedCase || word.contains(where: \.isNumber) || word.allSatisfy(\.isHexDigit))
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

    /// Returns the pages that a control run lacks.
    ///
    /// - Parameter start: the time from which the two runs can differ.
    func subtracting(_ control: [Page], from start: Instant) -> [Page] {
        let (own, others) = (filter { $0.until >= start }, control.filter { $0.until >= start })
        let known = Set(others.flatMap(\.subjects))
        var remaining = own.filter { !$0.subjects.isSubset(of: known) }

        // Both runs draw the same random IDs, but a step can change which call gets which.
        let ownCalls = Dictionary(grouping: own, by: \.subjects)
        let counts = Dictionary(control.map { ($0.subjects, 1) }, uniquingKeysWith: +)
        for other in others where !remaining.isEmpty {
            let twins = ownCalls[other.subjects] ?? []
            guard let shape = other.shape, !twins.contains(where: { $0.isNear(other, within: .seconds(1)) }) else {
                continue
            }

            let (hasID, isRepeated) = (other.subjects != [shape], counts[other.subjects] != 1)
            let isName = !other.isFreeText || hasID && isRepeated && !twins.isEmpty
            // An ID that looks like a word gives a call another text in each run, but about the same time.
            let mayHideID = !hasID && !isRepeated && twins.isEmpty
            let match = remaining.firstIndex {
                !isName && ($0.shape == shape || $0.differsOnlyInIDs(from: other))
                    || mayHideID && $0.isNear(other, within: .seconds(30))
            }
            if let match {
                remaining.remove(at: match)
            }
        }
        return remaining
    }
}

extension Page {
    /// An ID can consist of letters by chance. It then still has the place and the length of the other call's ID.
    fileprivate func differsOnlyInIDs(from other: Page) -> Bool {
        !words.isEmpty
            && words.elementsEqual(other.words) { a, b in
                a == b || !Self.isSubject(a) && !Self.isSubject(b)
                    || a.count == b.count && (Self.mayBeID(a) || Self.mayBeID(b))
            }
    }

    fileprivate func isNear(_ other: Page, within distance: Duration) -> Bool {
        max(at - other.at, other.at - at) <= distance
    }
}
