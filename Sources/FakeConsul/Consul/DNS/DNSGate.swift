// SPDX-License-Identifier: MIT

/// Validates packets and routes questions as Consul's DNS library does (github.com/miekg/dns).
enum DNSGate {
    enum Reception {
        /// The packet is not a request and gets no response, which could go to a third party if the sender is spoofed.
        case ignored
        case refused(DNSMessage)
        case request(DNSMessage)
    }

    enum Route {
        case zone, reverse, recursors, nobody
    }

    static func receive(_ bytes: [UInt8]) -> Reception {
        guard var decoder = DNSDecoder(bytes),
            !decoder.message.flags.contains(.response)
        else {
            return .ignored
        }

        let opcode = decoder.message.opcode
        guard opcode == DNSOpcode.query || opcode == DNSOpcode.notify else {
            var refusal = refusal(of: decoder.message, .notImplemented)
            refusal.opcode = opcode
            return .refused(refusal)
        }

        let counts = decoder.counts
        guard counts.questions == 1,
            counts.answers <= 1,
            counts.authorities <= 1,
            counts.additionals <= 2
        else {
            return .refused(refusal(of: decoder.message, .formatError))
        }

        do throws(FormatError) {
            try decoder.decodeSections()
        } catch {
            return .refused(refusal(of: decoder.message, .formatError))
        }

        return .request(decoder.message)
    }

    private static func refusal(of request: DNSMessage, _ code: DNSResponseCode) -> DNSMessage {
        var refusal = request
        refusal.opcode = DNSOpcode.query
        refusal.flags.insert(.response)
        refusal.flags.subtract([.authoritative, .zero])
        refusal.code = code
        refusal.answers = []
        refusal.authorities = []
        refusal.additionals = []
        return refusal
    }

    /// Returns the route for the longest zone that contains the name. A DS question belongs to the parent zone.
    static func route(_ question: DNSQuestion, _ settings: DNSSettings) -> Route {
        var found = Route.nobody
        var rest = question.name.lowercased.text[...]
        while true {
            let isReverse = rest == "arpa."
            if isReverse || rest == settings.domain || (rest == settings.alternateDomain && rest != ".") {
                found = isReverse ? .reverse : .zone
                if question.type != .ds {
                    return found
                }
            }

            guard let dot = rest.firstIndex(of: "."),
                rest.index(after: dot) < rest.endIndex
            else {
                break
            }

            rest = rest[rest.index(after: dot)...]
        }

        return settings.recursors.isEmpty ? found : .recursors
    }
}
