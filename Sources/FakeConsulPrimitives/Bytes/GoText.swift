// SPDX-License-Identifier: MIT

/// Creates strings from bytes that may not be valid UTF-8, as Go does.
package enum GoText {
    /// Decodes bytes as UTF-8. As in Go, every invalid byte becomes one U+FFFD.
    ///
    /// `String(decoding:)` replaces a whole invalid sequence with one U+FFFD, so it is only used for valid bytes.
    package static func string(_ utf8: UnsafeBufferPointer<UInt8>) -> String {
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
    @inline(__always) package static func sequenceLength(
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
