// SPDX-License-Identifier: MIT

/// Removes records from responses that are too long (`consul agent/dns.go trimUDPResponse`, `trimTCPResponse`).
struct DNSTrimming {
    let settings: DNSSettings
    let isTCP: Bool
    /// The client's UDP payload size in bytes; nil if its request has none.
    let payloadSize: Int?
    let type: DNSType

    /// The maximum size in bytes, and number of answers, over UDP for a client without EDNS.
    static let defaultUDPSize = 512
    private static let maxAnswersWithoutEDNS = 8
    private static let maxDatagramSize = 65535 - 68
    private static let udpHeaderSize = 8
    private static let maxTCPMessageSize = 65523

    func trim(_ reply: inout DNSMessage) {
        let trimmed = isTCP ? trimForTCP(&reply) : trimForUDP(&reply)
        if trimmed && settings.dns.enableTruncate {
            reply.flags.insert(.truncated)
        }
    }

    private func trimForTCP(_ reply: inout DNSMessage) -> Bool {
        let limit = type == .srv ? 1024 : 4096
        let targets = reply.additionals.isEmpty ? nil : Targets(reply.additionals)
        if reply.answers.count > limit {
            reply.answers.removeLast(reply.answers.count - limit)
        }

        let size = Self.maxTCPMessageSize
        return shorten(&reply, to: size, measuring: size, compresses: settings.compresses, targets)
    }

    private func trimForUDP(_ reply: inout DNSMessage) -> Bool {
        let count = reply.answers.count
        let size = min(max(Self.defaultUDPSize, payloadSize ?? 0), Self.maxDatagramSize)
        let targets = reply.additionals.isEmpty ? nil : Targets(reply.additionals)

        // If answers were removed for a client without EDNS, the size is measured without compression.
        var compresses = settings.compresses
        let limit = min(Self.maxAnswersWithoutEDNS, settings.dns.udpAnswerLimit)
        if size == Self.defaultUDPSize, count > limit {
            compresses = false
            reply.answers.removeLast(count - limit)
            targets?.removeUnneededAdditionals(in: &reply)
        }

        _ = shorten(&reply, to: size - Self.udpHeaderSize, measuring: size, compresses: compresses, targets)
        return reply.answers.count < count
    }

    /// Removes answers from the end until the message fits. If it is far too long, removes many in one step.
    private func shorten(
        _ reply: inout DNSMessage,
        to limit: Int,
        measuring size: Int,
        compresses: Bool,
        _ targets: Targets?
    ) -> Bool {
        var wasShortened = false
        while reply.answers.count > 1 {
            let length = DNSEncoder.length(of: reply, compresses: compresses)
            if length <= limit {
                break
            }

            wasShortened = true
            reply.authorities = []

            if DNSEncoder.length(of: reply, compresses: compresses) - size > 100 {
                let fitting = maxAnswers(of: reply, within: size, compresses: compresses, targets)
                reply.answers.removeLast(reply.answers.count - fitting)
            } else {
                reply.answers.removeLast()
            }

            targets?.removeUnneededAdditionals(in: &reply)
        }

        return wasShortened
    }

    /// Returns the number of answers that fit, found by binary search (`dnsBinaryTruncate`).
    private func maxAnswers(
        of reply: DNSMessage,
        within size: Int,
        compresses: Bool,
        _ targets: Targets?
    ) -> Int {
        var fitting = 0
        var tooMany = reply.answers.count + 1
        var attempt = reply
        while tooMany - fitting > 1 {
            let middle = fitting + (tooMany - fitting) / 2
            attempt.answers = Array(reply.answers[..<middle])
            targets?.removeUnneededAdditionals(in: &attempt)
            let length = DNSEncoder.length(of: attempt, compresses: compresses)

            if length > size {
                tooMany = middle
            } else if size - length < 10 {
                return middle
            } else {
                fitting = middle
            }
        }

        return fitting
    }

    /// The additional records by name. Like Consul, it finds only the first record of each name.
    struct Targets {
        private var records: [DNSName: DNSRecord] = [:]

        init(_ additionals: [DNSRecord]) {
            for record in additionals {
                let name = record.name.lowercased
                if records[name] == nil {
                    records[name] = record
                }
            }
        }

        /// Removes the additional records that no SRV answer needs, directly or through a CNAME.
        func removeUnneededAdditionals(in reply: inout DNSMessage) {
            var kept: [DNSRecord] = []
            var resolved: Set<DNSName> = []
            for answer in reply.answers {
                guard case .service(let service) = answer.data else { continue }

                var target = service.target.lowercased
                while resolved.insert(target).inserted, let record = records[target] {
                    kept.append(record)
                    guard record.type == .cname, case .name(let next) = record.data else { break }
                    target = next.lowercased
                }
            }

            reply.additionals = kept
        }
    }
}
