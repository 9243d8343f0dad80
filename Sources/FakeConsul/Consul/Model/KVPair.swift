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

extension KVKey: BinaryCodable {
    /// The key as a string. Invalid UTF-8 becomes U+FFFD, as in Go's JSON.
    package var text: String { GoText.string(bytes) }

    package func write(to writer: inout BinaryWriter) {
        writer.bytes(bytes)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(try reader.bytes())
    }
}
