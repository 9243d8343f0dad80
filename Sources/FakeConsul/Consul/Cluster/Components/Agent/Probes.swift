// SPDX-License-Identifier: MIT

/// The probes that the shell is running for health checks.
final class Probes {
    struct Purpose: Hashable {
        let agent: Int
        let run: CheckRun
    }

    private var purposes: [ProbeID: Purpose] = [:]
    private var ids: [Purpose: ProbeID] = [:]
    private(set) var lastNumber: UInt64 = 0

    var count: Int { purposes.count }

    /// Continues the numbering of a checkpoint.
    func resume(after number: UInt64) {
        lastNumber = number
    }

    /// Returns the agent and the check that a probe belongs to; nil if the probe has finished.
    func purpose(of id: ProbeID) -> Purpose? {
        purposes[id]
    }

    func nextID() -> ProbeID {
        lastNumber += 1
        return ProbeID(lastNumber)
    }

    func begin(for purpose: Purpose) -> ProbeID {
        let id = nextID()
        purposes[id] = purpose
        ids[purpose] = id
        return id
    }

    /// Removes a finished probe. Returns nil if it was cancelled.
    func end(_ id: ProbeID) -> Purpose? {
        guard let purpose = purposes.removeValue(forKey: id) else { return nil }
        ids[purpose] = nil
        return purpose
    }

    /// Removes all probes of an agent and returns their IDs.
    func removeProbes(_ agent: Int) -> [ProbeID] {
        let ended = ids.filter { $0.key.agent == agent }
        for (purpose, id) in ended {
            ids[purpose] = nil
            purposes[id] = nil
        }
        return ended.values.sorted { $0.number < $1.number }
    }

    func cancel(for purpose: Purpose) -> ProbeID? {
        guard let id = ids.removeValue(forKey: purpose) else { return nil }
        purposes[id] = nil
        return id
    }
}
