// SPDX-License-Identifier: MIT

/// A fault to apply, with its lifetime.
package struct Injection: Hashable, Sendable {
    package var fault: Fault
    /// The lifetime in virtual time; nil if the fault lasts until it is undone.
    package var lifetime: Duration?

    package init(_ fault: Fault, lifetime: Duration? = nil) {
        self.fault = fault
        self.lifetime = lifetime
    }

    /// Returns what is left of the lifetime or the downtime after some time; nil if the fault has ended by then.
    package func remainder(after elapsed: Duration) -> Injection? {
        if case .restart(let agents, let wipes, let moves, _, let down?, let replay) = fault, down > elapsed {
            return Injection(
                .restart(agents, wipingData: wipes, atNewAddress: moves, down: down - elapsed, replay: replay)
            )
        }

        guard let lifetime else { return fault.takesLifetime ? self : nil }
        return lifetime > elapsed ? Injection(fault, lifetime: lifetime - elapsed) : nil
    }
}

/// The JSON form: `{"kind":"crash","selector":"leader","for":"30s"}`.
extension Injection: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.object { json in writeMembers(to: &json) }
    }

    package var json: JSONValue { JSONWriter.document(write) }

    /// Writes the fields without braces, so that they can be embedded in a larger object.
    func writeMembers(to json: inout JSONWriter) {
        json.member("kind", fault.kind)
        fault.writeFields(to: &json)
        if let lifetime {
            json.member("for", lifetime)
        }
    }

    /// Parses the JSON form, and rejects invalid values. Selectors are checked later, against the `AgentDirectory`.
    package init(body: [UInt8]) throws(FakeConsulError) {
        var object = try StrictObject(body)
        try self.init(reading: &object)
    }

    init(reading object: inout StrictObject) throws(FakeConsulError) {
        let kind = try object.required("kind", object.text("kind"))
        guard let fault = try Fault(kind, reading: &object) else {
            let kinds = Fault.names.joined(separator: ", ")
            throw FakeConsulError("unknown kind \(GoQuote.quote(kind)); valid kinds are \(kinds)")
        }

        self.fault = fault
        lifetime = try object.duration("for", in: .nanoseconds(Int64.min) ... .nanoseconds(Int64.max))
        try object.finish()
        if case .randomFaults = fault {
            try FaultSchedule.checkDuration(lifetime, field: object.field("for"))
        }
        guard let lifetime else { return }

        if case .restart = fault, !fault.isInstantaneous {
            throw object.error("for", "cannot be used with restart: set the downtime with down")
        }

        guard fault.takesLifetime else {
            throw object.error("for", "cannot be used with \(kind), which is instantaneous")
        }
        guard lifetime > .zero else {
            throw object.error("for", "must be greater than zero, not \(GoDuration.format(lifetime))")
        }
    }

    /// Throws if the value has no valid JSON form.
    func validate() throws(FakeConsulError) {
        if case .wire(let rule) = fault {
            _ = try WirePlan(rule)
        }
        _ = try Injection(body: body)
    }

    /// The encoded JSON form.
    package var body: [UInt8] {
        var json = JSONWriter()
        write(to: &json)
        return json.bytes
    }
}

/// The active faults of all kinds. The table describes the intended state; the cluster applies it.
final class FaultTable {
    private(set) var active: [ActiveFault] = []
    /// The number in the ID of the latest fault that has no owner.
    var lastNumber = 0
    /// The number of `random_faults` injections so far.
    var scheduleCount = 0
    /// The number of faults that these have started.
    var scheduledFaultCount = 0
    /// True in a simulation test, which judges the random faults of all its seeds together.
    var isPartOfRun = false
    var fixtures = Fixtures()
    /// The first faults that were undone through the control API, with the number of requests under test until then.
    var undoneByClients: [FaultID: Int] = [:]
    /// The rules of the `wire` faults, with their counters.
    var rules = WireRuleTable()
    /// The pending restarts of agents and service instances, by number.
    private(set) var restarts: [Int: PendingRestart] = [:]

    /// The maximum number of active faults. Each one costs time in every lookup.
    static let maxActiveFaults = 1_000

    /// Only active faults can be changed.
    subscript(id: FaultID) -> ActiveFault? {
        get { active.first { $0.id == id } }
        set {
            if let newValue, let index = active.firstIndex(where: { $0.id == id }) {
                active[index] = newValue
            }
        }
    }

    /// The number of faults so far, with the faults of a schedule in its place.
    var injectedCount: Int { lastNumber - scheduleCount + scheduledFaultCount }

    var hasArmedTrigger: Bool { active.contains { $0.isArmed } }

    func children(of id: FaultID) -> [ActiveFault] {
        active.filter { $0.id.isChild(of: id) }
    }

    /// Returns a fault that keeps a process down or frozen for a set time. No restart may cut that time short.
    func timedOutage(of number: Int) -> ActiveFault? {
        active.first { $0.id == restarts[number]?.fault || $0.until != nil && $0.stops(number) }
    }

    func insert(_ fault: ActiveFault) {
        active.append(fault)
    }

    @discardableResult
    func remove(_ id: FaultID) -> ActiveFault? {
        active.firstIndex { $0.id == id }.map { active.remove(at: $0) }
    }

    /// Removes an agent from matching faults, because it was restarted or resumed. A fault without agents ends.
    ///
    /// - Returns: the faults that have ended.
    func release(_ agent: Int, from matches: (Fault) -> Bool) -> [ActiveFault] {
        var ended: [ActiveFault] = []
        for index in active.indices where matches(active[index].fault) {
            if active[index].release(agent), active[index].agents.isEmpty {
                ended.append(active[index])
            }
        }

        active.removeAll { fault in ended.contains { $0.id == fault.id } }
        return ended
    }

    func addRestart(_ restart: PendingRestart, of number: Int) {
        restarts[number] = restart
    }

    /// Records the event that ends the downtime of a restart.
    func setRestartTimer(_ timer: EventID, of number: Int) {
        restarts[number]?.timer = timer
    }

    func removeRestart(of number: Int) -> PendingRestart? {
        restarts.removeValue(forKey: number)
    }

    /// Counts a query for the `dns` faults of an agent.
    func countDNSQuery(at agent: Int) {
        for index in active.indices where active[index].affects(agent) {
            if case .dns = active[index].fault {
                active[index].queryCount += 1
            }
        }
    }

    func cutsPower(of number: Int) -> Bool {
        active.contains { $0.withoutPower.contains(number) }
    }

    func state(of agent: Int) -> AgentFaults {
        AgentFaults(active.filter { $0.affects(agent) }.map(\.fault))
    }

    /// Returns how far the agent's clock is ahead. The errors of several faults add up.
    func clockError(of agent: Int, at now: Instant) -> Duration {
        var error = Duration.zero
        for case (let since, .skewClock(_, let offset, let rate)) in skews(of: agent) {
            error += offset + (now - since) * (rate - 1)
        }
        return error
    }

    func clockRate(of agent: Int) -> Double {
        var rate = 1.0
        for case (_, .skewClock(_, _, let own)) in skews(of: agent) {
            rate += own - 1
        }
        return max(rate, Fault.rates.lowerBound)
    }

    private func skews(of agent: Int) -> [(Instant, Fault)] {
        if active.isEmpty {
            return []
        }
        return active.filter { $0.affects(agent) }.map { ($0.since, $0.fault) }
    }
}

/// A scheduled start of a process that is still stopping, or is down for a given time.
struct PendingRestart: Sendable {
    /// The downtime of a process that is started again right after its exit.
    static let defaultDowntime = Duration.seconds(1)

    /// The fault that stays active until the start; nil for an agent whose leave was undone.
    var fault: FaultID?
    var downtime = defaultDowntime
    var wipesData = false
    var hasNewAddress = false
    var replayTime: Duration?
    /// The timer for the start; nil until the old process has exited.
    var timer: EventID?
    /// True if the downtime has passed, but a crash or a leave still keeps the process down.
    var isOverdue = false
}

extension Ratio {
    func isBelow(_ other: Ratio) -> Bool {
        let a = numerator.multipliedFullWidth(by: other.denominator)
        let b = other.numerator.multipliedFullWidth(by: denominator)
        return (a.high, a.low) < (b.high, b.low)
    }
}

/// The ID of an injected fault: `f1`, `f2` ... in the order of injection. The faults that `f2` creates are `f2.1`,
/// `f2.2` and so on, and end with it.
public struct FaultID: Hashable, Comparable, Sendable, CustomStringConvertible {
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
    public var description: String { "f" + path.map { String($0) }.joined(separator: ".") }

    /// Orders IDs by their numbers: `f1`, `f1.1`, `f2`.
    public static func < (a: FaultID, b: FaultID) -> Bool {
        a.path.lexicographicallyPrecedes(b.path)
    }
}

struct ActiveFault: Sendable {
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
    /// The affected agents and instances whose machines have lost power or are frozen.
    var wholeMachines: Set<Int> = []
    var expiry: EventID?
    /// The timer for the next fault that a schedule or a trigger starts.
    var nextChild: EventID?
    /// The entries of a schedule.
    var entries: [FaultSchedule.Entry] = []
    /// The only requests that a trigger waits for.
    var requestClass: RequestClass?
    /// The number of requests that a trigger still lets through; nil once it has fired, and for other faults.
    var requestsToSkip: Int?
    /// The entry of a wire rule in `FaultTable.rules`.
    var ruleSerial: UInt64?
    /// The number of queries that a `dns` fault has broken.
    fileprivate(set) var queryCount = 0
    /// The requests that revert a named failure's changes to Consul, such as maintenance mode.
    var undoRequests: [Request] = []
    /// The target of a named failure, such as `session`, if there was none.
    var missingTarget: String?
    /// The progress of an upgrade: see `FaultState`.
    var waitsFor: String?
    var advisories: [String] = []

    /// True for a trigger that has not fired. It has no effect yet, so the trace and the history leave it out.
    var isArmed: Bool { requestsToSkip != nil }
    /// The affected agents and instances whose machines have lost power.
    var withoutPower: Set<Int> { fault.endsProcesses ? wholeMachines : [] }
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
    fileprivate mutating func release(_ agent: Int) -> Bool {
        guard affected.remove(agent) != nil, let index = agents.firstIndex(of: agent) else { return false }
        agents.remove(at: index)
        wholeMachines.remove(agent)
        return true
    }
}
