// SPDX-License-Identifier: MIT

extension JSONObjectReader {
    /// Reads a `string`, or a named string type. If it is empty, the alias is used: Consul's snake-case spelling.
    mutating func string(_ name: String, or alias: String? = nil, type: String = "string") -> String {
        let text = lastValue(name, type) {
            if case .string(let text) = $0 {
                text
            } else {
                nil
            }
        }

        guard let alias else { return text ?? "" }

        let second = string(alias, type: type)
        return text.flatMap { $0.isEmpty ? nil : $0 } ?? second
    }

    /// Reads a `bool`. It is true if it is true under either name.
    mutating func bool(
        _ name: String,
        or alias: String? = nil,
        default fallback: Bool = false,
        type: String = "bool"
    ) -> Bool {
        optionalBool(name, or: alias, type: type) ?? fallback
    }

    /// Reads a `*bool`. Returns nil if it is absent or null.
    mutating func optionalBool(_ name: String, or alias: String? = nil, type: String = "bool") -> Bool? {
        let flag = lastValue(name, type) {
            if case .bool(let flag) = $0 {
                flag
            } else {
                nil
            }
        }

        guard let alias else { return flag }

        let second = optionalBool(alias, type: type)
        return second == true ? true : flag ?? second
    }

    /// Reads an `int`. If it is zero, the alias is used.
    mutating func int(
        _ name: String,
        or alias: String? = nil,
        default fallback: Int = 0,
        type: String = "int"
    ) -> Int {
        let value = integer(name, as: Int.self, type: type)
        guard let alias else { return value ?? fallback }
        let second = integer(alias, as: Int.self, type: type)
        return value.flatMap { $0 == 0 ? nil : $0 } ?? second ?? fallback
    }

    mutating func int64(_ name: String, type: String = "int64") -> Int64 {
        integer(name, as: Int64.self, type: type) ?? 0
    }

    mutating func uint64(_ name: String, type: String = "uint64") -> UInt64 {
        integer(name, as: UInt64.self, type: type) ?? 0
    }

    /// Reads an integer; nil if absent or null. Rejects numbers out of range, or with a fraction or exponent.
    mutating func integer<Number: FixedWidthInteger>(
        _ name: String,
        as: Number.Type,
        type: String
    ) -> Number? {
        lastNumber(name, type) { Number($0) }
    }

    mutating func double(_ name: String, type: String = "float64") -> Double {
        lastNumber(name, type) { Double($0).flatMap { $0.isFinite ? $0 : nil } } ?? 0
    }

    /// Reads a `[]byte`, which is base64 in a string. Returns nil if it is absent or null.
    mutating func bytes(_ name: String, type: String = "[]uint8") -> [UInt8]? {
        each(name, type) { object, value, _, position in
            switch value {
            case .string(let text):
                do throws(FormatError) {
                    return try Base64.standard.decode(text)
                } catch {
                    object.reject(.message(error.message), field: name, at: position)
                    return []
                }
            case .array(let elements):
                return object.byteArray(elements, name, position)
            default:
                return nil
            }
        }
    }

    /// Go also reads a list of small numbers into a `[]byte`.
    private mutating func byteArray(_ elements: [JSONValue], _ name: String, _ position: Int) -> [UInt8] {
        elements.map { element in
            switch element {
            case .null:
                return 0
            case .number(let text):
                if let byte = UInt8(text) {
                    return byte
                }
                reject(.mismatch(found: "number \(text)", type: "uint8"), field: name, at: position)
            default:
                reject(.mismatch(element, "uint8"), field: name, at: position)
            }

            return 0
        }
    }

    /// Reads a duration that Consul converts itself: `"10s"`, or a number of nanoseconds. Returns nil if it is absent,
    /// null or of another type. An invalid string is reported after everything else is decoded.
    mutating func duration(_ name: String, or alias: String? = nil) -> Duration? {
        let value = interface(name)
        let second = alias.flatMap { interface($0) }
        switch value ?? second {
        case .string(let text):
            do {
                return try GoDuration.parse(text)
            } catch {
                reject(error.message)
            }
        case .number(let text):
            return Double(text).map { .nanoseconds(GoFloat.truncated($0)) }
        default:
            break
        }

        return nil
    }

    /// Reads an `api.ReadableDuration`. The format is the same as for `duration`, but an invalid value aborts decoding.
    mutating func readableDuration(_ name: String) -> Duration? {
        each(name, "") { object, value, _, position in
            let message: String
            switch value {
            case .string(let text):
                do throws(FormatError) {
                    return try GoDuration.parse(text)
                } catch {
                    message = error.message
                }
            case .number(let text):
                return .nanoseconds(GoFloat.truncated(Double(text) ?? 0))
            default:
                let text = String(decoding: value.json, as: UTF8.self)
                message = "strconv.ParseFloat: parsing \(GoQuote.quote(text)): invalid syntax"
            }

            object.reject(.message(message), field: name, at: position, rank: .final)
            return .zero
        }
    }

    /// Reads a `time.Time`. Returns nanoseconds since the Unix epoch, or nil if it is absent or null.
    mutating func time(_ name: String) -> Int64? {
        last(name, rank: .final) { (value) throws(JSONDecodingError) in
            guard case .string(let text) = value else {
                throw .message("Time.UnmarshalJSON: input is not a JSON string")
            }

            do throws(FormatError) {
                return try Timestamp.parseRFC3339(text)
            } catch {
                throw .message(error.message)
            }
        }
    }

    /// Reads any value, like Go reads it into an `interface{}`. Returns nil if it is absent or null.
    mutating func interface(_ name: String) -> JSONValue? {
        guard let last = take(name).last, !members[last].value.isNull else { return nil }
        return members[last].value
    }

    private mutating func lastValue<Value>(
        _ name: String,
        _ type: String,
        _ convert: (JSONValue) -> Value?
    ) -> Value? {
        last(name) { (value) throws(JSONDecodingError) in
            guard let converted = convert(value) else { throw .mismatch(value, type) }
            return converted
        }
    }

    private mutating func lastNumber<Value>(
        _ name: String,
        _ type: String,
        _ convert: (String) -> Value?
    ) -> Value? {
        last(name) { (value) throws(JSONDecodingError) in
            guard case .number(let text) = value else { throw .mismatch(value, type) }
            guard let number = convert(text) else { throw .mismatch(found: "number \(text)", type: type) }
            return number
        }
    }

    /// Returns the last value that the closure accepts. Values that it rejects are reported, null is ignored.
    private mutating func last<Value>(
        _ name: String,
        rank: JSONErrorCollector.Rank = .saved,
        _ convert: (JSONValue) throws(JSONDecodingError) -> Value
    ) -> Value? {
        var result: Value?
        for position in take(name) where !members[position].value.isNull {
            do throws(JSONDecodingError) {
                result = try convert(members[position].value)
            } catch {
                reject(error, field: name, at: position, rank: rank)
            }
        }

        return result
    }
}
