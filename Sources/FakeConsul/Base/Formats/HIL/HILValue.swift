// SPDX-License-Identifier: MIT

enum HILType: String, Sendable {
    case bool = "TypeBool"
    case string = "TypeString"
    case int = "TypeInt"
    case float = "TypeFloat"

    var printable: String { "type " + rawValue.dropFirst(4).lowercased() }

    func converts(to type: HILType) -> Bool {
        switch (self, type) {
        case (.float, .int), (.int, .float), (_, .string), (.string, _): true
        default: self == type
        }
    }
}

enum HILOperator: String, Sendable {
    case or = "||"
    case and = "&&"
    case equal = "=="
    case notEqual = "!="
    case greater = ">"
    case greaterOrEqual = ">="
    case less = "<"
    case lessOrEqual = "<="
    case add = "+"
    case subtract = "-"
    case multiply = "*"
    case divide = "/"
    case modulo = "%"

    /// The operators by precedence, lowest first.
    static let levels: [[HILOperator]] = [
        [.or],
        [.and],
        [.equal, .notEqual],
        [.greater, .greaterOrEqual, .less, .lessOrEqual],
        [.add, .subtract],
        [.multiply, .divide, .modulo],
    ]

    var isLogical: Bool { self == .or || self == .and }
    var isEquality: Bool { self == .equal || self == .notEqual }
    var isComparison: Bool { isEquality || Self.levels[3].contains(self) }
}

/// A value in a template, with HIL's conversions and operators (`hil eval.go`, `builtins.go`).
enum HILValue: Equatable, Sendable {
    case string(String)
    case int(Int64)
    case float(Double)
    case bool(Bool)

    var type: HILType {
        switch self {
        case .string: .string
        case .int: .int
        case .float: .float
        case .bool: .bool
        }
    }

    var text: String {
        if case .string(let text) = self {
            text
        } else {
            ""
        }
    }

    func converted(to type: HILType) throws(FormatError) -> HILValue {
        switch (self, type) {
        case (.bool(let flag), .string):
            return .string(flag ? "true" : "false")
        case (.float(let number), .int):
            return .int(GoFloat.truncated(number))
        case (.float(let number), .string):
            return .string(GoFloat.format(number))
        case (.int(let number), .float):
            return .float(Double(number))
        case (.int(let number), .string):
            return .string(String(number))
        case (.string, .string):
            return self
        case (.string(let text), _):
            do {
                switch type {
                case .int: return .int(try GoNumber.int(text))
                case .float: return .float(try GoNumber.float(text))
                default: return .bool(try GoNumber.bool(text))
                }
            } catch {
                throw FormatError("__builtin_StringTo\(type.rawValue.dropFirst(4)): \((error as FormatError).message)")
            }
        default:
            return self
        }
    }

    func combined(_ symbol: HILOperator, _ other: HILValue) throws(FormatError) -> HILValue {
        switch (self, other) {
        case (.bool(let a), .bool(let b)):
            switch symbol {
            case .or: return .bool(a || b)
            case .and: return .bool(a && b)
            default: return .bool((a == b) == (symbol == .equal))
            }
        case (.string(let a), .string(let b)):
            return .bool(a.hasSameBytes(as: b) == (symbol == .equal))
        case (.int(let a), .int(let b)):
            return symbol.isComparison ? .bool(symbol.compare(a, b)) : .int(try symbol.apply(a, b))
        case (.float(let a), .float(let b)):
            return symbol.isComparison ? .bool(symbol.compare(a, b)) : .float(symbol.apply(a, b))
        default:
            return self
        }
    }
}

extension HILOperator {
    fileprivate func compare<Number: Comparable>(_ a: Number, _ b: Number) -> Bool {
        switch self {
        case .equal: a == b
        case .notEqual: a != b
        case .less: a < b
        case .lessOrEqual: a <= b
        case .greater: a > b
        default: a >= b
        }
    }

    /// Integers wrap around when they overflow, as in Go.
    fileprivate func apply(_ a: Int64, _ b: Int64) throws(FormatError) -> Int64 {
        switch self {
        case .add:
            return a &+ b
        case .subtract:
            return a &- b
        case .multiply:
            return a &* b
        default:
            if b == 0 {
                throw FormatError("__builtin_IntMath: divide by zero")
            }
            let outcome =
                self == .divide ? a.dividedReportingOverflow(by: b) : a.remainderReportingOverflow(dividingBy: b)
            return outcome.partialValue
        }
    }

    fileprivate func apply(_ a: Double, _ b: Double) -> Double {
        switch self {
        case .add: a + b
        case .subtract: a - b
        case .multiply: a * b
        default: a / b
        }
    }
}
