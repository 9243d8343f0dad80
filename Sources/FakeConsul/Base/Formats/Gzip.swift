// SPDX-License-Identifier: MIT

/// gzip files (RFC 1952), as Go's `compress/gzip` writes and reads them.
package enum Gzip {
    /// The header that Go writes: no name, no time, system unknown.
    private static let header: [UInt8] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff]

    /// Returns a gzip file that stores the bytes uncompressed. This is fastest, and all clients can read it.
    package static func store(_ bytes: [UInt8]) -> [UInt8] {
        var file = header
        var rest = bytes[...]
        repeat {
            let block = rest.prefix(65_535)
            rest = rest.dropFirst(block.count)
            let count = UInt16(block.count)
            file += [rest.isEmpty ? 1 : 0] + count.littleEndianBytes + (~count).littleEndianBytes
            file += block
        } while !rest.isEmpty

        file += trailer(for: bytes)
        return file
    }

    /// Returns a compressed gzip file, or nil if it would be larger than the limit.
    static func compress(_ bytes: [UInt8], limit: Int) -> [UInt8]? {
        guard let block = Deflater.compress(bytes, limit: limit - header.count - trailerSize) else { return nil }
        return header + block + trailer(for: bytes)
    }

    private static let trailerSize = 8

    private static func trailer(for bytes: [UInt8]) -> [UInt8] {
        CRC32.checksum(bytes).littleEndianBytes + UInt32(truncatingIfNeeded: bytes.count).littleEndianBytes
    }

    /// Decompresses and concatenates all members. Throws Go's errors, and an error if the output would exceed the
    /// limit.
    ///
    /// - Parameter watch: can stop the decompression early, or throw to reject the file.
    static func decompress(
        _ file: [UInt8],
        limit: Int,
        watch: @escaping Inflater.Watcher = { _ in .max }
    ) throws(FormatError) -> [UInt8] {
        var output: [UInt8] = []
        try decompress(file, limit: limit, watch: watch, into: &output)
        return output
    }

    /// Decompresses as much as possible of a file that may be truncated or corrupt, up to the limit.
    package static func decompressPart(of file: [UInt8], limit: Int) -> [UInt8] {
        var output: [UInt8] = []
        try? decompress(file, limit: limit, watch: { _ in .max }, into: &output)
        return output
    }

    /// Appends to the output. If this throws, the output contains everything decompressed so far.
    private static func decompress(
        _ file: [UInt8],
        limit: Int,
        watch: @escaping Inflater.Watcher,
        into output: inout [UInt8]
    ) throws(FormatError) {
        guard !file.isEmpty else { throw FormatError("EOF") }

        try file.withUnsafeBufferPointer { (input) throws(FormatError) in
            var offset = 0
            while offset < input.count {
                offset = try skipHeader(input, from: offset)
                let start = output.count
                var inflater = Inflater(
                    input: input,
                    from: offset,
                    appendingTo: output,
                    limit: limit,
                    watch: watch
                )

                output = []
                do throws(FormatError) {
                    offset = try inflater.run()
                } catch {
                    output = inflater.output
                    throw error
                }

                output = inflater.output
                if inflater.isStopped {
                    return
                }

                guard input.count - offset >= 8 else { throw FormatError("unexpected EOF") }

                let size = UInt32(truncatingIfNeeded: output.count - start)
                guard number(input, at: offset) == CRC32.checksum(output[start...]),
                    number(input, at: offset + 4) == size
                else {
                    throw FormatError("gzip: invalid checksum")
                }

                offset += 8
            }
        }
    }

    private static func number(_ input: UnsafeBufferPointer<UInt8>, at offset: Int) -> UInt32 {
        (0..<4).reduce(0) { $0 | UInt32(input[offset + $1]) << UInt32(8 * $1) }
    }

    /// Returns the offset of the compressed data.
    private static func skipHeader(
        _ input: UnsafeBufferPointer<UInt8>,
        from start: Int
    ) throws(FormatError) -> Int {
        let unexpectedEnd = FormatError("unexpected EOF")
        guard input.count - start >= 10 else { throw unexpectedEnd }
        guard input[start] == 0x1f, input[start + 1] == 0x8b, input[start + 2] == 8 else {
            throw FormatError("gzip: invalid header")
        }

        let flags = input[start + 3]
        var offset = start + 10
        if flags & 4 != 0 {
            guard input.count - offset >= 2 else { throw unexpectedEnd }
            offset += 2 + Int(input[offset]) + Int(input[offset + 1]) << 8
        }

        // The name and the comment each end with a zero byte.
        for flag in [8, 16] as [UInt8] where flags & flag != 0 {
            guard offset < input.count,
                let end = input[offset...].firstIndex(of: 0)
            else {
                throw unexpectedEnd
            }

            // Go reads each into a buffer of 512 bytes.
            guard end - offset < 512 else { throw FormatError("gzip: invalid header") }
            offset = end + 1
        }

        guard offset <= input.count else { throw unexpectedEnd }

        if flags & 2 != 0 {
            guard input.count - offset >= 2 else { throw unexpectedEnd }
            let sum = UInt16(truncatingIfNeeded: CRC32.checksum(input[start..<offset]))
            guard UInt16(input[offset]) | UInt16(input[offset + 1]) << 8 == sum else {
                throw FormatError("gzip: invalid header")
            }
            offset += 2
        }

        return offset
    }
}

/// CRC-32 with the IEEE polynomial, as gzip uses it.
struct CRC32: Sendable {
    private var register: UInt32 = 0xffff_ffff

    /// The checksum of all bytes so far.
    var value: UInt32 { ~register }

    /// The lookup table, with one remainder per byte value. It takes 1 KiB and is created on first use.
    private static let table: [UInt32] = (0..<256).map { index in
        (0..<8).reduce(UInt32(index)) { remainder, _ in
            remainder & 1 == 1 ? 0xedb8_8320 ^ remainder >> 1 : remainder >> 1
        }
    }

    mutating func update(_ bytes: some Collection<UInt8>) {
        if bytes.withContiguousStorageIfAvailable({ add($0) }) == nil {
            Array(bytes).withUnsafeBufferPointer { add($0) }
        }
    }

    /// Updates the checksum. The pointer loop keeps this fast in debug builds.
    private mutating func add(_ bytes: UnsafeBufferPointer<UInt8>) {
        guard var next = bytes.baseAddress else { return }

        var register = register
        Self.table.withUnsafeBufferPointer { table in
            guard let table = table.baseAddress else { return }
            for _ in 0..<bytes.count {
                register = table[Int((register ^ UInt32(next.pointee)) & 0xff)] ^ register &>> 8
                next += 1
            }
        }

        self.register = register
    }

    static func checksum(_ bytes: some Collection<UInt8>) -> UInt32 {
        var sum = CRC32()
        sum.update(bytes)
        return sum.value
    }
}
