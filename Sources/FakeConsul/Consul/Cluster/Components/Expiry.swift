// SPDX-License-Identifier: MIT

/// A session, a TTL check or a critical service that has run out of time.
package struct Expiry {
    /// A phrase such as `the check "db"`.
    package let subject: String
    /// The number of the agent whose node it belongs to; nil if that node has no agent.
    package let agent: Int?
    /// The time of its last renewal, or from which the service has been critical.
    package let since: Instant
}
