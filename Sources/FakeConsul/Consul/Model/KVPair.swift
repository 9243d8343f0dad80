// SPDX-License-Identifier: MIT

/// One entry of the KV store (Consul's `DirEntry`).
struct KVPair: BinaryRecord, JSONWritable, Hashable, Sendable {
    var key = KVKey.empty
    /// Empty if there is no value. Consul shows both as null.
    var value: [UInt8] = []
    /// An opaque number for the client's own use.
    var flags: UInt64 = 0
    /// The session that holds the key as a lock, or empty.
    var session = ""
    /// The number of times that the key was acquired. A plain write resets it to 0.
    var lockIndex: UInt64 = 0
    var createIndex: UInt64 = 0, modifyIndex: UInt64 = 0

    /// Compares everything but the create and modify indexes. A write of an equal pair changes nothing.
    func hasSameContent(as other: KVPair) -> Bool {
        lockIndex == other.lockIndex && flags == other.flags && key == other.key && session == other.session
            && value == other.value
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("LockIndex", lockIndex)
            json.key("Key")
            json.string(utf8: key.bytes)
            json.member("Flags", flags)
            json.base64("Value", value.isEmpty ? nil : value)

            if !session.isEmpty {
                json.member("Session", session)
            }

            json.member("CreateIndex", createIndex)
            json.member("ModifyIndex", modifyIndex)
        }
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&key, &value, &flags)
        io(&session, &lockIndex)
        io(&createIndex, &modifyIndex)
    }
}

/// A key of the KV store. As in Consul, it can be any bytes and compares by bytes, so canonically equivalent Unicode
/// strings are different keys.
struct KVKey: BinaryCodable, Hashable, Comparable, Sendable, ExpressibleByStringLiteral {
    let bytes: [UInt8]

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
    }

    init(_ text: String) {
        bytes = Array(text.utf8)
    }

    init(stringLiteral value: String) {
        self.init(value)
    }

    static let empty = KVKey([])

    var isEmpty: Bool { bytes.isEmpty }

    /// The key as a string. Invalid UTF-8 becomes U+FFFD, as in Go's JSON.
    var text: String { GoText.string(bytes) }

    /// Returns the first `length` bytes, or the whole key if it is shorter.
    func prefix(_ length: Int) -> KVKey {
        length < bytes.count ? KVKey(Array(bytes[..<length])) : self
    }

    func hasPrefix(_ prefix: KVKey) -> Bool {
        prefix.bytes.count <= bytes.count && commonPrefixLength(with: prefix) == prefix.bytes.count
    }

    /// Returns the number of leading bytes that both keys share.
    func commonPrefixLength(with other: KVKey) -> Int {
        bytes.withUnsafeBufferPointer { a in
            other.bytes.withUnsafeBufferPointer { b in Self.commonPrefixLength(a, b) }
        }
    }

    /// Compares eight bytes at a time, because key lookups spend most of their time here.
    @inline(__always) private static func commonPrefixLength(
        _ a: UnsafeBufferPointer<UInt8>,
        _ b: UnsafeBufferPointer<UInt8>
    ) -> Int {
        let count = min(a.count, b.count)
        guard let a = UnsafeRawPointer(a.baseAddress),
            let b = UnsafeRawPointer(b.baseAddress)
        else {
            return 0
        }

        var position = 0
        while position &+ 8 <= count {
            let difference =
                a.loadUnaligned(fromByteOffset: position, as: UInt64.self).littleEndian
                ^ b.loadUnaligned(fromByteOffset: position, as: UInt64.self).littleEndian
            if difference != 0 {
                return position &+ difference.trailingZeroBitCount / 8
            }

            position &+= 8
        }

        while position < count,
            a.load(fromByteOffset: position, as: UInt8.self) == b.load(fromByteOffset: position, as: UInt8.self)
        {
            position &+= 1
        }

        return position
    }

    static func == (a: KVKey, b: KVKey) -> Bool {
        a.bytes.count == b.bytes.count && a.commonPrefixLength(with: b) == a.bytes.count
    }

    static func < (a: KVKey, b: KVKey) -> Bool {
        a.bytes.withUnsafeBufferPointer { x in
            b.bytes.withUnsafeBufferPointer { y in
                let common = commonPrefixLength(x, y)
                if common == x.count || common == y.count {
                    return x.count < y.count
                }
                return x[common] < y[common]
            }
        }
    }

    func hash(into hasher: inout Hasher) {
        bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
    }

    func write(to writer: inout BinaryWriter) {
        writer.bytes(bytes)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(try reader.bytes())
    }
}
