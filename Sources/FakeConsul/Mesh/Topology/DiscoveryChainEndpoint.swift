// SPDX-License-Identifier: MIT

/// Discovery chains (`consul agent/discovery_chain_endpoint.go`, `agent/consul/discovery_chain_endpoint.go`).
enum DiscoveryChainEndpoint: Endpoint {
    static let routes = [Route("/v1/discovery-chain/", (.get, read), (.post, read))]

    private static func read(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        let name = try call.name(orReject: "Missing chain name")
        try call.rejectNamespaces()
        var request = ChainRequest(
            service: name,
            datacenter: call.nonEmpty(call.query["compile-dc"]) ?? "",
            trustDomain: ""
        )

        if call.request.method == .post {
            try readOverrides(call, into: &request)
        }

        let isConnectEnabled = call.agent.configuration.connect.isEnabled
        let earlier = PreviousResult<DiscoveryChain?>(nil)
        var read = Read(
            options: options,
            showsConsistency: true,
            addsMetadataToErrors: true,
            cacheType: "compiled-discovery-chain",
            metric: MetricsKey(.discoveryChainGet)
        ) { [request] (view) throws(ConsulError) in
            guard isConnectEnabled else { throw .connectNotEnabled }

            try view.authorizer().require(.read, .service(name))
            var request = request
            if request.datacenter.isEmpty {
                request.datacenter = view.agent.identity.datacenter
            }

            let found = try chain(request, &view)
            let isSame = earlier.replace(by: found.chain, isFirst: view.earlierRuns == 0)
            return .json(
                index: found.index,
                changeStatus: Reply.ChangeStatus(isSame: isSame, isEmpty: found.entries.isEmpty)
            ) { json in json.object { json in json.member("Chain", found.chain) } }
        }

        read.bodyKey = "\(request.meshGatewayMode) \(request.connectTimeout.nanoseconds) \(request.protocolName)"
        return .read(read)
    }

    private static func chain(
        _ request: ChainRequest,
        _ view: inout ReadView
    ) throws(ConsulError) -> (chain: DiscoveryChain, entries: ChainEntries, index: UInt64) {
        do {
            return try view.store.discoveryChain(request, watch: &view.watch)
        } catch {
            throw .internal(error.message)
        }
    }

    private static func readOverrides(
        _ call: Call,
        into request: inout ChainRequest
    ) throws(ConsulError) {
        do throws(FormatError) {
            let document = try JSONParser.parse(call.readJSONBody())
            switch document {
            case .null, .object:
                break
            default:
                throw FormatError(
                    "json: cannot unmarshal \(document.goKind) into Go value of type map[string]interface {}"
                )
            }

            _ = try LooseObjectReader.read(document, options: .init(release: call.release)) { reader in
                request.meshGatewayMode =
                    reader.struct("OverrideMeshGateway", or: "override_mesh_gateway") { reader in
                        reader.string("Mode", type: "structs.MeshGatewayMode")
                    } ?? ""

                request.protocolName = reader.string("OverrideProtocol", or: "override_protocol")
                request.connectTimeout =
                    reader.duration("OverrideConnectTimeout", or: "override_connect_timeout") ?? .zero
            }
        } catch {
            throw .badRequest("Request decoding failed: " + error.message)
        }

        guard ["", "none", "local", "remote"].contains(request.meshGatewayMode) else {
            throw .badRequest("Invalid OverrideMeshGateway.Mode parameter")
        }
    }
}
