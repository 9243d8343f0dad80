// SPDX-License-Identifier: MIT

/// A record that a table can store.
protocol TableRecord: BinaryCodable, Sendable {
    /// The key by which the table sorts its records.
    var key: KVKey { get }
    /// Additional keys for lookups. They must be unique within the table.
    var secondaryKeys: [KVKey] { get }
}

extension TableRecord {
    var secondaryKeys: [KVKey] { [] }
}

/// One of Consul's tables, with the index of its last change. It is a copy-on-write value, so copies are cheap.
struct RecordTable<Record: TableRecord> {
    private var records = CatalogTable<Record>()
    private var recordsBySecondaryKey = CatalogTable<Record>()
    var index: UInt64 = 0

    var count: Int { records.count }

    var all: [Record] { records.map { $0.value.value } }

    subscript(key: KVKey) -> Record? { records[key]?.value }

    subscript(secondary key: KVKey) -> Record? { recordsBySecondaryKey[key]?.value }

    func watchedPrefix(of prefix: KVKey) -> KVKey {
        records.watchedPrefix(of: prefix)
    }

    func all(withPrefix prefix: KVKey) -> [Record] {
        records.entries(withPrefix: prefix).map { $0.value.value }
    }

    func all(withSecondaryPrefix prefix: KVKey) -> [Record] {
        recordsBySecondaryKey.entries(withPrefix: prefix).map { $0.value.value }
    }

    /// Raises the index of the last change. It can be higher than those of all remaining records.
    mutating func raiseIndex(to index: UInt64) {
        self.index = max(self.index, index)
    }

    /// Adds a record or replaces the one with the same key. Leaves the table's index unchanged.
    mutating func restore(_ record: Record) {
        let stored = Stored(record)
        let old = records.insert(stored, for: record.key)?.value.secondaryKeys ?? []
        let keys = record.secondaryKeys
        if old != keys {
            for key in old {
                recordsBySecondaryKey[key] = nil
            }
        }

        for key in keys {
            recordsBySecondaryKey[key] = stored
        }
    }

    mutating func insert(_ record: Record, index: UInt64) {
        restore(record)
        raiseIndex(to: index)
    }

    /// Removes a record and returns it. If there is none, returns nil and leaves the index unchanged.
    @discardableResult
    mutating func remove(_ key: KVKey, index: UInt64) -> Record? {
        guard let record = records.remove(key)?.value else { return nil }
        for key in record.secondaryKeys {
            recordsBySecondaryKey[key] = nil
        }
        raiseIndex(to: index)
        return record
    }
}

/// A table is stored as its index and records. Decoding rebuilds the secondary keys.
extension RecordTable: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.value(index)
        writer.values(of: records)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        self.init()
        index = try reader.value()
        try reader.each { (record: Record) in restore(record) }
    }
}
