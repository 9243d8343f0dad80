// SPDX-License-Identifier: MIT

/// The interface of the mesh layer to the other layers. `World` passes it to them.
extension ServiceMesh {
    static var endpoints: [any Endpoint.Type] {
        [
            ConnectCAEndpoint.self,
            DiscoveryChainEndpoint.self,
            ExportedServicesEndpoint.self,
            FederationStateEndpoint.self,
            IntentionEndpoint.self,
            PeeringEndpoint.self,
            UIMeshEndpoint.self,
            VirtualIPEndpoint.self,
        ]
    }

    static var complete: ServiceMesh {
        ServiceMesh(
            routines: { leader in
                (
                    first: [
                        GatewayReconciler(of: leader),
                        CertificateAuthority(of: leader),
                        PeeringStreams(of: leader),
                    ],
                    last: [FederationExchange(of: leader)]
                )
            },
            startAgent: AutoTLS.start,
            leaves: { $0.leaves?.statuses ?? [] },
            peerings: { agent in
                guard let streams = agent.peerings else { return [] }
                return streams.leader.store.peerings.all.map(streams.view)
            }
        )
    }
}
