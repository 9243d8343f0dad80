// SPDX-License-Identifier: MIT

/// Compiles a pattern without recursion. The steps and errors match Go's `regexp/syntax` package.
struct RegexParser {
    static let maximumHeight = 1000
    static let maximumRepeat = 1000

    struct Flags {
        var foldsCase = false
        var isMultiline = false
        var dotMatchesNewline = false
        var isUngreedy = false
    }

    enum Item {
        case part(RegexFragment)
        /// An open group: the flags to restore at its end, and its number if it captures.
        case open(Flags, group: Int?)
        case bar
    }

    let pattern: [UInt8]
    var offset = 0
    var flags = Flags()
    var stack: [Item] = []
    var builder = RegexBuilder()
    /// True if no `:]` follows, so that the parser doesn't search for it again.
    var hasNoPOSIXEnd = false
    private var groupCount = 0
    /// The offset of the last item, if that was a repetition.
    private(set) var lastRepeat: Int?

    init(_ pattern: String) {
        self.pattern = Array(pattern.utf8)
    }

    mutating func parse() throws(FormatError) -> RegexProgram {
        while offset < pattern.count {
            let start = offset
            let isRepeat = try parseItem()
            lastRepeat = isRepeat ? start : nil
            guard !builder.isTooLarge else { throw tooLarge }
        }

        let whole = closeAlternatives()
        try push(whole)
        guard stack.count == 1 else { throw FormatError("missing closing )", in: text(0)) }

        let program = builder.finish(whole)
        guard (program.groupCount + 1) * program.instructions.count <= 64 * RegexProgram.maximumSize else {
            throw tooLarge
        }

        return program
    }

    /// Reads one item. Returns true if it was a repetition.
    private mutating func parseItem() throws(FormatError) -> Bool {
        switch pattern[offset] {
        case UInt8(ascii: "("):
            try parseOpenParenthesis()
        case UInt8(ascii: ")"):
            try parseCloseParenthesis()
        case UInt8(ascii: "|"):
            offset += 1
            try push(closeBranch())
            stack.append(.bar)
        case UInt8(ascii: "^"):
            try parseOperator(.check(flags.isMultiline ? .lineStart : .textStart), isNullable: true)
        case UInt8(ascii: "$"):
            try parseOperator(.check(flags.isMultiline ? .lineEnd : .textEnd), isNullable: true)
        case UInt8(ascii: "."):
            try parseOperator(flags.dotMatchesNewline ? .any : .anyButNewline)
        case UInt8(ascii: "["):
            try push(builder.emit(try parseClass()))
        case UInt8(ascii: "\\"):
            try parseBackslash()
        case UInt8(ascii: "*"), UInt8(ascii: "+"), UInt8(ascii: "?"):
            try parseRepetition(by: pattern[offset])
            return true
        case UInt8(ascii: "{"):
            return try parseCount()
        default:
            try pushLiteral(nextScalar())
        }

        return false
    }

    private mutating func parseOperator(
        _ operation: RegexProgram.Operation,
        isNullable: Bool = false
    ) throws(FormatError) {
        offset += 1
        try push(builder.emit(operation, isNullable: isNullable))
    }

    mutating func pushLiteral(_ scalar: UInt32) throws(FormatError) {
        try push(builder.emit(flags.foldsCase ? .folded(scalar) : .scalar(scalar)))
    }

    mutating func push(_ part: RegexFragment) throws(FormatError) {
        guard part.height <= Self.maximumHeight else {
            throw FormatError("expression nests too deeply", in: text(0))
        }
        stack.append(.part(part))
    }

    // MARK: Text

    var tooLarge: FormatError { FormatError("expression too large", in: text(0)) }

    /// Returns the substring of the pattern from `start` to `end`, or to the end of the pattern.
    func text(_ start: Int, to end: Int? = nil) -> String {
        String(decoding: pattern[start..<(end ?? pattern.count)], as: UTF8.self)
    }

    /// Returns the byte at this distance from the next one, or nil after the end.
    func peek(_ distance: Int = 0) -> UInt8? {
        distance < pattern.count - offset ? pattern[offset + distance] : nil
    }

    mutating func nextScalar() -> UInt32 {
        let scalar = pattern.decodeScalar(at: offset)
        offset += scalar.width
        return scalar.value
    }

    func find(_ byte: UInt8, from start: Int) -> Int? {
        pattern[min(start, pattern.count)...].firstIndex(of: byte)
    }

    // MARK: Groups and alternatives

    private mutating func parseOpenParenthesis() throws(FormatError) {
        if peek(1) == UInt8(ascii: "?") {
            return try parseGroupFlags()
        }
        offset += 1
        openGroup()
    }

    private mutating func openGroup() {
        groupCount += 1
        stack.append(.open(flags, group: groupCount))
    }

    private mutating func parseCloseParenthesis() throws(FormatError) {
        let whole = closeAlternatives()
        guard case .open(let outer, let group)? = stack.popLast() else {
            throw FormatError("unexpected )", in: text(0))
        }

        flags = outer
        offset += 1
        try push(group.map { builder.capture(whole, as: $0) } ?? whole)
    }

    /// Removes the parts since the last bar or open group from the stack, and joins them.
    private mutating func closeBranch() -> RegexFragment {
        var parts: [RegexFragment] = []
        while case .part(let part)? = stack.last {
            parts.append(part)
            stack.removeLast()
        }
        return builder.concatenate(parts.reversed())
    }

    /// Removes all branches since the last open group from the stack, and joins them.
    private mutating func closeAlternatives() -> RegexFragment {
        var branches = [closeBranch()]
        while case .bar? = stack.last {
            stack.removeLast()
            branches.append(closeBranch())
        }
        return branches.count == 1 ? branches[0] : builder.alternate(branches.reversed())
    }

    /// Reads `(?P<name>`, or `(?` with flags and `)` or `:`.
    private mutating func parseGroupFlags() throws(FormatError) {
        let start = offset
        if peek(2) == UInt8(ascii: "P"), peek(3) == UInt8(ascii: "<"), peek(4) != nil {
            return try parseNamedGroup()
        }

        offset += 2
        var new = flags
        var isNegated = false
        var sawFlag = false

        while offset < pattern.count {
            switch Unicode.Scalar(nextScalar()) {
            case "i":
                new.foldsCase = !isNegated
                sawFlag = true
            case "m":
                new.isMultiline = !isNegated
                sawFlag = true
            case "s":
                new.dotMatchesNewline = !isNegated
                sawFlag = true
            case "U":
                new.isUngreedy = !isNegated
                sawFlag = true
            case "-" where !isNegated:
                isNegated = true
                sawFlag = false
            case ":" where sawFlag || !isNegated:
                stack.append(.open(flags, group: nil))
                flags = new
                return
            case ")" where sawFlag || !isNegated:
                flags = new
                return
            default:
                throw FormatError("invalid or unsupported Perl syntax", in: text(start, to: offset))
            }
        }

        throw FormatError("invalid or unsupported Perl syntax", in: text(start))
    }

    private mutating func parseNamedGroup() throws(FormatError) {
        guard let end = find(UInt8(ascii: ">"), from: offset) else {
            throw FormatError("invalid named capture", in: text(offset))
        }

        let name = pattern[(offset + 4)..<max(end, offset + 4)]
        guard !name.isEmpty, name.allSatisfy(\.isWordByte) else {
            throw FormatError("invalid named capture", in: text(offset, to: end + 1))
        }

        offset = end + 1
        openGroup()
    }
}

extension RegexParser {
    mutating func parseRepetition(by sign: UInt8) throws(FormatError) {
        let start = offset
        offset += 1
        let (part, isGreedy) = try takeRepeated(from: start)
        switch sign {
        case UInt8(ascii: "*"): try push(builder.zeroOrMore(part, isGreedy: isGreedy))
        case UInt8(ascii: "+"): try push(builder.oneOrMore(part, isGreedy: isGreedy))
        default: try push(builder.optional(part, isGreedy: isGreedy))
        }
    }

    /// Reads `{2}`, `{2,}` or `{2,5}`. Anything else is literal. Returns true if it was a repetition.
    mutating func parseCount() throws(FormatError) -> Bool {
        let start = offset
        guard let (minCount, maxCount, end) = count() else {
            try pushLiteral(nextScalar())
            return false
        }

        offset = end
        let isInRange =
            minCount <= Self.maximumRepeat && (maxCount ?? 0) <= Self.maximumRepeat && minCount <= maxCount ?? minCount
        guard isInRange else { throw FormatError("invalid repeat count", in: text(start, to: offset)) }

        let (part, isGreedy) = try takeRepeated(from: start)
        let copies = max(1, maxCount ?? minCount) * part.copies
        if max(minCount, maxCount ?? 0) >= 2, copies > Self.maximumRepeat {
            throw FormatError("invalid repeat count", in: text(start, to: offset))
        }

        guard let whole = builder.repeated(part, minCount, maxCount, isGreedy: isGreedy) else { throw tooLarge }

        try push(whole)
        return true
    }

    private mutating func takeRepeated(from start: Int) throws(FormatError) -> (RegexFragment, isGreedy: Bool) {
        var isGreedy = !flags.isUngreedy
        if peek() == UInt8(ascii: "?") {
            offset += 1
            isGreedy.toggle()
        }

        if let lastRepeat {
            throw FormatError("invalid nested repetition operator", in: text(lastRepeat, to: offset))
        }

        guard case .part(let part)? = stack.last else {
            throw FormatError("missing argument to repetition operator", in: text(start, to: offset))
        }

        stack.removeLast()
        return (part, isGreedy)
    }

    private func count() -> (least: Int, most: Int?, end: Int)? {
        var position = offset + 1
        guard let minCount = number(at: &position), position < pattern.count else { return nil }

        var maxCount: Int? = minCount
        if pattern[position] == UInt8(ascii: ",") {
            position += 1
            guard position < pattern.count else { return nil }

            if pattern[position] == UInt8(ascii: "}") {
                maxCount = nil
            } else {
                guard let number = number(at: &position) else { return nil }
                maxCount = number
            }
        }

        guard position < pattern.count, pattern[position] == UInt8(ascii: "}") else { return nil }
        return (minCount, maxCount, position + 1)
    }

    /// Reads a number without leading zeros. Numbers that are too large saturate to `Int.max`.
    private func number(at position: inout Int) -> Int? {
        let digits = pattern[position...].prefix { (0x30...0x39).contains($0) }
        guard let first = digits.first, first != 0x30 || digits.count == 1 else { return nil }
        position += digits.count
        return digits.count > 9 ? .max : Int(String(decoding: digits, as: UTF8.self))
    }
}
