// SPDX-License-Identifier: MIT

import FakeConsul

/// Prometheus rules for the conditions of a scenario. Only the command can read and evaluate them.
///
/// A *selector* is the subject of a condition, such as `NodeDown{node='c2'}`. An empty one selects all alerts.
package protocol AlertRules: Sendable {
    /// Throws if a selector is invalid, or fits none of the rules.
    func check(_ selector: String) throws(FakeConsulError)
    /// Returns true if a rule selects this service by its name.
    func mentions(service: String) -> Bool
    /// The duration of a run without steps that shows the slopes of the counters; nil if no rule needs them.
    var timeToMeasureSlopes: Duration? { get }
    func makeEvaluator(for scenario: Scenario, on testbed: Testbed) throws(FakeConsulError) -> any AlertEvaluator
}

/// Scrapes the cluster of one run, and evaluates the rules.
package protocol AlertEvaluator: AnyObject {
    /// The time after which every rule has reacted to a change in the cluster, and Alertmanager has sent its alert.
    var pagingTime: Duration { get }
    /// Selects at least the rules whose alerts can page.
    var pagingSelector: String { get }
    /// The messages that Alertmanager would have sent so far.
    var pages: [Page] { get }
    /// The changes of the alerts' states so far.
    var events: [(at: Instant, text: String)] { get }

    /// The rise per second of each counter in the last minute, by the name of its series.
    var counterSlopes: [String: Double] { get }
    /// The time of the oldest scrape that has no response; nil if there is none.
    var oldestOpenScrape: Instant? { get }

    /// Starts to scrape. The values of the first scrape also stand for the time before it.
    func start()
    /// Records which targets there are. Call it before the first step.
    func recordTargets()
    /// Evaluates the rules on the complete scrapes before a time.
    func update(until end: Instant) throws(FakeConsulError)
    /// Returns a page for each period in which a series of the selected alerts has fired so far.
    func firings(of selector: String) -> [Page]
    /// Returns the names and labels of the selected alerts that are firing, or else pending, at a time.
    func alerts(_ selector: String, firing: Bool, at time: Instant) -> [String]
    /// The same for the alerts that Prometheus would send with labels that page.
    func pagingAlerts(firing: Bool, at time: Instant) -> [String]
    /// Returns the reason why the simulation can't decide a selected alert, which then doesn't count as firing.
    func gap(in selector: String) -> String?
    /// Returns the reason why none of the selected alerts could have fired.
    func obstacle(to selector: String) -> String?
    /// Returns the circumstances that can have kept some of them silent.
    func warnings(about selector: String, isMissing: Bool) -> [String]
    /// Describes the alert that came closest to paging after a time.
    func nearMiss(since time: Instant) -> String?
    /// - Parameter origin: the time at which the scenario's clock has started.
    func summary(countingFrom origin: Instant) -> AlertSummary
}

/// A summary of Prometheus' alerts and targets in a run.
package struct AlertSummary: Sendable {
    /// The names of all alerts under test.
    package var names: [String] = []
    /// The names of the alerts that have fired.
    package var fired: Set<String> = []
    /// For a real Prometheus, the time at which each series of an alert first fired, in order.
    package var firings: [(at: Instant, labels: [String: String])] = []
    /// For a real Prometheus, the names of the alerts that use no metric of Consul.
    package var unrelated: Set<String> = []
    /// For the name of an alert, the reason why it may not work, or can't be tested.
    package var notes: [String: String] = [:]
    /// Each job with its targets, as lines for a report.
    package var targets: [String] = []
    /// The assumptions about Prometheus that can decide any result.
    package var assumptions: [String] = []
    /// The longest time for which a rule of a real Prometheus looks back, and the name of that rule.
    package var longestRange: (time: Duration, rule: String)?
    /// The longest `for` among its rules.
    package var longestFor = Duration.zero
    /// The longest time between two evaluations of a rule.
    package var longestInterval = Duration.zero
    /// The least time for which any alert would have had to be active for longer in order to page; nil if unknown.
    package var marginOfSilence: Duration?
    /// The charts of an HTML report; empty if there is none.
    package var charts: [JSONValue] = []

    package init() {}
}

/// Knows the targets of a real Prometheus, and finds out what its rules have done. Only the command can read its files.
package protocol PrometheusInspector: Sendable {
    /// The host names of the targets that Prometheus scrapes with HTTPS.
    var httpsHosts: [String] { get }

    /// Returns the addresses in Prometheus's configuration; empty if that is unknown. If an address occurs twice, its
    /// first entry counts.
    func targets(on testbed: Testbed) throws(FakeConsulError) -> [PrometheusTarget]
    /// Gives the agents what the rules may expect of them.
    func prepare(_ testbed: Testbed)
    /// Completes with nil if Prometheus has no usable response.
    func summarize(_ server: PrometheusServer, completion: @escaping (AlertSummary?) -> Void)
}

/// An address that a real Prometheus connects to.
package struct PrometheusTarget {
    package enum Server {
        /// A port on an agent's machine, with a description for the report.
        case port(Int, ofAgent: Int, String)
        case alertmanager
        /// A scrape target that has nothing to do with Consul.
        case other
        /// The simulation can't tell, for this reason.
        case unknown(String)
    }

    let address: VirtualAddress
    let server: Server
    /// True if the user has said what the address stands for.
    let isStated: Bool

    package init(_ address: VirtualAddress, is server: Server, isStated: Bool = false) {
        self.address = address
        self.server = server
        self.isStated = isStated
    }
}

/// A Prometheus among the programs of a run.
package struct PrometheusServer {
    /// From the start of the scenario's clock until its end.
    package let period: ClosedRange<Instant>
    package let pages: [Page]
    /// Gets a path of the server, and completes with the body of the response; nil if there was none.
    let fetch: (_ path: String, _ completion: @escaping (String?) -> Void) -> Void

    /// Gets paths below `/api/v1/`, and completes with the `data` of each response, or null for a failed request.
    package func get(_ paths: [String], after results: [JSONValue] = [], completion: @escaping ([JSONValue]) -> Void) {
        guard results.count < paths.count else { return completion(results) }

        fetch("/api/v1/" + paths[results.count]) { text in
            let data = text.flatMap { JSONValue.reading(Array($0.utf8)) }?["data"]
            get(paths, after: results + [data ?? .null], completion: completion)
        }
    }
}
