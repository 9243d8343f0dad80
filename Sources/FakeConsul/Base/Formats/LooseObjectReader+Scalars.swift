// SPDX-License-Identifier: MIT

/// Converts scalars like mapstructure. Values that it can't convert are errors.
extension LooseObjectReader {
    private mutating func refuse(_ place: Place, _ type: String) {
        let text = GoValueText(readsIntegers: options.readsIntegers)
        let found = isBlockList(place.value) ? "[]map[string]interface {}" : text.type(place.value)
        let words = "expected type '\(type)', got unconvertible type '\(found)'"
        refuse(place, "'\(place.path)' \(words), value: '\(text.text(place.value))'", later: words)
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

    mutating func string(_ place: Place, _ type: String) -> String? {
        switch place.value {
        case .string(let text):
            return text
        case .bool(let flag) where options.isWeak:
            return flag ? "1" : "0"
        case .number(let text) where options.isWeak:
            return Int64(text) == nil ? GoFloat.plain(Double(text) ?? .infinity) : text
        default:
            refuse(place, type)
            return nil
        }
    }

    mutating func bool(_ place: Place) -> Bool? {
        switch place.value {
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
                refuse(place, error, "bool", type: "bool")
            }
        default:
            refuse(place, "bool")
        }

        return nil
    }

    mutating func integer(_ place: Place, _ type: String) -> Int64? {
        guard case .number(let text) = place.value else {
            return number(place, type, "int") { text throws(FormatError) in try GoNumber.int(text) }
        }
        return Int64(text) ?? GoFloat.truncated(Double(text) ?? .infinity)
    }

    mutating func unsigned(_ place: Place, _ type: String) -> UInt64? {
        guard case .number(let text) = place.value else {
            return number(place, type, "uint") { (text) throws(FormatError) in try GoNumber.uint(text) }
        }

        if let value = UInt64(text) {
            return value
        }

        guard options.isWeak || !text.hasPrefix("-") else {
            let words = "\(printed(text)) overflows uint"
            refuse(
                place,
                "cannot parse '\(place.path)', \(words)",
                later: "cannot parse value as '\(type)': \(words)"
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

    mutating func double(_ place: Place, _ type: String) -> Double? {
        guard case .number(let text) = place.value else {
            return number(place, type, "float") { (text) throws(FormatError) in try GoNumber.float(text) }
        }
        return Double(text)
    }

    mutating func duration(_ place: Place) -> Duration? {
        guard case .string(let text) = place.value else {
            return integer(place, "time.Duration").map { .nanoseconds($0) }
        }

        do {
            return try GoDuration.parse(text)
        } catch {
            refuse(place, error)
            return nil
        }
    }

    mutating func refuse(_ place: Place, _ error: FormatError) {
        let words = error.message.split(separator: " \"", maxSplits: 1).first ?? ""
        refuse(place, "error decoding '\(place.path)': \(error.message)", later: String(words))
    }

    private mutating func refuse(_ place: Place, _ error: FormatError, _ kind: String, type: String) {
        let parts = error.message.split(separator: ": ")
        refuse(
            place,
            "cannot parse '\(place.path)' as \(kind): \(error.message)",
            later: "cannot parse value as '\(type)': \(parts[0]): \(parts[parts.count - 1])"
        )
    }

    /// Converts a Boolean or a string to a number, if weak typing is enabled.
    private mutating func number<Number: Numeric>(
        _ place: Place,
        _ type: String,
        _ kind: String,
        _ parse: (String) throws(FormatError) -> Number
    ) -> Number? {
        switch place.value {
        case .bool(let flag) where options.isWeak:
            return flag ? 1 : 0
        case .string("") where options.isWeak:
            return 0
        case .string(let text) where options.isWeak:
            do {
                return try parse(text)
            } catch {
                refuse(place, error, kind, type: type)
            }
        default:
            refuse(place, type)
        }

        return nil
    }
}

/// Formats decoded values and the names of their Go types for mapstructure's error messages.
struct GoValueText {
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
