// SPDX-License-Identifier: MIT

/// Decides which requests of the code under test a fault has affected, and counts them.
///
/// A request is affected if it shows a symptom that a healthy cluster doesn't, and a fault that can cause this symptom
/// was active at the time. Without the second condition, a client's own mistakes would count.
final class ExposureTracker {
    /// A fault that may still affect requests.
    private struct Cause {
        let id: FaultID
        let since: Instant
        let symptoms: Symptoms
        /// The only agents and instances at which it fails or delays requests; nil for all.
        let receivers: Set<Int>?
        /// False if it fails and delays no calls to service instances.
        let reachesInstances: Bool
        var end = Instant.latest
        /// The end of the cluster's recovery. The fault doesn't affect requests that start later.
        var recoveredAt = Instant.latest
    }

    private struct Counter {
        /// The number of requests that had ended when the fault started.
        let endedBefore: Int
        let isSchedule: Bool
        /// The number of requests that had started when the fault ended.
        var startedByEnd: Int?
        var affected = 0
    }

    /// The latest response to a method and a path.
    private struct LastResponse {
        let index: UInt64
        let bytes: Int
        let isFound: Bool
        /// True if the request has never succeeded, and has failed without a fault.
        let isRejected: Bool
    }

    private(set) var total = Exposure()
    let symptoms = SymptomTracker()
    /// The latest time at which a fault began to affect a request. Once random faults have done so, only they count.
    private(set) var lastAffectedAt: Instant?
    /// The agents and service instances that the code under test has used.
    private(set) var receivers: Set<Int> = []

    private var causes: [Cause] = []
    /// The counters of the faults that have no owner, by the number in their ID.
    private var counters: [Int: Counter] = [:]
    private var lastResponses: [String: LastResponse] = [:]
    /// The application processes that have sent a request, with the fault that has stopped each one since then.
    private var processes: [String: Cause?] = [:]

    /// The time that a cluster may need after a fault, to elect a leader and to reconnect.
    private static let recoveryTime = Duration.seconds(30)
    /// The time for which a fault is remembered. No blocking query or TCP timeout takes longer.
    private static let retention = Duration.seconds(1_000)
    private static let maxCauses = 2 * FaultTable.maxActiveFaults
    private static let maxEntries = 10_000

    /// Returns zeros for a fault that has an owner, or is too old.
    func exposure(to id: FaultID) -> FaultExposure {
        guard !id.hasOwner, let counter = counters[id.path[0]] else { return FaultExposure() }

        let started = counter.startedByEnd ?? total.requests
        return FaultExposure(concurrent: started - counter.endedBefore, affected: counter.affected)
    }

    // MARK: Faults

    /// - Parameters:
    ///   - servers: the number of servers among the fault's agents.
    ///   - stopped: the names of the application processes among them.
    func faultStarted(_ fault: ActiveFault, servers: Int, stopping stopped: [String]) {
        if !fault.id.hasOwner {
            counters[fault.id.path[0]] = Counter(endedBefore: total.ended, isSchedule: fault.fault.isSchedule)
            counters[fault.id.path[0] - Self.maxEntries] = nil
        }

        // The variations of a schedule are no evidence that its faults have affected the code.
        guard !fault.fault.isVariation || !fault.id.hasOwner else { return }

        let isLocal = fault.fault.isAppliedByCluster && fault.links == nil && servers == 0 && !fault.agents.isEmpty
        let isOnlyOnServers = servers == fault.agents.count && fault.links == nil
        var cause = Cause(
            id: fault.id,
            since: fault.since,
            symptoms: fault.fault.symptoms(onlyOnServers: isOnlyOnServers),
            receivers: isLocal && fault.stoppedMachines.isEmpty ? Set(fault.agents) : nil,
            reachesInstances: !isOnlyOnServers
        )
        if fault.fault.isInstantaneous {
            cause.end = fault.since
            cause.recoveredAt = fault.since + Self.recoveryTime
        }

        for name in stopped where processes[name] != nil {
            processes[name] = cause
        }

        let expiry = causes.count < Self.maxCauses ? fault.since - Self.retention : fault.since
        causes = causes.filter { $0.end > expiry } + [cause]
    }

    func faultEnded(_ id: FaultID, now: Instant) {
        symptoms.faultEnded(id, now: now)
        let isSchedule = !id.hasOwner && counters[id.path[0]]?.isSchedule == true
        if !id.hasOwner {
            counters[id.path[0]]?.startedByEnd = total.requests
        }

        // Code that starts only after the faults is not tested by the cluster's recovery.
        if let index = causes.lastIndex(where: { $0.id == id }) {
            causes[index].end = now
            causes[index].recoveredAt = total.requests > 0 ? now + Self.recoveryTime : now
        }
        guard isSchedule else { return }

        for index in causes.indices where causes[index].id.path[0] == id.path[0] {
            causes[index].recoveredAt = min(causes[index].recoveredAt, now)
        }
    }

    func expectClient(of receiver: Int) {
        receivers.insert(receiver)
    }

    func countLostSessions(_ count: Int) {
        total.lostSessions += count
    }

    // MARK: Requests

    func requestStarted(_ record: inout JournalRecord) {
        total.requests += 1
        receivers.insert(record.agent)

        if let name = record.process, case let cause?? = processes.updateValue(nil, forKey: name) {
            count(&record, asAffectedBy: [cause])
        }
    }

    /// Looks for the symptoms of named failures in a request that has ended.
    func findSymptoms(in record: JournalRecord) {
        if symptoms.isAwaitingAny {
            let lastIndex = lastResponses[record.endpoint]?.index ?? 0
            symptoms.requestEnded(record, lastIndex: lastIndex, lostSessions: total.lostSessions)
        }
    }

    func requestEnded(_ record: inout JournalRecord) {
        findSymptoms(in: record)
        total.ended += 1
        let hasSucceeded = record.hasSucceeded
        if hasSucceeded {
            total.succeeded += 1
            total.succeededAfterFailure += total.failedByFaults > 0 ? 1 : 0
        } else if record.isRefused {
            total.refusals += 1
        } else if record.isError {
            total.errors += 1
        } else if record.isErrorOrHangUp {
            total.disconnects += 1
        }

        let key = record.endpoint
        let last = lastResponses[key]
        if !causes.isEmpty, record.rule.isEmpty || record.isRefused {
            attribute(record.symptoms + (last.map { changes(in: record, since: $0) } ?? .none), of: &record)
        }

        total.failedByFaults += record.isAffected && record.isErrorOrHangUp ? 1 : 0

        let isRejected = !hasSucceeded && record.status > 0 && !record.isAffected && last?.isRejected != false
        guard hasSucceeded || isRejected else { return }

        // A deregistration that finds nothing has still reached its goal.
        let isMistake = isRejected && !(record.status == 404 && record.access?.has(\.deregisters) == true)
        total.rejected += isMistake ? 1 : 0
        if isMistake, total.firstRejection == nil {
            let result = record.isFiltered ? "a list that ACLs have emptied" : "\(record.status)"
            total.firstRejection = "\(record.method.name) \(Redaction.path(record.path)) got \(result)"
        }
        if lastResponses.count == Self.maxEntries {
            lastResponses = [:]
        }
        lastResponses[key] = LastResponse(
            index: record.responseIndex,
            bytes: record.bytes,
            isFound: record.status != 404,
            isRejected: isRejected
        )
    }

    /// Counts a request as affected by all faults that can explain any of its symptoms.
    func attribute(_ symptoms: Symptoms, of record: inout JournalRecord) {
        guard !symptoms.isEmpty, !record.isAffected else { return }

        let (start, receiver) = (record.at, record.agent)
        let explaining = causes.filter { cause in
            guard start < cause.recoveredAt else { return false }

            var possible = start > cause.end ? cause.symptoms - .interception : cause.symptoms
            if cause.receivers?.contains(receiver) == false
                || receiver >= JournalReader.firstInstance && !cause.reachesInstances
            {
                possible = possible - .error - .delay
            }
            return possible.overlaps(symptoms)
        }
        count(&record, asAffectedBy: explaining)
    }

    private func count(_ record: inout JournalRecord, asAffectedBy causes: [Cause]) {
        // Breaking a request that would have failed anyway tests nothing.
        guard let newest = causes.last, !record.isAffected, lastResponses[record.endpoint]?.isRejected != true else {
            return
        }

        record.isAffected = true
        let numbers = causes.map { $0.id.path[0] }.unique
        let isRandom = numbers.contains { counters[$0]?.isSchedule == true }
        if isRandom || total.affectedByRandomFaults == 0 {
            let time = max(newest.since, min(record.at, newest.end - .nanoseconds(1)))
            lastAffectedAt = max(time, lastAffectedAt ?? time)
        }

        total.affected += 1
        total.affectedByRandomFaults += isRandom ? 1 : 0
        for number in numbers {
            counters[number]?.affected += 1
        }
    }

    private func changes(in record: JournalRecord, since last: LastResponse) -> Symptoms {
        guard !record.isErrorOrHangUp else { return .none }

        let hasLowerIndex = record.responseIndex > 0 && record.responseIndex < last.index
        if hasLowerIndex || record.status == 404 && last.isFound && !record.path.hasPrefix("/v1/kv/") {
            return .lostState + .changedData
        }

        guard record.responseIndex != last.index || record.bytes != last.bytes else { return .none }
        return record.readsCatalog ? .changedCatalog + .changedData : .changedData
    }
}
