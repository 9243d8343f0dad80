// SPDX-License-Identifier: MIT

/// The ID of an injected fault: `f1`, `f2` ... in the order of injection. The faults that `f2` creates are `f2.1`,
/// `f2.2` and so on, and end with it.
package struct FaultID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The last number of the path. It comes first, so that most comparisons don't reach the array.
    private let last: Int
    let path: [Int]

    init(path: [Int]) {
        last = path.isEmpty ? 0 : path[path.count - 1]
        self.path = path
    }

    init(_ number: Int) {
        self.init(path: [number])
    }

    init?(_ text: String) {
        self.init(path: text.dropFirst().split(separator: ".").compactMap { Int($0) })
        guard !path.isEmpty, path.allSatisfy({ $0 > 0 }), text == description else { return nil }
    }

    /// The fault that has created this one; nil if a user has injected it.
    package var owner: FaultID? { hasOwner ? FaultID(path: Array(path.dropLast())) : nil }
    var hasOwner: Bool { path.count > 1 }

    func isChild(of other: FaultID) -> Bool {
        path.count == other.path.count + 1 && path.starts(with: other.path)
    }

    func child(_ number: Int) -> FaultID {
        FaultID(path: path + [number])
    }

    /// The ID as text, such as `f1`.
    package var description: String { "f" + path.map { String($0) }.joined(separator: ".") }

    /// Orders IDs by their numbers: `f1`, `f1.1`, `f2`.
    package static func < (a: FaultID, b: FaultID) -> Bool {
        a.path.lexicographicallyPrecedes(b.path)
    }
}

/// A fault from its injection until its end.
struct ActiveFault: Sendable {
    /// The state that only one kind of fault has.
    enum Progress {
        case none
        /// A trigger that still lets some requests through. With a class, it counts only those.
        case armed(requestsToSkip: Int, RequestClass?)
        /// A wire rule, with its entry in `FaultTable.rules`.
        case rule(serial: UInt64)
        case dns(brokenQueries: Int)
        /// A named failure. Its requests revert its changes to Consul, such as maintenance mode. Its target, such as
        /// `session`, is set if there was none.
        case failure(undoRequests: [Request], missingTarget: String?)
        case upgrade(waitsFor: String?, advisories: [String])
    }

    let id: FaultID
    let injection: Injection
    /// A copy of `Fault.kind`, which has to search the codecs.
    let kind: String
    let since: Instant
    /// True for a part of a named failure or a trigger. Users see and undo only the whole.
    let isPart: Bool
    /// The numbers of the affected agents, in order. For network faults, these are the selected agents.
    private(set) var agents: [Int] = []
    /// The same numbers, for lookups. A fault can affect thousands of machines.
    private var affected: Set<Int> = []
    /// The links that are cut, slow or lose messages.
    var links: LinkSet?
    /// The affected agents and instances that were selected together with their machines.
    var wholeMachines: Set<Int> = []
    var expiry: EventID?
    /// The timer for the next fault that a schedule or a trigger starts.
    var nextChild: EventID?
    var progress = Progress.none

    /// True for a trigger that has not fired. It has no effect yet, so the trace and the history leave it out.
    var isArmed: Bool {
        if case .armed = progress { true } else { false }
    }

    var ruleSerial: UInt64? {
        if case .rule(let serial) = progress { serial } else { nil }
    }

    var queryCount: Int {
        if case .dns(let count) = progress { count } else { 0 }
    }

    var undoRequests: [Request] {
        if case .failure(let requests, _) = progress { requests } else { [] }
    }

    /// The progress of an upgrade: see `FaultState`.
    var upgrade: (waitsFor: String?, advisories: [String]) {
        get {
            if case .upgrade(let waitsFor, let advisories) = progress { (waitsFor, advisories) } else { (nil, []) }
        }
        set { progress = .upgrade(waitsFor: newValue.waitsFor, advisories: newValue.advisories) }
    }

    /// The affected agents and instances whose machines have lost power or are frozen.
    var stoppedMachines: Set<Int> {
        switch fault {
        case .crash, .pause: wholeMachines
        default: []
        }
    }

    /// The affected agents and instances whose machines have lost power.
    var withoutPower: Set<Int> { fault.endsProcesses ? stoppedMachines : [] }
    var fault: Fault { injection.fault }
    var until: Instant? { injection.lifetime.map { since + $0 } }

    init(id: FaultID, injection: Injection, since: Instant, isPart: Bool = false) {
        self.id = id
        self.injection = injection
        kind = injection.fault.kind
        self.since = since
        self.isPart = isPart
    }

    mutating func setAgents(_ numbers: [Int]) {
        agents = numbers
        affected = Set(numbers)
    }

    /// Returns true if the fault has killed or frozen this process.
    func stops(_ number: Int) -> Bool {
        affects(number) && (fault.endsProcesses || fault.freezes)
    }

    func affects(_ agent: Int) -> Bool {
        affected.contains(agent)
    }

    /// Removes an agent from the fault. Returns false if the fault doesn't affect it.
    mutating func release(_ agent: Int) -> Bool {
        guard affected.remove(agent) != nil, let index = agents.firstIndex(of: agent) else { return false }
        agents.remove(at: index)
        wholeMachines.remove(agent)
        return true
    }
}
