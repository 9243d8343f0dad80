// SPDX-License-Identifier: MIT

/// A Unicode scalar decoded from bytes, as by Go's `utf8.DecodeRune`.
package struct DecodedScalar: Equatable {
    /// U+FFFD for invalid UTF-8 and at the end.
    package let value: UInt32
    /// The number of bytes read: 1 for invalid UTF-8, 0 at the end.
    package let width: Int

    package static let end = DecodedScalar(value: 0xfffd, width: 0)
    package static let invalid = DecodedScalar(value: 0xfffd, width: 1)

    package var isEnd: Bool { width == 0 }
    package var isInvalid: Bool { width == 1 && value == 0xfffd }
}

/// A position in source text. Line and column are 1-based, the offset is 0-based. Columns count scalars, offsets count
/// bytes.
package struct TextPosition: Sendable, CustomStringConvertible {
    package var line: Int
    package var column: Int
    package var offset: Int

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
    package func decodeScalar(at offset: Int) -> DecodedScalar {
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
    package mutating func appendScalar(_ value: UInt32) {
        append(contentsOf: String(Unicode.Scalar(value) ?? "\u{fffd}").utf8)
    }
}
