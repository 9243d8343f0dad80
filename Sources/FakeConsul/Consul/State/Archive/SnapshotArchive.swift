// SPDX-License-Identifier: MIT

/// A snapshot in the format of `/v1/snapshot`: a gzipped tar archive of `meta.json`, `state.bin` and their SHA-256 sums
/// (`consul snapshot/archive.go`).
package struct SnapshotArchive: Equatable, Sendable {
    package var metadata: SnapshotMetadata
    /// The state as a series of `StateRecord`, which real Consul servers can read.
    package var state: [UInt8]

    /// The limit on an archive's decompressed size. Real state compresses to about a tenth, a zip bomb to a thousandth.
    private static func decompressedLimit(ofSize size: Int) -> Int {
        min(1 << 30, max(256 << 20, 200 * size))
    }

    // MARK: Writing

    /// Returns the archive's bytes.
    ///
    /// - Parameter modified: the modification time of the files in it, in seconds since the Unix epoch.
    func bytes(modified: Int64) -> [UInt8] {
        var metadata = metadata
        metadata.size = state.count
        var json = JSONWriter()
        metadata.write(to: &json)
        json.newline()
        let meta = json.bytes
        let sums = [("meta.json", meta), ("state.bin", state)].map {
            "\(Hex.encode(SHA256.hash($1)))  \($0)\n"
        }
        var tar = TarWriter()
        tar.add(name: "meta.json", content: meta, modified: modified)
        tar.add(name: "state.bin", content: state, modified: modified)
        tar.add(name: "SHA256SUMS", content: Array(sums.joined().utf8), modified: modified)
        return Gzip.store(tar.finish())
    }

    // MARK: Reading

    /// - Throws: Consul's error for an invalid archive.
    package static func read(_ file: [UInt8]) throws(FormatError) -> SnapshotArchive {
        var reader = TarReader(try decompressArchive(file))
        let archive: SnapshotArchive
        do {
            archive = try read(&reader)
        } catch {
            throw FormatError("failed to read snapshot file: " + error.message)
        }

        if reader.unreadCount > 0 {
            throw FormatError("\(reader.unreadCount) unread uncompressed bytes remain")
        }

        return archive
    }

    /// Decompresses an archive. Consul reports an invalid gzip header as a failed decompression, and later errors as a
    /// failure to read the snapshot.
    private static func decompressArchive(_ file: [UInt8]) throws(FormatError) -> [UInt8] {
        do {
            var detector = BombDetector(limit: decompressedLimit(ofSize: file.count))
            return try Gzip.decompress(file, limit: detector.limit) { (output) throws(FormatError) in
                try detector.check(at: output)
            }
        } catch {
            let hasHeader = file.count >= 10 && file.starts(with: [0x1f, 0x8b, 8])
            let step = hasHeader ? "read snapshot file: failed reading snapshot" : "decompress snapshot"
            throw FormatError("failed to \(step): \(error.message)")
        }
    }

    /// Scans the tar headers during decompression, so that a zip bomb is rejected before it exhausts memory.
    private struct BombDetector {
        let limit: Int
        var header = 0
        var isAtEnd = false

        /// The number of bytes to decompress after the end of the archive.
        private static let trailerLimit = 1 << 20

        /// Checks the output so far. Returns the size at which to check again, or nil if the rest doesn't matter.
        mutating func check(at output: [UInt8]) throws(FormatError) -> Int? {
            while !isAtEnd && header + TarFile.blockSize <= output.count {
                if let next = TarReader.nextHeader(after: header, in: output) {
                    guard next <= limit else {
                        throw FormatError("decompressed data exceeds \(limit) bytes")
                    }
                    header = next
                } else {
                    isAtEnd = true
                }
            }

            guard isAtEnd else { return header + TarFile.blockSize }

            let end = header + 2 * TarFile.blockSize + Self.trailerLimit
            return output.count < end ? end : nil
        }
    }

    private static func read(_ reader: inout TarReader) throws(FormatError) -> SnapshotArchive {
        var files: [String: [UInt8]] = [:]
        while let file = try next(&reader) {
            guard ["meta.json", "state.bin", "SHA256SUMS"].contains(file.name) else {
                throw FormatError("unexpected file \(GoQuote.quote(file.name)) in snapshot")
            }
            files[file.name, default: []] += file.content
        }

        var metadata: SnapshotMetadata?
        if let meta = files["meta.json"] {
            do {
                metadata = try SnapshotMetadata(json: meta)
            } catch {
                throw FormatError("failed to decode snapshot metadata: " + error.message)
            }
        }

        do {
            try verify(files)
        } catch {
            throw FormatError("failed checking integrity of snapshot: " + error.message)
        }

        guard let metadata, let state = files["state.bin"] else {
            throw FormatError("failed checking integrity of snapshot: file missing")
        }
        guard metadata.size == state.count else {
            throw FormatError("failed to write snapshot, size didn't match (\(state.count) != \(metadata.size))")
        }

        return SnapshotArchive(metadata: metadata, state: state)
    }

    private static func next(_ reader: inout TarReader) throws(FormatError) -> TarFile? {
        do {
            return try reader.next()
        } catch {
            throw FormatError("failed reading snapshot: " + error.message)
        }
    }

    /// Checks that the SHA-256 sums are correct and that none is missing.
    private static func verify(_ files: [String: [UInt8]]) throws(FormatError) {
        let sums = String(decoding: files["SHA256SUMS"] ?? [], as: UTF8.self)
        var seen: Set<String> = []
        for line in sums.split(separator: "\n") {
            let parts = line.split(separator: " ", omittingEmptySubsequences: true)
            guard parts.count == 2, let sum = try? Hex.decode(String(parts[0])) else {
                throw FormatError("input does not match format")
            }

            let name = String(parts[1])
            guard name == "meta.json" || name == "state.bin" else {
                throw FormatError("list missing hash for \(GoQuote.quote(name))")
            }
            guard SHA256.hash(files[name] ?? []) == sum else {
                throw FormatError("hash check failed for \(GoQuote.quote(name))")
            }

            seen.insert(name)
        }

        for name in ["meta.json", "state.bin"] where !seen.contains(name) {
            throw FormatError("file missing for \(GoQuote.quote(name))")
        }
    }
}

/// Raft's metadata for a snapshot, stored in the archive's `meta.json` (hashicorp/raft `SnapshotMeta`, version 1).
package struct SnapshotMetadata: JSONWritable, Equatable, Sendable {
    struct Server: Equatable, Sendable {
        /// 0 for a voter, 1 for a non-voter, 2 for a staging server that will become a voter.
        var suffrage: Int
        var id: String
        var address: String
    }

    package var id = ""
    package var index: UInt64
    package var term: UInt64
    var servers: [Server] = []
    var configurationIndex: UInt64 = 0
    /// The length of `state.bin`, in bytes.
    package var size = 0

    private static let version = 1

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("Version", Self.version)
            json.member("ID", id)
            json.member("Index", index)
            json.member("Term", term)
            json.base64("Peers", peers)
            json.object("Configuration") { json in
                json.array("Servers") { json in
                    for server in servers {
                        json.object { json in
                            json.member("Suffrage", server.suffrage)
                            json.member("ID", server.id)
                            json.member("Address", server.address)
                        }
                    }
                }
            }

            json.member("ConfigurationIndex", configurationIndex)
            json.member("Size", size)
        }
    }

    /// The servers' addresses in the format of version 0. Newer snapshots still contain them.
    private var peers: [UInt8] {
        var writer = MessagePackWriter()
        writer.value(.array(servers.map { .text($0.address) }))
        return writer.bytes
    }
}

extension SnapshotMetadata {
    private static let shape = JSONStruct.plain("raft.SnapshotMeta", unknownFields: .ignored)

    package var json: JSONValue {
        var json = JSONWriter()
        write(to: &json)
        return .reading(json.bytes) ?? .null
    }

    /// - Throws: Go's error for invalid JSON, or Raft's error for an unknown version.
    package init(json: [UInt8]) throws(FormatError) {
        var version = 0
        let document = try JSONParser.parse(json, .whole)
        self = try JSONObjectReader.read(document, Self.shape, rejectsUnknown: false) { object in
            version = object.int("Version", type: "raft.SnapshotVersion")
            var metadata = SnapshotMetadata(index: object.uint64("Index"), term: object.uint64("Term"))
            metadata.id = object.string("ID")
            metadata.configurationIndex = object.uint64("ConfigurationIndex")
            metadata.size = object.int("Size", type: "int64")
            metadata.servers = (document["Configuration"]?.list("Servers") ?? []).map {
                Server(
                    suffrage: Int($0.text("Suffrage")) ?? 0,
                    id: $0.text("ID"),
                    address: $0.text("Address")
                )
            }

            return metadata
        }

        guard (0...Self.version).contains(version) else {
            throw FormatError("unsupported snapshot version \(version)")
        }
    }
}
