// SPDX-License-Identifier: MIT

/// The newest requests that agents received, with their outcomes.
///
/// Recording is cheap: one entry in a ring buffer, no string allocations, and one lookup for the response.
final class Journal {
    private(set) var records: [JournalRecord] = []
    private(set) var capacity: Int
    private(set) var total: UInt64 = 0
    /// The number of the record that was first stored at the start of the ring buffer.
    private var base: UInt64 = 1
    /// The record numbers of the requests that are in flight.
    private var open: [RequestID: UInt64] = [:]
    private var lastToken: (secret: String, mark: TokenMark) = ("", .none)
    /// The number of requests to each agent or service instance that got an error or no response, including those whose
    /// records have been evicted.
    private(set) var failures: [Int: Int] = [:]
    /// The time at which each index was reached, by datacenter.
    private(set) var indexes: [String: JournalIndexes] = [:]

    static let defaultCapacity = 10_000
    static let maxCapacity = 1_000_000

    init(capacity: Int = defaultCapacity) {
        self.capacity = min(max(0, capacity), Self.maxCapacity)
    }

    var dropped: UInt64 { total - UInt64(records.count) }

    func began(_ request: Request, id: RequestID, at agent: Int, now: Instant) {
        add(id) { number in
            JournalRecord(
                number: number,
                at: now,
                agent: agent,
                method: request.method,
                path: request.rawPath,
                query: request.rawQuery,
                client: request.remoteAddress,
                userAgent: request.userAgent,
                token: mark(of: request.sentToken),
                indexSent: request.rawQuery.isEmpty ? 0 : request.query["index"].flatMap { UInt64($0) } ?? 0
            )
        }
    }

    /// Records a DNS query for a name and a record type, such as `SRV`.
    func began(
        _ name: String,
        _ type: String,
        from client: String,
        id: RequestID,
        at agent: Int,
        now: Instant
    ) {
        add(id) { number in
            JournalRecord(
                number: number,
                at: now,
                agent: agent,
                method: .dns,
                path: name,
                query: "type=" + type,
                client: client,
                userAgent: HTTPMethod.dns.name,
                token: .none,
                indexSent: 0
            )
        }
    }

    /// Records a failed attempt to connect to a service instance.
    func missed(_ reason: String, from client: String, at agent: Int, now: Instant) {
        let id = RequestID(slot: RequestID.dnsSlot, serial: 0)
        add(id) { number in
            JournalRecord(
                number: number,
                at: now,
                agent: agent,
                method: HTTPMethod("TCP"),
                path: "",
                query: "",
                client: client,
                userAgent: "",
                token: .none,
                indexSent: 0,
                message: reason,
                endedAt: now
            )
        }

        open[id] = nil
    }

    private func add(_ id: RequestID, _ make: (UInt64) -> JournalRecord) {
        total += 1
        if capacity == 0 {
            return
        }

        let record = make(total)
        if record.hasFailed {
            failures[record.agent, default: 0] += 1
        }

        if records.count < capacity {
            records.append(record)
        } else {
            records[place(of: total)] = record
        }

        open[id] = total
    }

    /// - Parameter isComplete: false if the connection broke while the body was being sent.
    func answered(_ id: RequestID, _ response: Response, isWhole: Bool = true, now: Instant) {
        guard let number = open.removeValue(forKey: id) else { return }

        update(number) { record in
            record.status = response.status.code
            record.endedAt = now
            record.bytes = response.body.count
            record.isCut = !isWhole

            if record.isError, isWhole {
                record.message = String(decoding: response.body.prefix(200), as: UTF8.self)
            }

            record.indexGot = response.headers[.consulIndex].flatMap { UInt64($0) } ?? 0
            if record.wake == .none, record.indexSent > 0, record.indexGot > record.indexSent {
                record.wake = .index
            }
        }
    }

    func answered(_ id: RequestID, _ code: Int, bytes: Int, now: Instant) {
        guard let number = open.removeValue(forKey: id) else { return }

        update(number) { record in
            record.dnsCode = code
            record.bytes = bytes
            record.endedAt = now
            if record.isError {
                record.message = DNSResponseCode.name(of: code)
            }
        }
    }

    func streams(_ id: RequestID, _ response: Response) {
        update(id) { $0.status = response.status.code }
    }

    func ended(_ id: RequestID, _ wake: JournalWake, now: Instant) {
        guard let number = open.removeValue(forKey: id) else { return }

        update(number) { record in
            record.endedAt = now
            if wake == .hangUp {
                record.wake = wake
            }

            guard let parkedAt = record.parkedAt else { return }

            record.blockedFor = now - parkedAt
            record.wake = wake
        }
    }

    /// Records how long an agent has held the request. If several agents hold it in turn, the longest time counts.
    func held(_ id: RequestID, for duration: Duration) {
        update(id) { $0.heldFor = max($0.heldFor, duration) }
    }

    func parked(_ id: RequestID, now: Instant) {
        update(id) { $0.parkedAt = now }
    }

    func woke(_ id: RequestID, _ wake: JournalWake, now: Instant) {
        update(id) { record in
            record.wake = wake
            if let parkedAt = record.parkedAt {
                record.blockedFor = now - parkedAt
            }
        }
    }

    func met(_ id: RequestID, rule: String) {
        update(id) { $0.rule = rule }
    }

    /// Records that a request has read the data of a server that has applied this index.
    func read(_ id: RequestID, upTo index: UInt64, in datacenter: String, now: Instant) {
        guard let outdatedSince = indexes[datacenter]?.firstTime(above: index) else { return }
        update(id) { $0.outdatedFor = now - outdatedSince }
    }

    func reached(_ index: UInt64, in datacenter: String, now: Instant) {
        if capacity > 0 {
            indexes[datacenter, default: JournalIndexes()].add(index, at: now)
        }
    }

    func open(_ id: RequestID) -> JournalRecord? {
        open[id].flatMap(record)
    }

    var inOrder: [JournalRecord] {
        guard records.count == capacity, capacity > 0 else { return records }
        let oldest = place(of: total - UInt64(capacity) + 1)
        return Array(records[oldest...] + records[..<oldest])
    }

    /// Returns the records after this number that the journal still has.
    func after(_ number: UInt64) -> some Sequence<JournalRecord> {
        (min(max(number, dropped), total)..<total).lazy.map { [self] in records[place(of: $0 + 1)] }
    }

    func record(_ number: UInt64) -> JournalRecord? {
        number > dropped && number >= base ? records[place(of: number)] : nil
    }

    /// Changes the capacity and keeps the newest records.
    func resize(to capacity: Int) {
        let capacity = min(max(0, capacity), Self.maxCapacity)
        records = Array(inOrder.suffix(capacity))
        self.capacity = capacity
        base = records.first?.number ?? total + 1

        if capacity == 0 {
            open = [:]
        }
    }

    /// Removes all records. New ones continue the numbering.
    func forget() {
        records = []
        failures = [:]
        base = total + 1
        open = [:]
    }

    private func place(of number: UInt64) -> Int {
        Int((number - base) % UInt64(capacity))
    }

    private func update(_ id: RequestID, _ change: (inout JournalRecord) -> Void) {
        if let number = open[id] {
            update(number, change)
        }
    }

    /// Does nothing if the record has been evicted.
    private func update(_ number: UInt64, _ change: (inout JournalRecord) -> Void) {
        guard number >= base else { return }

        let place = place(of: number)
        guard records.indices.contains(place), records[place].number == number else { return }

        let hadFailed = records[place].hasFailed
        change(&records[place])

        if !hadFailed, records[place].hasFailed {
            failures[records[place].agent, default: 0] += 1
        }
    }

    /// Caches the last fingerprint, because most clients use one token.
    private func mark(of secret: String) -> TokenMark {
        if secret.isEmpty {
            return .none
        }
        if lastToken.secret != secret {
            lastToken = (secret, TokenMark(secret))
        }

        return lastToken.mark
    }
}

/// The times at which a state reached its newest indexes.
struct JournalIndexes {
    private var reached: [(index: UInt64, at: Instant)] = []
    private static let most = 20_000

    /// Ignores an index that is not above the last one: it comes from a replica or a restored state.
    mutating func add(_ index: UInt64, at now: Instant) {
        if let last = reached.last, index <= last.index {
            return
        }
        if reached.count == Self.most {
            reached.removeFirst(Self.most / 2)
        }

        reached.append((index, now))
    }

    func time(of index: UInt64) -> Instant? {
        let place = place(from: index)
        return place < reached.count && reached[place].index == index ? reached[place].at : nil
    }

    /// Returns the time at which the first higher index was reached.
    func firstTime(above index: UInt64) -> Instant? {
        let place = place(from: index == .max ? index : index + 1)
        return place < reached.count ? reached[place].at : nil
    }

    /// Returns the first position whose index is at least this one.
    private func place(from index: UInt64) -> Int {
        var low = 0
        var high = reached.count
        while low < high {
            let middle = (low + high) / 2
            if reached[middle].index < index {
                low = middle + 1
            } else {
                high = middle
            }
        }

        return low
    }
}
