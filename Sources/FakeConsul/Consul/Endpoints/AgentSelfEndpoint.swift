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

/// Node maintenance mode and configuration reload.
enum AgentMaintenanceEndpoint: Endpoint {
    static let routes = [
        Route("/v1/agent/maintenance", (.put, maintenance)),
        Route("/v1/agent/reload", (.put, reload)),
    ]

    @Sendable static func maintenance(_ call: Call) throws(ConsulError) -> Operation {
        let enable = try call.enableFlag()
        let reason = call.query["reason"] ?? ""
        let token = call.token
        let need = RequiredPermission(.write, .node(call.agent.identity.nodeName))
        return .changingLocal(as: token, requiring: need) { _, _ in
            .update { local, now in local.setMaintenance(enable, reason: reason, token: token, at: now) }
        }
    }

    /// Reloads the configuration. The shell performs the reload, because it involves reading files.
    @Sendable static func reload(_ call: Call) -> Operation {
        .work(as: call.token) { (view, done) throws(ConsulError) in
            _ = try view.authorizer(with: .agent(.write, of: call))
            let number = view.cluster.requests.awaitEffectResult(at: view.agent.number) {
                [agent = view.agent] cluster, failure in
                // The reload holds the mutex until it has loaded all services and checks.
                cluster.wait(for: .change, at: agent) { _ in
                    done(failure.map { .failure(.internal($0)) } ?? .success(.empty))
                }
            }
            view.cluster.effects.append(.reload(number, agent: view.agent.number))
        }
    }
}

/// The response to `/v1/agent/host`: an agent's simulated machine, with the field names of gopsutil 3.22.9 on Linux.
///
/// All machines report the same hardware, so that runs are reproducible. They differ only in name and ID.
struct AgentHostView: JSONWritable {
    let identity: AgentIdentity
    let bootedAt: Instant
    let now: Instant

    func write(to json: inout JSONWriter) {
        json.members([
            "Memory": memory,
            "CPU": [processor],
            "Host": host,
            "Disk": disk,
            "CollectionTime": now.nanoseconds,
            "Errors": JSONValue.null,
        ])
    }

    /// All sizes are in bytes.
    private var memory: JSONMembers {
        let used = Hardware.usedMemory
        let available = Hardware.memory - used
        return [
            "total": Hardware.memory,
            "available": available,
            "used": used,
            "usedPercent": Hardware.percent(used, of: Hardware.memory),
            "free": Hardware.freeMemory,
            "active": used,
            "inactive": Hardware.buffers + Hardware.cached,
            "wired": 0,
            "laundry": 0,
            "buffers": Hardware.buffers,
            "cached": Hardware.cached,
            "writeBack": 0,
            "dirty": 0,
            "writeBackTmp": 0,
            "shared": 0,
            "slab": 0,
            "sreclaimable": 0,
            "sunreclaim": 0,
            "pageTables": 0,
            "swapCached": 0,
            "commitLimit": 0,
            "committedAS": 0,
            "highTotal": 0,
            "highFree": 0,
            "lowTotal": 0,
            "lowFree": 0,
            "swapTotal": 0,
            "swapFree": 0,
            "mapped": 0,
            "vmallocTotal": 0,
            "vmallocUsed": 0,
            "vmallocChunk": 0,
            "hugePagesTotal": 0,
            "hugePagesFree": 0,
            "hugePagesRsvd": 0,
            "hugePagesSurp": 0,
            "hugePageSize": 2_097_152,
        ]
    }

    private var processor: JSONMembers {
        [
            "cpu": 0,
            "vendorId": "FakeConsul",
            "family": "6",
            "model": "1",
            "stepping": 0,
            "physicalId": "0",
            "coreId": "0",
            "cores": 1,
            "modelName": "Simulated CPU",
            "mhz": 2000,
            "cacheSize": 1024,
            "flags": [String](),
            "microcode": "0x1",
        ]
    }

    private var host: JSONMembers {
        [
            "hostname": identity.nodeName,
            "uptime": (now - bootedAt).nanoseconds / 1_000_000_000,
            "bootTime": bootedAt.nanoseconds / 1_000_000_000,
            "procs": 2,
            "os": "linux",
            "platform": "debian",
            "platformFamily": "debian",
            "platformVersion": "12.0",
            "kernelVersion": "6.1.0",
            "kernelArch": "x86_64",
            "virtualizationSystem": "",
            "virtualizationRole": "guest",
            "hostId": identity.nodeID,
        ]
    }

    /// All sizes are in bytes.
    private var disk: JSONMembers {
        [
            "path": "/",
            "fstype": "ext2/ext3",
            "total": Hardware.disk,
            "free": Hardware.disk - Hardware.usedDisk,
            "used": Hardware.usedDisk,
            "usedPercent": Hardware.percent(Hardware.usedDisk, of: Hardware.disk),
            "inodesTotal": Hardware.files,
            "inodesUsed": Hardware.usedFiles,
            "inodesFree": Hardware.files - Hardware.usedFiles,
            "inodesUsedPercent": Hardware.percent(Hardware.usedFiles, of: Hardware.files),
        ]
    }

    private typealias Hardware = SimulatedHardware
}
