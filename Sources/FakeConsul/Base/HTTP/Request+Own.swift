// SPDX-License-Identifier: MIT

extension Request {
    /// The user agent of test helpers, also in other languages.
    static let helperUserAgent = "fake-consul-helper"
    /// The user agent of the simulation's own requests, such as those of a scenario's steps.
    package static let internalUserAgent = "fake-consul-internal"
    /// The user agent recorded for the web UI's requests, and others that are forwarded through the simulation's API.
    static let forwardedUserAgent = "web UI"
    static let healthCheckUserAgent = "Consul Health Check"

    /// True if a test sets up or inspects data with it. Wire rules ignore such a request, and the journal hides it.
    var isFromHelper: Bool { userAgent == Self.helperUserAgent }

    /// True if the request comes from a test helper, the web UI, a health check or the simulation itself.
    var isOwn: Bool {
        isFromHelper || userAgent == Self.internalUserAgent || userAgent == Self.forwardedUserAgent
            || userAgent == Self.healthCheckUserAgent
    }

    /// Keeps the request out of the journal's checks.
    mutating func markAsOwn(isFromHelper: Bool = false) {
        userAgent = isFromHelper ? Self.helperUserAgent : Self.internalUserAgent
        headers[.userAgent] = userAgent
    }
}
