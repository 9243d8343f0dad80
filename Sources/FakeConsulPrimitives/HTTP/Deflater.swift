// SPDX-License-Identifier: MIT

/// Compresses bytes into one DEFLATE block with the fixed Huffman codes (RFC 1951 §3.2.6).
package struct Deflater {
    private var output: [UInt8] = []
    private var pendingBits = 0
    private var pendingCount = 0

    private static let windowSize = 32_768
    private static let minMatch = 4
    private static let maxMatch = 258
    private static let endOfBlock = 256
    private static let hashBits = 12
    /// The number of earlier positions to compare for each match.
    private static let maxCandidates = 16

    /// Returns the block, or nil as soon as it exceeds the limit.
    package static func compress(_ bytes: [UInt8], limit: Int) -> [UInt8]? {
        var deflater = Deflater()
        // This is the final block, and it has fixed codes.
        deflater.write(0b011, count: 3)

        // The positions with the same hash form a linked list, newest first.
        var newest = [Int](repeating: -1, count: 1 << hashBits)
        var previous: [Int] = []
        var encoded = 0
        for position in bytes.indices {
            let slot = hash(bytes, at: position)
            previous.append(newest[slot])
            newest[slot] = position
            guard position == encoded else { continue }
            guard deflater.output.count <= limit else { return nil }

            let match = longestMatch(in: bytes, at: position, previous)
            if match.length >= minMatch {
                deflater.write(length: match.length, distance: match.distance)
                encoded += match.length
            } else {
                deflater.write(symbol: Int(bytes[position]))
                encoded += 1
            }
        }

        deflater.write(symbol: endOfBlock)
        // Complete the last byte.
        deflater.write(0, count: 7)
        return deflater.output.count <= limit ? deflater.output : nil
    }

    private static func hash(_ bytes: [UInt8], at position: Int) -> Int {
        var word: UInt32 = 0
        for index in position..<min(position + minMatch, bytes.count) {
            word = word << 8 | UInt32(bytes[index])
        }
        return Int((word &* 0x9e37_79b1) >> (32 - hashBits))
    }

    private static func longestMatch(
        in bytes: [UInt8],
        at position: Int,
        _ previous: [Int]
    ) -> (length: Int, distance: Int) {
        let maxLength = min(maxMatch, bytes.count - position)
        var best = (length: 0, distance: 0)
        var candidate = position
        for _ in 0..<maxCandidates {
            candidate = previous[candidate]
            guard candidate >= 0, position - candidate <= windowSize, best.length < maxLength else { break }

            var length = 0
            while length < maxLength && bytes[candidate + length] == bytes[position + length] {
                length += 1
            }
            if length > best.length {
                best = (length, position - candidate)
            }
        }

        return best
    }

    /// Writes a match. A code stands for the leading bits of a number, and the other bits follow it (§3.2.5).
    private mutating func write(length: Int, distance: Int) {
        if length == Self.maxMatch {
            write(symbol: 285)
        } else {
            let extra = max(0, Int.bitWidth - (length - 3).leadingZeroBitCount - 3)
            write(symbol: 257 + 4 * extra + (length - 3) >> extra)
            write(length - 3, count: extra)
        }

        let extra = max(0, Int.bitWidth - (distance - 1).leadingZeroBitCount - 2)
        write(code: 2 * extra + (distance - 1) >> extra, count: 5)
        write(distance - 1, count: extra)
    }

    private mutating func write(symbol: Int) {
        switch symbol {
        case ..<144: write(code: 0x30 + symbol, count: 8)
        case ..<256: write(code: 0x190 + symbol - 144, count: 9)
        case ..<280: write(code: symbol - 256, count: 7)
        default: write(code: 0xc0 + symbol - 280, count: 8)
        }
    }

    /// Writes a Huffman code, which starts with its highest bit.
    private mutating func write(code: Int, count: Int) {
        for shift in (0..<count).reversed() {
            write(code >> shift, count: 1)
        }
    }

    /// Writes the low bits of a number, the lowest first.
    private mutating func write(_ bits: Int, count: Int) {
        let mask = 1 << count - 1
        pendingBits |= (bits & mask) << pendingCount
        pendingCount += count
        while pendingCount >= 8 {
            output.append(UInt8(truncatingIfNeeded: pendingBits))
            pendingBits >>= 8
            pendingCount -= 8
        }
    }
}
