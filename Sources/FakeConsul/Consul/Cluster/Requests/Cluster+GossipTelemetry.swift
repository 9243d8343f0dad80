// SPDX-License-Identifier: MIT

/// The log lines and metrics of memberlist and serf.
extension Cluster {
    /// Writes the lines that are due, and have no event of their own.
    func writeGossipLog() {
        guard let next = membership.nextLogTime, next <= now else { return }

        for (line, wan) in membership.takeLogLines(upTo: now) {
            write(line, wan: wan)
        }
    }

    func write(_ line: GossipLogLine, wan: Bool) {
        let agent = agents[line.author]
        guard agent.isTracked else { return }

        let (level, library, text) = describe(line, wan: wan)
        let loggerName = "agent.\(agent.kind).\(library).\(wan ? "wan" : "lan")"
        log(level, AgentLog.Line(loggerName, "\(library): \(text)"), of: agent)
    }

    private func describe(_ line: GossipLogLine, wan: Bool) -> (LogLevel, library: String, text: String) {
        let author = agents[line.author]
        let peer = agents[line.peer].identity
        let name = peer.nodeName + (wan ? ".\(peer.datacenter)" : "")
        let address = wan ? peer.wanAddress.withPort(peer.serfWANPort) : peer.address.withPort(peer.serfLANPort)
        let error = { (failure: ConnectionFailure) in
            failure.text(from: author.identity.address, to: address, at: line.time)
        }

        switch line.message {
        case .suspected:
            return (.info, "memberlist", "Suspect \(name) has failed, no acks received")
        case .markedFailed(let count):
            let text = "Marking \(name) as failed, suspect timeout reached (\(count) peer confirmations)"
            return (.info, "memberlist", text)
        case .reachedOnlyOverTCP:
            let text = "Was able to connect to \(name) over TCP but UDP probes failed, network may be misconfigured"
            return (.warn, "memberlist", text)
        case .fallbackPingTimedOut:
            let settings = wan ? author.configuration.gossipWAN : author.configuration.gossipLAN
            let timeout = GoDuration.format(settings.probeInterval)
            return (.error, "memberlist", "Failed fallback TCP ping: timeout \(timeout): \(error(.readTimedOut))")
        case .refutedSuspicion:
            return (.warn, "memberlist", "Refuting a suspect message (from: \(name))")
        case .refutedVerdict:
            return (.warn, "memberlist", "Refuting a dead message (from: \(name))")
        case .pushPullFailed(let failure):
            return (.error, "memberlist", "Push/Pull with \(name) failed: \(error(failure))")
        case .reconnecting:
            return (.info, "serf", "attempting reconnect to \(name) \(address)")
        }
    }

    func count(_ metric: GossipMetric, at agent: Agent, wan: Bool) {
        guard agent.isTracked else { return }

        let network = wan ? "wan" : "lan"
        switch metric {
        case .probe(let start, let isDirect):
            agent.metrics.measure(MetricsKey(.memberlistProbe, [network]), since: start, at: now)
            if isDirect {
                agent.metrics.measure(MetricsKey(.serfCoordinate, [network]), since: now, at: now)
            }
        case .pushPull(let start):
            agent.metrics.measure(MetricsKey(.memberlistPushPull, [network]), since: start, at: now)
        case .alive:
            agent.metrics.count(.memberlistMessage, ["alive", network], at: now)
        case .suspect:
            agent.metrics.count(.memberlistMessage, ["suspect", network], at: now)
        case .dead:
            agent.metrics.count(.memberlistMessage, ["dead", network], at: now)
        case .degradedProbe:
            agent.metrics.count(.memberlistDegraded, ["probe", network], at: now)
        case .degradedTimeout:
            agent.metrics.count(.memberlistDegraded, ["timeout", network], at: now)
        case .traffic(let traffic):
            count(traffic, at: agent, network: network)
        }
    }

    private func count(_ traffic: GossipTraffic, at agent: Agent, network: String) {
        func add(_ event: Metric.Event, _ name: String, times: Int, total: Int) {
            guard times > 0 else { return }
            agent.metrics.count(event, [name, network], by: Double(total / times), times: times, at: now)
        }

        add(.memberlistUDP, "sent", times: traffic.udpSent.count, total: traffic.udpSent.bytes)
        add(.memberlistUDP, "received", times: traffic.udpReceived.count, total: traffic.udpReceived.bytes)
        add(.memberlistTCP, "sent", times: traffic.tcpSent.count, total: traffic.tcpSent.bytes)
        add(.memberlistTCP, "connect", times: traffic.connected, total: traffic.connected)
        add(.memberlistTCP, "accept", times: traffic.accepted, total: traffic.accepted)
        add(.serfMessages, "sent", times: traffic.serfSent.count, total: traffic.serfSent.bytes)
        add(.serfMessages, "received", times: traffic.serfReceived.count, total: traffic.serfReceived.bytes)
    }
}
