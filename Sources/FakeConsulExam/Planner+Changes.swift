// SPDX-License-Identifier: MIT

import FakeConsul

/// The choice of a schedule's changes. It depends on nothing but the calibration, the faults and the seed.
extension TestCase.Planner {
    private static let maxUsualChanges = 6
    /// The time after which a fault has taken effect, so that the data may change.
    static let faultOnset = Duration.seconds(10)

    /// The changes that the state has followed.
    var followedChanges: [DataChange] { model.indicators.filter(\.isExercised).map(\.change) }

    /// The changes that empty and delete the keys that the program keeps reading.
    var unusualChanges: [DataChange] {
        usage.keys.filter { $0.isReadAgain && $0.value?.isEmpty == false }.flatMap { key in
            ["", nil].map { DataChange(source: key.source, kind: .value(from: key.value, to: $0)) }
        }
    }

    /// Returns nil if the calibration has not learned such a change.
    func change(for entry: ScheduledChange) -> DataChange? {
        (model.indicators.map(\.change) + unusualChanges).first { $0.scheduled(at: entry.at) == entry }
    }

    /// Returns the changes for a schedule that lists none: some during its faults, and one of each key and service
    /// after the recovery. Each seed starts with another one.
    func usualChanges(for faults: [ScheduledFault], seed: UInt64) -> [ScheduledChange] {
        // A fault can't affect a port by itself.
        let all = followedChanges.filter { $0.scheduled().kind != .newPort }
        let first = Int(seed / 2 % UInt64(max(1, all.count)))
        let changes = Array(all[first...] + all[..<first])

        var sources: Set<DataSource> = []
        let later = changes.filter { sources.insert($0.source).inserted }.prefix(Self.maxUsualChanges)
        return timed(changes, during: faults) + later.map { $0.scheduled() }
    }

    private func timed(_ changes: [DataChange], during faults: [ScheduledFault]) -> [ScheduledChange] {
        // A change could repair a state that has been wrong since a start, or since an instance has failed.
        guard !faults.contains(where: { hitsReplicasOrInstances($0.injection.fault) }) else { return [] }

        // The program misses a change at the end of an outage, and has to catch up.
        if let end = faults.compactMap(endOfOutage).max() {
            return changes.prefix(1).map { $0.scheduled(at: end - .seconds(3)) }
        }
        guard let start = faults.filter(\.injection.fault.isVariation).map(\.at).max() else { return [] }
        return changes.prefix(Self.maxUsualChanges).map { $0.scheduled(at: start + Self.faultOnset) }
    }

    private func endOfOutage(_ fault: ScheduledFault) -> Duration? {
        guard let length = fault.length, length > Self.faultOnset else { return nil }

        switch fault.injection.fault {
        case .wire(let rule) where rule.count != nil: return nil
        case .fail, .trigger: return nil
        default: return fault.at + length
        }
    }

    private func hitsReplicasOrInstances(_ fault: Fault) -> Bool {
        switch fault {
        case .scale, .deploy, .untidy(.failedNode, _), .untidy(.serviceMaintenance, _), .untidy(.sharedID, _):
            return true
        case .crash(let target), .pause(let target), .leave(let target), .restart(let target, _, _, _, _, _):
            let name = target.description
            return name.hasPrefix("replica-") || name.hasPrefix("machine:") || isOfInstances(name)
        case .wire(let rule):
            return rule.match.agent.map(isOfInstances) ?? false
        default:
            return false
        }
    }

    private func isOfInstances(_ name: String) -> Bool {
        usage.services.contains { ($0.instances + [$0.source.name, $0.selector.description]).contains(name) }
    }
}
