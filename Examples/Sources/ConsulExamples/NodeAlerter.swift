// SPDX-License-Identifier: MIT

import Synchronization

/// Pages once for each node that stays failed for longer than a restart takes.
///
/// It doesn't cover an outage of Consul itself, or a dead server, which autopilot removes from the catalog.
public final class NodeAlerter<ClockType: Clock<Duration>>: Sendable {
    private let gracePeriod: Duration
    private let consul: ConsulClient<ClockType>
    private let sentPages = Mutex<[String]>([])

    private struct Check: Decodable {
        enum CodingKeys: String, CodingKey {
            case node = "Node"
            case id = "CheckID"
        }

        let node: String
        let id: String
    }

    /// Creates an alerter that ignores failures shorter than the grace period.
    public init(gracePeriod: Duration, transport: any ConsulTransport, clock: ClockType) {
        self.gracePeriod = gracePeriod
        consul = ConsulClient(transport: transport, clock: clock)
    }

    /// The node of each page so far. A real alerter would call a paging service.
    public var pages: [String] { sentPages.withLock { $0 } }

    /// Polls Consul until the task is cancelled.
    ///
    /// - Throws: `CancellationError`, or a ``ConsulError`` that retrying can't fix.
    public func run() async throws {
        var deadlines: [String: ClockType.Instant] = [:]
        var paged: Set<String> = []

        while true {
            if let failed = try await failedNodes() {
                let now = consul.clock.now
                deadlines = deadlines.filter { failed.contains($0.key) }
                paged.formIntersection(failed)

                for node in failed {
                    let deadline = deadlines[node] ?? now.advanced(by: gracePeriod)
                    deadlines[node] = deadline
                    if now >= deadline, paged.insert(node).inserted {
                        sentPages.withLock { $0.append(node) }
                    }
                }
            }
            try await consul.clock.sleep(for: .seconds(10))
        }
    }

    /// Returns nil if Consul is unavailable.
    private func failedNodes() async throws -> [String]? {
        do {
            let response = try await consul.send("GET", "/v1/health/state/critical", timeout: .seconds(10))
            // A dead node's service checks keep passing.
            return try response.decode([Check].self).filter { $0.id == "serfHealth" }.map(\.node)
        } catch let error as ConsulError where error.isTransient {
            return nil
        }
    }
}
