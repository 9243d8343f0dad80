// SPDX-License-Identifier: MIT

/// Requests to other resolvers (`recursors`).
extension DNSResponder {
    /// Forwards the client's request unchanged, over the same transport (`consul agent/dns.go handleRecurse`).
    func recurse(_ pending: PendingDNSRequest) {
        orderedRecursors(for: pending).forEachSequentially { [weak self] recursor, next in
            self?.exchange(pending.packet, with: recursor, isTCP: pending.isTCP, for: pending) { [weak self] bytes in
                guard let bytes,
                    let reply = Self.reply(bytes, to: pending.request.id),
                    reply.code == .noError || reply.code == .nameError
                else {
                    return next(false)
                }

                self?.finish(pending, bytes)
            }
        } then: { [weak self] in
            self?.logRecursionFailure(of: pending)
            self?.respond(to: pending, with: DNSAnswerer.recursionFailure(to: pending.request))
        }
    }

    /// Queries the recursors for the addresses of a name (`resolveCNAME`).
    func queryRecursors(
        _ name: DNSName,
        for pending: PendingDNSRequest,
        _ completed: @escaping (DNSLookupResult) -> Void
    ) {
        var random = pending.random
        let id = UInt16(truncatingIfNeeded: random.next())
        guard let message = DNSEncoder.encode(DNSMessage(id: id, querying: name, .a), compresses: false) else {
            return completed(.notFound)
        }

        orderedRecursors(for: pending).forEachSequentially { [weak self] recursor, next in
            self?.exchange(message, with: recursor, isTCP: false, for: pending) { bytes in
                guard let bytes, let reply = Self.reply(bytes, to: id) else { return next(false) }
                completed(.records(reply.answers))
            }
        } then: { [weak self] in
            let message = "all resolvers failed for name"
            self?.cluster.log(.error, AgentLog.Line("agent.dns", message, ["name": name.text]), of: pending.agent)
            completed(.notFound)
        }
    }

    private func logRecursionFailure(of pending: PendingDNSRequest) {
        guard pending.agent.configuration.isObserved, let question = pending.question else { return }

        let text = "{\(question.name.text) \(question.type.rawValue) \(question.questionClass)}"
        let members: JSONMembers = [
            "Name": question.name.text, "Qtype": question.type.rawValue, "Qclass": question.questionClass,
        ]
        let values: AgentLog.Values = [
            "question": FormattedLogValue(text, json: members.document),
            "client": pending.client,
            "client_network": pending.isTCP ? "tcp" : "udp",
        ]
        let line = AgentLog.Line("agent.dns", "all resolvers failed for question from client", values)
        cluster.log(.error, line, of: pending.agent)
    }

    private static func reply(_ bytes: [UInt8], to id: UInt16) -> DNSMessage? {
        guard let reply = try? DNSDecoder.decode(bytes),
            reply.id == id,
            reply.flags.contains(.response)
        else {
            return nil
        }

        return reply
    }

    private func orderedRecursors(for pending: PendingDNSRequest) -> [String] {
        var recursors = pending.settings.recursors
        var random = pending.random
        if pending.settings.dns.recursorStrategy == .random {
            random.shuffle(&recursors)
        }
        return recursors
    }
}
