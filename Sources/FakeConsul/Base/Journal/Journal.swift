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
    /// The requests in flight whose records were cleared or evicted. They can still show the symptom of a failure.
    private var unlisted: [UInt64: JournalRecord] = [:]
    /// The record that the next request takes over, during `continuing`.
    private(set) var continued: JournalRecord?
    private var lastToken: (secret: String, fingerprint: TokenFingerprint) = ("", .none)
    /// The number of requests to each agent or service instance that got an error or no response, including those whose
    /// records have been evicted.
    private(set) var failures: [Int: Int] = [:]
    /// The time at which each index was reached, by datacenter.
    private(set) var indexes: [String: IndexHistory] = [:]
    private(set) var coverage = JournalCoverage()
    /// True if the driver reports every refused connection, which it can't do with real sockets.
    var hasAllRefusals = false
    /// Unaffected by clearing the journal. It lacks the outcome of a request whose record was dropped before its end.
    let exposure = ExposureTracker()
    /// Only a host with real clients records it.
    var skippedTime = SkippedTime()
    /// Returns the advice for a test whose clients have real timers; nil if they are trusted to use the virtual clock.
    var adviceForRealTimers: () -> String? = { nil }
    /// Returns the real sleeps of a test's tasks that the clock has overtaken, by deadline.
    var lateSleeps: () -> [LateSleep] = { [] }
    /// False if a scenario's simulated clients only make load, next to the code under test.
    var testsSimulatedClients = true
    /// Nil unless a timeline is being recorded.
    var details: DetailLog?
    /// Nil unless a test can read it.
    var contents: RequestLog?
    /// Nil unless a timeline or the rules need it.
    private(set) var proposals: ProposalLog?
    /// Returns the meaning of a request. It is nil unless rules or a search need that.
    var describe: ((Request, _ receiver: Int) -> RequestAccess?)?
    /// Called when a request of the code under test has ended. They must not use the journal.
    var outcomeObservers: [(JournalRecord) -> Void] = []
    /// Called once, when the next such request starts. It must not use the journal.
    var onNextRequest: (() -> Void)?
    /// Called when such a request has started, before its receiver handles it.
    var onStart: ((JournalRecord) -> Void)?
    /// The same for the shell, and only for real clients.
    var onOpen: ((RequestID, JournalRecord) -> Void)?
    /// Called when a client stops waiting for a request that will still get a response.
    var onHangUp: ((JournalRecord) -> Void)?
    /// Called when the port of an agent or an instance closes or reopens.
    var onPortChange: ((_ receiver: Int) -> Void)?
    /// Called when an agent has probed the target of a check.
    var onProbe: ((CheckReport) -> Void)?

    static let defaultCapacity = 10_000
    static let maxCapacity = 1_000_000

    init(capacity: Int = defaultCapacity) {
        self.capacity = min(max(0, capacity), Self.maxCapacity)
    }

    var dropped: UInt64 { total - UInt64(records.count) }

    func recordProposals() {
        proposals = proposals ?? ProposalLog()
    }

    func recordStart(_ request: Request, id: RequestID, at agent: Int, now: Instant) {
        let isAnonymous = request.isFromHelper || request.userAgent == Request.internalUserAgent
        let isOwn = request.isOwn
        if !isOwn, request.remoteAddress != Request.inProcessAddress {
            coverage.recordSocketClient(of: agent)
        }

        add(id, isOwn: isOwn, isSimulated: request.isSimulated, now: now) { number in
            JournalRecord(
                number: number,
                at: now,
                agent: agent,
                method: request.method,
                path: request.rawPath,
                query: request.rawQuery,
                client: request.remoteAddress,
                userAgent: isAnonymous ? "" : request.userAgent,
                token: fingerprint(of: request.sentToken),
                requestIndex: request.rawQuery.isEmpty ? 0 : request.query["index"].flatMap { UInt64($0) } ?? 0,
                process: request.sender?.process,
                access: isOwn ? nil : describe?(request, agent),
                isFromHelper: request.isFromHelper
            )
        }

        addDetails(of: request, id: id)
        if contents != nil, !isOwn, !request.isSimulated, let number = open[id] {
            contents?.add(request, number: number)
        }
        if let proposals, request.method != .get, let record = open(id) {
            proposals.requests.set(record, for: id)
        }
    }

    private func addDetails(of request: Request?, id: RequestID) {
        guard let details else { return }

        update(id) { $0.details = details.add(request, isInProcess: $0.client == Request.inProcessAddress) }
    }

    /// Records a DNS query for a name and a record type, such as `SRV`.
    func recordStart(
        _ name: String,
        _ type: String,
        from client: String,
        process: String? = nil,
        access: RequestAccess? = nil,
        id: RequestID,
        at agent: Int,
        now: Instant
    ) {
        if id.serial < RequestID.firstInProcessQuery {
            coverage.recordSocketClient(of: agent)
        }

        add(id, isSimulated: client == Request.inProcessAddress, now: now) { number in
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
                requestIndex: 0,
                process: process,
                access: access
            )
        }

        addDetails(of: nil, id: id)
    }

    /// Records a failed attempt to connect to a service instance.
    func recordFailedConnection(_ reason: String, from client: String, at agent: Int, now: Instant) {
        let id = RequestID(.dns, serial: 0)
        add(id, isSimulated: client == Request.inProcessAddress, now: now) { number in
            JournalRecord(
                number: number,
                at: now,
                agent: agent,
                method: .tcp,
                path: "",
                query: "",
                client: client,
                userAgent: "",
                token: .none,
                requestIndex: 0,
                message: reason,
                endedAt: now,
                isRefused: true
            )
        }

        addDetails(of: nil, id: id)
        open[id] = nil
    }

    /// Records a request of an in-process client that found the port closed.
    func recordRefusal(of request: Request, at agent: Int, rule: String?, now: Instant) {
        let id = RequestID(.driver, serial: 0)
        recordStart(request, id: id, at: agent, now: now)
        recordRefusal(id, rule: rule, now: now)
    }

    func recordRefusal(_ id: RequestID, rule: String?, now: Instant) {
        update(id) { record in
            record.isRefused = true
            record.message = "connection refused"
            record.rule = rule ?? ""
        }
        recordEnd(id, .none, now: now)
    }

    /// Records a request that a fault holds up on its way to an agent or an instance. Returns the record's number.
    func recordStalledRequest(_ request: Request, at agent: Int, now: Instant) -> UInt64 {
        let id = RequestID(.driver, serial: 0)
        recordStart(request, id: id, at: agent, now: now)
        open[id] = nil
        recordNetworkError("stuck in the network", of: total, endedAt: nil)
        return total
    }

    /// Calls a closure that records a request, and returns the number of its record.
    ///
    /// - Parameter stalled: the result of `recordStalledRequest` for the same request, which keeps its number and time.
    func continuing(_ stalled: UInt64?, _ recordRequest: () -> Void) -> UInt64? {
        continued = stalled.flatMap(record)
        let number = continued?.number ?? total + 1
        recordRequest()
        continued = nil
        return number <= total ? number : nil
    }

    /// Records why a request's client has no response, even if one was sent.
    ///
    /// - Parameters:
    ///   - error: nil if the response has arrived after all.
    ///   - end: the end of the client's wait; nil if it still waits.
    func recordNetworkError(_ error: String?, of number: UInt64, endedAt end: Instant?) {
        if end != nil, !hasEnded(number), let id = open.first(where: { $0.value == number })?.key {
            open[id] = nil
        }

        update(number) { record in
            record.networkError = error
            record.endedAt = end ?? record.endedAt
            if record.isUnderTest {
                exposure.attribute(.delay, of: &record)
            }
        }
    }

    func hasEnded(_ number: UInt64) -> Bool {
        number <= dropped || number < base || records[position(of: number)].endedAt != nil
    }

    func expectSocketClient(of agent: Int) {
        coverage.recordSocketClient(of: agent)
        exposure.expectClient(of: agent)
    }

    func recordPort(of agent: Int, isClosed: Bool, now: Instant) {
        if isClosed != coverage.isClosed(agent) {
            onPortChange?(agent)
        }
        coverage.recordPort(of: agent, isClosed: isClosed, now: now)
    }

    /// Records that a request has arrived while the clock was paused.
    func recordPausedClock() {
        coverage.wasClockPaused = true
    }

    private func add(
        _ id: RequestID,
        isOwn: Bool = false,
        isSimulated: Bool,
        now: Instant,
        _ make: (UInt64) -> JournalRecord
    ) {
        if let stalled = continued.take() {
            var record = make(stalled.number)
            record.at = stalled.at
            record.isOwn = isOwn
            record.isUnderTest = stalled.isUnderTest
            record.process = stalled.process
            record.isAffected = stalled.isAffected
            records[position(of: stalled.number)] = record
            open[id] = stalled.number
            if record.isUnderTest {
                reportStart(of: record, id, isSimulated: isSimulated)
            }
            return
        }

        total += 1
        var record = make(total)
        record.isOwn = isOwn
        record.isUnderTest = !isOwn && (testsSimulatedClients || !isSimulated)
        if record.isUnderTest {
            exposure.requestStarted(&record)
            onNextRequest.take()?()
            reportStart(of: record, id, isSimulated: isSimulated)
        }
        if record.endedAt != nil {
            countOutcome(of: &record)
        }

        if capacity == 0 {
            return coverage.recordEviction(ofRequestAt: now, isOwn: isOwn)
        }

        if records.count < capacity {
            records.append(record)
        } else {
            let oldest = position(of: total)
            coverage.recordEviction(ofRequestAt: records[oldest].at, isOwn: records[oldest].isOwn)
            keepIfOpen(records[oldest])
            records[oldest] = record
        }

        open[id] = total
    }

    private func keepIfOpen(_ record: JournalRecord) {
        if record.isUnderTest, record.endedAt == nil, unlisted.count < Self.defaultCapacity {
            unlisted[record.number] = record
        }
    }

    private func reportStart(of record: JournalRecord, _ id: RequestID, isSimulated: Bool) {
        onStart?(record)
        if !isSimulated {
            onOpen?(id, record)
        }
    }

    /// - Parameter isComplete: false if the connection broke while the body was being sent.
    func recordResponse(_ id: RequestID, _ response: Response, isComplete: Bool = true, now: Instant) {
        guard let number = open.removeValue(forKey: id) else { return }

        update(number) { record in
            record.status = response.status.code
            record.endedAt = now
            record.bytes = response.body.count
            record.isTruncated = !isComplete
            record.isDeclined = record.method != .get && response.body.first == UInt8(ascii: "f")
            record.details?.record(response, to: record)

            if record.isError, isComplete {
                record.message = String(decoding: response.body.prefix(200), as: UTF8.self)
                record.missingPermission = record.rule.isEmpty ? record.missingPermission : nil
            }

            record.reportsNoLeader = exposure.symptoms.isAwaitingAny && response.headers[.consulKnownLeader] == "false"
            record.responseIndex = response.headers[.consulIndex].flatMap { UInt64($0) } ?? 0
            if record.wakeReason == .none, record.requestIndex > 0, record.responseIndex > record.requestIndex {
                record.wakeReason = .index
            }
        }
    }

    func recordResponse(_ id: RequestID, _ code: Int, bytes: Int, now: Instant) {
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

    func recordStreamStart(_ id: RequestID, _ response: Response) {
        update(id) { $0.status = response.status.code }
    }

    func recordEnd(_ id: RequestID, _ wakeReason: JournalWakeReason, now: Instant) {
        guard let number = open.removeValue(forKey: id) else { return }

        update(number) { record in
            record.endedAt = now
            if wakeReason == .hangUp {
                record.wakeReason = wakeReason
            }

            guard let parkedAt = record.parkedAt else { return }

            record.blockedFor = now - parkedAt
            record.wakeReason = wakeReason
        }
    }

    /// Tells `onHangUp` how a request has ended for its client. The record stays open.
    func reportHangUp(_ id: RequestID, now: Instant) {
        guard let onHangUp, var record = open(id) else { return }

        record.endedAt = now
        record.wakeReason = .hangUp
        onHangUp(record)
    }

    /// Records how long an agent has held the request. If several agents hold it in turn, the longest time counts.
    func recordHold(_ id: RequestID, for duration: Duration) {
        update(id) { $0.heldFor = max($0.heldFor, duration) }
    }

    func recordParked(_ id: RequestID, now: Instant) {
        update(id) { $0.parkedAt = now }
    }

    func recordWake(_ id: RequestID, _ wakeReason: JournalWakeReason, now: Instant) {
        update(id) { record in
            record.wakeReason = wakeReason
            if let parkedAt = record.parkedAt {
                record.blockedFor = now - parkedAt
            }
        }
    }

    func recordMissingPermission(_ permission: String?, of id: RequestID) {
        if let permission {
            update(id) { $0.missingPermission = permission }
        }
    }

    func recordKeyChanges(_ changes: [DataOperation], of id: RequestID) {
        update(id) { $0.keyChanges = changes }
    }

    func recordToken(_ name: TokenName, of id: RequestID) {
        update(id) { $0.tokenName = name }
    }

    func recordFiltered(_ id: RequestID) {
        update(id) { $0.isFiltered = true }
    }

    func recordRuleMatch(_ id: RequestID, rule: String) {
        update(id) { $0.rule = rule }
    }

    /// Records the effect of a fault that the request's outcome may not show.
    func recordFaultEffect(on id: RequestID, _ symptoms: Symptoms = .delay) {
        update(id) { record in
            if record.isUnderTest {
                exposure.attribute(symptoms, of: &record)
            }
        }
    }

    /// Records that a request has read the data of a server that has applied this index.
    func recordRead(_ id: RequestID, upTo index: UInt64, in datacenter: String, now: Instant) {
        if describe != nil {
            update(id) { $0.readIndex = index }
        }

        guard let outdatedSince = indexes[datacenter]?.firstTime(above: index) else { return }
        update(id) { $0.outdatedFor = now - outdatedSince }
    }

    /// Records for a timeline that a response has the data up to an index.
    ///
    /// - Parameter isCached: true if the agent has responded without asking a server.
    func recordSource(_ id: RequestID, upTo index: UInt64, isCached: Bool) {
        guard let details, let record = open(id), record.details?.isListed == true else { return }

        let newest = details.newestWrite(record)
        record.details?.missedWrite = newest > index ? (newest, isCached) : nil
    }

    func recordLostSessions(_ count: Int) {
        exposure.countLostSessions(count)
    }

    /// - Parameter isNew: true if the entry is from the leader's own term.
    func recordIndex(_ index: UInt64, in datacenter: String, isNew: Bool, now: Instant) {
        if capacity > 0 {
            indexes[datacenter, default: IndexHistory()].add(index, at: now, isNew: isNew)
        }
    }

    func open(_ id: RequestID) -> JournalRecord? {
        open[id].flatMap(record)
    }

    var openRecords: [JournalRecord] { open.values.sorted().compactMap(record) }

    var inOrder: [JournalRecord] {
        guard records.count == capacity, capacity > 0 else { return records }
        let oldest = position(of: total - UInt64(capacity) + 1)
        return Array(records[oldest...] + records[..<oldest])
    }

    /// Returns the records after this number that the journal still has.
    func after(_ number: UInt64) -> some Sequence<JournalRecord> {
        (min(max(number, dropped), total)..<total).lazy.map { [self] in records[position(of: $0 + 1)] }
    }

    func record(_ number: UInt64) -> JournalRecord? {
        number > dropped && number >= base ? records[position(of: number)] : nil
    }

    /// Drops the records before the oldest open one.
    func dropEndedRequests() {
        let usual = capacity
        resize(to: Int(total + 1 - (open.values.min() ?? total)))
        resize(to: usual)
    }

    /// Changes the capacity and keeps the newest records.
    func resize(to capacity: Int) {
        let capacity = min(max(0, capacity), Self.maxCapacity)
        for record in inOrder.dropLast(capacity) {
            coverage.recordEviction(ofRequestAt: record.at, isOwn: record.isOwn)
        }

        records = Array(inOrder.suffix(capacity))
        self.capacity = capacity
        base = records.first?.number ?? total + 1

        if capacity == 0 {
            open = [:]
        }
    }

    /// Removes all records. New ones continue the numbering.
    func clear() {
        details?.willClear()
        coverage.clear()
        skippedTime.clear()
        openRecords.forEach(keepIfOpen)
        records = []
        failures = [:]
        base = total + 1
        open = open.filter { unlisted[$0.value] != nil }
    }

    private func position(of number: UInt64) -> Int {
        Int((number - base) % UInt64(capacity))
    }

    private func update(_ id: RequestID, _ change: (inout JournalRecord) -> Void) {
        if let number = open[id] {
            update(number, change)
        }
    }

    private func update(_ number: UInt64, _ change: (inout JournalRecord) -> Void) {
        if !unlisted.isEmpty, var record = unlisted.removeValue(forKey: number) {
            change(&record)
            return record.endedAt == nil ? keepIfOpen(record) : exposure.findSymptoms(in: record)
        }
        guard number >= base else { return }

        let position = position(of: number)
        guard records.indices.contains(position), records[position].number == number else { return }

        let wasOpen = records[position].endedAt == nil
        change(&records[position])

        if wasOpen, records[position].endedAt != nil {
            if let details {
                records[position].details?.order = details.nextOrder()
            }
            // The observers may read the journal.
            var record = records[position]
            countOutcome(of: &record)
            records[position] = record
        }
    }

    private func countOutcome(of record: inout JournalRecord) {
        if record.isErrorOrHangUp {
            failures[record.agent, default: 0] += 1
        }
        if record.isUnderTest {
            exposure.requestEnded(&record)
            for observer in outcomeObservers {
                observer(record)
            }
        }
    }

    /// Caches the last fingerprint, because most clients use one token.
    private func fingerprint(of secret: String) -> TokenFingerprint {
        if secret.isEmpty {
            return .none
        }
        if lastToken.secret != secret {
            lastToken = (secret, TokenFingerprint(secret))
        }

        return lastToken.fingerprint
    }
}

/// The result of a probe, or the status in a heartbeat.
struct CheckReport {
    let agent: Int
    let checkID: String
    let isCritical: Bool
    /// True if the service itself has chosen the status, unlike after a timeout or a refused connection.
    let isFromService: Bool
    let output: String
}

extension RequestID {
    /// The serials of in-process DNS queries start high, so that they never collide with those from sockets.
    static let firstInProcessQuery: UInt64 = 1 << 62
}
