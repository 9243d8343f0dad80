// SPDX-License-Identifier: MIT

/// The simulated machines: their time, the network between them, and everything that is scheduled to happen.
///
/// An event can belong to the process on a machine. It waits while the process is frozen, and ends with it.
final class Machines {
    private struct Event {
        /// The machine whose process must run; nil if the event needs none.
        let machine: MachineID?
        /// True for a message in the network, for which a client's request may be waiting.
        var isMessage = false
        /// True if the event runs before all other waiting events when its frozen process resumes.
        var isTimer = false
        let run: () -> Void
        /// Called if the process ends while the event waits for it.
        var dropped: (() -> Void)?
        /// The ID that its owner knows, once the event has waited for a frozen process.
        var id: EventID?
    }

    private(set) var now: Instant
    let startedAt: Instant
    let links = Links()
    var random: SeededRandom
    private var queue = EventQueue<Event>()
    /// The events that wait for frozen processes, in order.
    private var waiting: [MachineID: [Event]] = [:]
    /// The new IDs of events that have waited and run next, by the IDs that their owners know.
    private var released: [EventID: EventID] = [:]
    private(set) var messageCount = 0

    init(startingAt now: Instant, random: SeededRandom) {
        self.now = now
        startedAt = now
        self.random = random
    }

    var nextDeadline: Instant? { queue.next }
    var deadlines: [EventID: Instant] { queue.deadlines }

    /// Moves the time to the next event and runs it, or to the limit, and then returns false. Time never goes back.
    func runNext(upTo limit: Instant) -> Bool {
        let id = queue.nextID
        guard let (deadline, event) = queue.popNext(upTo: limit) else {
            now = max(now, limit)
            return false
        }

        now = max(now, deadline)
        if event.isMessage {
            messageCount -= 1
        }
        if let id = event.id {
            released[id] = nil
        }

        switch event.machine.map({ links[$0] }) ?? .running {
        case .running:
            event.run()
        case .frozen:
            var held = event
            held.id = event.id ?? id
            if let machine = event.machine {
                waiting[machine, default: []].append(held)
            }
        case .dead:
            event.dropped?()
        }

        return true
    }

    /// Schedules an event. Without a machine, it needs no process.
    @discardableResult
    func schedule(
        at time: Instant,
        on machine: MachineID? = nil,
        _ run: @escaping () -> Void
    ) -> EventID {
        queue.schedule(at: time, Event(machine: machine, run: run))
    }

    /// Schedules a timer of a process. A process that resumes fires its overdue timers before it reads its sockets.
    @discardableResult
    func setTimer(at time: Instant, on machine: MachineID, _ run: @escaping () -> Void) -> EventID {
        queue.schedule(at: time, Event(machine: machine, isTimer: true, run: run))
    }

    func cancel(_ event: EventID) {
        if queue.cancel(event) {
            return
        }
        if let new = released.removeValue(forKey: event) {
            queue.cancel(new)
        }

        for machine in waiting.keys {
            waiting[machine]?.removeAll { $0.id == event }
        }
    }

    /// Sends a message through the network. It arrives at the machine after the delay.
    func send(to machine: MachineID, after delay: Duration, _ arrived: @escaping () -> Void) {
        messageCount += 1
        queue.schedule(at: now + delay, Event(machine: machine, isMessage: true, run: arrived))
    }

    func travelTime(from source: MachineID, to target: MachineID) -> Duration {
        links.travelTime(from: source, to: target, using: &random)
    }

    /// Keeps work for a frozen process until it goes on.
    func hold(on machine: MachineID, _ run: @escaping () -> Void, dropped: (() -> Void)? = nil) {
        waiting[machine, default: []].append(Event(machine: machine, run: run, dropped: dropped))
    }

    /// The number of held events whose owner must know if they are dropped.
    var heldCount: Int {
        waiting.isEmpty ? 0 : waiting.values.reduce(0) { $0 + $1.count { $0.dropped != nil } }
    }

    /// Runs the waiting events of a process that goes on, as the next ones of the present moment: its timers in order,
    /// then the other events in order.
    func release(_ machine: MachineID) {
        let events = waiting.removeValue(forKey: machine) ?? []
        for event in events.filter({ $0.isTimer }) + events.filter({ !$0.isTimer }) {
            if event.isMessage {
                messageCount += 1
            }

            let new = queue.schedule(at: now, event)
            if let id = event.id {
                released[id] = new
            }
        }
    }

    func drop(_ machine: MachineID) {
        for event in waiting.removeValue(forKey: machine) ?? [] {
            event.dropped?()
        }
    }
}
