// SPDX-License-Identifier: MIT

/// Something that a client does continuously. It has the same value in every run, so the run without faults can show
/// what must go on in the others.
package struct ClientActivity: Hashable, Comparable, Sendable {
    enum Kind: String, CaseIterable {
        /// A watch, or a repeated read.
        case read
        /// Such a read that follows only the client's own clock, from early in the run.
        case poll
        /// Any other repeated request.
        case request
        /// A request that the client sends when its state is read, and so never owes.
        case demand
        /// A rate of requests at which failures look like retries.
        case load
        case service
        /// A service's checks pass.
        case health
        /// A service fails its own check from time to time.
        case failures
        case heartbeats
        case lock
        /// Clients overwrite a key, whatever they have read.
        case overwrites
    }

    /// Empty if it doesn't matter which client does it.
    let client: String
    let kind: Kind
    /// The request, the service or the key.
    let subject: String

    init(_ kind: Kind, _ subject: String, of client: String = "") {
        self.client = client
        self.kind = kind
        self.subject = subject
    }

    /// The form in a schedule.
    var fields: [String] { [client, kind.rawValue, subject] }

    init?(fields: [String]) {
        guard fields.count == 3, let kind = Kind(rawValue: fields[1]) else { return nil }
        self.init(kind, fields[2], of: fields[0])
    }

    package static func < (a: Self, b: Self) -> Bool {
        a.fields.lexicographicallyPrecedes(b.fields)
    }
}
