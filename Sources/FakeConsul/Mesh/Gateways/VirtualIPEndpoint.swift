// SPDX-License-Identifier: MIT

/// Virtual IP addresses that operators assign to services (`consul agent/catalog_endpoint.go AssignManualServiceVIPs`).
enum VirtualIPEndpoint: Endpoint {
    static let routes = [
        Route("/v1/internal/service-virtual-ip", countedAs: "service_virtual_ips", (.put, assign))
    ]

    private static let maxAddresses = 8

    private static func assign(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let (command, datacenter) = try call.decode(.plain("structs.AssignServiceManualVIPsRequest")) { object in
            let service = object.string("Service")
            let addresses = object.strings("ManualVIPs") ?? []
            let datacenter = object.string("Datacenter")
            object.ignore(
                "NodeMetaFilters",
                "Source",
                "PeerName",
                "Token",
                "MinQueryIndex",
                "MaxQueryTime",
                "AllowStale",
                "RequireConsistent",
                "UseCache",
                "MaxStaleDuration",
                "MaxAge",
                "MustRevalidate",
                "StaleIfError",
                "Filter",
                "AllowNotModifiedResponse"
            )

            return (ManualVIPsCommand(service: service, addresses: addresses), datacenter)
        }

        let own = call.agent.identity.datacenter
        return .write(Write(datacenter: datacenter.isEmpty ? own : datacenter, token: call.token)) {
            (view) throws(ConsulError) in
            try view.authorizer().require(.write, .mesh)
            guard command.addresses.count <= maxAddresses else {
                throw .internal("cannot associate more than \(maxAddresses) manual virtual IPs with the same service")
            }

            for text in command.addresses {
                let address = IPAddress(text)
                guard address?.v4 == nil else { continue }
                let shown = address.map { "\($0)" } ?? "<nil>"
                throw .internal("\(GoQuote.quote(shown)) is not a valid IPv4 address")
            }

            return .propose(.manualVIPs(command), render: render)
        }
    }

    private static func render(_ result: CommandResult) throws(ConsulError) -> Reply {
        guard case .manualVIPs(let isFound, let unassignedFrom) = result else { return .empty }

        let others = unassignedFrom.map {
            ["ServiceName": ["Name": $0] as JSONMembers, "Peer": ""] as JSONMembers
        }
        return .json([
            "Found": isFound,
            "UnassignedFrom": others.isEmpty ? JSONValue.null : others.document,
        ])
    }
}
