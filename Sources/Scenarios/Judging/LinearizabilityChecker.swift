// SPDX-License-Identifier: MIT

import FakeConsul

/// Checks whether a history of a KV store is linearizable: whether each operation could have taken effect at one
/// instant between its request and its response.
///
/// Each key is checked separately (Herlihy and Wing's locality), with the search of Wing and Gong and Lowe's cache of
/// visited configurations. The search can take exponential time, so it stops at a limit.
package enum LinearizabilityChecker {
    /// Checks a history.
    ///
    /// - Parameter limit: the maximum number of configurations to visit for each key.
    /// - Returns: a failure that names the key and the first operation that does not fit. The verdict is inconclusive
    ///   if the search reaches its limit, or if no response depends on the stored data.
    package static func check(_ history: KVHistory, limit: Int = 200_000) -> Verdict {
        var keyNumbers = StringInterner()
        var byKey: [[KVHistory.Operation]] = []
        for operation in history.operations {
            let position = keyNumbers.number(of: operation.key)
            if position == byKey.count {
                byKey.append([])
            }
            byKey[position].append(operation)
        }

        var gaps: [String] = []
        for operations in byKey {
            let key = operations[0].key
            var search = LinearizationSearch(KVStep.steps(of: operations), limit: limit)
            switch search.run() {
            case .found:
                continue
            case .limitReached:
                gaps = ["the search reached its limit for key \(key)"]
            case .none(let stuckAt):
                return .failed("key \(key), \(operations.count) operations; no order explains \(operations[stuckAt])")
            }
        }

        return Verdict(
            violation: nil,
            gaps: gaps,
            evidence: history.hasObservations ? Verdict.Evidence(history.operations.count, "operation") : nil,
            otherwise: "the history has no completed read or conditional write"
        )
    }
}

extension KVHistory {
    /// True if a response depends on the stored data. Without one, any order explains the history.
    var hasObservations: Bool {
        operations.contains { operation in
            switch operation.action {
            case .put, .delete: false
            default: operation.outcome != .unknown
            }
        }
    }
}

/// Assigns consecutive numbers to strings. It compares bytes, so canonically equivalent strings can differ.
private struct StringInterner {
    private struct Key: Hashable {
        let text: String

        static func == (a: Key, b: Key) -> Bool {
            a.text.hasSameBytes(as: b.text)
        }
    }

    private var numbers: [Key: Int] = [:]

    mutating func number(of text: String) -> Int {
        if let known = numbers[Key(text: text)] {
            return known
        }
        numbers[Key(text: text)] = numbers.count
        return numbers.count - 1
    }
}

extension KVStep {
    /// Converts the operations of one key, with numbers for the values.
    static func steps(of operations: [KVHistory.Operation]) -> [KVStep] {
        var numbers = StringInterner()
        return operations.map { operation in
            let action: Action =
                switch operation.action {
                case .get: .get
                case .put(let value): .put(numbers.number(of: value))
                case .delete: .delete
                case .cas(let value, let index): .cas(numbers.number(of: value), index: index)
                }

            let outcome: Outcome =
                switch operation.outcome {
                case .found(let value, let index): .found(numbers.number(of: value), index: index)
                case .notFound: .notFound
                case .done(let isDone): .done(isDone)
                case .unknown: .unknown
                }

            return KVStep(
                action: action,
                outcome: outcome,
                invoked: operation.invoked,
                completed: outcome == .unknown ? nil : operation.completed
            )
        }
    }

    fileprivate var readResult: (value: Int, index: UInt64)? {
        if case .found(let value, let index) = outcome {
            (value, index)
        } else {
            nil
        }
    }

    /// The value that the operation sets.
    fileprivate var written: Int? {
        switch action {
        case .put(let value), .cas(let value, _): value
        case .get, .delete: nil
        }
    }
}

/// Searches for an order of one key's operations that explains all responses.
///
/// The search walks a list of requests and responses in the order in which they happened. Any request may come next in
/// the order. If it reaches a response whose operation is not in the order yet, the last choice was wrong. Operations
/// with an unknown outcome have no response in the list, so they may be left out.
struct LinearizationSearch {
    enum Result: Equatable {
        case found
        /// No order explains all responses. The longest one stopped before the response to this operation.
        case none(stuckAt: Int)
        case limitReached
    }

    private struct Configuration: Hashable {
        var taken: [UInt64]
        var register: KVRegister
    }

    private struct Choice {
        let step: Int
        let before: KVRegister
        /// The choice cannot be wrong, so the search skips its alternatives.
        let isForced: Bool
    }

    private let steps: [KVStep]
    private let limit: Int
    /// The list of events. Position 0 is a sentinel. A request is 2 × step, its response 2 × step + 1.
    private var events: [Int] = []
    private var next: [Int] = []
    private var previous: [Int] = []
    private var start: [Int]
    private var end: [Int?]

    private var configuration: Configuration
    private var seen: Set<Configuration> = []
    private var choices: [Choice] = []
    private var openEnds: Int
    private var maxTaken = -1
    private var stuckAt = 0

    init(_ steps: [KVStep], limit: Int) {
        self.steps = steps
        self.limit = limit
        let useful = Self.useful(steps)
        var ordered = useful.map { (steps[$0].invoked, 2 * $0) }
        ordered += useful.compactMap { step in steps[step].completed.map { ($0, 2 * step + 1) } }
        ordered.sort { $0.0 < $1.0 }
        events = [-1] + ordered.map(\.1)
        next = Array(1...events.count)
        previous = Array(-1..<events.count)
        start = Array(repeating: 0, count: steps.count)
        end = Array(repeating: nil, count: steps.count)
        configuration = Configuration(
            taken: Array(repeating: 0, count: steps.count / 64 + 1),
            register: KVRegister()
        )

        openEnds = 0
        for (position, event) in events.enumerated() where event >= 0 {
            if event % 2 == 0 {
                start[event / 2] = position
            } else {
                end[event / 2] = position
                openEnds += 1
            }
        }
    }

    mutating func run() -> Result {
        var position = next[0]
        while openEnds > 0 {
            if position < events.count, events[position] % 2 == 0 {
                position = take(events[position] / 2) ? next[0] : next[position]
                if seen.count > limit {
                    return .limitReached
                }
                continue
            }

            if position < events.count, choices.count > maxTaken {
                maxTaken = choices.count
                stuckAt = events[position] / 2
            }

            guard let step = undo() else { return .none(stuckAt: stuckAt) }
            position = next[start[step]]
        }

        return .found
    }

    /// Puts a step next in the order, if it fits and leads to a new configuration.
    private mutating func take(_ step: Int) -> Bool {
        guard let register = configuration.register.after(steps[step]) else { return false }

        let before = configuration.register
        let isForced = before.isUnchanged(by: steps[step])
        configuration.taken[step / 64] |= 1 << UInt64(step % 64)
        configuration.register = register
        guard seen.insert(configuration).inserted else {
            restore(step, before)
            return false
        }

        choices.append(Choice(step: step, before: before, isForced: isForced))
        unlink(start[step])

        if let end = end[step] {
            unlink(end)
            openEnds -= 1
        }

        return true
    }

    /// Undoes the last choice that had alternatives. Returns nil if there is none.
    private mutating func undo() -> Int? {
        while let choice = choices.popLast() {
            restore(choice.step, choice.before)
            if let end = end[choice.step] {
                relink(end)
                openEnds += 1
            }

            relink(start[choice.step])
            if !choice.isForced {
                return choice.step
            }
        }

        return nil
    }

    private mutating func restore(_ step: Int, _ register: KVRegister) {
        configuration.taken[step / 64] &= ~(1 << UInt64(step % 64))
        configuration.register = register
    }

    private mutating func unlink(_ position: Int) {
        next[previous[position]] = next[position]
        if next[position] < events.count {
            previous[next[position]] = previous[position]
        }
    }

    private mutating func relink(_ position: Int) {
        next[previous[position]] = position
        if next[position] < events.count {
            previous[next[position]] = position
        }
    }

    /// Leaves out writes with an unknown outcome that explain nothing: no read returned the value, and no check-and-set
    /// needs a changed index. If a value is written twice, any write in between may explain its new index.
    private static func useful(_ steps: [KVStep]) -> [Int] {
        let known = steps.indices.filter { steps[$0].action != .get || steps[$0].outcome != .unknown }
        let written = steps.compactMap(\.written)
        let readResult = Set(steps.compactMap(\.readResult).map(\.index))
        let needsIndexes = steps.contains { step in
            guard case .cas(_, let index) = step.action else { return false }
            return step.outcome == .done(false) || index > 0 && !readResult.contains(index)
        }

        guard !needsIndexes, Set(written).count == written.count else { return known }

        let seen = Set(steps.compactMap(\.readResult).map(\.value))
        return known.filter { number in
            guard steps[number].outcome == .unknown,
                case .put(let value) = steps[number].action
            else {
                return true
            }
            return seen.contains(value)
        }
    }
}
