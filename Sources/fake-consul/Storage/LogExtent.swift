// SPDX-License-Identifier: MIT

import FakeConsul

/// The expected length of a Raft log. It is the first record, and is overwritten after each write. Without it, a log
/// that has lost its end would look like a shorter one.
struct LogExtent: Equatable {
    /// The byte offsets of the last write. Only that write can be torn.
    var lastWrite: Range<Int> = 0..<0
    /// True if the entries before the log's first one are in a snapshot.
    var followsSnapshot: Bool = false

    /// The record with its frame. Its size is constant.
    var frame: [UInt8] {
        var writer = BinaryWriter()
        writer.fixed(UInt64(lastWrite.lowerBound))
        writer.fixed(UInt64(lastWrite.upperBound))
        writer.values(followsSnapshot)

        var frame: [UInt8] = []
        LogFrames.append(writer.bytes, to: &frame)
        return frame
    }
}

extension LogExtent {
    init(record: [UInt8]) throws(FormatError) {
        var reader = BinaryReader(record)
        let start = Int(clamping: try reader.fixed())
        let end = Int(clamping: try reader.fixed())
        guard start <= end else { throw reader.decodingError("invalid length") }
        self.init(lastWrite: start..<end, followsSnapshot: try reader.value())
    }
}
