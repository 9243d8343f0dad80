// SPDX-License-Identifier: MIT

/// Finds out whether any client has seen the symptom that a named failure promises.
///
/// A client can be affected by a fault without seeing its symptom. For example, a watch that gets an ordinary update
/// during an election has seen no error.
final class SymptomTracker {
    private struct Awaited {
        let id: FaultID
        let symptom: FailureSymptom
        let since: Instant
        /// A response with a higher index has data that changed after the failure began.
        let index: UInt64
        let lostSessions: Int
        var end = Instant.latest

        /// Returns true if a request can have met the failure.
        func covers(_ record: JournalRecord) -> Bool {
            record.agent < JournalReader.firstInstance && (symptom.outlastsFailure || record.at <= end)
        }
    }

    /// The failures whose symptoms no client has seen yet.
    private var awaited: [Awaited] = []

    /// The paths at which a monitor reads whether there is a leader.
    private static let statusPaths = [
        "/v1/status/", "/v1/operator/", "/v1/agent/self", "/v1/agent/metrics", "/v1/agent/members",
    ]

    var isAwaitingAny: Bool { !awaited.isEmpty }

    func isAwaited(_ id: FaultID) -> Bool {
        awaited.contains { $0.id == id }
    }

    func await(_ symptom: FailureSymptom, of id: FaultID, since: Instant, index: UInt64, lostSessions: Int) {
        awaited = awaited.suffix(2 * FaultTable.maxActiveFaults)
        awaited.append(Awaited(id: id, symptom: symptom, since: since, index: index, lostSessions: lostSessions))
    }

    func faultEnded(_ id: FaultID, now: Instant) {
        if let position = awaited.firstIndex(where: { $0.id == id }) {
            awaited[position].end = now
        }
    }

    func recordSight(of id: FaultID) {
        awaited.removeAll { $0.id == id }
    }

    /// - Parameter open: the requests in flight. A client whose request is stuck has seen an outage too.
    func hasBeenSeen(_ id: FaultID, among open: @autoclosure () -> [JournalRecord], now: Instant) -> Bool {
        guard let failure = awaited.first(where: { $0.id == id }) else { return true }
        guard failure.symptom == .noLeader || failure.symptom == .error else { return false }

        return open().contains { record in
            guard record.isUnderTest, failure.covers(record), record.status == 0, record.rule.isEmpty else {
                return false
            }
            return record.heldFor > .zero || record.parkedAt == nil && now - record.at >= JournalRecord.minDelay
        }
    }

    /// - Parameters:
    ///   - lastIndex: the index of the previous response to the same method and path; zero if there was none.
    ///   - lostSessions: see `Exposure.lostSessions`.
    func requestEnded(_ record: JournalRecord, lastIndex: UInt64, lostSessions: Int) {
        let hasLowerIndex = record.responseIndex > 0 && record.responseIndex < max(record.requestIndex, lastIndex)
        awaited.removeAll { failure in
            failure.covers(record)
                && Self.shows(failure, record, hasLowerIndex, hasLostSession: lostSessions > failure.lostSessions)
        }
    }

    private static func shows(
        _ failure: Awaited,
        _ record: JournalRecord,
        _ hasLowerIndex: Bool,
        hasLostSession: Bool
    ) -> Bool {
        let hasFailed = record.symptoms.overlaps(.error + .delay)
        let hasResponse = record.status > 0 || record.dnsCode != nil
        let hasNewData =
            hasResponse && (record.responseIndex == 0 || record.responseIndex > failure.index || hasLowerIndex)
        let concernsLocks = hasNewData && record.concernsLocks
        let readsRegistrations = record.readsCatalog || record.method == .get && record.path.hasPrefix("/v1/agent/")
        let seesCatalog = hasNewData && readsRegistrations || hasLostSession && concernsLocks

        switch failure.symptom {
        case .changedResponse:
            return false
        case .error:
            return hasFailed
        case .noLeader:
            return hasFailed || record.reportsNoLeader && !record.mayBeStreamed
                || hasResponse && statusPaths.contains(where: record.path.hasPrefix)
        case .oldData:
            return record.outdatedFor > .zero
        case .lowerIndex:
            return hasLowerIndex
        case .lostData:
            return hasLowerIndex || hasResponse && record.at >= failure.since && record.status < 500
        case .endedQuery:
            return hasResponse && record.wakeReason == .abandoned
        case .lostSession:
            return concernsLocks
        case .changedCatalog:
            return seesCatalog
        case .lostRegistration:
            let isUpdate = ["/v1/agent/check/", "/v1/agent/service/"].contains(where: record.path.hasPrefix)
            return seesCatalog || hasResponse && isUpdate || record.isRefused
        }
    }
}

extension JournalRecord {
    /// True if an agent may have served the request from a stream. Streamed responses never report a leader.
    fileprivate var mayBeStreamed: Bool {
        path.hasPrefix("/v1/health/") && (requestIndex > 0 || QueryParameters.parse(query).has("cached"))
    }

    /// True if the request uses a session, or reads keys, which sessions can hold.
    fileprivate var concernsLocks: Bool {
        guard path.hasPrefix("/v1/kv/") else { return path.hasPrefix("/v1/session/") || path == "/v1/txn" }

        let parameters = QueryParameters.parse(query)
        return method == .get || parameters.has("acquire") || parameters.has("release")
    }
}
