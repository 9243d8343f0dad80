// SPDX-License-Identifier: MIT

extension Cluster {
    /// Writes the lines of memberlist and serf that are due.
    func writeGossipLog() {
        guard let next = membership.nextLogTime, next <= now else { return }

        for (line, wan) in membership.takeLogLines(upTo: now) where agents[line.author].isTracked {
            let agent = agents[line.author]
            let (level, library, text) = describe(line, wan: wan)
            let loggerName = "agent.\(agent.kind).\(library).\(wan ? "wan" : "lan")"
            log(level, AgentLog.Line(loggerName, "\(library): \(text)"), of: agent)
        }
    }

    private func describe(_ line: GossipLog.Line, wan: Bool) -> (LogLevel, library: String, text: String) {
        let author = agents[line.author]
        let peer = agents[line.peer].identity
        let name = peer.nodeName + (wan ? ".\(peer.datacenter)" : "")
        let address = wan ? peer.wanAddress.withPort(peer.serfWANPort) : peer.address.withPort(peer.serfLANPort)
        var readTimeout: String {
            // Any port of Linux's `ip_local_port_range` will do.
            let port = 32_768 + Int(line.time.nanoseconds.magnitude % 28_232)
            return "read tcp \(author.identity.address.withPort(port))->\(address): i/o timeout"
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
            return (.error, "memberlist", "Failed fallback TCP ping: timeout \(timeout): \(readTimeout)")
        case .refutedSuspicion:
            return (.warn, "memberlist", "Refuting a suspect message (from: \(name))")
        case .refutedVerdict:
            return (.warn, "memberlist", "Refuting a dead message (from: \(name))")
        case .pushPullRefused:
            let error = "dial tcp \(address): connect: connection refused"
            return (.error, "memberlist", "Push/Pull with \(name) failed: \(error)")
        case .pushPullDialTimedOut:
            return (.error, "memberlist", "Push/Pull with \(name) failed: dial tcp \(address): i/o timeout")
        case .pushPullReadTimedOut:
            return (.error, "memberlist", "Push/Pull with \(name) failed: \(readTimeout)")
        case .reconnecting:
            return (.info, "serf", "attempting reconnect to \(name) \(address)")
        }
    }
}
