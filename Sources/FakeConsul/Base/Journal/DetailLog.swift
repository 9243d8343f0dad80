// SPDX-License-Identifier: MIT

/// The part of the journal that exists only for a timeline: the details of requests, and their order.
final class DetailLog {
    /// False to leave out the simulated clients that run beside a command.
    var listsInProcessClients = true
    /// False to show only the sizes of KV values.
    var showsValues = true
    var secrets = SecretFilter()
    /// Returns the index of the newest committed write to the data that a request reads.
    var newestWrite: (JournalRecord) -> UInt64 = { _ in 0 }
    /// Called before the journal is cleared.
    var willClear: () -> Void = {}

    private var lastOrder = 0

    /// Returns a number that orders the requests and events of one instant.
    func nextOrder() -> Int {
        lastOrder += 1
        return lastOrder
    }

    /// - Parameter request: nil for a DNS query or a failed connection.
    func add(_ request: Request?, isInProcess: Bool) -> RequestDetails {
        let details = RequestDetails(request, isListed: listsInProcessClients || !isInProcess, showsValues: showsValues)
        details.order = nextOrder()
        secrets.add(request?.sentToken ?? "")
        return details
    }

    /// Records that a response has reached its client, which can be after a later one.
    func recordDelivery(of details: RequestDetails, now: Instant) {
        details.awaitsDelivery = false
        details.deliveredAt = now
        details.order = nextOrder()
    }
}

/// Hides the secrets of tokens in a report. Any UUID may be one, so it keeps only the first digits of each.
package struct SecretFilter: Sendable {
    private var secrets: [String] = []

    private static let maxCount = 100
    /// Shorter parts of a secret are not recognized where a text is cut.
    private static let minPartLength = 4

    /// A secret of up to this many letters or digits, such as `root`, can also be an ordinary word or number.
    private static let maxWordLength = 8
    /// The ends of the names after which such a word is a secret.
    private static let labels = ["token", "bearer", "secretid"]

    package init() {}

    package mutating func add(_ secret: String) {
        guard !secret.isEmpty, secrets.count < Self.maxCount, !secrets.contains(secret) else { return }

        if secret.utf8.count != 36 || secret.withShortIDs == secret, secret != "anonymous" {
            secrets.append(String(secret.prefix(512)))
        }
    }

    /// Replaces each secret that is not part of a longer word.
    package func hide(in text: String) -> String {
        var bytes = Array(text.withShortIDs.utf8)
        func isInWord(_ position: Int) -> Bool {
            guard bytes.indices.contains(position) else { return false }
            let character = Character(Unicode.Scalar(bytes[position]))
            return character.isLetter || character.isNumber
        }

        func followsLabel(_ position: Int) -> Bool {
            let end = (0..<position).last(where: isInWord).map { $0 + 1 } ?? 0
            let before = String(decoding: bytes[..<end].suffix(8), as: UTF8.self).lowercased()
            return Self.labels.contains(where: before.hasSuffix)
        }

        for text in secrets.sorted(by: >) {
            let secret = Array(text.withShortIDs.utf8)
            let isWord =
                text.count <= Self.maxWordLength && (text.allSatisfy(\.isLetter) || text.allSatisfy(\.isNumber))
            var limit = bytes.count
            for start in bytes.indices.reversed() where bytes[start] == secret[0] && !isInWord(start - 1) {
                let length = zip(bytes[start..<limit], secret).prefix { $0 == $1 }.count
                let isCut = length >= Self.minPartLength && bytes[(start + length)...].starts(with: "...".utf8)
                if isCut || length == secret.count && !isInWord(start + length), !isWord || followsLabel(start) {
                    bytes.replaceSubrange(start..<start + length, with: "<hidden>".utf8)
                    limit = start
                }
            }
        }

        return String(decoding: bytes, as: UTF8.self)
    }
}
