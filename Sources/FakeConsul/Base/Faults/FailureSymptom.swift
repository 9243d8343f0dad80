// SPDX-License-Identifier: MIT

/// The effect that a named failure promises. A test is inconclusive unless a client has seen it.
enum FailureSymptom: String, Sendable {
    /// A wire rule has changed, delayed or withheld a response. This applies to any failure that consists of rules.
    case changedResponse = "changed_response"
    /// A request has failed or was delayed.
    case error
    /// A request has failed or was delayed, or its response reported no leader.
    case noLeader = "no_leader"
    case oldData = "old_data"
    case lowerIndex = "lower_index"
    /// The servers have served a request without their former data.
    case lostData = "lost_data"
    /// A blocking query has returned early.
    case endedQuery = "ended_query"
    /// A client has used a session, or has read a key that has changed.
    case lostSession = "lost_session"
    /// A client has read nodes, instances or checks that have changed.
    case changedCatalog = "changed_catalog"
    /// The same, or a client has updated a service or a check.
    case lostRegistration = "lost_registration"

    /// True if a request that starts after the failure's end can still show the symptom.
    var outlastsFailure: Bool {
        switch self {
        case .lowerIndex, .lostData, .lostSession, .lostRegistration: true
        case .changedResponse, .error, .noLeader, .oldData, .endedQuery, .changedCatalog: false
        }
    }
}
