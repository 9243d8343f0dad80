// SPDX-License-Identifier: MIT

/// Requests to other resolvers (`recursors`).
extension DNSResponder {
    /// Forwards the client's request unchanged, over the same transport (`consul agent/dns.go handleRecurse`).
    func recurse(_ item: PendingDNSRequest) {
        order(for: item).inTurn { [unowned self] recursor, next in
            exchange(item.packet, with: recursor, isTCP: item.isTCP, for: item) { [unowned self] bytes in
                guard let bytes,
                    let reply = Self.reply(bytes, to: item.request.id),
                    reply.code == .noError || reply.code == .nameError
                else {
                    return next(false)
                }

                finish(item, bytes)
            }
        } then: { [unowned self] in
            respond(to: item, with: DNSAnswerer.recursionFailure(to: item.request))
        }
    }

    /// Queries the recursors for the addresses of a name (`resolveCNAME`).
    func askRecursors(
        _ name: DNSName,
        for item: PendingDNSRequest,
        _ completed: @escaping (DNSFinding) -> Void
    ) {
        var random = item.random
        let id = UInt16(truncatingIfNeeded: random.next())
        guard let message = DNSEncoder.encode(DNSMessage(id: id, asking: name, .a), compresses: false) else {
            return completed(.nothing)
        }

        order(for: item).inTurn { [unowned self] recursor, next in
            exchange(message, with: recursor, isTCP: false, for: item) { bytes in
                guard let bytes, let reply = Self.reply(bytes, to: id) else { return next(false) }
                completed(.records(reply.answers))
            }
        } then: {
            completed(.nothing)
        }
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

    private func order(for item: PendingDNSRequest) -> [String] {
        var recursors = item.settings.recursors
        var random = item.random
        if item.settings.dns.recursorStrategy == .random {
            random.shuffle(&recursors)
        }
        return recursors
    }
}
