// SPDX-License-Identifier: MIT

/// Sorting by network distance (`consul agent/consul/rtt.go`).
extension ReadView {
    /// Sorts values by their nodes' distance from the source. The order stays the same if the source is empty, unknown
    /// or in another datacenter. Values at the same distance keep their order. Those without a coordinate come last.
    func sorted<Value>(
        _ values: [Value],
        byDistanceFrom source: QuerySource,
        node: (Value) -> String
    ) -> [Value] {
        guard !source.node.isEmpty,
            source.datacenter.hasSameBytes(as: agent.identity.datacenter)
        else {
            return values
        }

        let origin = estimates(of: store.coordinates.of(source.node))
        guard !origin.isEmpty else { return values }

        let distances = values.map { value in
            CoordinateTable.distance(from: origin, to: estimates(of: store.coordinates.of(node(value)))) ?? .max
        }
        return values.indices.sorted { (distances[$0], $0) < (distances[$1], $1) }.map { values[$0] }
    }

    func sorted<Value>(
        _ seen: ACLFilterResult<Value>,
        byDistanceFrom source: QuerySource,
        node: (Value) -> String
    ) -> ACLFilterResult<Value> {
        ACLFilterResult(
            elements: sorted(seen.elements, byDistanceFrom: source, node: node),
            isFiltered: seen.isFiltered
        )
    }
}

extension StateStore {
    /// Returns the instances of a service, the proxies in front of it, or the ingress gateways to it.
    func instances(
        _ kind: ServiceLookup.Kind,
        of service: String,
        ofPeer peer: String,
        tags: [String]? = nil,
        watch: inout WatchSet
    ) -> Catalog.Health {
        switch kind {
        case .connect:
            catalog(ofPeer: peer, watch: &watch).checkConnectServiceNodes(service, watch: &watch)
        case .ingress where tags == nil:
            checkIngressServiceNodes(service, watch: &watch)
        // With `?tag`, Consul returns the service's own instances, not the gateways.
        case .instances, .ingress:
            checkServiceNodes(service, ofPeer: peer, tags: tags, watch: &watch)
        }
    }
}

/// `?merge-central-config`: service instances with the settings from their configuration entries.
extension ReadView {
    /// Returns the merged instance. Raises `index` to that of the configuration entries.
    mutating func merged(
        _ service: NodeService,
        _ index: inout UInt64
    ) throws(ConsulError) -> NodeService {
        let found = try store.mergingCentralConfig(service, watch: &watch)
        index = max(index, found.index)

        var merged = found.service
        let added = Array(merged.proxy.upstreams.dropFirst(service.proxy.upstreams.count))
        if added.count > 1 {
            merged.proxy.upstreams.removeLast(added.count)
            merged.proxy.upstreams += inMapOrder(added)
        }
        return merged
    }

    /// Returns `.unchanged` if the merged instances equal those of the query's previous run. A blocking query then
    /// keeps waiting, even though the configuration entries changed.
    func changeStatus(
        ofMerged instances: [some JSONWritable],
        on node: Node? = nil,
        after previous: PreviousResult<[UInt8]>
    ) -> Reply.ChangeStatus {
        guard watch.isRecording else { return .changed }

        let content = JSONWriter.body(ResponseFormat(), store.release) { json in
            json.array { json in
                node?.write(to: &json)
                for instance in instances {
                    instance.write(to: &json)
                }
            }
        }

        return previous.replace(by: content, isFirst: earlierRuns == 0) ? .unchanged : .changed
    }

    mutating func merged(_ health: Catalog.Health) throws(ConsulError) -> Catalog.Health {
        var health = health
        for position in health.value.indices where health.value[position].service.takesCentralConfig {
            let instance = health.value[position]
            let service = try merged(instance.service, &health.index)
            health.value[position] = InstanceHealth(
                node: instance.node,
                record: Stored(ServiceRecord(node: instance.record.value.node, service: service)),
                checks: instance.checks
            )
        }

        return health
    }
}
