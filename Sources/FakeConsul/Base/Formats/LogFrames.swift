// SPDX-License-Identifier: MIT

/// The framing of the write-ahead log. Each record is preceded by a marker, its length, and a checksum of length and
/// record.
///
/// The log is append-only, so a process or machine crash can only corrupt its tail. An invalid record with no valid one
/// after it is a torn write, and is truncated. If valid records follow, data in the middle was lost, which is an error.
package enum LogFrames {
    /// The marker before every record. It helps to find the next record after an invalid one.
    private static let marker: [UInt8] = [0xfa, 0x6b, 0xc5, 0x0d]
    private static let headerLength = 12

    package static func append(_ record: [UInt8], to bytes: inout [UInt8]) {
        let length = UInt32(clamping: record.count).littleEndianBytes
        bytes += marker
        bytes += length
        bytes += checksum(length, record[...]).littleEndianBytes
        bytes += record
    }

    /// Passes each record of a file to `take`, starting at an offset.
    ///
    /// - Returns: the end offset of the last valid record. The caller truncates the file there.
    package static func read(
        _ file: [UInt8],
        from start: Int,
        _ take: ([UInt8], _ at: Int) throws(FormatError) -> Void
    ) throws(FormatError) -> Int {
        var position = start
        while position < file.count {
            guard let record = record(of: file, at: position) else {
                if hasLaterRecord(file, after: position) {
                    throw FormatError("no valid record at byte \(position)")
                }
                return position
            }

            try take(Array(record), position)
            position = record.endIndex
        }

        return position
    }

    private static func record(of file: [UInt8], at position: Int) -> ArraySlice<UInt8>? {
        guard hasMarker(file, at: position), let range = span(of: file, at: position) else { return nil }
        let record = file[range]
        let sum = checksum(Array(file[(position + 4)..<(position + 8)]), record).littleEndianBytes
        return file[(position + 8)..<(position + headerLength)].elementsEqual(sum) ? record : nil
    }

    /// Returns the range of the record whose header is at the position, or nil if the record is truncated.
    private static func span(of file: [UInt8], at position: Int) -> Range<Int>? {
        let start = position + headerLength
        guard start <= file.count else { return nil }
        let length = (0..<4).reduce(0) { $0 | Int(file[position + 4 + $1]) << (8 * $1) }
        return length <= file.count - start ? start..<(start + length) : nil
    }

    /// Looks for a valid record after an invalid one. Also returns true if the search would take too long.
    private static func hasLaterRecord(_ file: [UInt8], after position: Int) -> Bool {
        var budget = 8 << 20
        var candidate = position + 1
        while candidate + headerLength <= file.count {
            if hasMarker(file, at: candidate), let range = span(of: file, at: candidate) {
                budget -= range.count
                if budget < 0 || record(of: file, at: candidate) != nil {
                    return true
                }
            }

            candidate += 1
        }

        return false
    }

    private static func hasMarker(_ file: [UInt8], at position: Int) -> Bool {
        file.count - position >= headerLength && file[position] == marker[0] && file[position + 1] == marker[1]
            && file[position + 2] == marker[2] && file[position + 3] == marker[3]
    }

    private static func checksum(_ length: [UInt8], _ record: ArraySlice<UInt8>) -> UInt32 {
        var sum = CRC32()
        sum.update(length)
        sum.update(record)
        return sum.value
    }
}
