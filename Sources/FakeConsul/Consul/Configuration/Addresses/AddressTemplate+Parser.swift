// SPDX-License-Identifier: MIT

extension AddressTemplate {
    /// Parses a template into text and actions. Its errors are those of Go's text/template.
    struct Parser {
        private let text: [UInt8]
        private var position = 0
        private var trimsNext = false
        /// The variables that are in scope.
        private var variables = ["$"]
        private var openRanges = 0
        private static let maxDepth = 32
        private static let maxVariables = 1_000

        /// The token that ends a list of nodes.
        private enum Terminator {
            case endOfFile, end, `else`
        }

        init(_ text: String) {
            self.text = Array(text.utf8)
        }

        var line: Int { text[..<min(position, text.count)].count { $0 == UInt8(ascii: "\n") } + 1 }

        mutating func parse() throws(FormatError) -> [Node] {
            let (nodes, terminator) = try readList(depth: 0)
            switch terminator {
            case .endOfFile: return nodes
            case .end: throw FormatError("unexpected {{end}}")
            case .else: throw FormatError("unexpected {{else}}")
            }
        }

        /// Reads nodes up to `{{end}}`, the word `else` or the end of the template.
        private mutating func readList(depth: Int) throws(FormatError) -> (nodes: [Node], terminator: Terminator) {
            var nodes: [Node] = []
            while true {
                nodes.append(.text(readText()))
                guard position < text.count else { return (nodes, .endOfFile) }

                position += 2
                if starts(with: "-"), position + 1 < text.count, Self.isSpace(text[position + 1]) {
                    position += 1
                }

                skipSpaces()
                if starts(with: "/*") {
                    try skipComment()
                } else if take(keyword: "else") {
                    return (nodes, .else)
                } else if take(keyword: "end") {
                    try closeAction()
                    return (nodes, .end)
                } else {
                    nodes.append(try readAction(depth: depth))
                }
            }
        }

        /// Reads the text up to the next action. Trim markers on either side remove white space.
        private mutating func readText() -> String {
            let start = position
            while position < text.count, !starts(with: "{{") {
                position += 1
            }

            var plain = text[start..<position]
            if trimsNext {
                plain = plain.drop(while: Self.isSpace)
            }

            trimsNext = false
            if starts(with: "{{-"), position + 3 < text.count, Self.isSpace(text[position + 3]) {
                while let last = plain.last, Self.isSpace(last) {
                    plain.removeLast()
                }
            }

            return String(decoding: plain, as: UTF8.self)
        }

        // MARK: Actions

        private mutating func skipComment() throws(FormatError) {
            while position < text.count, !starts(with: "*/") {
                position += 1
            }

            try reject(if: position == text.count, "unclosed comment")
            position += 2
            try reject(if: !atEnd(), "comment ends before closing delimiter")
            try closeAction()
        }

        private mutating func readAction(depth: Int) throws(FormatError) -> Node {
            for keyword in [Keyword.if, .with, .range] where take(keyword: keyword.rawValue) {
                return try readControl(keyword, depth: depth + 1)
            }

            for (word, node) in [("break", Node.break), ("continue", Node.continue)] where take(keyword: word) {
                try closeAction()
                try reject(if: openRanges == 0, "{{\(word)}} outside {{range}}")
                return node
            }

            let pipeline = try readPipeline(of: "command", depth: depth)
            try closeAction()
            return .action(pipeline)
        }

        /// Reads an `if`, `with` or `range` after its keyword, up to its `{{end}}`.
        private mutating func readControl(_ keyword: Keyword, depth: Int) throws(FormatError) -> Node {
            let outerVariables = variables.count
            defer { variables.removeSubrange(outerVariables...) }
            let pipeline = try readPipeline(of: keyword.rawValue, depth: depth)
            try closeAction()

            if keyword == .range {
                openRanges += 1
            }

            let (body, terminator) = try readList(depth: depth)
            if keyword == .range {
                openRanges -= 1
            }

            try reject(if: terminator == .endOfFile, "unexpected EOF")
            let otherwise = terminator == .else ? try readElse(of: keyword, depth: depth) : []
            return .control(keyword, pipeline, body: body, otherwise: otherwise)
        }

        private mutating func readElse(of keyword: Keyword, depth: Int) throws(FormatError) -> [Node] {
            skipSpaces()
            // `else if` and `else with` share the `{{end}}` of the first branch.
            if keyword != .range, take(keyword: keyword.rawValue) {
                return [try readControl(keyword, depth: depth + 1)]
            }

            try closeAction()
            let (nodes, terminator) = try readList(depth: depth)
            try reject(if: terminator == .endOfFile, "unexpected EOF")
            try reject(if: terminator == .else, "expected end; found {{else}}")
            return nodes
        }

        private mutating func closeAction() throws(FormatError) {
            try reject(if: !atEnd(), "unclosed action")
            trimsNext = starts(with: "-")
            position += trimsNext ? 3 : 2
        }

        /// Skips white space. Returns true if the action ends there.
        private mutating func atEnd() -> Bool {
            skipSpaces()
            return starts(with: "}}") || starts(with: "-}}")
        }

        // MARK: Pipelines

        /// - Parameter context: the construct that contains the pipeline, for error messages.
        private mutating func readPipeline(
            of context: String,
            depth: Int
        ) throws(FormatError) -> Pipeline {
            try reject(if: depth >= Self.maxDepth, "max expression depth exceeded")
            var pipeline = try readDeclaration(of: context)
            while true {
                var command: [Operand] = []
                while !atEnd(), !starts(with: "|"), !starts(with: ")") {
                    try reject(if: position == text.count, "unclosed action")
                    command.append(try readOperand(depth: depth))
                }

                try reject(if: command.isEmpty, "missing value for \(context)")
                pipeline.commands.append(command)
                guard starts(with: "|") else { return pipeline }
                position += 1
            }
        }

        /// Reads `$a :=`, `$a =` or `$a, $b :=`, if the pipeline starts with one of them.
        private mutating func readDeclaration(of context: String) throws(FormatError) -> Pipeline {
            skipSpaces()
            guard starts(with: "$") else { return Pipeline() }

            let start = position
            var names = [readVariableName()]
            skipSpaces()

            if starts(with: ",") {
                try reject(if: context != Keyword.range.rawValue, "too many declarations in \(context)")
                position += 1
                skipSpaces()
                try reject(if: !starts(with: "$"), "range can only initialize variables")
                names.append(readVariableName())
                skipSpaces()
            }

            let isAssignment = starts(with: "=")
            guard isAssignment || starts(with: ":=") else {
                position = start
                return Pipeline()
            }

            position += isAssignment ? 1 : 2
            variables += names
            try reject(if: variables.count > Self.maxVariables, "too many variables")
            return Pipeline(variables: names, isAssignment: isAssignment)
        }

        private mutating func readOperand(depth: Int) throws(FormatError) -> Operand {
            let operand = try readTerm(depth: depth)
            var fields: [String] = []
            while isAtField {
                position += 1
                fields.append(readName())
            }

            return fields.isEmpty ? operand : .fields(fields, of: operand)
        }

        private mutating func readTerm(depth: Int) throws(FormatError) -> Operand {
            switch text[position] {
            case UInt8(ascii: "\""):
                return .literal(.string(try readQuoted()))
            case UInt8(ascii: "`"):
                let rest = text[(position + 1)...]
                guard let end = rest.firstIndex(of: UInt8(ascii: "`")) else {
                    throw FormatError("unterminated raw quoted string")
                }
                position = end + 1
                return .literal(.string(String(decoding: rest[..<end], as: UTF8.self)))
            case UInt8(ascii: "("):
                position += 1
                let inner = try readPipeline(of: "parenthesized pipeline", depth: depth + 1)
                try reject(if: !starts(with: ")"), "unclosed left paren")
                position += 1
                return .pipeline(inner)
            case UInt8(ascii: "$"):
                let name = readVariableName()
                try reject(if: !variables.contains(name), "undefined variable \(GoQuote.quote(name))")
                return .variable(name)
            case UInt8(ascii: "."):
                if !isAtField {
                    position += 1
                }
                return .dot
            default:
                return try readWord()
            }
        }

        private mutating func readQuoted() throws(FormatError) -> String {
            let start = position
            position += 1

            while position < text.count, text[position] != UInt8(ascii: "\"") {
                try reject(if: text[position] == UInt8(ascii: "\n"), "unterminated quoted string")
                position += text[position] == UInt8(ascii: "\\") ? 2 : 1
            }

            try reject(if: position >= text.count, "unterminated quoted string")
            position += 1
            guard let bytes = GoQuote.unquote(text[start..<position]) else {
                throw FormatError("invalid syntax")
            }

            return String(decoding: bytes, as: UTF8.self)
        }

        /// Reads a number, a Boolean or the name of a function.
        private mutating func readWord() throws(FormatError) -> Operand {
            let first = text[position]
            if first.isASCIIDigit || first == UInt8(ascii: "+") || first == UInt8(ascii: "-") {
                let end = text[(position + 1)...].firstIndex {
                    !Self.isLetter($0) && $0 != UInt8(ascii: ".")
                }
                let word = String(decoding: text[position..<(end ?? text.count)], as: UTF8.self)
                position = end ?? text.count
                guard let number = Int(word) else {
                    throw FormatError("bad number syntax: \(GoQuote.quote(word))")
                }

                return .literal(.number(number))
            }

            let word = readName()
            let character = String(decoding: [first], as: UTF8.self)
            try reject(if: word.isEmpty, "unexpected \(GoQuote.quote(character)) in command")

            if let flag = Bool(word) {
                return .literal(.bool(flag))
            }

            let isKnown = AddressFunctions.names.contains(word) || TemplateBuiltins.names.contains(word)
            try reject(if: !isKnown, "function \(GoQuote.quote(word)) not defined")
            return .function(word)
        }

        // MARK: Bytes

        private var isAtField: Bool {
            starts(with: ".") && position + 1 < text.count && Self.isLetter(text[position + 1])
        }

        private mutating func readName() -> String {
            let start = position
            while position < text.count, Self.isLetter(text[position]) {
                position += 1
            }
            return String(decoding: text[start..<position], as: UTF8.self)
        }

        private mutating func readVariableName() -> String {
            position += 1
            return "$" + readName()
        }

        /// Consumes the next word if it is this keyword, and returns whether it was.
        private mutating func take(keyword: String) -> Bool {
            let start = position
            if readName() == keyword {
                return true
            }
            position = start
            return false
        }

        private func starts(with word: StaticString) -> Bool {
            text[min(position, text.count)...].starts(
                with: UnsafeBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
            )
        }

        private mutating func skipSpaces() {
            while position < text.count, Self.isSpace(text[position]) {
                position += 1
            }
        }

        private static func isSpace(_ byte: UInt8) -> Bool {
            [0x20, 0x09, 0x0d, 0x0a].contains(byte)
        }

        private static func isLetter(_ byte: UInt8) -> Bool {
            byte.isWordByte || byte >= 0x80
        }
    }
}
