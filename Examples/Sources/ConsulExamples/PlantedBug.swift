// SPDX-License-Identifier: MIT

/// A bug that a test can switch on, to show that the simulation finds it.
///
/// Each bug is one `if` statement in the examples. When you copy them, delete those statements and this file.
package enum PlantedBug: Sendable {
    /// The leader doesn't step down while it can't reach Consul, although its session expires in the meantime.
    case keepsLostLock
    /// The client retries after the status 500, but gives up when it hits a rate limit.
    case retriesOnlyOn500
    /// The discovery client replaces its instances with an empty list.
    case trustsEmptyList
    /// The discovery client discards responses with a lower index as outdated.
    case missesIndexGoingBack
    /// The discovery client's delivery task can read the cache before another task has updated it.
    case notifiesWhileStoring

    /// The bug of the current task and its children; nil for correct behaviour.
    @TaskLocal package static var current: PlantedBug?
}
