// SPDX-License-Identifier: MIT

extension Request {
    /// The user agent of test helpers, also in other languages, and of the simulation's own requests.
    package static let helperUserAgent = "fake-consul-helper"
    /// The user agent recorded for requests that are forwarded through the simulation's API.
    static let forwardedUserAgent = "web UI"
    static let healthCheckUserAgent = "Consul Health Check"

    /// True if the request comes from a test helper, the web UI, a health check or the simulation itself.
    var isOwn: Bool {
        userAgent == Self.helperUserAgent || userAgent == Self.forwardedUserAgent
            || userAgent == Self.healthCheckUserAgent
    }

    /// Keeps the request out of the journal's checks.
    mutating func markAsOwn() {
        userAgent = Self.helperUserAgent
        headers[.userAgent] = userAgent
    }
}
