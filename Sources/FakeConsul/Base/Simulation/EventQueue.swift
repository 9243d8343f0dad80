// SPDX-License-Identifier: MIT

/// Identifies a scheduled event. IDs are never reused.
package struct EventID: Hashable, Sendable {
    fileprivate let slot: Int
    fileprivate let sequence: UInt64
}

/// A priority queue of events, ordered by deadline. Events with equal deadlines keep the order in which they were
/// scheduled.
///
/// The queue is a binary heap of small nodes. The events themselves are stored in slots, so that sifting moves only 24
/// bytes per step. Scheduling and removing cost O(log n). Cancelling costs O(1), because it frees the event immediately
/// but leaves its node in the heap. When half of the nodes are cancelled, the heap is rebuilt without them.
struct EventQueue<Event> {
    private struct Node: Sendable {
        let deadline: Instant
        let sequence: UInt64
        let slot: Int

        func isBefore(_ other: Node) -> Bool {
            deadline != other.deadline ? deadline < other.deadline : sequence < other.sequence
        }
    }

    fileprivate struct Slot {
        /// Nil once cancelled, or while the slot is free.
        var event: Event?
        var sequence: UInt64
    }

    private var heap: [Node] = []
    private var slots: [Slot] = []
    private var freeSlots: [Int] = []
    private var cancelledNodes = 0
    private var nextSequence: UInt64 = 0

    init() {}

    var count: Int { heap.count - cancelledNodes }

    var next: Instant? { heap.first?.deadline }
    var nextID: EventID? { heap.first.map { EventID(slot: $0.slot, sequence: $0.sequence) } }

    /// The deadlines of all events. Cancelled events may be included.
    var deadlines: [EventID: Instant] {
        Dictionary(
            uniqueKeysWithValues: heap.map {
                (EventID(slot: $0.slot, sequence: $0.sequence), $0.deadline)
            }
        )
    }

    /// Adds an event. If its deadline has already passed, it runs next, after those with an earlier deadline.
    @discardableResult
    mutating func schedule(at deadline: Instant, _ event: Event) -> EventID {
        let sequence = nextSequence
        nextSequence += 1
        let slot: Int
        if let free = freeSlots.popLast() {
            slot = free
            slots[slot] = Slot(event: event, sequence: sequence)
        } else {
            slot = slots.count
            slots.append(Slot(event: event, sequence: sequence))
        }

        heap.append(Node(deadline: deadline, sequence: sequence, slot: slot))
        siftUp(from: heap.count - 1)
        return EventID(slot: slot, sequence: sequence)
    }

    /// Cancels an event. Returns false if it has already run or been cancelled.
    @discardableResult
    mutating func cancel(_ id: EventID) -> Bool {
        guard slots.indices.contains(id.slot),
            slots[id.slot].sequence == id.sequence,
            slots[id.slot].event != nil
        else {
            return false
        }

        slots[id.slot].event = nil
        cancelledNodes += 1
        dropCancelledTop()

        if cancelledNodes > 32, cancelledNodes > heap.count / 2 {
            rebuild()
        }

        return true
    }

    /// Removes and returns the next event if it is due by the limit.
    mutating func popNext(upTo limit: Instant) -> (deadline: Instant, event: Event)? {
        guard let top = heap.first,
            top.deadline <= limit,
            let event = slots[top.slot].event.take()
        else {
            return nil
        }

        removeTop()
        dropCancelledTop()
        return (top.deadline, event)
    }

    /// Removes cancelled nodes from the top of the heap, so that `next` need not search.
    private mutating func dropCancelledTop() {
        while let top = heap.first, slots[top.slot].event == nil {
            cancelledNodes -= 1
            removeTop()
        }
    }

    /// Removes the first node, whose slot must be empty.
    private mutating func removeTop() {
        let top = heap[0]
        freeSlots.append(top.slot)
        let last = heap.removeLast()
        guard !heap.isEmpty else { return }
        heap[0] = last
        siftDown(from: 0)
    }

    private mutating func rebuild() {
        var kept: [Node] = []
        kept.reserveCapacity(count)

        for node in heap {
            if slots[node.slot].event == nil {
                freeSlots.append(node.slot)
            } else {
                kept.append(node)
            }
        }

        heap = kept
        cancelledNodes = 0

        for index in stride(from: heap.count / 2 - 1, through: 0, by: -1) {
            siftDown(from: index)
        }
    }

    private mutating func siftUp(from start: Int) {
        var index = start
        let node = heap[index]
        while index > 0 {
            let parent = (index - 1) / 2
            guard node.isBefore(heap[parent]) else { break }
            heap[index] = heap[parent]
            index = parent
        }

        heap[index] = node
    }

    private mutating func siftDown(from start: Int) {
        var index = start
        let node = heap[index]
        while true {
            var child = 2 * index + 1
            guard child < heap.count else { break }

            if child + 1 < heap.count, heap[child + 1].isBefore(heap[child]) {
                child += 1
            }

            guard heap[child].isBefore(node) else { break }

            heap[index] = heap[child]
            index = child
        }

        heap[index] = node
    }
}

extension EventQueue: Sendable where Event: Sendable {}
extension EventQueue.Slot: Sendable where Event: Sendable {}

extension Sequence where Element: Equatable {
    /// The elements without duplicates, in their original order.
    package var unique: [Element] {
        reduce(into: []) {
            if !$0.contains($1) {
                $0.append($1)
            }
        }
    }
}

extension Array {
    package mutating func takeAll() -> [Element] {
        // The array is usually empty. Returning early preserves its capacity.
        if isEmpty {
            return []
        }
        let taken = self
        self = []
        return taken
    }
}
