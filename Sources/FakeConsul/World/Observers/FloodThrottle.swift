// SPDX-License-Identifier: MIT

/// Delays the responses to a flood of requests that the rules have proven, so that the rest of the run stays cheap.
final class FloodThrottle {
    private struct Call: Hashable {
        let process: String?
        let endpoint: String
        let hasSucceeded: Bool
    }

    /// True from the proof of a flood until `recordEnd` gets the request that has completed it.
    var isProven = false
    /// The latest request of each flood.
    private var floods: [Call: JournalRecord] = [:]
    private var delayed: (process: String?, at: Instant)?

    static let delay = Duration.milliseconds(250)
    /// A client that pauses for longer after a response is no longer part of a flood.
    private static let maxPause = Duration.milliseconds(100)
    private static let maxFloods = 10_000

    func recordEnd(of record: JournalRecord) {
        defer { isProven = false }
        guard isProven || !floods.isEmpty, let end = record.endedAt else { return }

        // Each retry may have a new name.
        let endpoint = record.access?.requestClass.text ?? record.endpoint
        let call = Call(process: record.process, endpoint: endpoint, hasSucceeded: record.hasSucceeded)
        guard floods[call] != nil || isProven && floods.count < Self.maxFloods,
            let last = floods.updateValue(record, forKey: call)
        else { return }

        let isUnchanged = record.responseIndex == last.responseIndex && record.isDeclined == last.isDeclined
        let pause = end - (last.endedAt ?? last.at) - Self.delay
        if isUnchanged, pause <= Self.maxPause {
            delayed = (record.process, end)
        }
    }

    /// Returns the delay for a response or an error on its way to a process.
    func delay(for process: String?, at now: Instant) -> Duration {
        delayed?.at == now && delayed?.process == process ? Self.delay : .zero
    }
}
