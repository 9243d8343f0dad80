// SPDX-License-Identifier: MIT

/// A version of the binary encoding of data directories and recordings.
///
/// We write the current version, and read all of them. Any change to the stored bytes needs a new case, and a
/// condition where the changed value is read, such as `if io.version >= .v5 { io(&minIndex) }`.
package enum BinaryVersion: Int, CaseIterable, Comparable, Sendable {
    case v4 = 4
    /// Adds the indexes that continue after a reset. Checkpoints have the views of memberlist and serf.
    case v5
    /// A Raft log begins with its expected length.
    case v6

    package static let current: BinaryVersion = .v6

    package static func < (a: BinaryVersion, b: BinaryVersion) -> Bool {
        a.rawValue < b.rawValue
    }
}

/// A kind of file whose first line has its name and the number of its format, such as `fake-consul raft log 6`.
package struct VersionedFormat: Sendable {
    private let name: String
    private let number: @Sendable (BinaryVersion) -> Int

    package static let raftLog: VersionedFormat = VersionedFormat(name: "raft log") { $0.rawValue }
    package static let raftSnapshot: VersionedFormat = VersionedFormat(name: "raft snapshot") { $0.rawValue }
    /// Recordings of the versions 4 and 5 share the number 14.
    static let recording: VersionedFormat = VersionedFormat(name: "recording") { max($0, .v5).rawValue + 9 }

    /// No first line is longer than this number of bytes.
    package static let maxHeaderLength: Int = 64

    /// The first line of a new file.
    package var header: [UInt8] { Array("fake-consul \(name) \(number(.current))\n".utf8) }

    /// Reads the first line of a file.
    ///
    /// - Returns: the length of the line, and the oldest and the newest version with its number.
    /// - Throws: if the file is of another kind, or has a format that we can't read.
    package func readHeader(
        of file: [UInt8]
    ) throws(FormatError) -> (length: Int, versions: ClosedRange<BinaryVersion>) {
        let prefix = Array("fake-consul \(name) ".utf8)
        guard file.starts(with: prefix),
            let end = file.prefix(Self.maxHeaderLength).firstIndex(of: UInt8(ascii: "\n")),
            let found = Int(String(decoding: file[prefix.count..<end], as: UTF8.self))
        else {
            throw FormatError("not a fake-consul \(name)")
        }

        let versions = BinaryVersion.allCases.filter { number($0) == found }
        if let oldest = versions.first, let newest = versions.last {
            return (end + 1, oldest...newest)
        }

        let release = found > number(.current) ? "a newer" : "an older"
        throw FormatError(
            "the \(name) has format \(found), but this release of fake-consul reads formats \(number(.v4)) to "
                + "\(number(.current)): use \(release) release"
        )
    }
}
