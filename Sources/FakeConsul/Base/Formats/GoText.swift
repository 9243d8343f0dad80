// SPDX-License-Identifier: MIT

/// Creates strings from bytes that may not be valid UTF-8, as Go does.
package enum GoText {
    /// Decodes bytes as UTF-8. As in Go, every invalid byte becomes one U+FFFD.
    ///
    /// `String(decoding:)` replaces a whole invalid sequence with one U+FFFD, so it is only used for valid bytes.
    static func string(_ utf8: UnsafeBufferPointer<UInt8>) -> String {
        var position = 0
        while position < utf8.count, utf8[position] < 0x80 {
            position += 1
        }

        while position < utf8.count {
            let length = sequenceLength(utf8, at: position)
            if length == 0 {
                return repaired(utf8, validUpTo: position)
            }
            position += length
        }

        return String(decoding: utf8, as: UTF8.self)
    }

    package static func string(_ utf8: [UInt8]) -> String {
        utf8.withUnsafeBufferPointer { string($0) }
    }

    /// Returns the length of the valid UTF-8 sequence at the position (Unicode table 3-7), or 0 if there is none.
    @inline(__always) static func sequenceLength(
        _ utf8: UnsafeBufferPointer<UInt8>,
        at position: Int
    ) -> Int {
        let first = utf8[position]
        if first < 0x80 {
            return 1
        }
        return multiByteLength(utf8, at: position, first: first)
    }

    private static func multiByteLength(
        _ utf8: UnsafeBufferPointer<UInt8>,
        at position: Int,
        first: UInt8
    ) -> Int {
        let length: Int
        var range: ClosedRange<UInt8> = 0x80...0xbf
        switch first {
        case 0xc2...0xdf:
            length = 2
        case 0xe0:
            length = 3
            range = 0xa0...0xbf
        case 0xed:
            length = 3
            range = 0x80...0x9f
        case 0xe1...0xef:
            length = 3
        case 0xf0:
            length = 4
            range = 0x90...0xbf
        case 0xf1...0xf3:
            length = 4
        case 0xf4:
            length = 4
            range = 0x80...0x8f
        default:
            return 0
        }

        guard position + length <= utf8.count, range.contains(utf8[position + 1]) else { return 0 }

        for offset in 2..<max(2, length) where utf8[position + offset] & 0xc0 != 0x80 {
            return 0
        }

        return length
    }

    private static func repaired(_ utf8: UnsafeBufferPointer<UInt8>, validUpTo start: Int) -> String {
        var bytes = Array(utf8[..<start])
        bytes.reserveCapacity(utf8.count + 16)
        var position = start
        while position < utf8.count {
            let length = sequenceLength(utf8, at: position)
            if length == 0 {
                bytes.append(contentsOf: [0xef, 0xbf, 0xbd])
            } else {
                bytes.append(contentsOf: utf8[position..<position + length])
            }

            position += max(1, length)
        }

        return String(decoding: bytes, as: UTF8.self)
    }
}

/// A Unicode scalar decoded from bytes, as by Go's `utf8.DecodeRune`.
struct DecodedScalar: Equatable {
    /// U+FFFD for invalid UTF-8 and at the end.
    let value: UInt32
    /// The number of bytes read: 1 for invalid UTF-8, 0 at the end.
    let width: Int

    static let end = DecodedScalar(value: 0xfffd, width: 0)
    static let invalid = DecodedScalar(value: 0xfffd, width: 1)

    var isEnd: Bool { width == 0 }
    var isInvalid: Bool { width == 1 && value == 0xfffd }
}

/// A position in source text. Line and column are 1-based, the offset is 0-based. Columns count scalars, offsets count
/// bytes.
package struct TextPosition: Sendable, CustomStringConvertible {
    package var line: Int
    package var column: Int
    var offset: Int

    package init(line: Int = 0, column: Int = 0, offset: Int = 0) {
        self.line = line
        self.column = column
        self.offset = offset
    }

    /// `-` if the position is unknown, as for everything read from JSON.
    package var description: String { line > 0 ? "\(line):\(column)" : "-" }
}

extension [UInt8] {
    /// Returns the scalar that starts at `offset`, or `.end` at the end of the input.
    func decodeScalar(at offset: Int) -> DecodedScalar {
        guard offset < count else { return .end }

        let first = self[offset]
        if first < 0x80 {
            return DecodedScalar(value: UInt32(first), width: 1)
        }

        let width = withUnsafeBufferPointer { GoText.sequenceLength($0, at: offset) }
        guard width > 0 else { return .invalid }

        // The number of leading one bits in the first byte is the length of the sequence.
        let value = self[offset + 1..<offset + width].reduce(UInt32(first & 0x7f >> UInt8(width))) {
            $0 << 6 | UInt32($1 & 0x3f)
        }
        return DecodedScalar(value: value, width: width)
    }

    /// Appends the scalar as UTF-8. An invalid scalar becomes U+FFFD, as in Go's `utf8.AppendRune`.
    mutating func appendScalar(_ value: UInt32) {
        append(contentsOf: String(Unicode.Scalar(value) ?? "\u{fffd}").utf8)
    }
}

extension String {
    /// Compares bytes. `==` would treat canonically equivalent strings as equal, which Consul doesn't.
    func hasSameBytes(as other: String) -> Bool {
        utf8.elementsEqual(other.utf8)
    }
}

extension String {
    /// Returns the text before and after the first occurrence of a separator, or nil if there is none.
    package func cut(at separator: String) -> (String, String)? {
        let parts = split(separator: separator, maxSplits: 1, omittingEmptySubsequences: false)
        return parts.count == 2 ? (String(parts[0]), String(parts[1])) : nil
    }
}
