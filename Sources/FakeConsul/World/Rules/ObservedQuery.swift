// SPDX-License-Identifier: MIT

/// The requests of one start of a process for one target: a watch, a poll, a periodic write, or a single request.
final class ObservedQuery {
    /// The blocking queries that the client has closed after the same time, before their wait was over.
    struct Cancellations {
        let count: Int
        let after: Duration
        let last: Instant
    }

    /// A description that is the same in every run.
    let name: String
    let access: RequestAccess
    var rhythm: Rhythm
    /// The wait of its latest blocking query; zero if it is no watch.
    var wait = Duration.zero
    /// The journal's numbers of its requests that have not ended.
    var open: [UInt64] = []
    /// The number of its latest blocking query.
    var lastBlocking: UInt64?
    /// Its latest request that has ended.
    private(set) var last: JournalRecord?
    private var lastSuccess: JournalRecord?
    /// True if the client has closed its latest request.
    private(set) var isCancelled = false
    /// The latest failure, unless a request has succeeded since.
    var interruptedAt: Instant?
    /// The index that the client has sent when it got a lower one.
    var outdatedIndex: UInt64?
    var cancellations: Cancellations?
    /// The longest time for which the client has kept a request open.
    private(set) var longestOpenTime = Duration.zero
    /// The latest times at which a response has differed from the one before.
    private(set) var changes: [Instant] = []
    /// The number of its requests that came right after a change in another query, minus that of the others.
    var reactionBalance = 0
    /// The names of the watches that were open at the same time as one of its requests.
    var concurrentWatches: Set<String> = []
    /// The number of its requests that came while the client's state was read, minus that of the others.
    var demandBalance = 0
    /// The data of its latest successful response.
    private(set) var items: Set<Int> = []
    private(set) var itemsChangedAt: Instant
    var causes: [QueryCause] = []
    /// The time since which the client has had a cause to send it; nil while it has none.
    var causedSince: Instant?

    private static let maxChanges = 16

    init(_ name: String, _ access: RequestAccess, at now: Instant) {
        self.name = name
        self.access = access
        rhythm = Rhythm(at: now)
        itemsChangedAt = now
        causedSince = now
    }

    /// The wait without Consul's jitter.
    var requestedWait: Duration { wait * 16 / 17 }
    var isWatch: Bool { wait > .zero }
    var isBlocked: Bool { lastBlocking.map(open.contains) ?? false }
    var hasSucceeded: Bool { lastSuccess != nil }

    /// True if the rules for sessions or registrations cover it, or if it only resolves a host name.
    var isAuxiliary: Bool {
        guard access.requestClass.method != HTTPMethod.dns.name else { return !access.has { $0.service != nil } }

        if access.isRead {
            return access.has { $0 == .readSessions || $0 == .readRegistrations }
        }
        return !access.usesServers || access.has { $0.isOnSessions }
    }

    func continues(at now: Instant) -> Bool {
        guard hasSucceeded || isWatch else { return false }
        return isWatch && !open.isEmpty || !isCancelled && rhythm.continues(at: now)
    }

    func ended(_ request: ObservedRequest, at now: Instant) {
        let record = request.record
        open = open.count == 1 ? [] : open.filter { $0 != record.number }
        last = record
        isCancelled = request.isCancelled
        longestOpenTime = max(longestOpenTime, now - record.at)

        // A client can also stop at an unusual success, such as a 404 or a lower index. That of events is a hash.
        let isLower = record.responseIndex > 0 && record.responseIndex < record.requestIndex && access.usesServers
        let isUnusual = isWatch && !isCancelled && record.isAffected && (record.status == 404 || !record.rule.isEmpty)
        interruptedAt = request.hasTransientFailure || isLower || isUnusual ? now : nil
        // A client rightly ignores the headers of a response that breaks off.
        outdatedIndex = isLower && !record.isErrorOrHangUp ? record.requestIndex : nil

        guard request.hasSucceeded else { return }

        if let old = lastSuccess, access.isRead, old.responseIndex != record.responseIndex || old.bytes != record.bytes
        {
            changes = changes.suffix(Self.maxChanges - 1) + [now]
        }
        if access.isRead, lastSuccess == nil || changes.last == now, case let latest = request.items, latest != items {
            items = latest
            itemsChangedAt = now
        }
        lastSuccess = record
    }
}
