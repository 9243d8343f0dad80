// SPDX-License-Identifier: MIT

/// A compiled regular expression. Each instruction points to its successors.
struct RegexProgram: Sendable {
    /// The maximum number of instructions. Go allows a hundred times as many, but takes seconds on such programs.
    static let maximumSize = 1 << 15

    var instructions: [Instruction] = []
    var classes: [CharacterClass] = []
    var start: Int32 = 0
    var groupCount = 0

    struct Instruction: Sendable {
        let operation: Operation
        /// The next instruction. For a split, this is the preferred branch.
        var next: Int32 = -1
        /// The other branch of a split.
        var other: Int32 = -1
    }

    enum Operation: Sendable {
        case scalar(UInt32)
        /// The scalar, ignoring case.
        case folded(UInt32)
        /// A member of the class with this number.
        case member(Int32)
        case any
        case anyButNewline
        case split
        case nothing
        case check(Assertion)
        /// Saves the offset in this capture slot: twice the group's number, plus one for the group's end.
        case save(Int32)
        case match
    }

    enum Assertion: Sendable {
        case textStart, textEnd, lineStart, lineEnd, wordBoundary, noWordBoundary
    }

    func accepts(_ scalar: UInt32, at index: Int32) -> Bool {
        switch instructions[Int(index)].operation {
        case .scalar(let wanted): return wanted == scalar
        case .folded(let wanted): return CaseFolding.areEqual(wanted, scalar)
        case .member(let number): return classes[Int(number)].contains(scalar)
        case .any: return true
        case .anyButNewline: return scalar != 0x0a
        case .split, .nothing, .check, .save, .match: return false
        }
    }
}

extension RegexProgram.Assertion {
    func isSatisfied(in text: [UInt8], at offset: Int) -> Bool {
        switch self {
        case .textStart: return offset == 0
        case .textEnd: return offset == text.count
        case .lineStart: return offset == 0 || text[offset - 1] == 0x0a
        case .lineEnd: return offset == text.count || text[offset] == 0x0a
        case .wordBoundary: return Self.isBoundary(text, offset)
        case .noWordBoundary: return !Self.isBoundary(text, offset)
        }
    }

    private static func isBoundary(_ text: [UInt8], _ offset: Int) -> Bool {
        let before = offset > 0 && text[offset - 1].isWordByte
        let after = offset < text.count && text[offset].isWordByte
        return before != after
    }
}

/// A part of an unfinished program. Its instructions must be the program's last ones when it is extended.
struct RegexFragment {
    /// The index of the first of its instructions, which continue to the program's end.
    let first: Int32
    /// The instruction where matching starts.
    var entry: Int32
    /// The unpatched exits: twice the index of their instruction, plus one for the second branch of a split.
    var exits: [Int32]
    /// True if it can match the empty string.
    var isNullable: Bool
    /// The nesting depth.
    var height = 1
    /// The number of times that counted repetitions repeat its innermost part.
    var copies = 1
}

/// Builds a program from fragments.
struct RegexBuilder {
    private(set) var program = RegexProgram()

    var isTooLarge: Bool { program.instructions.count > RegexProgram.maximumSize }

    mutating func emit(_ operation: RegexProgram.Operation, isNullable: Bool = false) -> RegexFragment {
        let index = append(operation)
        return RegexFragment(first: index, entry: index, exits: [index * 2], isNullable: isNullable)
    }

    mutating func emit(_ members: CharacterClass) -> RegexFragment {
        program.classes.append(members)
        return emit(.member(Int32(program.classes.count - 1)))
    }

    mutating func concatenate(_ parts: [RegexFragment]) -> RegexFragment {
        guard var whole = parts.first else { return emit(.nothing, isNullable: true) }

        if parts.count > 1 {
            whole.height += 1
        }

        for part in parts.dropFirst() {
            patch(whole.exits, to: part.entry)
            whole.exits = part.exits
            whole.isNullable = whole.isNullable && part.isNullable
            whole.height = max(whole.height, part.height + 1)
            whole.copies = max(whole.copies, part.copies)
        }

        return whole
    }

    /// Tries the parts in their order.
    mutating func alternate(_ parts: [RegexFragment]) -> RegexFragment {
        guard var whole = parts.last else { return emit(.nothing, isNullable: true) }

        for part in parts.dropLast().reversed() {
            let split = append(.split)
            program.instructions[Int(split)].next = part.entry
            program.instructions[Int(split)].other = whole.entry
            whole.exits += part.exits
            whole = RegexFragment(
                first: part.first,
                entry: split,
                exits: whole.exits,
                isNullable: whole.isNullable || part.isNullable,
                height: max(whole.height, part.height + 1),
                copies: max(whole.copies, part.copies)
            )
        }

        return whole
    }

    mutating func capture(_ part: RegexFragment, as group: Int) -> RegexFragment {
        let open = append(.save(Int32(2 * group)))
        program.instructions[Int(open)].next = part.entry
        let close = append(.save(Int32(2 * group + 1)))
        patch(part.exits, to: close)
        program.groupCount = max(program.groupCount, group)
        var whole = part
        whole.entry = open
        whole.exits = [close * 2]
        whole.height += 1
        return whole
    }

    mutating func finish(_ whole: RegexFragment) -> RegexProgram {
        patch(whole.exits, to: append(.match))
        program.start = whole.entry
        return program
    }

    // MARK: Repetition

    mutating func optional(_ part: RegexFragment, isGreedy: Bool) -> RegexFragment {
        var whole = part
        let split = append(.split)
        whole.exits.append(point(split, to: part.entry, isGreedy: isGreedy))
        whole.entry = split
        whole.isNullable = true
        whole.height += 1
        return whole
    }

    mutating func oneOrMore(_ part: RegexFragment, isGreedy: Bool) -> RegexFragment {
        var whole = part
        let split = append(.split)
        whole.exits = [point(split, to: part.entry, isGreedy: isGreedy)]
        patch(part.exits, to: split)
        whole.height += 1
        return whole
    }

    mutating func zeroOrMore(_ part: RegexFragment, isGreedy: Bool) -> RegexFragment {
        var whole = oneOrMore(part, isGreedy: isGreedy)
        // A nullable part must be tried once before the loop exits, or the wrong match is preferred.
        if part.isNullable {
            whole = optional(whole, isGreedy: isGreedy)
            whole.height = part.height + 1
        } else {
            // The loop starts at its split.
            whole.entry = whole.exits[0] / 2
            whole.isNullable = true
        }

        return whole
    }

    /// Builds `x{least,most}`. Without `most`, there is no upper limit. Returns nil if the program would be too large.
    mutating func repeated(
        _ part: RegexFragment,
        _ minCount: Int,
        _ maxCount: Int?,
        isGreedy: Bool
    ) -> RegexFragment? {
        var whole: RegexFragment
        let size = program.instructions.count - Int(part.first)
        guard size * max(1, maxCount ?? minCount) <= RegexProgram.maximumSize else { return nil }

        switch (minCount, maxCount) {
        case (_, 0):
            whole = emit(.nothing, isNullable: true)
        case (0, nil):
            whole = zeroOrMore(part, isGreedy: isGreedy)
        case (1, nil):
            whole = oneOrMore(part, isGreedy: isGreedy)
        case (_, nil):
            let parts = copies(of: part, minCount)
            whole = concatenate(Array(parts.dropLast()) + [oneOrMore(parts[minCount - 1], isGreedy: isGreedy)])
        case (_, let maxCount?):
            let parts = copies(of: part, maxCount)
            var rest: RegexFragment?
            for optionalPart in parts[minCount...].reversed() {
                rest = optional(
                    concatenate([optionalPart] + (rest.map { [$0] } ?? [])),
                    isGreedy: isGreedy
                )
            }
            whole = concatenate(Array(parts[..<minCount]) + (rest.map { [$0] } ?? []))
        }

        whole = RegexFragment(
            first: part.first,
            entry: whole.entry,
            exits: whole.exits,
            isNullable: whole.isNullable
        )

        whole.height = part.height + 1
        whole.copies = maxCount == 0 ? 1 : max(1, maxCount ?? minCount) * part.copies
        return whole
    }

    /// Returns the part and enough copies of it for `count` in total.
    private mutating func copies(of part: RegexFragment, _ count: Int) -> [RegexFragment] {
        let range = Int(part.first)..<program.instructions.count
        let size = Int32(range.count)
        let original = Array(program.instructions[range])
        return [part]
            + (1..<max(1, count)).map { number in
                let shift = size * Int32(number)
                for var instruction in original {
                    if instruction.next >= 0 {
                        instruction.next += shift
                    }
                    if instruction.other >= 0 {
                        instruction.other += shift
                    }

                    program.instructions.append(instruction)
                }

                var copy = part
                copy.entry += shift
                copy.exits = part.exits.map { $0 + 2 * shift }
                return copy
            }
    }

    // MARK: Instructions

    private mutating func append(_ operation: RegexProgram.Operation) -> Int32 {
        program.instructions.append(.init(operation: operation))
        return Int32(program.instructions.count - 1)
    }

    private mutating func patch(_ exits: [Int32], to entry: Int32) {
        for exit in exits {
            if exit % 2 == 0 {
                program.instructions[Int(exit / 2)].next = entry
            } else {
                program.instructions[Int(exit / 2)].other = entry
            }
        }
    }

    /// Points one branch of the split at the entry: the preferred one if greedy, otherwise the second. Returns the
    /// unpatched exit.
    private mutating func point(_ split: Int32, to entry: Int32, isGreedy: Bool) -> Int32 {
        patch([isGreedy ? split * 2 : split * 2 + 1], to: entry)
        return isGreedy ? split * 2 + 1 : split * 2
    }
}
