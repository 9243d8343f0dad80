// SPDX-License-Identifier: MIT

/// Base64 (RFC 4648) as in Go's `encoding/base64`. Line breaks and the unused bits of the last character are ignored.
package struct Base64: Sendable {
    private let alphabet: StaticString
    private let isPadded: Bool
    /// The two output characters for each 12-bit value, in memory order.
    private let pairs: [UInt16]

    private init(alphabet: StaticString, isPadded: Bool) {
        self.alphabet = alphabet
        self.isPadded = isPadded
        let letters = (0..<64).map { UInt16(alphabet.utf8Start[$0]) }
        pairs = letters.flatMap { first in
            letters.map { second in
                UInt16(littleEndian: first | second << 8)
            }
        }
    }

    package static let standard = Base64(
        alphabet: "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/",
        isPadded: true
    )

    /// The URL-safe alphabet without padding, as used by JSON Web Tokens.
    package static let rawURL = Base64(
        alphabet: "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_",
        isPadded: false
    )

    private static let padding = UInt8(ascii: "=")

    package func encode(_ bytes: [UInt8]) -> String {
        var text: [UInt8] = []
        bytes.withUnsafeBufferPointer { append($0, to: &text) }
        return String(decoding: text, as: UTF8.self)
    }

    /// Appends the encoded bytes to a buffer. This avoids `reserveCapacity`, which allocates the exact size and would
    /// make every append copy the buffer.
    package func append(_ bytes: UnsafeBufferPointer<UInt8>, to text: inout [UInt8]) {
        let letters = alphabet.utf8Start
        let index = bytes.count / 3 * 3
        if index > 0 {
            text += wholeGroups(bytes, count: index / 3)
        }

        let left = bytes.count - index
        guard left > 0 else { return }

        let group = UInt32(bytes[index]) << 16 | (left == 2 ? UInt32(bytes[index + 1]) << 8 : 0)
        text.append(letters[Int(group >> 18)])
        text.append(letters[Int(group >> 12 & 63)])

        if left == 2 {
            text.append(letters[Int(group >> 6 & 63)])
        }
        if isPadded {
            text.append(contentsOf: repeatElement(Self.padding, count: 3 - left))
        }
    }

    /// Encodes groups of three bytes. The pointer loop keeps this fast in debug builds.
    private func wholeGroups(_ bytes: UnsafeBufferPointer<UInt8>, count: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: 4 * count) { buffer, initializedCount in
            guard var source = bytes.baseAddress, let target = buffer.baseAddress else { return }

            initializedCount = 4 * count
            target.withMemoryRebound(to: UInt16.self, capacity: 2 * count) { start in
                pairs.withUnsafeBufferPointer { table in
                    guard let pairs = table.baseAddress else { return }

                    var target = start
                    for _ in 0..<count {
                        let first = Int(source[0])
                        let second = Int(source[1])
                        let third = Int(source[2])
                        target[0] = pairs[first &<< 4 | second &>> 4]
                        target[1] = pairs[(second & 15) &<< 8 | third]
                        source += 3
                        target += 2
                    }
                }
            }
        }
    }

    /// Decodes a string. Throws Go's `illegal base64 data at input byte N`.
    package func decode(_ text: String) throws(FormatError) -> [UInt8] {
        try decode(Array(text.utf8))
    }

    package func decode(_ text: [UInt8]) throws(FormatError) -> [UInt8] {
        var values = [UInt8](repeating: 0xff, count: 256)
        for index in 0..<64 {
            values[Int(alphabet.utf8Start[index])] = UInt8(index)
        }

        let letters = text.filter { !Self.isLineEnd($0) }
        let count = letters.firstIndex { values[Int($0)] == 0xff } ?? letters.count
        if let position = errorOffset(in: text, letters, digitCount: count) {
            throw FormatError("illegal base64 data at input byte \(position)")
        }

        var bytes: [UInt8] = []
        bytes.reserveCapacity(count / 4 * 3 + 3)
        var group: UInt32 = 0
        for index in 0..<count {
            group = group << 6 | UInt32(values[Int(letters[index])])
            // Each digit completes a byte, except for the first of four.
            let position = UInt32(index % 4)
            if position > 0 {
                bytes.append(UInt8(truncatingIfNeeded: group >> (6 - 2 * position)))
            }
        }

        return bytes
    }

    private static func isLineEnd(_ byte: UInt8) -> Bool {
        byte == 0x0a || byte == 0x0d
    }

    /// Returns the offset that Go reports as illegal, or nil if the input is valid.
    private func errorOffset(in text: [UInt8], _ letters: [UInt8], digitCount count: Int) -> Int? {
        let offset = { (index: Int) in text.indices.filter { !Self.isLineEnd(text[$0]) }[index] }
        let group = count % 4
        if count == letters.count {
            return group == 0 || group > 1 && !isPadded ? nil : text.count - group
        }

        guard isPadded, letters[count] == Self.padding, group >= 2 else { return offset(count) }

        let end = count + 4 - group
        if end > letters.count {
            return text.count
        }
        if letters[end - 1] != Self.padding {
            return offset(end - 1) - 1
        }

        return end < letters.count ? offset(end) : nil
    }
}
