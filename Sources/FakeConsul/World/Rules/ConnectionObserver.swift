// SPDX-License-Identifier: MIT

/// Notices a process that keeps opening connections to its agent, although ever more of its earlier ones are idle.
///
/// A burst leaves its idle connections at once, and a pool that fills slowly returns to its earlier connections.
struct ConnectionObserver {
    /// The client's addresses on the new connections that have found more idle ones than any before.
    private var additions: [String] = []
    private var lastAddition: Instant?
    private var maxIdleCount = 0

    private static let minAdditions = 10
    private static let burstTime = Duration.seconds(1)

    /// Records a request.
    ///
    /// - Parameter idleCount: the number of the client's idle connections; nil unless the request's connection is new.
    mutating func record(from address: String, idleCount: Int?, at now: Instant) {
        guard let idleCount else {
            if additions.dropLast().contains(address) {
                additions = []
            }
            return
        }

        let isInBurst = lastAddition.map { now - $0 < Self.burstTime } ?? false
        if idleCount > maxIdleCount, !isInBurst, additions.count < ObservedClient.maxEntries {
            additions.append(address)
            lastAddition = now
        }
        maxIdleCount = max(maxIdleCount, idleCount)
    }

    func findings(of name: String) -> [RuleFinding] {
        guard additions.count >= Self.minAdditions else { return [] }

        let message = "\(name) keeps opening connections to its agent, and leaves the earlier ones open and idle"
        return [RuleFinding(.leaksConnections, .warning, message)]
    }
}
