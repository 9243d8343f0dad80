// SPDX-License-Identifier: MIT

import FakeConsul

/// Finds out which entries of a schedule have reached the program.
final class ScheduleEvidence {
    enum Delivery: String {
        case impossible
        case notReceived = "not received"
        case received
    }

    /// The result of a fault, or of a change of the data.
    struct Entry: Sendable {
        /// Nil for a change.
        var fault: ScheduledFault?
        let summary: String
        var delivery: Delivery
    }

    /// The latest index of each target, also from earlier schedules.
    var indexes: [String: UInt64] = [:]

    private let replicas: ReplicaSet
    private var changes: [Entry] = []
    private var affectedCount = 0
    /// The latest time at which a fault has affected a request, has left the program something to restore, or has
    /// shown in the data that it reads.
    private var lastEffect: Instant?
    private var hasGotLowerIndex = false

    private var rules: RuleChecker { replicas.log.rules }
    private var faults: FaultLog { replicas.log.faults }

    init(of replicas: ReplicaSet) {
        self.replicas = replicas
    }

    // MARK: Events

    func tick() {
        let count = replicas.exposure.affected
        defer { affectedCount = count }
        guard let start = faults.latestStart, !hasHadEffect(since: start) else { return }

        // A real port doesn't count the connections that it refuses, but a virtual one does.
        let mayOwe = rules.hasHadFaults && (!replicas.exam.isVirtual || !rules.isInOutage)
        if count > affectedCount || mayOwe && !rules.unmet.isEmpty {
            lastEffect = replicas.now
        }
    }

    func recordRead(_ request: JournalEntry, _ access: RequestAccess) {
        if let index = request.responseIndex, access.usesServers {
            hasGotLowerIndex = hasGotLowerIndex || index < indexes[access.target, default: 0]
            indexes[access.target] = index
        }
        if rules.scheduleFaults.hitInstances && request.service != nil || !replicas.testbed.state.variations.isEmpty {
            lastEffect = replicas.now
        }
    }

    func record(_ change: DataChange, isMade: Bool) {
        changes.append(Entry(summary: change.fact(isOn: true), delivery: isMade ? .notReceived : .impossible))
    }

    func recordReceiptOfLatestChange() {
        if let index = changes.indices.last {
            changes[index].delivery = .received
        }
    }

    // MARK: Results

    var lacksLowerIndex: Bool { !hasGotLowerIndex && faults.scheduled.contains(where: \.lowersIndex) }

    var entries: [Entry] { faults.scheduled.map(entry) + changes }

    /// Passed unless the schedule has faults, and none has reached the program.
    var verdict: Verdict {
        let exposure = replicas.exposure
        var gaps: [String] = []
        if lacksLowerIndex {
            gaps = ["the program never received the lower index"]
        } else if lastEffect == nil, exposure.affected == 0, !faults.scheduled.isEmpty {
            gaps = ["the fault affected none of the program's requests"]
        }

        let detail = exposure.affected > 0 ? "\(exposure.affected) affected by a fault" : ""
        let evidence = Verdict.Evidence(exposure.requests, "request", detail: detail)
        return Verdict(violation: nil, gaps: gaps, evidence: evidence, otherwise: Exposure.noRequest)
    }

    private func hasHadEffect(since start: Instant) -> Bool {
        lastEffect.map { $0 >= start } ?? false
    }

    private func entry(of fault: ScheduledFault) -> Entry {
        guard let (start, summary, affected) = faults.effect(of: fault) else {
            return Entry(fault: fault, summary: fault.injection.fault.kind, delivery: .impossible)
        }

        let isReceived = fault.lowersIndex ? hasGotLowerIndex : affected.map { $0 > 0 } ?? hasHadEffect(since: start)
        return Entry(fault: fault, summary: summary, delivery: isReceived ? .received : .notReceived)
    }
}

extension ScheduledFault {
    fileprivate var lowersIndex: Bool {
        guard case .fail(let failure, _) = injection.fault else { return false }
        return failure == .indexGoesBack || failure == .startsEmpty
    }
}
