// SPDX-License-Identifier: MIT

/// The reads and writes of one datacenter's keys. It finds writes whose read another client has overtaken.
final class UpdateHistory {
    struct Read {
        /// The response had all writes up to this index.
        let index: UInt64
        let time: Instant
        /// The number of plain reads of the key since the client has last written it.
        var count = 0
    }

    /// The knowledge of one start of a process.
    private final class Reader {
        var keys = RecentValues<KVKey, Use>()
        var prefixes: [KVKey: Read] = [:]
    }

    /// The requests of such a process for one key.
    private struct Use {
        var plainRead: Read?
        var watchedRead: Read?
        var plainCount = 0
        /// The start of its latest successful write. The reads before that are used up.
        var lastWrite: Instant?
        var plainCountAtLastWrite = 0
    }

    private final class Key {
        /// The latest write of each client.
        var writes: [(client: ObservedClient, index: UInt64, value: [UInt8])] = []
        var pattern = UpdatePattern()
    }

    /// The latest states, oldest first. They share their unchanged data.
    private var tables: [(index: UInt64, kv: KVTable)]
    private var readers: [String: Reader] = [:]
    private var keys: [KVKey: Key] = [:]

    private static let maxTables = 2_000

    init(from kv: KVTable, at index: UInt64) {
        tables = [(index, kv)]
    }

    func add(_ kv: KVTable, at index: UInt64) {
        if tables.count == Self.maxTables {
            tables.removeFirst(Self.maxTables / 2)
        }
        tables.append((index, kv))
    }

    private func history(of key: KVKey) -> Key? {
        // Keys with a single writer, such as those of an import, must not fill the table.
        if keys[key] == nil, keys.count == ObservedClient.maxEntries {
            keys = keys.filter { $0.value.writes.count > 1 }
        }
        if keys[key] == nil, keys.count < ObservedClient.maxEntries {
            keys[key] = Key()
        }
        return keys[key]
    }

    // MARK: Reads

    func succeeded(_ request: ObservedRequest) {
        let record = request.record
        let reader = readers[request.client.name] ?? Reader()
        readers[request.client.name] = reader
        // A wire rule can replace a response, whose data is then unknown.
        let read = record.readIndex > 0 ? Read(index: record.readIndex, time: request.client.now) : nil

        for operation in request.access.operations {
            switch operation {
            case .readKey(let key) where request.access.isBlocking:
                update(key, of: reader) { $0.watchedRead = read }
            case .readKey(let key):
                update(key, of: reader) { use in
                    use.plainRead = read
                    use.plainCount += 1
                }
            case .readKeys(let prefix, withValues: true):
                if reader.prefixes.count == ObservedClient.maxEntries {
                    reader.prefixes = [:]
                }
                reader.prefixes[prefix] = read
            case .setKey(let key, _) where !request.isDeclined:
                update(key, of: reader) { use in
                    use.lastWrite = record.at
                    use.plainCountAtLastWrite = use.plainCount
                }
            default:
                break
            }
        }
    }

    private func update(_ key: KVKey, of reader: Reader, _ change: (inout Use) -> Void) {
        var use = reader.keys[key] ?? Use()
        change(&use)
        reader.keys.set(use, for: key)
    }

    /// Returns the read on which the client's next write to a key may be based.
    func unusedRead(of key: KVKey, by client: ObservedClient) -> Read? {
        guard let reader = readers[client.name] else { return nil }

        let use = reader.keys[key] ?? Use()
        let count = use.plainCount - use.plainCountAtLastWrite
        var reads = [use.plainRead].compactMap { $0 }
        // A client that reads before each write doesn't rely on its watches. But those begin with a plain read too.
        if count == 0 || use.plainCountAtLastWrite == 0 {
            reads += [use.watchedRead].compactMap { $0 } + reader.prefixes.filter { key.hasPrefix($0.key) }.values
        }

        guard var latest = reads.max(by: { ($0.index, $0.time) < ($1.index, $1.time) }) else { return nil }
        latest.count = count
        return use.lastWrite.map { $0 >= latest.time } == true ? nil : latest
    }

    func stopped(_ client: ObservedClient) {
        readers[client.name] = nil
    }

    // MARK: Writes

    func committed(_ write: HistoryChecker.Write, at index: UInt64, from old: KVTable, to new: KVTable) {
        let access = write.request.access
        let mayBeDeclined = access.mayBeDeclined
        for case .setKey(let key, _) in access.operations {
            // A write of the same value leaves the index as it is, and so does one whose condition is false.
            guard let pair = new.pairs[key], pair.modifyIndex == index || !mayBeDeclined, let history = history(of: key)
            else { continue }

            if !mayBeDeclined {
                record(write, of: pair, replacing: old.pairs[key], in: history)
            }
            history.writes.removeAll { $0.client === write.client }
            history.writes.append((write.client, index, pair.value))
        }
    }

    private func record(_ write: HistoryChecker.Write, of pair: KVPair, replacing current: KVPair?, in history: Key) {
        let client = write.client
        guard let read = write.reads[pair.key], let table = tables.last(where: { $0.index <= read.index }) else {
            history.pattern.blindCount += 1
            return
        }

        let base = table.kv.pairs[pair.key]?.value
        let previous = history.writes.first { $0.client === client }?.value
        var update = UpdatePattern.Update(
            client: client.name,
            readCount: read.count,
            read: base,
            written: pair.value,
            previous: previous,
            time: client.now
        )
        if let other = history.writes.last, other.client !== client, other.index > read.index,
            other.value == current?.value, other.value != base
        {
            let behavior =
                "writes \(pair.key.summary) without check-and-set or a lock, "
                + "although \(other.client.name) has changed it since the read"
            let finding = client.finding(.losesUpdates, behavior, by: write.request.record)
            update.conflict = (other.value, finding.about(pair.key.text))
        }
        history.pattern.add(update)
    }

    var ongoing: [ClientActivity] {
        let shared = keys.filter { $0.value.writes.count > 1 && $0.value.pattern.isOverwritten }
        return shared.keys.sorted().map { ClientActivity(.overwrites, $0.summary) }
    }

    /// Returns the first violation and the first warning.
    func findings(for checker: RuleChecker) -> [RuleFinding] {
        let contended = keys.filter { $0.value.pattern.hasConflict }.sorted { $0.key < $1.key }
        let all = contended.compactMap { key, history -> RuleFinding? in
            // Faults can leave too few writes to tell what the run without them has shown.
            let isExplained = checker.isOngoing(ClientActivity(.overwrites, key.summary)) == true
            let finding = history.pattern.finding
            return isExplained && finding?.severity == .warning ? nil : finding
        }
        return [all.first { $0.severity == .violation }, all.first { $0.severity == .warning }].compactMap { $0 }
    }
}
