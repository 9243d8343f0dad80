// SPDX-License-Identifier: MIT

extension Agent {
    /// The agent as a member of its datacenter's LAN pool.
    var member: Member {
        var tags = commonTags
        if identity.isInWANPool {
            tags["wan_join_port"] = String(identity.serfWANPort)
        }

        return Member(
            name: identity.nodeName,
            address: identity.address,
            port: identity.serfLANPort,
            tags: tags
        )
    }

    /// The server as a member of the WAN pool.
    var wanMember: Member {
        Member(
            name: "\(identity.nodeName).\(identity.datacenter)",
            address: identity.wanAddress,
            port: identity.serfWANPort,
            tags: commonTags
        )
    }

    private var commonTags: StringMap {
        var tags: StringMap = [
            "build": "\(identity.release):\(identity.release.build.revision)",
            "dc": identity.datacenter,
            "id": identity.nodeID,
            "role": identity.isServer ? "consul" : "node",
            "segment": "",
            "vsn": "2",
            "vsn_max": "3",
            "vsn_min": "2",
        ]

        guard identity.isServer else {
            let advertised = configuration.leave.advertisedReconnectTimeout
            if advertised > .zero {
                tags["rc_tm"] = GoDuration.format(advertised)
            }
            return tags
        }

        tags["acls"] = requests.acl.isEnabled ? "1" : "0"
        tags["ft_fs"] = "1"
        tags["ft_si"] = "1"
        tags["port"] = String(identity.serverPort)

        if let port = identity.grpcPort {
            tags["grpc_port"] = String(port)
        }
        if let port = identity.grpcTLSPort {
            tags["grpc_tls_port"] = String(port)
        }
        if configuration.server.bootstrap {
            tags["bootstrap"] = "1"
        }
        if configuration.server.bootstrapExpect > 0 {
            tags["expect"] = String(configuration.server.bootstrapExpect)
        }

        let authority = configuration.tls.internalRPC
        if !authority.caFile.isEmpty || !authority.caPath.isEmpty {
            tags["use_tls"] = "1"
        }

        tags["raft_vsn"] = "3"
        return tags
    }
}

extension AgentIdentity {
    /// The node as the agent registers it in the catalog.
    var node: Node {
        var addresses: StringMap = [:]
        for (pool, address) in [("lan", address), ("wan", wanAddress)] {
            addresses[pool] = address
            if let ip = IPAddress(address) {
                addresses["\(pool)_\(ip.v4 == nil ? "ipv6" : "ipv4")"] = address
            }
        }

        var meta = StringMap(nodeMeta)
        meta["consul-network-segment"] = ""
        meta["consul-version"] = release.description
        return Node(
            id: nodeID,
            name: nodeName,
            address: address,
            datacenter: datacenter,
            taggedAddresses: addresses,
            meta: meta,
            locality: locality
        )
    }
}

extension Agent {
    /// The format that the Raft log has if it is on a disk.
    var logFormat: LogFormat { disk.file(LogFormat.markerFile) == nil ? configuration.logFormat : .boltDB }
}

/// Agents with skewed clocks or full disks.
extension Cluster {
    func clock(of agent: Agent) -> Instant {
        agent.faults.isClockSkewed ? now + faults.clockError(of: agent.number, at: now) : now
    }

    /// Converts a duration on the agent's clock to virtual time.
    func duration(of counted: Duration, on agent: Agent) -> Duration {
        agent.faults.isClockSkewed ? counted / faults.clockRate(of: agent.number) : counted
    }

    /// Returns the end of a key's lock-delay in virtual time, if it has one. Go measures it on the monotonic clock, so
    /// the rate of the server's clock matters, but not its offset.
    func lockDelayEnd(for key: KVKey, on agent: Agent) -> Instant? {
        agent.server?.store.kv.lockDelays.end(for: key, at: now, clockRate: faults.clockRate(of: agent.number))
    }

    /// Returns the error of a log store on a full disk (`hashicorp/raft log_cache.go StoreLogs`).
    private func diskFailure(of agent: Agent) -> String {
        // A segment of the WAL is named after its first index and its ID.
        let file = agent.logFormat == .wal ? "raft/wal/00000000000000000001-0000000000000000.wal" : "raft/raft.db"
        let error = LocalAgent.noSpaceError(agent.local.errorPath(.data, id: file))
        return "unable to store logs within log store, err: \(GoQuote.quote(error))"
    }

    /// Applies the agent's faults to its disk. Also called when the agent gets a new process.
    func applyFaultSettings(_ agent: Agent) {
        agent.local.isDiskFull = agent.faults.isDiskFull
        agent.server?.raft.diskFailure = agent.faults.isDiskFull ? diskFailure(of: agent) : nil
    }
}

/// The source of a response that an agent streams until the client hangs up.
enum StreamSource {
    /// Log lines of this level and above.
    case log(LogLevel, isJSON: Bool)
    /// The metrics of each interval; nil to end the response.
    case metrics((Cluster, Agent) -> [UInt8]?)
}

struct ResponseStream {
    let source: StreamSource
    let id: RequestID
}

extension Cluster {
    /// Writes a line to an agent's log, and to the clients that stream the log. The line is only built if the
    /// agent is observed, so building it must have no side effects.
    func log(_ level: LogLevel, _ line: @autoclosure () -> AgentLog.Line, of agent: Agent) {
        guard agent.configuration.isObserved else { return }

        let entry = AgentLog.Entry(time: now, level: level, line: line())
        agent.log.append(entry)

        for stream in agent.streams {
            guard case .log(let least, let isJSON) = stream.source, level >= least else { continue }
            effects.append(.send(stream.id, (isJSON ? entry.json : entry.bytes) + [UInt8(ascii: "\n")]))
        }
    }
}
