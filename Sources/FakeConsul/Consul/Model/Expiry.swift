// SPDX-License-Identifier: MIT

/// A session, a check, a service or a token that has run out of time.
package struct Expiry {
    package enum Subject: Sendable {
        /// `key` is one of its locked keys; nil if it holds no lock.
        case session(key: String?)
        case check(id: String)
        /// Its check has been critical for too long.
        case service(id: String)
        case token
    }

    package let subject: Subject
    /// The number of the agent whose node it belongs to; nil if there is none.
    package let agent: Int?
    /// The time of its creation or last renewal, or from which the service has been critical.
    package let since: Instant
}
