// SPDX-License-Identifier: MIT

import FakeConsul

/// The calls of one receiver in a run.
final class ReceiverLog {
    let name: String
    /// False during the setup, in which each watch makes its first call.
    var isCounting = false

    private let searchedTexts: Set<String>
    /// True after any call, including those during the setup.
    private var wasReached = false
    private var calls: [(at: Instant, summary: String)] = []
    /// For the texts of each condition, the number of calls that contain them.
    private var counts: [[String]: Int] = [:]

    private static let maxCalls = 100_000

    init(_ receiver: Receiver, for conditions: [Condition]) {
        name = receiver.name
        for condition in conditions where condition.measure == .calls && condition.subject == receiver.name {
            counts[condition.requiredTexts] = 0
        }
        searchedTexts = Set(counts.keys.joined())
    }

    var events: [(at: Instant, text: String)] { calls.map { ($0.at, "\(name) got \($0.summary)") } }

    var lackOfCalls: String? {
        wasReached ? nil : "nothing has ever called http://\(name)/ or $\(ProgramSet.addressVariable(of: name))"
    }

    func record(_ request: Request, at time: Instant) {
        wasReached = true
        guard isCounting else { return }

        let text = "\(request.method.name) \(request.target) " + String(decoding: request.body, as: UTF8.self)
        let found = searchedTexts.filter { text.contains($0) }
        for texts in counts.keys where found.isSuperset(of: texts) {
            counts[texts]? += 1
        }

        if calls.count < Self.maxCalls {
            let line = text.prefix(300).split { $0 <= " " }.joined(separator: " ")
            calls.append((time, line + (text.dropFirst(300).isEmpty ? "" : "...")))
        }
    }

    func count(for condition: Condition) -> Int {
        counts[condition.requiredTexts, default: 0]
    }
}
