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

/// Hides the secrets of tokens in a timeline. It skips UUIDs, of which a timeline shows only the first digits.
struct SecretFilter: Sendable {
    private var secrets: [String] = []

    private static let maxCount = 100
    /// Shorter parts of a secret are not recognized where a text is cut.
    private static let minPartLength = 4

    mutating func add(_ secret: String) {
        guard !secret.isEmpty, secrets.count < Self.maxCount, !secrets.contains(secret) else { return }

        if secret.utf8.count != 36 || secret.withShortIDs == secret, secret != "anonymous" {
            secrets.append(String(secret.prefix(512)))
        }
    }

    /// Replaces each secret that is not part of a longer word.
    func hide(in text: String) -> String {
        var bytes = Array(text.utf8)
        func isInWord(_ position: Int) -> Bool {
            guard bytes.indices.contains(position) else { return false }
            let character = Character(Unicode.Scalar(bytes[position]))
            return character.isLetter || character.isNumber
        }

        for secret in secrets.sorted(by: >).map({ Array($0.withShortIDs.utf8) }) {
            var limit = bytes.count
            for start in bytes.indices.reversed() where bytes[start] == secret[0] && !isInWord(start - 1) {
                let length = zip(bytes[start..<limit], secret).prefix { $0 == $1 }.count
                let isCut = length >= Self.minPartLength && bytes[(start + length)...].starts(with: "...".utf8)
                if isCut || length == secret.count && !isInWord(start + length) {
                    bytes.replaceSubrange(start..<start + length, with: "<hidden>".utf8)
                    limit = start
                }
            }
        }

        return String(decoding: bytes, as: UTF8.self)
    }
}
