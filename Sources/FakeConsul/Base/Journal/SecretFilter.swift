// SPDX-License-Identifier: MIT

/// Hides tokens, gossip keys and the credentials of pagers in reports.
///
/// It hides whatever `CredentialSyntax` recognizes in a text, and every secret that it has learned from the inputs and
/// the requests of a run, wherever that stands.
package struct SecretFilter: Sendable {
    /// The secrets by their first bytes, so that the time for a text doesn't depend on their number.
    private var secrets: [UInt32: Set<[UInt8]>] = [:]

    /// Shorter parts of a secret are not recognized where a text is cut.
    private static let minPartLength: Int = 4
    /// A secret of up to this many letters or digits, such as `root`, can also be an ordinary word or number.
    private static let maxWordLength: Int = 8
    /// A secret of this length is hidden even inside a longer word.
    private static let minLengthInWord: Int = 16

    private static let uuidStandIn: String = "68696464-656e-4000-8000-"
    private static let textStandIn: String = "hidden-secret-"
    /// The start of a gossip key, which must be 32 bytes in Base64.
    private static let keyStandIn: String = "hidden+gossip+key+"

    package init() {}

    // MARK: Learning

    package mutating func add(_ secret: String) {
        guard !Self.isPublic(secret) else { return }

        let bytes: [UInt8] = Array(secret.utf8)
        guard secrets[Self.key(bytes[...]), default: []].insert(bytes).inserted, !UUIDText.isValid(secret) else {
            return
        }

        // A report can have the secret with shortened IDs, or in a URL.
        for spelling in [secret.withShortIDs, String(QueryParameters(pairs: [("", secret)]).encoded.dropFirst())] {
            add(spelling: Array(spelling.utf8))
        }
    }

    private mutating func add(spelling: [UInt8]) {
        if !spelling.isEmpty {
            secrets[Self.key(spelling[...]), default: []].insert(spelling)
        }
    }

    package mutating func add(_ other: SecretFilter) {
        secrets.merge(other.secrets) { $0.union($1) }
    }

    /// Adds the credentials that `CredentialSyntax` recognizes.
    package mutating func addAll(inText text: String) {
        let bytes: [UInt8] = Array(text.utf8)
        for range in CredentialSyntax(bytes).credentials() {
            add(String(decoding: bytes[range], as: UTF8.self))
        }
    }

    /// Adds the credentials in the words of a command, or in a list of variables.
    package mutating func addAll(inWords words: [String]) {
        addAll(inText: words.joined(separator: "\0"))
    }

    // MARK: Hiding

    /// Returns a text with `<hidden>` in place of each secret.
    ///
    /// - Parameter shortensIDs: true to keep only the first digits of every UUID, because any of them may be a token.
    package func hide(in text: String, shortensIDs: Bool = true) -> String {
        let hidden: String = replacingSecrets(in: text) { shortensIDs && UUIDText.isValid($0) ? $0 : "<hidden>" }
        return shortensIDs ? hidden.withShortIDs : hidden
    }

    /// Returns the words of a command, or the lines of a file, with a valid stand-in for each secret, so that they
    /// still work. Equal secrets get equal stand-ins.
    package func withStandIns(_ words: [String]) -> [String] {
        guard !words.isEmpty else { return [] }

        var filter: SecretFilter = self
        filter.addAll(inWords: words)
        var numbers: [String: Int] = [:]
        let replaced: String = filter.replacingSecrets(in: words.joined(separator: "\0")) { secret in
            let number: Int = numbers[secret] ?? numbers.count + 1
            numbers[secret] = number
            if UUIDText.isValid(secret) {
                return Self.uuidStandIn + hexadecimal(UInt64(number)).suffix(12)
            }

            let isKey: Bool = secret.hasSuffix("=") || secret.utf8.count == 32
            guard isKey, [16, 24, 32].contains((try? Base64.standard.decode(secret))?.count) else {
                return Self.textStandIn + String(number)
            }
            return Self.keyStandIn + hexadecimal(UInt64(number)) + "AAAAAAAAA="
        }
        return replaced.split(separator: "\0", omittingEmptySubsequences: false).map(String.init)
    }

    /// A sentence for a command or a file that has stand-ins; nil for any other.
    package static func note(onStandInsIn text: String) -> String? {
        guard [uuidStandIn, textStandIn, keyStandIn].contains(where: { text.contains($0) }) else { return nil }
        return "It has stand-ins for your secrets. If a file or a program needs the real ones, put them back."
    }

    private func replacingSecrets(in text: String, with replacement: (String) -> String) -> String {
        let bytes: [UInt8] = Array(text.utf8)
        let syntax: CredentialSyntax = CredentialSyntax(bytes)
        let ranges: [Range<Int>] = syntax.credentials() + knownSecrets(in: bytes, syntax)
        guard !ranges.isEmpty else { return text }

        var result: [UInt8] = []
        var end: Int = 0
        for range in ranges.sorted(by: { ($0.lowerBound, $1.upperBound) < ($1.lowerBound, $0.upperBound) }) {
            let secret: String = String(decoding: bytes[range], as: UTF8.self)
            guard !Self.isPublic(secret) else { continue }

            if range.lowerBound >= end {
                result += bytes[end..<range.lowerBound]
                result += replacement(secret).utf8
            }
            end = max(end, range.upperBound)
        }
        return String(decoding: result + bytes[end...], as: UTF8.self)
    }

    private func knownSecrets(in bytes: [UInt8], _ syntax: CredentialSyntax) -> [Range<Int>] {
        guard !secrets.isEmpty else { return [] }

        func isInWord(_ position: Int) -> Bool {
            position >= 0 && position < bytes.count && (bytes[position].isASCIILetter || bytes[position].isASCIIDigit)
        }

        var found: [Range<Int>] = []
        for start in bytes.indices {
            for secret in secrets[Self.key(bytes[start...])] ?? [] {
                let length: Int = zip(bytes[start...], secret).prefix { $0 == $1 }.count
                let isCut: Bool = length >= Self.minPartLength && bytes[(start + length)...].starts(with: "...".utf8)
                let isWhole: Bool = length == secret.count && !isInWord(start + length)
                let isWord: Bool =
                    secret.count <= Self.maxWordLength
                    && (secret.allSatisfy(\.isASCIILetter) || secret.allSatisfy(\.isASCIIDigit))
                let isAlone: Bool = (isCut || isWhole) && !isInWord(start - 1)
                let isLong: Bool = length == secret.count && length >= Self.minLengthInWord
                if isLong || isAlone && (!isWord || syntax.hasLabel(before: start)) {
                    found.append(start..<start + length)
                }
            }
        }
        return found
    }

    /// Returns the first bytes, up to the end of the first word, so that a short secret has the key of its occurrences.
    private static func key(_ bytes: ArraySlice<UInt8>) -> UInt32 {
        var key: UInt32 = 0
        var position: Int = bytes.startIndex
        while position < min(bytes.endIndex, bytes.startIndex + minPartLength) {
            let byte: UInt8 = bytes[position]
            guard key == 0 || byte.isASCIILetter || byte.isASCIIDigit else { break }
            key = key << 8 | UInt32(byte)
            position += 1
        }
        return key
    }

    private static func isPublic(_ text: String) -> Bool {
        ["", "anonymous", "true", "false", "0", "1"].contains(text)
            || [uuidStandIn, textStandIn, keyStandIn].contains(where: text.hasPrefix)
    }
}
