// SPDX-License-Identifier: MIT

extension Request {
    /// The user agent of test helpers, also in other languages, and of the simulation's own requests.
    package static let helperUserAgent = "fake-consul-helper"
    /// The user agent recorded for requests that are forwarded through the simulation's API.
    static let forwardedUserAgent = "web UI"

    /// True if the request comes from a test helper, the web UI or the simulation itself.
    var isOwn: Bool { userAgent == Self.helperUserAgent || userAgent == Self.forwardedUserAgent }

    /// Keeps the request out of the journal's checks.
    mutating func markAsOwn() {
        userAgent = Self.helperUserAgent
        headers[.userAgent] = userAgent
    }
}
