// SPDX-License-Identifier: MIT

/// The built-in functions of Go templates, except `call` and the escaping functions.
enum TemplateBuiltins {
    typealias Value = AddressTemplate.Value

    static let names = [
        "and", "or", "not", "eq", "ne", "lt", "le", "gt", "ge", "len", "index", "slice", "print", "println", "printf",
    ]

    /// Calls a function. For `and` and `or`, the caller has already handled short-circuiting.
    static func call(_ name: String, _ arguments: [Value]) throws(FormatError) -> Value {
        let count = arguments.count
        switch name {
        case "not", "len":
            try reject(if: count != 1, "wrong number of args for \(name): want 1 got \(count)")
        case "ne", "lt", "le", "gt", "ge":
            try reject(if: count != 2, "wrong number of args for \(name): want 2 got \(count)")
        case "print", "println":
            break
        default:
            try reject(if: count == 0, "wrong number of args for \(name): want at least 1 got 0")
        }

        do throws(FormatError) {
            return try result(of: name, arguments)
        } catch {
            throw FormatError("error calling \(name): \(error.message)")
        }
    }

    private static func result(of name: String, _ arguments: [Value]) throws(FormatError) -> Value {
        switch name {
        case "and", "or":
            return arguments[arguments.count - 1]
        case "not":
            return .bool(!arguments[0].isTrue)
        case "eq":
            try reject(if: arguments.count == 1, "missing argument for comparison")
            for other in arguments.dropFirst() where try areEqual(arguments[0], other) {
                return .bool(true)
            }
            return .bool(false)
        case "ne":
            return .bool(try !areEqual(arguments[0], arguments[1]))
        case "lt":
            return .bool(try isLess(arguments[0], arguments[1]))
        case "le":
            return .bool(try !isLess(arguments[1], arguments[0]))
        case "gt":
            return .bool(try isLess(arguments[1], arguments[0]))
        case "ge":
            return .bool(try !isLess(arguments[0], arguments[1]))
        case "len":
            return .number(try length(of: arguments[0]))
        case "index":
            var value = arguments[0]
            for index in arguments.dropFirst() {
                value = try element(of: value, at: index)
            }
            return value
        case "slice":
            return try slice(arguments[0], Array(arguments.dropFirst()))
        case "printf":
            return .string(try formatted(arguments))
        default:
            return .string(try printed(arguments, asLine: name == "println"))
        }
    }

    // MARK: Comparisons

    private static func areEqual(_ left: Value, _ right: Value) throws(FormatError) -> Bool {
        switch (left, right) {
        case (.string(let left), .string(let right)): return left.hasSameBytes(as: right)
        case (.number(let left), .number(let right)): return left == right
        case (.bool(let left), .bool(let right)): return left == right
        case (.network(let left), .network(let right)): return left.text == right.text
        default: throw incomparable(left, right)
        }
    }

    private static func isLess(_ left: Value, _ right: Value) throws(FormatError) -> Bool {
        switch (left, right) {
        case (.string(let left), .string(let right)): return left.precedesInBytes(right)
        case (.number(let left), .number(let right)): return left < right
        default: throw incomparable(left, right)
        }
    }

    private static func incomparable(_ left: Value, _ right: Value) -> FormatError {
        if left.typeName == right.typeName {
            return FormatError("invalid type for comparison")
        }
        return FormatError("incompatible types for comparison: \(left.typeName) and \(right.typeName)")
    }

    // MARK: Lists and strings

    private static func length(of value: Value) throws(FormatError) -> Int {
        switch value {
        case .string(let text): return text.utf8.count
        case .addresses(let addresses): return addresses.count
        default: throw FormatError("len of type \(value.typeName)")
        }
    }

    private static func position(_ index: Value, upTo limit: Int) throws(FormatError) -> Int {
        guard case .number(let number) = index else {
            throw FormatError("cannot index slice/array with type \(index.typeName)")
        }
        try reject(if: number < 0 || number > limit, "index out of range: \(number)")
        return number
    }

    private static func element(of value: Value, at index: Value) throws(FormatError) -> Value {
        switch value {
        case .addresses(let addresses):
            return .address(addresses[try position(index, upTo: addresses.count - 1)])
        case .string(let text):
            let bytes = Array(text.utf8)
            return .number(Int(bytes[try position(index, upTo: bytes.count - 1)]))
        default:
            throw FormatError("can't index item of type \(value.typeName)")
        }
    }

    private static func slice(_ value: Value, _ indexes: [Value]) throws(FormatError) -> Value {
        try reject(if: indexes.count > 2, "too many slice indexes: \(indexes.count)")
        guard let count = try? length(of: value) else {
            throw FormatError("can't slice item of type \(value.typeName)")
        }

        let start = indexes.isEmpty ? 0 : try position(indexes[0], upTo: count)
        let end = indexes.count < 2 ? count : try position(indexes[1], upTo: count)
        try reject(if: start > end, "invalid slice index: \(start) > \(end)")

        if case .addresses(let addresses) = value {
            return .addresses(Array(addresses[start..<end]))
        }

        return .string(String(decoding: Array(value.text.utf8)[start..<end], as: UTF8.self))
    }

    // MARK: Printing

    /// `println` separates all arguments with spaces, `print` only neighbours that are not strings.
    private static func printed(_ arguments: [Value], asLine: Bool) throws(FormatError) -> String {
        var text = ""
        for (index, argument) in arguments.enumerated() {
            if index > 0, asLine || !isString(argument) && !isString(arguments[index - 1]) {
                text += " "
            }
            text += argument.text
            try AddressTemplate.Evaluator.checkSize(of: text)
        }

        return asLine ? text + "\n" : text
    }

    private static func isString(_ value: Value) -> Bool {
        if case .string = value {
            true
        } else {
            false
        }
    }

    /// Supports `%v`, `%s`, `%d` and `%%`, without flags or widths. Throws where Go would print an error in place of a
    /// value.
    private static func formatted(_ arguments: [Value]) throws(FormatError) -> String {
        guard case .string(let format) = arguments[0] else {
            throw FormatError("wrong type for value; expected string")
        }

        var values = arguments.dropFirst()
        var scalars = format.unicodeScalars.makeIterator()
        var text = ""
        while let scalar = scalars.next() {
            let verb = scalar == "%" ? scalars.next() : nil
            if scalar != "%" || verb == "%" {
                text.unicodeScalars.append(scalar)
                continue
            }

            guard let verb, let value = values.popFirst(), fits(value, verb: verb) else {
                throw FormatError("the format must have a matching %v, %s or %d for each value")
            }

            text += value.text
            try AddressTemplate.Evaluator.checkSize(of: text)
        }

        try reject(if: !values.isEmpty, "the format must have a matching %v, %s or %d for each value")
        return text
    }

    private static func fits(_ value: Value, verb: Unicode.Scalar) -> Bool {
        switch value {
        case .number: verb == "v" || verb == "d"
        case .bool: verb == "v"
        default: verb == "v" || verb == "s"
        }
    }
}
