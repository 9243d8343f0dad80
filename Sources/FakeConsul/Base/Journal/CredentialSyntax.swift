// SPDX-License-Identifier: MIT

/// Recognizes credentials by what stands before them: a name such as `routing_key`, or the URL of a paging service.
///
/// It reads any text, because a program's output mixes JSON, YAML, HCL, URLs, headers and shell commands.
package struct CredentialSyntax {
    private let bytes: [UInt8]

    /// The ends of the names of credentials, in lowercase and without separators.
    private static let nameEndings: [String] = [
        "token", "secret", "secretid", "secretkey", "password", "passwd", "authorization", "credentials",
        "encrypt", "encryptkey", "encryptionkey", "gossipkey", "initialmanagement", "agentrecovery",
        "apikey", "routingkey", "servicekey", "integrationkey", "userkey", "accesskey", "privatekey", "httpauth",
        "basicauth",
    ]
    /// Any other name that ends with `key` may be that of a KV key, unless it names a pager.
    private static let pagers: [String] = ["pager", "opsgenie", "victorops", "oncall", "pushover"]
    private static let schemes: [[UInt8]] = ["Bearer ", "Basic ", "GenieKey ", "Token "].map { Array($0.utf8) }

    /// The parts of webhook URLs, each with the segments of the remaining path that are secret.
    private static let webhooks: [(start: [UInt8], segments: ClosedRange<Int>)] = [
        webhook("hooks.slack.com/services/", 2...2), webhook("hooks.slack.com/workflows/", 3...3),
        webhook("hooks.slack.com/triggers/", 2...2), webhook("api.telegram.org/bot", 0...0),
        webhook("pagerduty.com/integration/", 0...0), webhook("/integrations/generic/20131114/alert/", 0...0),
        webhook("/oncall/integrations/v1/", 1...1), webhook("/api/webhooks/", 1...1), webhook("/webhookb2/", 2...4),
        webhook("hc-ping.com/", 0...0), webhook("nosnch.in/", 0...0),
    ]

    private static func webhook(_ start: String, _ segments: ClosedRange<Int>) -> ([UInt8], ClosedRange<Int>) {
        (Array(start.utf8), segments)
    }

    /// The shortest value with a digit that counts as a credential in what may be a sentence: `token: not found`.
    private static let minLengthInProse: Int = 8

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
    }

    /// Returns true if a field, a header, a flag or a variable with this name holds a credential.
    package static func namesCredential(_ name: String) -> Bool {
        let letters: [UInt8] = name.utf8.filter(\.isASCIILetter).map(\.lowercasedASCII)
        let plain: String = String(decoding: letters, as: UTF8.self)
        let isAbbreviated: Bool = ["_pass", "_pwd"].contains(where: name.lowercased().hasSuffix)
        guard !isAbbreviated, !nameEndings.contains(where: plain.hasSuffix), !name.contains("tokens.") else {
            return true
        }
        // Microsoft's webhooks are signed with the parameter `sig`.
        return plain == "sig"
            || plain.hasSuffix("key") && (plain.hasPrefix("pd") || pagers.contains { plain.contains($0) })
    }

    /// Returns the positions of all credentials, which can overlap.
    func credentials() -> [Range<Int>] {
        var found: [Range<Int>] = []
        var position: Int = 0
        var isInTokensBlock: Bool = false
        while position < bytes.count {
            switch bytes[position] {
            case UInt8(ascii: "{"):
                isInTokensBlock = isInTokensBlock || text(of: name(before: position, skipping: "=:")) == "tokens"
            case UInt8(ascii: "}"):
                isInTokensBlock = false
            case UInt8(ascii: ":") where bytes[position...].starts(with: "://".utf8):
                found += password(inAuthorityAt: position + 3)
            case UInt8(ascii: "="), UInt8(ascii: ":"):
                if isInTokensBlock || Self.namesCredential(text(of: name(before: position, skipping: ""))) {
                    let isAssignment: Bool = bytes[position] == UInt8(ascii: "=") && !isSpace(at: position - 1)
                    found += value(after: position, mayBeProse: !isAssignment)
                }
            case UInt8(ascii: "-") where position == 0 || isSpace(at: position - 1):
                let end: Int = end(from: position) { !$0.isWordByte && $0 != UInt8(ascii: "-") }
                if isSpace(at: end), Self.namesCredential(text(of: position..<end)) {
                    found += value(after: end, mayBeProse: bytes[end] != 0)
                } else if isSpace(at: end), ["-u", "--user"].contains(text(of: position..<end)) {
                    found += password(ofUserAt: end + 1)
                }
            case UInt8(ascii: "/"):
                found += webhookSegments(withSlashAt: position)
            default:
                break
            }
            position += 1
        }
        return found
    }

    /// Returns true if the last word before a position says that a credential follows, as in `Bearer root`.
    func hasLabel(before position: Int) -> Bool {
        let label: String = text(of: name(before: position, skipping: "=:"))
        return Self.namesCredential(label) || label.lowercased() == "bearer"
    }

    private func name(before position: Int, skipping separators: String) -> Range<Int> {
        var end: Int = position
        while end > 0, isSpace(at: end - 1) || isQuoting(bytes[end - 1]) || separators.utf8.contains(bytes[end - 1]) {
            end -= 1
        }

        var start: Int = end
        while start > 0, bytes[start - 1].isWordByte || "-.".utf8.contains(bytes[start - 1]) {
            start -= 1
        }
        return start..<end
    }

    private func value(after separator: Int, mayBeProse: Bool) -> [Range<Int>] {
        var opening: Int = separator + 1
        while mayBeProse, isSpace(at: opening) {
            opening += 1
        }

        var start: Int = end(from: opening) { !isQuoting($0) && $0 != UInt8(ascii: "[") }
        let quotes: [UInt8] = bytes[opening..<start].filter { $0 == UInt8(ascii: "\"") || $0 == UInt8(ascii: "'") }
        guard quotes.count <= 1 else { return [] }

        let scheme: [UInt8]? = Self.schemes.first { bytes[start...].starts(with: $0) }
        start += scheme?.count ?? 0
        let delimiters: String = quotes.isEmpty ? " &,;)]}`<" : "<"
        let isEnd = { (byte: UInt8) in byte < 0x20 || isQuoting(byte) || delimiters.utf8.contains(byte) }
        var end: Int = end(from: start, where: isEnd)
        // Unless the opening quote is escaped too, a backslash escapes a character of the value.
        let allowsEscapes: Bool = quotes == [UInt8(ascii: "\"")] && !bytes[opening..<start].contains(UInt8(ascii: "\\"))
        while allowsEscapes, end + 1 < bytes.count, bytes[end] == UInt8(ascii: "\\"), bytes[end + 1] >= 0x20 {
            end = self.end(from: end + 2, where: isEnd)
        }
        while end > start, ".:".utf8.contains(bytes[end - 1]) {
            end -= 1
        }

        // A variable, a template or the next flag is no value.
        guard start < end, !"${(-= ".utf8.contains(bytes[start]) else { return [] }

        let isLikeWord: Bool =
            end - start < Self.minLengthInProse || !bytes[start..<end].contains(where: \.isASCIIDigit)
        return mayBeProse && quotes.isEmpty && scheme == nil && isLikeWord ? [] : [start..<end]
    }

    /// Reads `USER:PASSWORD`, as curl takes it. The same form with numbers is a user and a group.
    private func password(ofUserAt start: Int) -> [Range<Int>] {
        let word: ArraySlice<UInt8> = bytes[start..<end(from: start) { $0 <= 0x20 }]
        let password: ArraySlice<UInt8> = word.drop { $0 != UInt8(ascii: ":") }.dropFirst().prefix { !isQuoting($0) }
        return password.allSatisfy(\.isASCIIDigit) || "$/<".utf8.contains(password.first ?? 0) ? [] : [password.indices]
    }

    private func password(inAuthorityAt start: Int) -> [Range<Int>] {
        let authority: ArraySlice<UInt8> = bytes[start..<end(from: start) { endsPath($0) || $0 == UInt8(ascii: "/") }]
        guard let at = authority.lastIndex(of: UInt8(ascii: "@")),
            let colon = authority[..<at].firstIndex(of: UInt8(ascii: ":")), colon + 1 < at
        else { return [] }
        return [colon + 1..<at]
    }

    /// - Parameter slash: the position of a slash, which must be the first one in a webhook's `start`.
    private func webhookSegments(withSlashAt slash: Int) -> [Range<Int>] {
        for (start, segments) in Self.webhooks {
            let first: Int = slash - (start.firstIndex(of: UInt8(ascii: "/")) ?? 0)
            guard first >= 0, bytes[first] == start[0], bytes[first...].starts(with: start) else { continue }

            let path: ArraySlice<UInt8> = bytes[(first + start.count)..<end(from: first + start.count, where: endsPath)]
            let secret = path.split(separator: UInt8(ascii: "/")).dropFirst(segments.lowerBound).prefix(segments.count)
            return secret.filter { $0.first != UInt8(ascii: "$") }.map(\.indices)
        }
        return []
    }

    private func end(from start: Int, where isEnd: (UInt8) -> Bool) -> Int {
        bytes[start...].firstIndex(where: isEnd) ?? bytes.count
    }

    private func text(of range: Range<Int>) -> String {
        String(decoding: bytes[range], as: UTF8.self)
    }

    /// A zero separates the words of a command.
    private func isSpace(at position: Int) -> Bool {
        bytes.indices.contains(position) && (bytes[position].isBlank || bytes[position] == 0)
    }

    /// The quotes can be escaped, because documents are nested in strings.
    private func isQuoting(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") || byte == UInt8(ascii: "\\")
    }

    private func endsPath(_ byte: UInt8) -> Bool {
        byte <= 0x20 || isQuoting(byte) || "?#<>),".utf8.contains(byte)
    }
}
