// SPDX-License-Identifier: MIT

/// Parses JSON into the structure of HCL, like hashicorp/hcl v1.0.0: objects that contain only objects become blocks
/// with labels. It accepts more than valid JSON, and its results have no positions.
struct HCLJSONParser {
    private var scanner: HCLScanner
    private var token = HCLToken(kind: .end)
    private var depth = 0

    static func parse(_ text: [UInt8]) throws(FormatError) -> [HCLItem] {
        var parser = HCLJSONParser(scanner: HCLScanner(text, isJSON: true))
        let result = Result { () throws(FormatError) in try parser.root() }
        if let error = parser.scanner.error {
            throw error
        }
        return flattened(try result.get())
    }

    private mutating func root() throws(FormatError) -> [HCLItem] {
        guard scan() == .leftBrace else {
            throw FormatError("Expected object, got unknown token: \(token.description)")
        }
        return try object()
    }

    private mutating func scan() -> HCLToken.Kind {
        token = scanner.scan()
        return token.kind
    }

    private mutating func object() throws(FormatError) -> [HCLItem] {
        var items: [HCLItem] = []
        repeat {
            do throws(FormatError) {
                items.append(try item())
            } catch {
                if error != .endOfText && token.kind != .rightBrace {
                    throw error
                }
                return items
            }
        } while scan() == .comma

        return items
    }

    private mutating func item() throws(FormatError) -> HCLItem {
        var keys: [HCLItem.Key] = []
        while scan() != .colon {
            switch token.kind {
            case .string: keys.append(try HCLItem.Key(token))
            case .end: throw .endOfText
            case .illegal: throw FormatError("illegal")
            default: throw FormatError("expected: STRING got: \(token.kind.rawValue)")
            }
        }

        guard !keys.isEmpty else { throw FormatError("expected: STRING got: COLON") }

        depth += keys.count
        defer { depth -= keys.count }
        if depth > HCLParser.maximumDepth {
            throw FormatError("\(token.position): " + nestedTooDeeply(limit: HCLParser.maximumDepth))
        }
        return HCLItem(keys: keys, value: try value())
    }

    private mutating func value() throws(FormatError) -> HCLNode {
        switch scan() {
        case .number, .float, .bool, .null, .string: return .literal(literal)
        case .leftBrace: return .object(try object(), at: TextPosition())
        case .leftBracket: return .list(try list(), at: TextPosition())
        case .end: throw .endOfText
        default: throw FormatError("Expected object value, got unknown token: \(token.description)")
        }
    }

    /// The current token as a literal. Null is an empty string.
    private var literal: HCLToken { token.kind == .null ? HCLToken(kind: .string, isJSON: true) : token }

    /// Reads the elements of a list. Like hashicorp/hcl, it drops Booleans, and the end of a nested list also ends the
    /// outer one.
    private mutating func list() throws(FormatError) -> [HCLNode] {
        var elements: [HCLNode] = []
        while true {
            switch scan() {
            case .number, .float, .string: elements.append(.literal(token))
            case .leftBrace: elements.append(.object(try object(), at: TextPosition()))
            case .comma, .bool, .leftBracket: continue
            case .rightBracket: return elements
            default: throw FormatError("unexpected token while parsing list: \(token.kind.rawValue)")
            }
        }
    }

    private static func flattened(_ items: [HCLItem]) -> [HCLItem] {
        items.flatMap(blocks).map { HCLItem(keys: $0.keys, value: flattened($0.value)) }
    }

    private static func flattened(_ node: HCLNode) -> HCLNode {
        switch node {
        case .list(let elements, let position): return .list(elements.map(flattened), at: position)
        case .object(let items, let position): return .object(flattened(items), at: position)
        default: return node
        }
    }

    /// Returns the blocks in an item that contains only objects, or the item itself.
    private static func blocks(of item: HCLItem) -> [HCLItem] {
        switch item.value {
        case .object(let members, _) where !members.isEmpty && members.allSatisfy({ $0.value.isObject }):
            return members.flatMap { blocks(of: HCLItem(keys: item.keys + $0.keys, value: $0.value)) }
        case .list(let elements, _) where !elements.isEmpty && elements.allSatisfy(\.isObject):
            return elements.flatMap { blocks(of: HCLItem(keys: item.keys, value: $0)) }
        default:
            return [item]
        }
    }
}

extension HCLNode {
    fileprivate var isObject: Bool {
        if case .object = self {
            true
        } else {
            false
        }
    }
}
