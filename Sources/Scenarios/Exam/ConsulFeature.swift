// SPDX-License-Identifier: MIT

import FakeConsul

/// A Consul feature that a program may use.
package enum ConsulFeature: String, Sendable, CaseIterable {
    /// The program sends HTTP requests.
    case http = "HTTP"
    /// The program sends HTTP requests for data that the servers store: keys, sessions, the catalog or queries.
    case serverRequests = "requests to servers"
    /// The program sends blocking queries.
    case blockingQueries = "blocking queries"
    /// The program looks up services over HTTP.
    case services
    /// The program looks up more than one service over HTTP.
    case severalServices = "several services"
    /// The program looks up a service that has several healthy instances, over HTTP or DNS.
    case instances = "service instances"
    /// The program uses sessions.
    case locks
    /// The program registers services, or updates their checks.
    case registrations
    /// The program sends DNS queries.
    case dns = "DNS"
    /// The program calls the instances that it discovers.
    case calls = "calls to services"
    /// The program reports its state to the exam.
    case state = "-state"

    /// Returns the reason to skip a test case that requires this feature; nil if the program uses it.
    func skipReason(for usage: FeatureUsage) -> String? {
        let requests = usage.requests
        let dependencies = usage.services.filter(\.isDependency)
        let looksUpOverHTTP = requests.contains { $0.method == "GET" && $0.lookup != nil }

        func require(_ isUsed: Bool, else reason: String) -> String? {
            isUsed ? nil : reason
        }

        let onlyItself = require(
            !dependencies.isEmpty || usage.services.isEmpty,
            else: "the program looks up only its own service"
        )

        switch self {
        case .http:
            return require(requests.contains { $0.method != "DNS" }, else: "the program sends no HTTP requests")
        case .serverRequests:
            let isUsed = requests.contains {
                $0.method != "DNS" && $0.access?.usesServers == true && !$0.operations.isEmpty
            }
            return Self.http.skipReason(for: usage)
                ?? require(isUsed, else: "the program sends no requests that need a server")
        case .instances:
            if dependencies.contains(where: \.isCalled) {
                return Self.calls.skipReason(for: usage)
            }

            let isUsed = dependencies.contains { $0.healthyCount > 1 }
            return require(isUsed, else: "the program looks up no service that has several healthy instances")
        case .blockingQueries:
            let isUsed = requests.contains { $0.options.index != nil && $0.isRead }
            return require(isUsed, else: "the program sends no blocking queries")
        case .services:
            return require(looksUpOverHTTP, else: "the program looks up no services over HTTP") ?? onlyItself
        case .severalServices:
            let isUsed = looksUpOverHTTP && dependencies.count > 1
            return require(isUsed, else: "the program does not look up several services")
        case .locks:
            return require(requests.contains { $0.has(\.isOnSessions) }, else: "the program uses no locks")
        case .registrations:
            let isUsed = requests.contains { $0.has { $0.registersWithAgent || $0.isHeartbeat } }
            return require(isUsed, else: "the program registers no services")
        case .dns:
            return require(requests.contains { $0.method == "DNS" }, else: "the program sends no DNS queries")
        case .calls:
            let called = dependencies.filter(\.isCalled)
            return require(!called.isEmpty, else: "the program does not call the services that it looks up")
                ?? require(
                    called.contains { $0.healthyCount > 1 },
                    else: "the program calls no service that has several healthy instances"
                )
        case .state:
            return require(usage.showsState, else: "requires -state") ?? onlyItself
                ?? require(
                    dependencies.contains { $0.healthyCount > 0 },
                    else: "the program looks up no service that has simulated instances"
                )
        }
    }
}

/// A program's use of Consul before the faults. It determines which test cases apply, and to which services.
struct FeatureUsage {
    /// A service that the program looks up.
    struct Service {
        let name: String
        let isCalled: Bool
        /// True if the program has registered an instance of it.
        let isRegistered: Bool
        /// The number of healthy simulated instances.
        let healthyCount: Int

        /// False if the program only checks its own registration, as Vault does.
        var isDependency: Bool { isCalled || !isRegistered }

        /// The lower the rank, the more a fault of the service reveals about the program.
        fileprivate var rank: Int {
            guard isDependency else { return 5 }
            guard isCalled else { return 4 - min(healthyCount, 2) }
            return healthyCount > 1 ? 0 : 1
        }
    }

    let requests: [JournalEntry]
    let calledInstances: Set<String>
    let services: [Service]
    let showsState: Bool

    /// The names of the services: first those that the program calls, then others with instances.
    var servicesByUse: [String] {
        (0...5).flatMap { rank in services.filter { $0.rank == rank }.map(\.name) }
    }
}

extension JournalEntry {
    /// The time at which the request completed or was abandoned; nil if it is still pending.
    var endedAt: Instant? { duration.map { at + $0 } }
    var operations: [DataOperation] { access?.operations ?? [] }
    var lookup: Lookup? { access.flatMap(Lookup.init) }
    var isRead: Bool { access?.isRead ?? false }

    /// Returns true if any of its operations meets the condition.
    func has(_ condition: (DataOperation) -> Bool) -> Bool {
        operations.contains(where: condition)
    }

    /// True if the request got no successful response. A client that disconnects is assumed to have timed out.
    var hasFailed: Bool { isError || status == nil && dnsStatus == nil && duration != nil }
}
