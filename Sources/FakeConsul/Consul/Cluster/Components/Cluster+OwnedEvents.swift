// SPDX-License-Identifier: MIT

/// Schedules work for an object other than the cluster, such as the DNS responder.
///
/// The cluster holds the owner weakly and passes it to the closure, so the closure needs no capture list and creates no
/// retain cycle. If the owner has been deallocated, the event does nothing.
///
/// Do not pass a `Cluster`, an `Agent` or a `Server` as the owner: a weak reference slows down every later retain and
/// release of an object.
extension Cluster {
    /// Schedules work for an agent's process. The work is dropped if that process has exited by then.
    @discardableResult
    func runAfter<Owner: AnyObject>(
        _ delay: Duration,
        at agent: Agent,
        owner: Owner,
        _ work: @escaping (Owner) -> Void
    ) -> EventID {
        machines.runAfter(delay, at: agent) { [weak owner] _ in owner.map(work) }
    }

    /// Schedules an event. If `machine` is nil, the event is not tied to a process.
    @discardableResult
    func schedule<Owner: AnyObject>(
        after delay: Duration,
        on machine: MachineID? = nil,
        owner: Owner,
        _ work: @escaping (Owner) -> Void
    ) -> EventID {
        machines.schedule(at: now + delay, on: machine) { [weak owner] _ in owner.map(work) }
    }

    /// Holds work for a frozen process until the process resumes. Calls `dropped` instead if the process exits first.
    func hold<Owner: AnyObject>(
        on machine: MachineID,
        owner: Owner,
        _ work: @escaping (Owner) -> Void,
        dropped: ((Owner) -> Void)? = nil
    ) {
        machines.hold(
            on: machine,
            { [weak owner] _ in owner.map(work) },
            dropped: dropped.map { dropped in { [weak owner] _ in owner.map(dropped) } }
        )
    }
}
