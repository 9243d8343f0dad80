// SPDX-License-Identifier: MIT

/// The ways in which the outcome of a request can differ from that in a healthy cluster.
///
/// This is not an `OptionSet`, whose generic methods are slow in debug builds.
struct Symptoms {
    private let bits: UInt8

    static let none = Symptoms(bits: 0)
    /// A wire rule, a trigger or a DNS fault has acted on the request.
    static let interception = Symptoms(bits: 1)
    /// A server error, a broken connection, or a wait for a leader.
    static let error = Symptoms(bits: 2)
    static let delay = Symptoms(bits: 4)
    static let staleData = Symptoms(bits: 8)
    /// A session, a service or a check is gone, or an index has gone back.
    static let lostState = Symptoms(bits: 16)
    /// Nodes, instances or their health differ from the previous response.
    static let changedCatalog = Symptoms(bits: 32)
    /// Anything differs from the previous response. Clients cause that too, so only faults of the data explain it.
    static let changedData = Symptoms(bits: 64)

    var isEmpty: Bool { bits == 0 }

    func overlaps(_ other: Self) -> Bool {
        bits & other.bits != 0
    }

    static func + (a: Self, b: Self) -> Self {
        Self(bits: a.bits | b.bits)
    }

    static func - (a: Self, b: Self) -> Self {
        Self(bits: a.bits & ~b.bits)
    }
}

extension Fault {
    var isSchedule: Bool {
        if case .randomFaults = self { true } else { false }
    }

    /// Returns the symptoms that the fault itself can cause. Its parts have their own.
    ///
    /// - Parameter onlyOnServers: true if it spares the client agents and instances, whose health the catalog shows.
    func symptoms(onlyOnServers: Bool) -> Symptoms {
        let outage: Symptoms = .error + .delay + .staleData + .lostState + (onlyOnServers ? .none : .changedCatalog)
        return switch self {
        case .wire(let rule): rule.match.agent == nil ? .interception : .interception + .changedCatalog
        case .trigger(.reload, _, _, _, _, _): .lostState
        case .trigger, .dns: .interception
        case .randomFaults, .resume: .none
        case .untidy: .changedCatalog + .changedData
        case .skewClock: .lostState + .changedCatalog
        case .fail(.sessionGone, _), .fail(.indexGoesBack, _), .fail(.watchesAbandoned, _):
            .error + .lostState + .changedData
        case .fail(let failure, _): failure.changesData ? .lostState + .changedCatalog : .none
        case .restart(_, wipingData: true, _, _, _, _): onlyOnServers ? outage + .changedData : outage
        default: outage
        }
    }
}

extension FailureMode {
    /// True if the failure acts on Consul's data or membership, so that a client can also notice it after its end.
    var changesData: Bool { Self.failuresOfData.contains(self) }

    private static let failuresOfData: [FailureMode] = [
        .sessionGone, .indexGoesBack, .watchesAbandoned, .startsEmpty, .unknownService, .checksCritical, .catalogGhost,
        .duplicates, .gossipFlap, .clockSkew, .maintenance, .agentReplaced,
    ]
}

extension JournalRecord {
    /// A healthy cluster responds within a few milliseconds.
    static let minDelay = Duration.milliseconds(50)

    /// True if the request was served. Unlike a missing key, an unknown path or session has no index.
    var hasSucceeded: Bool {
        guard dnsCode == nil else { return !isError }
        return !isTruncated && !isFiltered && (status >= 200 && status < 300 || status == 404 && responseIndex > 0)
    }

    /// True if an error status is Consul's result: a transaction was rolled back, or a service is unhealthy.
    var hasResultInStatus: Bool {
        guard let access, rule.isEmpty, !isTruncated, missingPermission == nil else { return false }

        return switch status {
        case 409: !access.operations.isEmpty
        case 429, 503: access.operations == [.readLocalHealth]
        default: false
        }
    }

    /// A key that is equal for requests whose responses are comparable.
    var endpoint: String {
        guard method != .get else { return path }
        return method.name + (method == .dns ? path + query : path)
    }

    var readsCatalog: Bool {
        method == .dns
            || method == .get
                && ["/v1/health/", "/v1/catalog/", "/v1/query/", "/v1/agent/health/"].contains { path.hasPrefix($0) }
    }

    /// The symptoms that a completed request shows by itself.
    var symptoms: Symptoms {
        guard rule.isEmpty else { return .interception }

        var symptoms = isOutdated ? Symptoms.staleData : .none
        if isError && (status < 400 || status >= 500 || status == 429) || heldFor > .zero || wakeReason == .abandoned {
            symptoms = symptoms + .error
        }
        // A valid token is unknown during a log replay, and has no permissions while its agent finds no server.
        if status == 403, missingPermission == nil {
            symptoms = symptoms + .error
        }
        if status == 404, method == .put, path.hasPrefix("/v1/session/renew/") || path.hasPrefix("/v1/agent/check/") {
            symptoms = symptoms + .lostState
        }
        return isDelayed ? symptoms + .delay : symptoms
    }

    /// True if the request was slow, apart from the time for which it was meant to block.
    private var isDelayed: Bool {
        let duration = (endedAt ?? at) - at
        guard duration >= Self.minDelay else { return false }
        guard parkedAt != nil else { return true }

        let longest = longestWait
        return duration - (blockedFor > .zero ? min(blockedFor, longest) : longest) >= Self.minDelay
    }
}
