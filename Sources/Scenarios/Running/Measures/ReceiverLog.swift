// SPDX-License-Identifier: MIT

import FakeConsul

/// The calls of one receiver in a run.
final class ReceiverLog {
    let receiver: Receiver
    /// False during the setup, in which each watch makes its first call.
    var isCounting = false
    /// The number of steps that keep it down.
    var crashCount = 0
    /// The calls that it has accepted.
    private(set) var calls: [Page] = []
    /// The times of the calls that it has rejected, and that reported a problem.
    private(set) var rejections: [Instant] = []
    private(set) var events: [(at: Instant, text: String)] = []
    /// The credentials that its callers have sent.
    private(set) var secrets: SecretFilter = SecretFilter()

    private let conditions: [Condition]
    private let fields: [FieldMatcher]
    /// True after any call, including those during the setup.
    private var wasReached = false
    /// The hashes of the calls during the setup.
    private var setupCalls: Set<Int> = []
    /// For the text of each condition, the calls that it selects.
    private var selected: [String: [Page]] = [:]
    /// The paths that a condition reads, and that no call has had.
    private var missingFields: Set<String>

    static let noCalls = "nothing has ever called "
    private static let maxEvents = 100_000

    var name: String { receiver.name }

    init(_ receiver: Receiver, for conditions: [Condition]) {
        self.receiver = receiver
        // `NameResolver` has rejected invalid fields.
        fields = (try? receiver.fieldMatchers()) ?? []
        var texts: Set<String> = []
        self.conditions = conditions.filter {
            $0.measure == .calls && $0.subject == receiver.name && texts.insert($0.text).inserted
        }
        missingFields = Set(self.conditions.flatMap(\.requiredFields).map(\.path))
    }

    var lackOfCalls: String? {
        let addresses = receiver.host ?? "http://\(name)/ or $\(Program.addressVariable(of: name))"
        let owner = receiver.selectsCalls ? "\(name) at " : ""
        return wasReached ? nil : Self.noCalls + owner + addresses
    }

    /// Returns true if a call to its host has the texts and the fields that it selects.
    func selects(_ request: Request) -> Bool {
        guard receiver.selectsCalls else { return true }

        let (text, body) = (Self.text(of: request), JSONValue.reading(request.body))
        return receiver.containing.allSatisfy { text.contains($0) } && fields.allSatisfy { $0.matches(body) }
    }

    private static func text(of request: Request) -> String {
        "\(request.method.name) \(request.target) " + String(decoding: request.body, as: UTF8.self)
    }

    /// Returns the reason why a condition has probably misspelled a field.
    func lackOfField(in condition: Condition) -> String? {
        guard calls.contains(where: \.reportsProblem) else { return nil }
        return condition.requiredFields.first { missingFields.contains($0.path) }.map {
            "no call of \(name) had the field \($0.path)"
        }
    }

    /// Records a call, and returns the response.
    func record(_ request: Request, at time: Instant) -> Response {
        wasReached = true
        let response = crashCount > 0 ? .text("the receiver is down", .serviceUnavailable) : receiver.response
        let text = Self.text(of: request)
        let body = JSONValue.reading(request.body)
        secrets.addAll(in: request, body: body, to: receiver.host)
        guard isCounting else {
            setupCalls.formUnion(setupCalls.count < Self.maxEvents ? [text.hashValue] : [])
            return response
        }

        if events.count < Self.maxEvents {
            let line = text.prefix(300).split { $0 <= " " }.joined(separator: " ")
            let verb = crashCount > 0 ? "is down, and rejects" : "got"
            events.append((time, "\(name) \(verb) " + line + (text.dropFirst(300).isEmpty ? "" : "...")))
        }

        var call = Page(request, body: body, to: name, at: time)
        call.repeatsSetup = setupCalls.contains(text.hashValue)
        guard crashCount == 0 else {
            rejections += call.reportsProblem && rejections.count < Self.maxEvents ? [time] : []
            return response
        }

        calls.append(call)
        missingFields = missingFields.filter { body?.texts(at: $0) == nil }
        for condition in conditions
        where condition.requiredTexts.allSatisfy({ text.contains($0) })
            && condition.requiredFields.allSatisfy({ $0.matches(body) })
        {
            selected[condition.text, default: []].append(call)
        }
        return response
    }

    func calls(for condition: Condition) -> [Page] {
        selected[condition.text] ?? []
    }
}
