// SPDX-License-Identifier: MIT

/// One scrape of a simulated consul_exporter. It sends an agent the same requests as the real exporter, with the same
/// timeout. So its metrics show what that agent knows, and fail when it fails.
final class ExporterScrape {
    private let target: ExporterTarget
    private weak var driver: (any WorldDriver)?
    private let finish: (String) -> Void
    private var metrics = MetricsPrometheus()
    private var isUp = true

    /// The exporter's default timeout for each query (`--consul.timeout`). By default it also accepts stale responses
    /// (`--consul.allow_stale`).
    private static let timeout = Duration.milliseconds(500)

    private init(
        _ target: ExporterTarget,
        _ driver: any WorldDriver,
        _ finish: @escaping (String) -> Void
    ) {
        self.target = target
        self.driver = driver
        self.finish = finish
    }

    /// - Parameter completion: called once with the metrics in Prometheus' text format.
    static func run(
        _ target: ExporterTarget,
        on driver: any WorldDriver,
        completion: @escaping (Response) -> Void
    ) {
        let scrape = ExporterScrape(target, driver) { text in
            let reply = Reply(body: .bytes(Array(text.utf8), contentType: MetricsPrometheus.contentType))
            completion(QueryMetadata.response(reply, format: ResponseFormat()))
        }
        scrape.queryServices()
    }

    // MARK: Requests, in the exporter's order

    /// Sends a request. After an error, the scrape continues, but reports that the agent is not up.
    private func query(
        _ requestTarget: String,
        _ use: @escaping (JSONValue) -> Void,
        then: @escaping () -> Void
    ) {
        let headers = target.token.isEmpty ? [] : [(name: HTTPHeader.consulToken.name, value: target.token)]
        guard let driver, var request = Request(method: "GET", target: requestTarget, headers: headers, body: []) else {
            isUp = false
            return then()
        }

        request.markAsOwn()
        driver.send(request, to: target.agent, within: Self.timeout) { [self] response in
            let isEmptyList = response.status == 404 && requestTarget.hasPrefix("/v1/kv/")
            if response.status == 200 {
                use(response.json)
            } else if !isEmptyList {
                isUp = false
            }

            then()
        }
    }

    private func queryServices() {
        var names: [String] = []
        query("/v1/catalog/services?stale") { [self] response in
            if case .object(let members) = response {
                names = members.map(\.name)
            }
            add(.services, Double(names.count))
        } then: { [self] in
            // A name that starts with a slash cannot be queried (consul#1096).
            let names = names.filter { !$0.hasPrefix("/") }
            var remaining = names.count
            if names.isEmpty {
                return queryOthers()
            }

            for name in names {
                query("/v1/health/service/" + PercentEncoding.encodePath(name) + "?stale") { [self] response in
                    addInstances(response.elements, of: name)
                } then: { [self] in
                    remaining -= 1
                    if remaining == 0 {
                        queryOthers()
                    }
                }
            }
        }
    }

    private typealias Query = (target: String, use: (JSONValue) -> Void)

    private func queryOthers() {
        var queries: [Query] = [
            ("/v1/status/peers", { [self] in add(.raftPeers, Double($0.elements.count)) }),
            ("/v1/status/leader", { [self] in add(.raftLeader, $0.text.isEmpty ? 0 : 1) }),
            ("/v1/catalog/nodes?stale", { [self] in add(.lanMembers, Double($0.elements.count)) }),
            ("/v1/agent/members", { [self] in addMembers($0.elements, isWAN: false) }),
            ("/v1/agent/members?wan=1", { [self] in addMembers($0.elements, isWAN: true) }),
            ("/v1/health/state/any?stale", { [self] in addChecks($0.elements) }),
        ]

        if !target.prefix.isEmpty {
            let path = "/v1/kv/" + PercentEncoding.encodePath(target.prefix) + "?recurse&stale"
            queries.append((path, { [self] in addValues($0.elements) }))
        }

        query(queries[...])
    }

    private func query(_ queries: ArraySlice<Query>) {
        guard let next = queries.first else { return end() }
        query(next.target, next.use) { [self] in query(queries.dropFirst()) }
    }

    private func end() {
        add(.up, isUp ? 1 : 0)
        finish(metrics.text)
    }

    // MARK: Responses

    private func add(_ metric: ExporterMetric, _ value: Double, _ labels: String...) {
        // Go's client library sorts labels by name.
        let labels = zip(metric.labels, labels).sorted { $0.0 < $1.0 }
        metrics.put(metric.name, .gauge, metric.help, labels, [("", [], value)])
    }

    private func addInstances(_ instances: [JSONValue], of service: String) {
        for instance in instances {
            let id = instance["Service"]?.text("ID") ?? ""
            let node = instance["Node"]?.text("Node") ?? ""
            let isPassing = instance["Checks"]?.elements.allSatisfy { $0["Status"]?.text == "passing" } ?? true
            add(.instanceHealthy, isPassing ? 1 : 0, id, node, service)
            let tags = instance["Service"]?["Tags"]?.elements.map(\.text) ?? []

            for tag in tags {
                add(.serviceTag, 1, id, node, tag)
            }
        }
    }

    private func addMembers(_ members: [JSONValue], isWAN: Bool) {
        let named = members.map { (name: $0.text("Name"), member: $0) }
        for (name, member) in named.sorted(by: { $0.name < $1.name }) {
            let tag = { member["Tags"]?[$0]?.text ?? "" }
            let status = Double(member.text("Status")) ?? 0
            let version = tag("build").split(separator: ":").first.map(String.init) ?? ""

            if isWAN {
                add(.wanMemberInfo, status, name, tag("dc"), tag("role"), version)
                add(.wanMemberStatus, status, name, tag("dc"))
            } else {
                add(.lanMemberInfo, status, name, tag("role"), version)
                add(.lanMemberStatus, status, name)
            }
        }
    }

    private func addChecks(_ checks: [JSONValue]) {
        for check in checks {
            let text = { check[$0]?.text ?? "" }
            let id = text("CheckID")
            let node = text("Node")
            let service = text("ServiceID")

            for status in ExporterMetric.statuses {
                let value: Double = text("Status") == status ? 1 : 0
                if service.isEmpty {
                    add(.nodeStatus, value, id, node, status)
                } else {
                    add(.serviceStatus, value, id, node, service, text("ServiceName"), status)
                }
            }

            if !service.isEmpty {
                add(.serviceChecks, 1, service, text("ServiceName"), id, text("Name"), node)
            }
        }
    }

    private func addValues(_ pairs: [JSONValue]) {
        for pair in pairs {
            let bytes = pair["Value"].flatMap { try? Base64.standard.decode($0.text) } ?? []
            guard let number = Double(String(decoding: bytes, as: UTF8.self)) else { continue }
            add(.value, number, pair.text("Key"))
        }
    }
}

/// A metric of Prometheus' consul_exporter, which turns responses of Consul's HTTP API into gauges. Its names and
/// labels differ from those of Consul's own telemetry.
package enum ExporterMetric: String, CaseIterable, Sendable {
    case up, services = "catalog_services", value = "catalog_kv"
    case raftPeers = "raft_peers", raftLeader = "raft_leader"
    case lanMembers = "serf_lan_members", lanMemberInfo = "serf_lan_member_info"
    case lanMemberStatus = "serf_lan_member_status"
    case wanMemberInfo = "serf_wan_member_info", wanMemberStatus = "serf_wan_member_status"
    case serviceTag = "service_tag", serviceMeta = "service_meta_info", serviceChecks = "service_checks"
    case instanceHealthy = "catalog_service_node_healthy"
    case nodeStatus = "health_node_status", serviceStatus = "health_service_status"

    /// The values of the label `status`: the exporter has a series for each, and only the current one is 1.
    package static let statuses = ["passing", "warning", "critical", "maintenance"]

    /// The labels and the help of each metric (consul_exporter's `pkg/exporter/consul_exporter.go`).
    private static let table = BuiltInFile.lines(of: "exporter-metrics.txt").map { name, text in
        let parts = text.split(separator: " ", maxSplits: 1).map(String.init)
        let labels = parts[0] == "-" ? [] : parts[0].split(separator: ",").map(String.init)
        return (name: name, labels: labels, help: parts[1])
    }

    package var name: String { "consul_" + rawValue }
    package var labels: [String] { Self.table.first { $0.name == rawValue }?.labels ?? [] }
    package var help: String { Self.table.first { $0.name == rawValue }?.help ?? "" }
}
