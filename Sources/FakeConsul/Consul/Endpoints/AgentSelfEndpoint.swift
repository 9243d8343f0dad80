// SPDX-License-Identifier: MIT

enum AgentSelfEndpoint: Endpoint {
    static let routes = [
        Route("/v1/agent/self", (.get, agentSelf)),
        Route("/v1/agent/host", (.get, host)),
        Route("/v1/agent/version", (.get, version)),
    ]

    @Sendable static func agentSelf(_ call: Call) -> Operation {
        .local(as: call.token, requiring: .agent(.read, of: call)) { view, _ in
            reply(view.agent, in: view.cluster)
        }
    }

    private static func reply(_ agent: Agent, in cluster: Cluster) -> Reply {
        let identity = agent.identity
        let configuration = agent.configuration
        let config = JSONValue.object(
            merging: [
                "Datacenter": identity.datacenter,
                "PrimaryDatacenter": agent.primaryDatacenter,
                "NodeName": identity.nodeName,
                "NodeID": identity.nodeID,
                "Revision": identity.release.build.revision,
                "Server": identity.isServer,
                "Version": identity.release.description,
                "BuildDate": identity.release.build.date,
            ],
            identity.release.with(.agentAddress, ["BindAddr": configuration.addresses.bind.description])
        )

        let displayed = agent.reloadedConfiguration?.wrappedValue ?? configuration
        let debugConfiguration = DebugConfiguration(configuration: displayed, identity: identity).members
        let statistics = AgentStatistics(agent: agent, cluster: cluster).groups
        let member = agent.member
        let meta = agent.local.node.meta
        let settled = configuration.agent.disableCoordinates ? nil : cluster.coordinate(of: agent)
        let coordinate = settled.map {
            cluster.estimate(of: $0, by: agent, members: cluster.membership.memberCount(seenBy: agent))
        }
        return .json { json in
            json.object { json in
                json.append(["Config": config])
                json.member("DebugConfig", JSONValue.object(debugConfiguration))
                json.member("Coord", coordinate)
                json.member("Member", member)
                json.append(["Stats": statistics, "Meta": meta])

                if identity.grpcPort != nil || identity.grpcTLSPort != nil {
                    json.append(["xDS": proxies(identity)])
                }
            }
        }
    }

    private static func proxies(_ identity: AgentIdentity) -> JSONMembers {
        let plaintext = identity.grpcPort ?? -1
        let tls = identity.grpcTLSPort ?? -1
        return [
            "SupportedProxies": ["envoy": identity.release.build.envoys] as JSONMembers,
            "Port": identity.grpcTLSPort == nil ? plaintext : tls,
            "Ports": ["Plaintext": plaintext, "TLS": tls] as JSONMembers,
        ]
    }

    @Sendable static func host(_ call: Call) -> Operation {
        .agent(as: call.token) { (view) throws(ConsulError) in
            _ = try view.authorizer(with: RequiredPermission(.read, .operator))
            return .json(
                AgentHostView(
                    identity: view.agent.identity,
                    bootedAt: view.cluster.machines.startedAt,
                    now: view.cluster.now
                )
            )
        }
    }

    @Sendable static func version(_ call: Call) -> Operation {
        let build = call.release.build
        return .reply(
            .json([
                "SHA": build.revision,
                "BuildDate": build.date,
                "HumanVersion": call.release.description,
                "FIPS": "",
            ])
        )
    }
}
