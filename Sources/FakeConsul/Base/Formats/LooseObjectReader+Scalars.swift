// SPDX-License-Identifier: MIT

/// Converts scalars like mapstructure. Values that it can't convert are errors.
extension LooseObjectReader {
    private mutating func reject(_ input: LocatedValue, _ type: String) {
        let text = GoValueFormatter(readsIntegers: options.readsIntegers)
        let found = isBlockList(input.value) ? "[]map[string]interface {}" : text.type(input.value)
        let message = "expected type '\(type)', got unconvertible type '\(found)'"
        reject(input, "'\(input.path)' \(message), value: '\(text.text(input.value))'", newFormat: message)
    }

    /// Returns true for blocks and objects of HCL, which arrive as lists of maps.
    private func isBlockList(_ value: JSONValue) -> Bool {
        guard options.readsIntegers, case .array(let elements) = value else { return false }

        return !elements.isEmpty
            && elements.allSatisfy {
                if case .object = $0 {
                    true
                } else {
                    false
                }
            }
    }

    mutating func string(_ input: LocatedValue, _ type: String) -> String? {
        switch input.value {
        case .string(let text):
            return text
        case .bool(let flag) where options.isWeak:
            return flag ? "1" : "0"
        case .number(let text) where options.isWeak:
            return Int64(text) == nil ? GoFloat.plain(Double(text) ?? .infinity) : text
        default:
            reject(input, type)
            return nil
        }
    }

    mutating func bool(_ input: LocatedValue) -> Bool? {
        switch input.value {
        case .bool(let flag):
            return flag
        case .number(let text) where options.isWeak:
            return Double(text) != 0
        case .string("") where options.isWeak:
            return false
        case .string(let text) where options.isWeak:
            do {
                return try GoNumber.bool(text)
            } catch {
                reject(input, error, "bool", type: "bool")
            }
        default:
            reject(input, "bool")
        }

        return nil
    }

    mutating func integer(_ input: LocatedValue, _ type: String) -> Int64? {
        guard case .number(let text) = input.value else {
            return number(input, type, "int") { text throws(FormatError) in try GoNumber.int(text) }
        }
        return Int64(text) ?? GoFloat.truncated(Double(text) ?? .infinity)
    }

    mutating func unsigned(_ input: LocatedValue, _ type: String) -> UInt64? {
        guard case .number(let text) = input.value else {
            return number(input, type, "uint") { (text) throws(FormatError) in try GoNumber.uint(text) }
        }

        if let value = UInt64(text) {
            return value
        }

        guard options.isWeak || !text.hasPrefix("-") else {
            let message = "\(printed(text)) overflows uint"
            reject(
                input,
                "cannot parse '\(input.path)', \(message)",
                newFormat: "cannot parse value as '\(type)': \(message)"
            )

            return nil
        }

        return UInt64(bitPattern: GoFloat.truncated(Double(text) ?? .infinity))
    }

    /// Formats a negative number like Go: with `%d`, or from JSON with `%f`, which has six decimals.
    private func printed(_ text: String) -> String {
        if options.readsIntegers, Int64(text) != nil {
            return text
        }
        let scaled = (Double(text) ?? 0).magnitude * 1_000_000 + 0.5
        let micros = scaled < 0x1p64 ? UInt64(scaled) : .max
        return "-\(micros / 1_000_000)." + Timestamp.padded(Int(micros % 1_000_000), 6)
    }

    mutating func double(_ input: LocatedValue, _ type: String) -> Double? {
        guard case .number(let text) = input.value else {
            return number(input, type, "float") { (text) throws(FormatError) in try GoNumber.float(text) }
        }
        return Double(text)
    }

    mutating func duration(_ input: LocatedValue) -> Duration? {
        guard case .string(let text) = input.value else {
            return integer(input, "time.Duration").map { .nanoseconds($0) }
        }

        do {
            return try GoDuration.parse(text)
        } catch {
            reject(input, error)
            return nil
        }
    }

    mutating func reject(_ input: LocatedValue, _ error: FormatError) {
        let message = error.message.split(separator: " \"", maxSplits: 1).first ?? ""
        reject(input, "error decoding '\(input.path)': \(error.message)", newFormat: String(message))
    }

    private mutating func reject(_ input: LocatedValue, _ error: FormatError, _ kind: String, type: String) {
        let parts = error.message.split(separator: ": ")
        reject(
            input,
            "cannot parse '\(input.path)' as \(kind): \(error.message)",
            newFormat: "cannot parse value as '\(type)': \(parts[0]): \(parts[parts.count - 1])"
        )
    }

    /// Converts a Boolean or a string to a number, if weak typing is enabled.
    private mutating func number<Number: Numeric>(
        _ input: LocatedValue,
        _ type: String,
        _ kind: String,
        _ parse: (String) throws(FormatError) -> Number
    ) -> Number? {
        switch input.value {
        case .bool(let flag) where options.isWeak:
            return flag ? 1 : 0
        case .string("") where options.isWeak:
            return 0
        case .string(let text) where options.isWeak:
            do {
                return try parse(text)
            } catch {
                reject(input, error, kind, type: type)
            }
        default:
            reject(input, type)
        }

        return nil
    }
}

/// Formats decoded values and the names of their Go types for mapstructure's error messages.
struct GoValueFormatter {
    /// True if whole numbers are `int`, as from HCL. From JSON, every number is a `float64`.
    let readsIntegers: Bool

    func text(_ value: JSONValue) -> String {
        switch value {
        case .null:
            "<nil>"
        case .bool(let flag):
            String(flag)
        case .number(let text):
            isInteger(text) ? text : GoFloat.format(Double(text) ?? .infinity)
        case .string(let text):
            text
        case .array(let elements):
            "[" + elements.map(self.text).joined(separator: " ") + "]"
        case .object(let members):
            "map["
                + members.sorted { $0.name.precedesInBytes($1.name) }.map { "\($0.name):\(self.text($0.value))" }
                .joined(separator: " ") + "]"
        }
    }

    func type(_ value: JSONValue) -> String {
        switch value {
        case .array: "[]interface {}"
        case .object: "map[string]interface {}"
        default: kind(value)
        }
    }

    func kind(_ value: JSONValue) -> String {
        switch value {
        case .null: "invalid"
        case .bool: "bool"
        case .number(let text): isInteger(text) ? "int" : "float64"
        case .string: "string"
        case .array: "slice"
        case .object: "map"
        }
    }

    private func isInteger(_ text: String) -> Bool {
        readsIntegers && Int64(text) != nil
    }
}
