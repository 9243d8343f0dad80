// SPDX-License-Identifier: MIT

/// Decompresses DEFLATE (RFC 1951), with the errors of Go's `compress/flate`.
struct Inflater {
    /// Inspects the output so far. Returns the output size at which to be called again, or nil to stop.
    typealias Watcher = (_ output: [UInt8]) throws(FormatError) -> Int?

    private var input: BitReader
    private(set) var output: [UInt8]
    /// The offset in `output` where this stream begins.
    private let start: Int
    private let limit: Int
    private let watch: Watcher
    private var nextWatchSize = 0
    /// True if the watcher stopped the decompression before the end.
    private(set) var isStopped = false

    /// Creates an inflater that reads the input starting at `offset` and appends to `output`, up to `limit` bytes.
    init(
        input: UnsafeBufferPointer<UInt8>,
        from offset: Int,
        appendingTo output: [UInt8],
        limit: Int,
        watch: @escaping Watcher
    ) {
        self.input = BitReader(input: input, from: offset)
        self.output = output
        self.limit = limit
        self.watch = watch
        start = output.count
    }

    /// Decompresses one stream. Returns the offset of the first byte after it.
    mutating func run() throws(FormatError) -> Int {
        var isLast = false
        while !isLast && !isStopped {
            isLast = try input.read(1) == 1
            switch try input.read(2) {
            case 0:
                try copyStored()
            case 1:
                try decode(
                    HuffmanCode(lengths: Self.fixedLengths),
                    HuffmanCode(lengths: Self.fixedDistances)
                )
            case 2:
                try readDynamicBlock()
            default:
                throw input.corrupt()
            }
        }

        return input.alignedOffset
    }

    /// The code lengths of the fixed code (§3.2.6).
    private static let fixedLengths = [(8, 144), (9, 112), (7, 24), (8, 8)].flatMap { length, count in
        [UInt8](repeating: length, count: count)
    }[...]

    /// The fixed distance code has 32 codes of five bits. Two of them are never used.
    private static let fixedDistances = [UInt8](repeating: 5, count: 32)[...]

    private mutating func copyStored() throws(FormatError) {
        let header = Array(input.readAlignedBytes(4))
        guard header.count == 4 else { throw BitReader.unexpectedEnd }

        let count = Int(header[0]) | Int(header[1]) << 8
        guard count ^ (Int(header[2]) | Int(header[3]) << 8) == 0xffff else { throw input.corrupt() }

        try require(count)
        let bytes = input.readAlignedBytes(count)
        output.append(contentsOf: bytes)
        guard bytes.count == count else { throw BitReader.unexpectedEnd }

        if output.count >= nextWatchSize {
            try callWatcher()
        }
    }

    private mutating func callWatcher() throws(FormatError) {
        if let next = try watch(output) {
            nextWatchSize = max(next, output.count + 1)
        } else {
            isStopped = true
        }
    }

    private func require(_ count: Int) throws(FormatError) {
        guard count <= limit - output.count else {
            throw FormatError("decompressed data exceeds \(limit) bytes")
        }
    }

    private mutating func readDynamicBlock() throws(FormatError) {
        let literalCount = try input.read(5) + 257
        let distanceCount = try input.read(5) + 1
        guard literalCount <= 286, distanceCount <= 30 else { throw input.corrupt() }

        let lengthCount = try input.read(4) + 4
        var codeLengths = [UInt8](repeating: 0, count: 19)
        for symbol in Self.lengthOrder.prefix(lengthCount) {
            codeLengths[symbol] = UInt8(try input.read(3))
        }

        let lengths = try readLengths(literalCount + distanceCount, try decoder(codeLengths[...]))
        try decode(decoder(lengths[..<literalCount]), decoder(lengths[literalCount...]))
    }

    private func decoder(_ lengths: ArraySlice<UInt8>) throws(FormatError) -> HuffmanCode {
        let decoder = HuffmanCode(lengths: lengths)
        guard decoder.isComplete else { throw input.corrupt() }
        return decoder
    }

    private mutating func readLengths(_ count: Int, _ code: HuffmanCode) throws(FormatError) -> [UInt8] {
        var lengths: [UInt8] = []
        while lengths.count < count {
            let symbol = try input.symbol(code)
            guard symbol >= 16 else {
                lengths.append(UInt8(symbol))
                continue
            }

            let times: Int
            var repeated: UInt8 = 0
            switch symbol {
            case 16:
                guard let last = lengths.last else { throw input.corrupt() }
                repeated = last
                times = 3 + (try input.read(2))
            case 17:
                times = 3 + (try input.read(3))
            default:
                times = 11 + (try input.read(7))
            }

            guard lengths.count + times <= count else { throw input.corrupt() }
            lengths.append(contentsOf: repeatElement(repeated, count: times))
        }

        return lengths
    }

    private mutating func decode(_ literals: HuffmanCode, _ distances: HuffmanCode) throws(FormatError) {
        while true {
            if output.count >= nextWatchSize {
                try callWatcher()
                if isStopped {
                    return
                }
            }

            let symbol = try input.symbol(literals)
            if symbol < 256 {
                try require(1)
                output.append(UInt8(symbol))
                continue
            }

            if symbol == 256 {
                return
            }

            guard symbol <= 285 else { throw input.corrupt() }

            let length = try readLength(ofCode: symbol)
            let code = try input.symbol(distances)
            guard code < 30 else { throw input.corrupt() }

            let extra = max(0, code / 2 - 1)
            let distance = 1 + (code - 2 * extra) << extra + (try input.read(extra))
            guard distance <= output.count - start else { throw input.corrupt() }

            try require(length)
            for _ in 0..<length {
                output.append(output[output.count - distance])
            }
        }
    }

    /// Reads the match length for a code from 257 to 285. Except for the smallest lengths, the code gives the high bits
    /// and the extra bits after it give the rest (§3.2.5).
    private mutating func readLength(ofCode symbol: Int) throws(FormatError) -> Int {
        if symbol == 285 {
            return 258
        }
        let code = symbol - 257
        let extra = max(0, code / 4 - 1)
        return 3 + (code - 4 * extra) << extra + (try input.read(extra))
    }

    /// The order in which a block header lists the code lengths of the code length alphabet (§3.2.7).
    private static let lengthOrder = [16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15]
}

/// A canonical Huffman code (RFC 1951 §3.2.2), for decoding.
struct HuffmanCode {
    /// The number of codes of each length, and the symbols in the order of their codes.
    let counts, symbols: [Int]
    /// True if every sequence of bits is a code. Like Go, this also accepts a single code of one bit, or none.
    let isComplete: Bool

    /// - Parameter lengths: the length of each symbol's code; 0 for symbols without one.
    init(lengths: ArraySlice<UInt8>) {
        let counts = (0...15).map { length in length == 0 ? 0 : lengths.count { $0 == length } }
        symbols = (1...15).flatMap { length in lengths.enumerated().filter { $0.element == length }.map(\.offset) }
        // The number of unused codes, or a negative number if there are too many.
        let left = counts.dropFirst().reduce(1) { $0 << 1 - $1 }
        isComplete = left == 0 || symbols.isEmpty || (symbols.count == 1 && counts[1] == 1)
        self.counts = counts
    }
}

/// Reads bits from bytes, the lowest bit first, as DEFLATE packs them.
struct BitReader {
    private let input: UnsafeBufferPointer<UInt8>
    private let start: Int
    /// The offset of the first byte that is not in the buffer.
    private var next: Int
    private var buffer: UInt64 = 0
    private var count = 0

    init(input: UnsafeBufferPointer<UInt8>, from offset: Int) {
        self.input = input
        start = offset
        next = offset
    }

    /// Returns Go's error for corrupt input. Its offset counts from the start of the compressed data.
    func corrupt() -> FormatError {
        FormatError("flate: corrupt input before offset \(next - count / 8 - start)")
    }

    static let unexpectedEnd = FormatError("unexpected EOF")

    /// The offset of the first byte that is completely unread.
    var alignedOffset: Int { next - count / 8 }

    private mutating func refill() {
        while count <= 56, next < input.count {
            buffer |= UInt64(input[next]) << UInt64(count)
            next += 1
            count += 8
        }
    }

    /// Reads up to 16 bits as a number.
    mutating func read(_ bits: Int) throws(FormatError) -> Int {
        if count < bits {
            refill()
        }

        guard count >= bits else { throw Self.unexpectedEnd }

        let value = Int(truncatingIfNeeded: buffer & (1 << UInt64(bits) - 1))
        drop(bits)
        return value
    }

    private mutating func drop(_ bits: Int) {
        buffer >>= UInt64(bits)
        count -= bits
    }

    mutating func symbol(_ huffman: HuffmanCode) throws(FormatError) -> Int {
        if count < 15 {
            refill()
        }

        var code = 0
        var first = 0
        var index = 0
        for length in 1...15 {
            guard length <= count else { throw Self.unexpectedEnd }

            code |= Int(buffer >> UInt64(length - 1) & 1)
            let codes = huffman.counts[length]
            if code - first < codes {
                drop(length)
                return huffman.symbols[index + code - first]
            }

            index += codes
            first = (first + codes) << 1
            code <<= 1
        }

        throw corrupt()
    }

    /// Reads whole bytes, starting at the next byte boundary. Returns fewer at the end of the input.
    mutating func readAlignedBytes(_ wanted: Int) -> Slice<UnsafeBufferPointer<UInt8>> {
        let bytes = input[alignedOffset...].prefix(wanted)
        buffer = 0
        count = 0
        next = bytes.endIndex
        return bytes
    }
}
