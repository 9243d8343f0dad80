// SPDX-License-Identifier: MIT

extension String {
    /// Compares two strings, ignoring the case of the letters A to Z, as for header names (RFC 9110 §5.1).
    package func equalsIgnoringASCIICase(_ other: String) -> Bool {
        if utf8.count != other.utf8.count {
            return false
        }
        return self == other || zip(utf8, other.utf8).allSatisfy { $0.lowercasedASCII == $1.lowercasedASCII }
    }
}

extension UInt8 {
    package var lowercasedASCII: UInt8 { self &- 0x41 < 26 ? self | 0x20 : self }

    package var uppercasedASCII: UInt8 { self &- 0x61 < 26 ? self & 0xdf : self }

    package var isASCIIDigit: Bool { self &- 0x30 < 10 }

    package var isASCIILetter: Bool { (self | 0x20) &- 0x61 < 26 }

    package var isWordByte: Bool { isASCIILetter || isASCIIDigit || self == 0x5f }

    /// Consul's regular expression for host names also accepts a backslash.
    package var isHostNameByte: Bool {
        isASCIILetter || isASCIIDigit || self == UInt8(ascii: "-") || self == UInt8(ascii: "\\")
    }

    package var isBlank: Bool { self == 0x20 || self == 0x09 }

    package var hexDigit: UInt8? {
        if isASCIIDigit {
            return self & 0x0f
        }
        let letter = (self | 0x20) &- 0x61
        return letter < 6 ? letter &+ 10 : nil
    }

    /// True if the byte may be part of a token, such as a method or header name (RFC 9110 §5.6.2).
    package var isTokenByte: Bool {
        self < 0x80 && (self < 64 ? Self.lowTokens >> UInt64(self) : Self.highTokens >> UInt64(self &- 64)) & 1 == 1
    }

    /// True if the byte is allowed in a header value: printable, space, tab or non-ASCII.
    package var isHeaderValueByte: Bool { (self >= 0x20 && self != 0x7f) || self == 0x09 }

    /// Token bytes below 64: `!#$%&'*+-.` and the digits.
    private static let lowTokens: UInt64 = 0x03ff_6cfa_0000_0000
    /// Token bytes from 64 up: the letters and ``^_`|~``.
    private static let highTokens: UInt64 = 0x57ff_ffff_c7ff_fffe
}

extension UnsafeBufferPointer<UInt8> {
    /// Compares these bytes with a string, ignoring ASCII case.
    func equalsIgnoringASCIICase(_ text: StaticString) -> Bool {
        guard count == text.utf8CodeUnitCount else { return false }
        let other = UnsafeBufferPointer(start: text.utf8Start, count: count)
        for index in 0..<count where self[index].lowercasedASCII != other[index].lowercasedASCII {
            return false
        }
        return true
    }

    package func part(_ range: Range<Int>) -> UnsafeBufferPointer<UInt8> {
        UnsafeBufferPointer(rebasing: self[range])
    }

    var trimmed: UnsafeBufferPointer<UInt8> {
        var range = startIndex..<endIndex
        while let first = range.first, self[first].isBlank {
            range = range.lowerBound + 1..<range.upperBound
        }

        while let last = range.last, self[last].isBlank {
            range = range.lowerBound..<range.upperBound - 1
        }

        return part(range)
    }

    var string: String { String(decoding: self, as: UTF8.self) }
}

extension StringProtocol {
    package func trimmingASCIISpaces() -> String {
        var text = String(self)
        return text.withUTF8 { $0.trimmed.string }
    }
}

/// A linear-time substring search (Knuth–Morris–Pratt).
package struct ByteSearch: Sendable {
    let needle: [UInt8]
    /// For each prefix of the needle, the length of its longest proper prefix that is also a suffix.
    private let fallback: [Int]

    package init(_ needle: String) {
        self.init(Array(needle.utf8))
    }

    package init(_ needle: [UInt8]) {
        self.needle = needle
        var fallback = [Int](repeating: 0, count: self.needle.count)
        var length = 0
        for index in self.needle.indices.dropFirst() {
            while length > 0 && self.needle[length] != self.needle[index] {
                length = fallback[length - 1]
            }

            if self.needle[length] == self.needle[index] {
                length += 1
            }

            fallback[index] = length
        }

        self.fallback = fallback
    }

    package func isFound(in text: String) -> Bool {
        guard !needle.isEmpty else { return true }
        guard needle.count <= text.utf8.count else { return false }
        return end(in: text.utf8) != nil
    }

    package func isFound(in bytes: [UInt8]) -> Bool {
        needle.isEmpty || end(in: bytes) != nil
    }

    /// Returns the index after the first occurrence of the needle, which must not be empty.
    package func end<Bytes: Collection<UInt8>>(in bytes: Bytes) -> Bytes.Index? {
        var length = 0
        var index = bytes.startIndex
        while index != bytes.endIndex {
            let byte = bytes[index]
            bytes.formIndex(after: &index)

            while length > 0 && needle[length] != byte {
                length = fallback[length - 1]
            }

            if needle[length] == byte {
                length += 1
            }
            if length == needle.count {
                return index
            }
        }

        return nil
    }
}
