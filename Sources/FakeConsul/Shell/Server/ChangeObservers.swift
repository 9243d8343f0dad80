// SPDX-License-Identifier: MIT

/// The in-process callers that are waiting for the next event in the cluster.
final class ChangeObservers {
    private var handlers: [() -> Void] = []
    /// The trace's length when the last handler was added.
    private var eventCount = 0

    /// Calls `handler` after the next event in the cluster, or after some real time at the latest, because the caller
    /// may also be waiting for a client's own state.
    func add(for world: World, on loop: EventLoop, within maxDelay: Duration, _ handler: @escaping () -> Void) {
        eventCount = world.cluster.trace.recorded
        let timer = loop.schedule(after: maxDelay, owner: self) { $0.notify() }
        handlers.append {
            loop.cancel(timer)
            handler()
        }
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
