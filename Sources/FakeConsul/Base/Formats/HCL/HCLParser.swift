// SPDX-License-Identifier: MIT

/// Parses HCL like hashicorp/hcl v1.0.0, and is equally lenient.
struct HCLParser {
    /// The maximum nesting of blocks and lists. Each label of a block is a level too. hashicorp/hcl has no limit.
    static let maximumDepth = 128

    private var scanner: HCLScanner
    private var token = HCLToken(kind: .end)
    /// True if the next `scan` returns the same token again.
    private var isPending = false
    private var depth = 0
    private let isStrict: Bool

    private init(_ text: [UInt8], isStrict: Bool) {
        scanner = HCLScanner(Self.unixLines(text), isJSON: false)
        self.isStrict = isStrict
    }

    /// Parses HCL, or JSON if the input starts with a brace.
    ///
    /// - Parameter isStrict: true to throw if HCL sets an argument twice, and for all errors within blocks, like
    ///   v1.0.1-vault-7.
    static func parse(_ text: [UInt8], isStrict: Bool = false) throws(FormatError) -> [HCLItem] {
        if isJSON(text) {
            return try HCLJSONParser.parse(text)
        }

        var parser = HCLParser(text, isStrict: isStrict)
        let (items, error) = parser.items(isNested: false)
        if let error = parser.scanner.error ?? error {
            throw error
        }

        return items
    }

    private static func isJSON(_ text: [UInt8]) -> Bool {
        var offset = 0
        while true {
            let scalar = text.decodeScalar(at: offset)
            guard Unicode.Scalar(scalar.value)?.properties.isWhitespace == true else {
                return scalar.value == 0x7b
            }
            offset += scalar.width
        }
    }

    private static func unixLines(_ text: [UInt8]) -> [UInt8] {
        guard text.contains(0x0d) else { return text }
        return text.indices.compactMap { index in
            text[index] == 0x0d && index + 1 < text.count && text[index + 1] == 0x0a ? nil : text[index]
        }
    }

    @discardableResult
    private mutating func scan() -> HCLToken {
        if isPending {
            isPending = false
        } else {
            repeat {
                token = scanner.scan()
            } while token.kind == .comment
        }

        return token
    }

    private func syntaxError(_ reason: String) -> FormatError {
        FormatError(at: token.position, reason)
    }

    /// Reads items up to the closing brace or the end. After an error, it also returns the items before it.
    private mutating func items(isNested: Bool) -> ([HCLItem], FormatError?) {
        var items: [HCLItem] = []
        var arguments: Set<String> = []
        while true {
            if isNested {
                scan()
                isPending = true
                if token.kind == .rightBrace {
                    return (items, nil)
                }
            }

            do throws(FormatError) {
                items.append(try item(&arguments))
            } catch {
                return (items, error == .endOfText ? nil : error)
            }

            if scan().kind != .comma {
                isPending = true
            }
        }
    }

    /// - Parameter arguments: the names of the arguments that the block has already set.
    private mutating func item(_ arguments: inout Set<String>) throws(FormatError) -> HCLItem {
        let (keys, error) = try keys()
        if let error {
            switch (keys.isEmpty, token.kind) {
            case (false, .rightBrace): token.kind = .end
            case (false, _) where error == .endOfText: break
            default: throw error
            }
        }

        let labelCount = keys.dropFirst().count
        depth += labelCount
        defer { depth -= labelCount }

        let value: HCLNode
        let isArgument = token.kind == .assign
        switch token.kind {
        case .assign:
            value = try self.value()
        case .leftBrace:
            value = try object()
        default:
            let names = keys.map(\.spelling).joined(separator: " ")
            throw syntaxError("key '\(names)' expected start of object ('{') or assignment ('=')")
        }

        scan()
        isPending = true

        if isStrict, isArgument, !arguments.insert(keys[0].spelling).inserted {
            throw FormatError(
                "The argument \(GoQuote.quote(keys[0].spelling)) at \(keys[0].position) was already set. "
                    + "Each argument can only be defined once"
            )
        }

        var named: [HCLItem.Key] = []
        for key in keys {
            named.append(try HCLItem.Key(key))
        }

        return HCLItem(keys: named, value: value)
    }

    /// Reads the keys before an assignment or a brace. The caller needs them even after some errors.
    private mutating func keys() throws(FormatError) -> ([HCLToken], FormatError?) {
        var keys: [HCLToken] = []
        while true {
            switch scan().kind {
            case .identifier, .string:
                guard keys.count <= Self.maximumDepth else {
                    throw syntaxError("too many labels; the limit is \(Self.maximumDepth) levels of blocks and labels")
                }
                keys.append(token)
            case .end:
                return (keys, .endOfText)
            case .assign:
                if keys.count > 1 {
                    throw syntaxError("nested object expected: LBRACE got: ASSIGN")
                }
                if keys.isEmpty {
                    throw syntaxError("no object keys found!")
                }
                return (keys, nil)
            case .leftBrace:
                return (keys, keys.isEmpty ? syntaxError("expected: IDENT | STRING got: LBRACE") : nil)
            case .illegal:
                return (keys, syntaxError("illegal character"))
            default:
                return (keys, syntaxError("expected: IDENT | STRING | ASSIGN | LBRACE got: \(token.kind.rawValue)"))
            }
        }
    }

    private mutating func value() throws(FormatError) -> HCLNode {
        switch scan().kind {
        case .number, .float, .bool, .string, .heredoc: return .literal(token)
        case .leftBrace: return try object()
        case .leftBracket: return try list()
        case .end: throw .endOfText
        default: throw syntaxError("Unknown token: \(token.description)")
        }
    }

    private mutating func enter() throws(FormatError) {
        depth += 1
        if depth > Self.maximumDepth {
            throw syntaxError(nestedTooDeeply(limit: Self.maximumDepth))
        }
    }

    private mutating func object() throws(FormatError) -> HCLNode {
        try enter()
        defer { depth -= 1 }
        let start = token.position
        let (items, error) = items(isNested: true)

        if let error, isStrict || token.kind != .rightBrace {
            throw error
        }
        if scan().kind != .rightBrace {
            throw syntaxError("object expected closing RBRACE got: \(token.kind.rawValue)")
        }

        return .object(items, at: start)
    }

    private mutating func list() throws(FormatError) -> HCLNode {
        try enter()
        defer { depth -= 1 }
        let start = token.position
        var elements: [HCLNode] = []
        var needsComma = false

        while true {
            let kind = scan().kind
            if needsComma, kind != .comma, kind != .rightBracket {
                throw syntaxError("error parsing list, expected comma or list end, got: \(kind.rawValue)")
            }

            switch kind {
            case .bool, .number, .float, .string, .heredoc:
                elements.append(.literal(token))
                needsComma = true
            case .comma:
                scan()
                isPending = true
                needsComma = false
            case .leftBrace:
                elements.append(
                    try element("object") { parser throws(FormatError) in
                        try parser.object()
                    }
                )
                needsComma = true
            case .leftBracket:
                elements.append(try element("list") { parser throws(FormatError) in try parser.list() })
            case .rightBracket:
                return .list(elements, at: start)
            default:
                throw syntaxError("unexpected token while parsing list: \(kind.rawValue)")
            }
        }
    }

    private mutating func element(
        _ name: String,
        _ read: (inout HCLParser) throws(FormatError) -> HCLNode
    ) throws(FormatError) -> HCLNode {
        let start = token.position
        do throws(FormatError) {
            return try read(&self)
        } catch {
            throw FormatError(
                at: start,
                "error while trying to parse \(name) within list: \(error.message)"
            )
        }
    }
}

indirect enum HCLNode: Sendable {
    case literal(HCLToken)
    case list([HCLNode], at: TextPosition)
    case object([HCLItem], at: TextPosition)
    /// A list of items without enclosing braces, and a single item. Only the decoder creates these.
    case items([HCLItem])
    case item(HCLItem)
}

/// A key, or a block's name and labels, with its value.
struct HCLItem: Sendable {
    struct Key: Sendable {
        let name: String
        let position: TextPosition
    }

    var keys: [Key]
    let value: HCLNode

    /// The position of the first key. Unknown if the keys were removed.
    var position: TextPosition { keys.first?.position ?? TextPosition() }
}

extension HCLItem.Key {
    init(_ token: HCLToken) throws(FormatError) {
        name = try token.value()
        position = token.isJSON ? TextPosition() : token.position
    }

    /// The case-folded bytes of the name, for comparing keys.
    var folded: [UInt8] { Self.folded(name) }

    static func folded(_ name: String) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(name.utf8.count)

        for scalar in name.unicodeScalars {
            if scalar.isASCII {
                bytes.append(UInt8(truncatingIfNeeded: scalar.value).uppercasedASCII)
            } else {
                bytes.appendScalar(CaseFolding.variants(of: scalar.value).min() ?? scalar.value)
            }
        }

        return bytes
    }
}

extension HCLNode {
    var position: TextPosition {
        switch self {
        case .literal(let token): return token.isJSON ? TextPosition() : token.position
        case .list(_, let position), .object(_, let position): return position
        case .items(let items): return items.first?.position ?? TextPosition()
        case .item(let item): return item.position
        }
    }

    var typeName: String {
        switch self {
        case .literal: return "*ast.LiteralType"
        case .list: return "*ast.ListType"
        case .object: return "*ast.ObjectType"
        case .items: return "*ast.ObjectList"
        case .item: return "*ast.ObjectItem"
        }
    }
}
