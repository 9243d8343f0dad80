// SPDX-License-Identifier: MIT

/// Identifies a scheduled event. IDs are never reused.
package struct EventID: Hashable, Sendable {
    fileprivate let slot: Int
    fileprivate let sequence: UInt64
}

/// A priority queue of events, ordered by deadline. Events with equal deadlines keep the order in which they were
/// scheduled.
///
/// Scheduling and removing cost O(log n), and cancelling costs O(1).
///
/// The methods are specialized for the most common event types, because a debug build would look up the
/// layout of `Event` in every call.
package struct EventQueue<Event> {
    private var heap = EventHeap()
    /// The events, by the slots of their IDs.
    private var events: [Event?] = []

    package init() {}

    package var count: Int { heap.count }

    package var next: Instant? { heap.first?.deadline }
    var nextID: EventID? { heap.first?.id }

    /// The deadlines of all events.
    var deadlines: [EventID: Instant] { heap.deadlines }

    /// Adds an event. If its deadline has already passed, it runs next, after those with an earlier deadline.
    @discardableResult
    @_specialize(where Event == () -> Void) @_specialize(where Event == MachineEvent)
    package mutating func schedule(at deadline: Instant, _ event: Event) -> EventID {
        let id = heap.insert(deadline)
        if id.slot == events.count {
            events.append(event)
        } else {
            events[id.slot] = event
        }
        return id
    }

    /// Cancels an event. Returns false if it has already run or been cancelled.
    @discardableResult
    @_specialize(where Event == () -> Void) @_specialize(where Event == MachineEvent)
    package mutating func cancel(_ id: EventID) -> Bool {
        guard heap.remove(id) else { return false }
        events[id.slot] = nil
        return true
    }

    /// Removes and returns the next event if it is due by the limit.
    @_specialize(where Event == () -> Void) @_specialize(where Event == MachineEvent)
    package mutating func popNext(upTo limit: Instant) -> (deadline: Instant, event: Event)? {
        guard let first = heap.first, first.deadline <= limit, let event = events[first.id.slot].take() else {
            return nil
        }

        heap.remove(first.id)
        return (first.deadline, event)
    }
}

extension EventQueue: Sendable where Event: Sendable {}

/// The order of an `EventQueue`: a binary heap of IDs. It isn't generic, so it is fast without specialization.
///
/// A removed ID keeps its node until that reaches the top. When half of the nodes are unused, the heap is rebuilt
/// without them.
private struct EventHeap: Sendable {
    struct Node: Sendable {
        let deadline: Instant
        let id: EventID

        func isBefore(_ other: Node) -> Bool {
            (deadline.nanoseconds, id.sequence) < (other.deadline.nanoseconds, other.id.sequence)
        }
    }

    private var nodes: [Node] = []
    /// The sequence number of the ID in each slot; nil once it is removed.
    private var slots: [UInt64?] = []
    /// The slots that no node refers to.
    private var freeSlots: [Int] = []
    private var nextSequence: UInt64 = 0
    private(set) var count = 0

    var first: Node? { nodes.first }

    var deadlines: [EventID: Instant] {
        Dictionary(uniqueKeysWithValues: nodes.filter { slots[$0.id.slot] != nil }.map { ($0.id, $0.deadline) })
    }

    /// Returns a new ID, whose slot is either free or one above the highest so far.
    mutating func insert(_ deadline: Instant) -> EventID {
        let id = EventID(slot: freeSlots.popLast() ?? slots.count, sequence: nextSequence)
        if id.slot == slots.count {
            slots.append(id.sequence)
        } else {
            slots[id.slot] = id.sequence
        }

        nextSequence += 1
        count += 1
        nodes.append(Node(deadline: deadline, id: id))
        siftUp(from: nodes.count - 1)
        return id
    }

    /// Returns false if the ID has already been removed.
    @discardableResult
    mutating func remove(_ id: EventID) -> Bool {
        guard slots.indices.contains(id.slot), slots[id.slot] == id.sequence else { return false }

        slots[id.slot] = nil
        count -= 1
        while let first, slots[first.id.slot] == nil {
            removeFirstNode()
        }

        if nodes.count - count > max(32, count) {
            rebuild()
        }
        return true
    }

    private mutating func removeFirstNode() {
        freeSlots.append(nodes[0].id.slot)
        let last = nodes.removeLast()
        guard !nodes.isEmpty else { return }
        nodes[0] = last
        siftDown(from: 0)
    }

    private mutating func rebuild() {
        for node in nodes.takeAll() {
            if slots[node.id.slot] == nil {
                freeSlots.append(node.id.slot)
            } else {
                nodes.append(node)
            }
        }

        for index in (0..<nodes.count / 2).reversed() {
            siftDown(from: index)
        }
    }

    private mutating func siftUp(from start: Int) {
        var index = start
        let node = nodes[index]
        while index > 0 {
            let parent = (index - 1) / 2
            guard node.isBefore(nodes[parent]) else { break }
            nodes[index] = nodes[parent]
            index = parent
        }

        nodes[index] = node
    }

    private mutating func siftDown(from start: Int) {
        var index = start
        let node = nodes[index]
        while true {
            var child = 2 * index + 1
            guard child < nodes.count else { break }

            if child + 1 < nodes.count, nodes[child + 1].isBefore(nodes[child]) {
                child += 1
            }

            guard nodes[child].isBefore(node) else { break }

            nodes[index] = nodes[child]
            index = child
        }

        nodes[index] = node
    }
}
