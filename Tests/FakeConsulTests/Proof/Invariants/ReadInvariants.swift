// SPDX-License-Identifier: MIT

@testable import FakeConsul

/// The indexes of the default-mode reads that one server returns never decrease.
struct DefaultReadsNeverGoBack: Invariant {
    static let name = "indexes of default reads never go back"

    private struct Place: Hashable {
        let agent: Int
        let key: String
    }

    /// The highest index returned, and the sequence number of that response.
    private var told: [Place: [(answered: Int, index: UInt64)]] = [:]

    mutating func answered(_ exchange: Exchange) -> String? {
        let place = Place(agent: exchange.agent, key: exchange.key)
        // Only responses that preceded this request constrain it.
        let before = told[place, default: []].filter { $0.answered < exchange.asked }.map(\.index).max() ?? 0
        told[place, default: []].removeAll { $0.index <= exchange.index && $0.answered < exchange.asked }
        told[place, default: []].append((exchange.answered, exchange.index))
        guard exchange.index < before else { return nil }
        return "agent \(exchange.agent) answered \(exchange.index) for \(exchange.key), after \(before)"
    }
}

/// A `?consistent` read reflects every change that any server had applied when the request was sent.
struct ConsistentReadsAreFresh: Invariant {
    static let name = "consistent reads are never stale"

    mutating func answered(_ exchange: Exchange) -> String? {
        guard exchange.isConsistent, exchange.index < exchange.latestChange else { return nil }
        return "agent \(exchange.agent) answered \(exchange.index) for \(exchange.key), which had changed at "
            + "\(exchange.latestChange)"
    }
}
