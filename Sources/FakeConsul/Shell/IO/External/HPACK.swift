// SPDX-License-Identifier: MIT

/// Decodes the header blocks of one HTTP/2 connection (RFC 7541), as far as gRPC responses require. It does not know
/// the names in the static table, because the fields of a gRPC status are not there.
struct HPACKDecoder {
    static let malformed = FormatError("http2: malformed header block")
    private static let staticCount = 61
    private static let tableLimit = 4096
    private let huffman = HPACKHuffman()
    private var dynamic: [(name: String, value: String)] = []

    /// Returns the fields of a block. Fields from the static table have an empty name.
    mutating func decode(_ block: [UInt8]) throws(FormatError) -> [(name: String, value: String)] {
        var rest = block[...]
        var fields: [(name: String, value: String)] = []
        while let first = rest.first {
            if first & 0x80 != 0 {
                fields.append(try field(at: try Self.integer(&rest, prefix: 7)))
            } else if first & 0xe0 == 0x20 {
                // The peer changes the table's size. We can ignore that, because the new size is never above our limit.
                _ = try Self.integer(&rest, prefix: 5)
            } else {
                let isIndexed = first & 0x40 != 0
                let index = try Self.integer(&rest, prefix: isIndexed ? 6 : 4)
                let name = index == 0 ? try string(&rest) : try field(at: index).name
                let new = (name: name, value: try string(&rest))

                if isIndexed {
                    addToDynamicTable(new)
                }

                fields.append(new)
            }
        }

        return fields
    }

    private func field(at index: Int) throws(FormatError) -> (name: String, value: String) {
        if index < 1 {
            throw Self.malformed
        }
        if index <= Self.staticCount {
            return ("", "")
        }

        let offset = index - Self.staticCount - 1
        guard offset < dynamic.count else { throw Self.malformed }
        return dynamic[offset]
    }

    private mutating func addToDynamicTable(_ field: (name: String, value: String)) {
        dynamic.insert(field, at: 0)
        var size = 0
        let kept = dynamic.prefix { field in
            size += field.name.utf8.count + field.value.utf8.count + 32
            return size <= Self.tableLimit
        }

        dynamic = Array(kept)
    }

    private func string(_ rest: inout ArraySlice<UInt8>) throws(FormatError) -> String {
        guard let first = rest.first else { throw Self.malformed }

        let length = try Self.integer(&rest, prefix: 7)
        guard length <= rest.count else { throw Self.malformed }

        let bytes = rest.prefix(length)
        rest = rest.dropFirst(length)
        guard first & 0x80 != 0 else { return String(decoding: bytes, as: UTF8.self) }
        guard let text = huffman.decode(bytes) else { throw Self.malformed }
        return String(decoding: text, as: UTF8.self)
    }

    private static func integer(
        _ rest: inout ArraySlice<UInt8>,
        prefix: UInt8
    ) throws(FormatError) -> Int {
        guard let first = rest.popFirst() else { throw Self.malformed }

        let mask = UInt8(1 << prefix) &- 1
        var value = Int(first & mask)
        if first & mask < mask {
            return value
        }

        for shift in stride(from: 0, to: 28, by: 7) {
            guard let byte = rest.popFirst() else { throw Self.malformed }
            value += Int(byte & 0x7f) << shift
            if byte & 0x80 == 0 {
                return value
            }
        }

        throw Self.malformed
    }
}

/// The Huffman code of HPACK (RFC 7541 appendix B). It is canonical, so the lengths of the codes define it.
struct HPACKHuffman {
    /// The length of each code, for the bytes 0 to 255 and the end of the string. A means 5 bits, Z means 30.
    private static let lengths: StaticString = """
        ISXXXXXXXTZXXZXXXXXXXXZXXXXXXXXXBFFHIBDGFFDGDBBBAAABBBBBBBCDKBHF\
        IBCCCCCCCCCCCCCCCCCCCCCCDCDIOIJBKABABABBBACCBBBABCBAABCCCCCKGJIX\
        PRPPRRRSRSSSSSTSTTRSTSSSSQRSRSSTRQPRRSSQSRRTQRSSQQRQSRSSPRRRSRRS\
        VVPORSRUVVVWWVTUOQVWWVWTQQVVXWWWPTPQRQQSRRUUTTVSVWVVWWWWWXWWWWWV\
        Z
        """

    /// The symbols, sorted by their codes.
    private let symbols: [Int]
    /// The number of codes of each length.
    private let counts: [Int]

    init() {
        let text = UnsafeBufferPointer(
            start: Self.lengths.utf8Start,
            count: Self.lengths.utf8CodeUnitCount
        )

        let lengths = text.map { Int($0) - 0x41 + 5 }
        symbols = lengths.indices.sorted { (lengths[$0], $0) < (lengths[$1], $1) }
        counts = (0...30).map { length in lengths.count { $0 == length } }
    }

    func decode(_ bytes: ArraySlice<UInt8>) -> [UInt8]? {
        var text: [UInt8] = []
        var code = 0
        var length = 0
        var first = 0
        var index = 0

        for offset in 0..<bytes.count * 8 {
            let byte = bytes[bytes.startIndex + offset / 8]
            code = code << 1 | Int(byte >> (7 - offset % 8)) & 1
            first <<= 1
            length += 1

            if length > 30 {
                return nil
            }

            if code - first < counts[length] {
                let symbol = symbols[index + code - first]
                if symbol > 255 {
                    return nil
                }

                text.append(UInt8(symbol))
                code = 0
                length = 0
                first = 0
                index = 0
            } else {
                index += counts[length]
                first += counts[length]
            }
        }

        // The remaining bits are padding: the beginning of the end symbol's code, all ones.
        return length < 8 ? text : nil
    }
}
