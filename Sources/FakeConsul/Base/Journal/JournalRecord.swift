// SPDX-License-Identifier: MIT

/// The event that ended the wait of a blocking query.
package enum JournalWakeReason: String, Hashable, Sendable, CaseIterable {
    /// The request did not wait for a change of the data.
    case none
    /// The index in the request was already outdated.
    case index
    /// The requested data changed.
    case key
    /// The wait time ended.
    case timeout
    /// A snapshot was restored, which ends all blocking queries.
    case abandoned
    /// The request failed while it waited.
    case error
    /// The client hung up.
    case hangUp = "hang_up"
    /// A wire rule ended the wait.
    case rule
}

/// A request as the journal stores it. It shares the request's own strings.
struct JournalRecord {
    let number: UInt64
    var at: Instant
    let agent: Int
    let method: HTTPMethod
    let path: String
    let query: String
    let client: String
    let userAgent: String
    let token: TokenFingerprint
    /// The index in the request; zero without one.
    let requestIndex: UInt64
    /// The application process that has sent the request.
    var process: String?
    /// Nil for a call to an instance, and unless rules or a search observe the run.
    var access: RequestAccess?
    /// See `Request.isFromHelper`.
    var isFromHelper = false
    /// The index that the server had applied when it read the data; zero if there is no `access`, or no such read.
    var readIndex: UInt64 = 0
    var responseIndex: UInt64 = 0
    var wakeReason = JournalWakeReason.none
    /// The response status; zero if there is no response, and for DNS queries.
    var status = 0
    var dnsCode: Int?
    var bytes = 0
    /// True if the connection broke before the end of the response body.
    var isTruncated = false
    /// True if a write got `false`, as after a lost CAS.
    var isDeclined = false
    /// True if the response has said that its server knows no leader. Only set while a failure awaits its symptom.
    var reportsNoLeader = false
    /// The start of an error message.
    var message = ""
    /// The ID of the wire rule that applied; empty if none did.
    var rule = ""
    var heldFor = Duration.zero
    /// How long the returned data had been outdated on the server that read it.
    var outdatedFor = Duration.zero
    var parkedAt: Instant?
    var blockedFor = Duration.zero
    /// The time of the response, or of the client's disconnect.
    var endedAt: Instant?
    /// True for a request of the simulation or of a test helper, which says nothing about the client under test.
    var isOwn = false
    /// True for a request of the code under test.
    var isUnderTest = false
    /// True if a fault has affected such a request.
    var isAffected = false
    /// True if ACLs have removed all elements of the response.
    var isFiltered = false
    /// The permission for whose lack the request was denied or its results were filtered: `'node:read' on "c1"`.
    var missingPermission: String?
    /// True if the port was closed, so that the request never arrived.
    var isRefused = false
    /// The reason why the request has not reached its receiver, or the response has not reached the client.
    var networkError: String?
    /// The changes of keys that the path doesn't name: those of a transaction, and the deletion of a prefix.
    var keyChanges: [DataOperation] = []
    /// The token that the request's secret belonged to at the time; nil unless the journal keeps contents.
    var tokenName: TokenName?
    /// Nil unless the journal keeps details.
    var details: RequestDetails?
}

/// Identifies an ACL token without its secret.
struct TokenName: Hashable, Sendable {
    let accessorID: String
    let description: String
}

extension HTTPMethod {
    /// Stands for DNS queries, which have no method.
    static let dns = HTTPMethod("DNS")
    /// Stands for failed connections to service instances, whose request is unknown.
    static let tcp = HTTPMethod("TCP")
}

extension JournalRecord {
    /// The client's address without its port, and its user agent.
    var clientName: String {
        let host = String(Request.host(of: client))
        return userAgent.isEmpty ? host : "\(host) \(userAgent)"
    }

    /// True if the request failed. A missing key or name is not a failure, and neither is a client that disconnects.
    var isError: Bool {
        if networkError != nil {
            return endedAt != nil
        }
        if let dnsCode {
            return dnsCode != DNSResponseCode.noError.rawValue && dnsCode != DNSResponseCode.nameError.rawValue
        }
        if status == 0 {
            return endedAt != nil && wakeReason != .hangUp
        }

        return isTruncated || status >= 400 && status != 404
    }

    /// True if the client got an error or no response, including when it disconnected first.
    var isErrorOrHangUp: Bool { isError || status == 0 && dnsCode == nil && endedAt != nil }

    /// True if timelines and diagrams show the request as failed.
    ///
    /// Besides errors, that is a write whose session or check is gone, and a request that its client has given up on.
    /// A client may cancel a blocking query that it no longer needs, unless a fault has kept the response from it.
    var isShownAsFailed: Bool {
        isError || status == 404 && method != .get && method != .head
            || isErrorOrHangUp && (parkedAt == nil || isAffected)
    }

    var longestWait: Duration { QueryParameters.parse(query).longestWait }

    /// True if the returned data had been overwritten at least a second earlier. Followers always lag slightly.
    var isOutdated: Bool { outdatedFor >= .seconds(1) }

    /// The missing permission, if it is likely to matter to the client.
    ///
    /// Consul applies ACLs before a filter, so the hidden results may be ones that the client didn't want.
    var neededPermission: String? {
        guard let missingPermission else { return nil }
        return isError || isFiltered || !QueryParameters.parse(query).has("filter") ? missingPermission : nil
    }

    var explanation: String {
        let message = networkError ?? message
        var reasons = message.isEmpty ? [] : [message]
        if !rule.isEmpty {
            reasons.append("wire rule \(rule)")
        }
        if let missingPermission, !isError {
            reasons.append("results are hidden without \(missingPermission)")
        }
        if heldFor > .zero {
            reasons.append("waited \(GoDuration.format(heldFor.rounded)) for a leader")
        }
        if parkedAt != nil, let end = wakeReason.explanation {
            reasons.append("blocked for \(GoDuration.format(blockedFor.rounded)) until \(end)")
        } else if blockedFor >= .seconds(1) {
            reasons.append("waited \(GoDuration.format(blockedFor.rounded)) for the agent's sync with the catalog")
        }
        if isOutdated {
            reasons.append("the data was \(GoDuration.format(outdatedFor.rounded)) old")
        }
        if isTruncated {
            reasons.append("the connection broke during the response")
        }
        if isError, status == 0, dnsCode == nil, message.isEmpty {
            reasons.append(method == .dns ? "no response" : "the connection broke")
        }

        return reasons.joined(separator: ", ")
    }
}

extension QueryParameters {
    /// The time for which a request may block, by Consul's default limits. Consul adds up to a sixteenth to `wait`.
    var longestWait: Duration {
        let requested = self["wait"].flatMap { try? GoDuration.parse($0) } ?? .zero
        let wait: Duration = requested > .zero ? min(requested, .seconds(600)) : .seconds(300)
        return wait + wait / 16
    }
}

extension JournalWakeReason {
    /// A phrase that completes "blocked until ..."; nil unless a blocking query has ended.
    fileprivate var explanation: String? {
        switch self {
        case .none: nil
        case .index, .key: "the data changed"
        case .timeout: "it timed out"
        case .abandoned: "a snapshot was restored"
        case .error: "it failed"
        case .hangUp: "the client hung up"
        case .rule: "a wire rule ended it"
        }
    }
}

extension Duration {
    fileprivate var rounded: Duration { .milliseconds(milliseconds) }
}
