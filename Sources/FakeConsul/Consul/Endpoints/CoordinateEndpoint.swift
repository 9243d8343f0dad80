// SPDX-License-Identifier: MIT

/// Network coordinates (`consul agent/coordinate_endpoint.go`, `agent/consul/coordinate_endpoint.go`).
enum CoordinateEndpoint: Endpoint {
    static let routes = [
        Route("/v1/coordinate/datacenters", (.get, datacenters)),
        Route("/v1/coordinate/nodes", (.get, nodes)),
        Route("/v1/coordinate/node/", (.get, node)),
        Route("/v1/coordinate/update", (.put, update)),
    ]

    private static func datacenters(_ call: Call) throws(ConsulError) -> Operation {
        try requireCoordinates(call)
        let options = QueryOptions(datacenter: call.agent.identity.datacenter)
        return .read(Read(options: options, needsNoLeader: true, omitsIndexHeaders: true)) { view in
            let maps = view.cluster.datacenterMaps(knownTo: view.agent).map {
                DatacenterMap(datacenter: $0.datacenter, coordinates: view.inMapOrder($0.coordinates))
            }
            return .json(view.inMapOrder(maps))
        }
    }

    private static func nodes(_ call: Call) throws(ConsulError) -> Operation {
        try requireCoordinates(call)
        let options = try call.queryOptions()
        try call.rejectPartitions()
        let segment = call.query["segment"]
        return .read(Read(options: options, addsMetadataToErrors: true)) { (view) throws(ConsulError) in
            let seen = try view.visible(view.store.coordinates.list(watch: &view.watch))
            let narrowed = ACLFilterResult(
                elements: view.estimates(of: narrowed(seen.elements, to: segment)),
                isFiltered: seen.isFiltered
            )
            return .json(narrowed, index: view.store.coordinates.index)
        }
    }

    /// Returns a node's coordinates. The response uses the node name as spelled in the request.
    private static func node(_ call: Call) throws(ConsulError) -> Operation {
        try requireCoordinates(call)
        let options = try call.queryOptions()
        try call.rejectPartitions()
        let name = call.tailText
        let segment = call.query["segment"]
        return .read(Read(options: options, addsMetadataToErrors: true)) { (view) throws(ConsulError) in
            try view.initialAuthorizer().require(.read, .node(name))
            let found = narrowed(view.store.coordinates.get(name, watch: &view.watch), to: segment)
            let index = view.store.coordinates.index
            if found.isEmpty {
                return Reply(.notFound, index: index).with(.late)
            }

            let renamed = view.estimates(of: found).map {
                NodeCoordinate(node: name, segment: $0.segment, coordinate: $0.coordinate)
            }
            return .json(renamed, index: index)
        }
    }

    private static func narrowed(
        _ coordinates: [NodeCoordinate],
        to segment: String?
    ) -> [NodeCoordinate] {
        guard let segment else { return coordinates }
        return coordinates.filter { $0.segment.hasSameBytes(as: segment) }
    }

    /// Updates a node's coordinate. If the request has none, Consul's handler panics, and the connection closes without
    /// a response.
    private static func update(_ call: Call) throws(ConsulError) -> Operation {
        try requireCoordinates(call)
        var coordinate: Coordinate?
        var datacenter = ""
        let update = try call.decode(.plain("structs.CoordinateUpdateRequest")) { object in
            coordinate = object.struct("Coord", Coordinate.shape) { Coordinate(&$0) }
            datacenter = object.string("Datacenter")
            _ = object.string("Token")
            return NodeCoordinate(
                node: object.string("Node"),
                segment: object.string("Segment"),
                coordinate: coordinate ?? .origin
            )
        }

        try call.rejectNamespaces()
        guard coordinate != nil else { return .hangUp }

        return call.write(in: call.datacenter(or: datacenter)) { (view) throws(ConsulError) in
            try view.take(update)
        }
    }

    private static func requireCoordinates(_ call: Call) throws(ConsulError) {
        if call.agent.configuration.agent.disableCoordinates {
            throw ConsulError(.unauthorized, "Coordinate support disabled")
        }
    }
}
