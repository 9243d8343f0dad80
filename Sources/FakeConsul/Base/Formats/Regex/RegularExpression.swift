// SPDX-License-Identifier: MIT

extension FormatError {
    /// Creates the error that Go's `regexp` package reports for an invalid part of a pattern.
    init(_ reason: String, in expression: String) {
        self.init("error parsing regexp: \(reason): `\(expression)`")
    }
}

/// A regular expression in the syntax of Go 1.20's package regexp (RE2). Matching takes linear time.
///
/// Unlike Go, it rejects scripts (`\p{Greek}`) as unknown classes, and programs with more than
/// ``RegexProgram/maximumSize`` instructions as too large.
package struct RegularExpression: Sendable {
    private let program: RegexProgram

    package init(_ pattern: String) throws(FormatError) {
        var parser = RegexParser(pattern)
        program = try parser.parse()
    }

    /// Returns true if the pattern matches anywhere in the string (`MatchString`).
    package func isMatch(_ text: String) -> Bool {
        isMatch(Array(text.utf8))
    }

    func isMatch(_ text: [UInt8]) -> Bool {
        var search = RegexSearch(program, on: text, findsGroups: false)

        return search.run() != nil
    }

    /// Returns the number of instructions that `isMatch` follows, so that tests can check its complexity.
    func stepCount(matching text: String) -> Int {
        var search = RegexSearch(program, on: Array(text.utf8), findsGroups: false)
        _ = search.run()
        return search.stepCount
    }

    /// Returns the leftmost match and its capture groups (`FindStringSubmatch`), or nil. Unmatched groups are empty.
    package func firstMatch(in text: String) -> [String]? {
        let bytes = Array(text.utf8)
        var search = RegexSearch(program, on: bytes, findsGroups: true)
        return search.run().map { bounds in
            stride(from: 0, to: bounds.count, by: 2).map { slot in
                let start = bounds[slot]
                let end = bounds[slot + 1]
                return start >= 0 && end >= start ? String(decoding: bytes[start..<end], as: UTF8.self) : ""
            }
        }
    }
}

/// Follows all branches of a program in lockstep (a Pike VM), so the run time is linear in the length of the input.
private struct RegexSearch {
    /// A branch that waits for the next scalar.
    private struct Thread {
        let index: Int32
        let bounds: [Int]
    }

    private enum Step {
        case follow(Int32)
        /// Restores a bound after all branches that share it have been followed.
        case restore(slot: Int, value: Int)
    }

    private let program: RegexProgram
    private let text: [UInt8]
    private let findsGroups: Bool
    /// The last offset where each instruction was reached, so that it is followed only once per offset.
    private var reached: [Int]
    private var pending: [Step] = []
    /// The start and end of the match and of each group; -1 if unset.
    private var bounds: [Int] = []
    private(set) var stepCount = 0

    init(_ program: RegexProgram, on text: [UInt8], findsGroups: Bool) {
        self.program = program
        self.text = text
        self.findsGroups = findsGroups
        reached = Array(repeating: -1, count: program.instructions.count)
    }

    /// Returns the bounds of the leftmost match. If several start there, the pattern's priorities decide, as in Perl
    /// and Go. If `findsGroups` is false, it stops at the first match and returns no bounds.
    mutating func run() -> [Int]? {
        let unset = findsGroups ? Array(repeating: -1, count: 2 * program.groupCount + 2) : []
        var current: [Thread] = []
        var next: [Thread] = []
        var best: [Int]?
        var offset = 0

        while true {
            if best == nil {
                bounds = unset
                if findsGroups {
                    bounds[0] = offset
                }
                reach(program.start, at: offset, waiting: &current)
            }

            let scalar = text.decodeScalar(at: offset)
            let after = offset + scalar.width
            next.removeAll(keepingCapacity: true)

            for thread in current {
                if case .match = program.instructions[Int(thread.index)].operation {
                    if !findsGroups {
                        return []
                    }
                    best = thread.bounds
                    best?[1] = offset
                    break
                }

                guard !scalar.isEnd, program.accepts(scalar.value, at: thread.index) else { continue }

                bounds = thread.bounds
                reach(program.instructions[Int(thread.index)].next, at: after, waiting: &next)
            }

            if scalar.isEnd || (next.isEmpty && best != nil) {
                return best
            }

            swap(&current, &next)
            offset = after
        }
    }

    /// Follows all instructions that consume no input, and collects those that wait for a scalar.
    private mutating func reach(_ start: Int32, at offset: Int, waiting: inout [Thread]) {
        pending.append(.follow(start))
        while let step = pending.popLast() {
            switch step {
            case .restore(let slot, let value):
                bounds[slot] = value
            case .follow(let index):
                guard reached[Int(index)] != offset else { continue }
                reached[Int(index)] = offset
                stepCount += 1
                follow(index, at: offset, waiting: &waiting)
            }
        }
    }

    private mutating func follow(_ index: Int32, at offset: Int, waiting: inout [Thread]) {
        let instruction = program.instructions[Int(index)]
        switch instruction.operation {
        case .split:
            pending.append(.follow(instruction.other))
            pending.append(.follow(instruction.next))
        case .nothing:
            pending.append(.follow(instruction.next))
        case .check(let assertion):
            if assertion.isSatisfied(in: text, at: offset) {
                pending.append(.follow(instruction.next))
            }
        case .save(let slot):
            if findsGroups {
                pending.append(.restore(slot: Int(slot), value: bounds[Int(slot)]))
                bounds[Int(slot)] = offset
            }
            pending.append(.follow(instruction.next))
        case .match, .scalar, .folded, .member, .any, .anyButNewline:
            waiting.append(Thread(index: index, bounds: bounds))
        }
    }
}
