// SPDX-License-Identifier: MIT

/// Validates packets and routes questions as Consul's DNS library does (github.com/miekg/dns).
enum DNSRouter {
    enum Verdict {
        /// The packet is not a request and gets no response, which could go to a third party if the sender is spoofed.
        case ignored
        case rejected(DNSMessage)
        case request(DNSMessage)
    }

    enum Route {
        case zone, reverse, recursors, unhandled
    }

    static func receive(_ bytes: [UInt8]) -> Verdict {
        guard var decoder = DNSDecoder(bytes),
            !decoder.message.flags.contains(.response)
        else {
            return .ignored
        }

        let opcode = decoder.message.opcode
        guard opcode == DNSOpcode.query || opcode == DNSOpcode.notify else {
            var response = errorResponse(of: decoder.message, .notImplemented)
            response.opcode = opcode
            return .rejected(response)
        }

        let counts = decoder.counts
        guard counts.questions == 1,
            counts.answers <= 1,
            counts.authorities <= 1,
            counts.additionals <= 2
        else {
            return .rejected(errorResponse(of: decoder.message, .formatError))
        }

        do throws(FormatError) {
            try decoder.decodeSections()
        } catch {
            return .rejected(errorResponse(of: decoder.message, .formatError))
        }

        return .request(decoder.message)
    }

    private static func errorResponse(of request: DNSMessage, _ code: DNSResponseCode) -> DNSMessage {
        var errorResponse = request
        errorResponse.opcode = DNSOpcode.query
        errorResponse.flags.insert(.response)
        errorResponse.flags.subtract([.authoritative, .zero])
        errorResponse.code = code
        errorResponse.answers = []
        errorResponse.authorities = []
        errorResponse.additionals = []
        return errorResponse
    }

    /// Returns the route for the longest zone that contains the name. A DS question belongs to the parent zone.
    static func route(_ question: DNSQuestion, _ settings: DNSSettings) -> Route {
        var found = Route.unhandled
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
