// SPDX-License-Identifier: MIT

/// The in-process callers that are waiting for the next event in the cluster.
final class ChangeObservers {
    private var handlers: [() -> Void] = []
    /// The trace's length when the last handler was added.
    private var eventCount = 0

    private static let maxDelay = Duration.milliseconds(10)

    /// Calls `handler` after the next event in the cluster, or after a few milliseconds at the latest, because the
    /// caller may also be waiting for a client's own state.
    func add(for world: World, on loop: EventLoop, _ handler: @escaping () -> Void) {
        handlers.append(handler)
        eventCount = world.cluster.trace.recorded
        loop.schedule(after: Self.maxDelay, owner: self) { $0.notify() }
    }

    func notify(ifChanged world: World) {
        if !handlers.isEmpty, eventCount != world.cluster.trace.recorded {
            notify()
        }
    }

    func notify() {
        for handler in handlers.takeAll() {
            handler()
        }
    }
}
