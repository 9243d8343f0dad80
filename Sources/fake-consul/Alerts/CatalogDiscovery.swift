// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Watches the simulated catalog as one of Prometheus' `consul_sd_configs` does. After an error, it keeps its targets.
final class CatalogDiscovery {
    struct Settings: Sendable {
        let server: String
        let datacenter: String
        /// Empty for all services.
        let services: [String]
        let tags: [String]
        let nodeMeta: JSONValue
        let tagSeparator: String
        let allowsStale: Bool
        let refreshInterval: Duration

        init(_ json: JSONValue) {
            server = json["server"]?.text ?? "localhost:8500"
            datacenter = json.text("datacenter")
            services = json.list("services").map(\.text)
            tags = json.list("tags").map(\.text)
            nodeMeta = json["node_meta"] ?? .null
            tagSeparator = json["tag_separator"]?.text ?? ","
            allowsStale = !["false", "no", "off"].contains(json.text("allow_stale"))
            refreshInterval = max(.seconds(1), PromQLToken.duration(json.text("refresh_interval")) ?? .seconds(30))
        }
    }

    /// The average time until a change reaches the scrapers. Prometheus passes changes on in batches.
    private static let propagationDelay = Duration.seconds(5)
    private static let retryDelay = Duration.seconds(15)

    let settings: Settings
    let agent: Int
    /// The labels of each service's instances, before relabelling.
    private(set) var instances: [String: [LabelSet]] = [:]
    /// False until the first scrape, which stands for a Prometheus that has long known its targets.
    var delaysChanges = false
    private let testbed: Testbed
    private let token: String
    private let start: Instant

    init(_ settings: Settings, through agent: Int, on testbed: Testbed, token: String) {
        self.settings = settings
        self.agent = agent
        self.testbed = testbed
        self.token = token
        start = testbed.now
        watch(services: settings.services)

        if settings.services.isEmpty {
            watch("/v1/catalog/services") { [weak self] in self?.watch(services: $0.members.map(\.name)) }
        }
    }

    private func watch(services: [String]) {
        for service in services where instances[service] == nil {
            instances[service] = []
            watch("/v1/health/service/" + service) { [weak self] entries in
                guard let self else { return }
                let found = entries.elements.compactMap(labels)
                let delay = delaysChanges ? Self.propagationDelay : .zero
                testbed.after(delay) { [weak self] in self?.instances[service] = found }
            }
        }
    }

    /// Repeats a blocking query, at most once in each refresh interval.
    private func watch(_ path: String, index: UInt64 = 0, _ update: @escaping (JSONValue) -> Void) {
        let period = Int((testbed.now - start).nanoseconds / settings.refreshInterval.nanoseconds)
        let nextRefresh = start + settings.refreshInterval * (period + 1)
        let query = "?index=\(index)&wait=120s&dc=\(settings.datacenter)" + (settings.allowsStale ? "&stale" : "")
        testbed.send("GET", path + query, token: token, to: agent, within: .seconds(135)) { [weak self] response in
            guard let self else { return }

            let isSuccess = response.status == 200
            if isSuccess {
                update(response.json)
            }
            testbed.after(max(nextRefresh - testbed.now, isSuccess ? .zero : Self.retryDelay)) { [weak self] in
                self?.watch(path, index: isSuccess ? response.indexOrZero : index, update)
            }
        }
    }

    /// Returns nil if the instance lacks the required tags or node metadata.
    private func labels(of entry: JSONValue) -> LabelSet? {
        let node = entry["Node"] ?? .null
        let service = entry["Service"] ?? .null
        let tags = service.list("Tags").map(\.text)
        guard Set(settings.tags).isSubset(of: tags),
            settings.nodeMeta.members.allSatisfy({ node["Meta"]?[$0.name]?.text == $0.value.text })
        else {
            return nil
        }

        let statuses = entry.list("Checks").map { check -> String in
            let id = check.text("CheckID")
            return id == "_node_maintenance" || id.hasPrefix("_service_maintenance:")
                ? "maintenance" : check.text("Status")
        }
        let health = ["maintenance", "critical", "warning"].first { statuses.contains($0) } ?? "passing"
        let host = service.text("Address").isEmpty ? node.text("Address") : service.text("Address")
        let separator = settings.tagSeparator
        var labels: LabelSet = [
            "__address__": "\(host.contains(":") ? "[\(host)]" : host):\(service.text("Port"))",
            "__meta_consul_address": node.text("Address"),
            "__meta_consul_dc": node.text("Datacenter"),
            "__meta_consul_health": health,
            "__meta_consul_node": node.text("Node"),
            "__meta_consul_service": service.text("Service"),
            "__meta_consul_service_address": service.text("Address"),
            "__meta_consul_service_id": service.text("ID"),
            "__meta_consul_service_port": service.text("Port"),
            "__meta_consul_tags": separator + tags.joined(separator: separator) + separator,
        ]

        let maps: [(String, JSONValue?)] = [
            ("metadata", node["Meta"]),
            ("service_metadata", service["Meta"]),
            ("tagged_address", node["TaggedAddresses"]),
        ]
        for (prefix, map) in maps {
            for (key, value) in map?.members ?? [] {
                let name = String(key.map { character -> Character in character.isLabelCharacter ? character : "_" })
                labels["__meta_consul_\(prefix)_\(name)"] = value.text
            }
        }

        return labels
    }
}
