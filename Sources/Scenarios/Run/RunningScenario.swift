// SPDX-License-Identifier: MIT

import FakeConsul

/// One run of a scenario on a testbed.
///
/// It sets up the cluster, runs the steps while clients generate load, heals all faults, and waits for the cluster to
/// converge. Then it evaluates the expectations.
package final class RunningScenario {
    let resolved: ResolvedScenario
    var scenario: Scenario { resolved.scenario }
    let testbed: Testbed

    private(set) var clients: [Client] = []
    /// For each load, the number of clients with each view of the cluster.
    private(set) var knowledge: [Int: [Client.Knowledge: Int]] = [:]
    private var lastList = (body: [UInt8](), ids: [String](), addresses: [String]())
    /// The requests of all simulated clients, and their responses, in order.
    private(set) var requests: [RequestEvent] = []
    /// The number of requests that callers have sent to Consul.
    var lookups = 0
    var registers = Registers()
    var timeline: Timeline
    private(set) var checks: [ExpectationCheck]
    /// Violated invariants, and steps that did not run.
    private(set) var flaws: [(text: String, at: Duration)] = []
    /// True if the command exited before all faults were healed.
    private var isCutShort = false
    private lazy var actions = ActionRunner(self)

    private enum Progress {
        case waiting, happening, over
    }

    private var progress: [Progress]
    /// The number of elections before each step that has run.
    private var electionsBefore: [Int: Int] = [:]
    private var began: Instant
    private(set) var healed: Duration?
    /// True once the clients have stopped.
    private(set) var isOver = false
    /// The command under test, if any. The run does not end until the command exits.
    let command: [String]?
    private let startCommand: () -> Void
    private var isCommandOver: Bool
    private var finish: (ScenarioRun) -> Void

    /// How long clients run before and after the steps.
    package struct Pace {
        /// The warm-up period. Requests during it are not counted.
        var headStart = Duration.seconds(2)
        /// The time for which clients keep running after all faults are healed.
        var aftermath = Duration.seconds(10)
    }

    private let pace: Pace
    /// How long a step waits for its condition.
    private static let patience = Duration.seconds(600)
    /// An upper limit that no reasonable scenario reaches.
    private static let mostEvents = 10_000_000

    init(
        _ resolved: ResolvedScenario,
        on testbed: Testbed,
        for command: [String]?,
        pace: Pace,
        begin startCommand: @escaping () -> Void,
        finish: @escaping (ScenarioRun) -> Void
    ) {
        self.resolved = resolved
        self.pace = pace
        self.command = command
        isCommandOver = command == nil
        self.testbed = testbed
        self.startCommand = startCommand
        self.finish = finish
        began = testbed.now
        progress = resolved.scenario.steps.map { _ in .waiting }
        timeline = Timeline(testbed)
        checks = resolved.expectations.map { ExpectationCheck($0) }
        prepare(0)
    }

    /// The time since the run started.
    var now: Duration { testbed.now - began }

    // MARK: Clients

    /// Records that a client sent a request or received a response.
    @discardableResult
    func note(_ client: Client, _ answer: RequestEvent.Answer?) -> Duration {
        guard now >= .zero else { return now }

        requests.append(RequestEvent(at: now, load: client.load, client: client.number, answer: answer))
        if requests.count == Self.mostEvents {
            end(with: (.impossible, "more than \(Self.mostEvents / 2) requests"))
        }
        if testbed.watchesRequests {
            testbed.changed()
        }

        return now
    }

    func learned(_ client: Client, after old: Client.Knowledge) {
        let left = (knowledge[client.load]?[old] ?? 0) - 1
        knowledge[client.load]?[old] = left > 0 ? left : nil
        knowledge[client.load]?[client.knowledge, default: 0] += 1
        testbed.changed()
    }

    func lockChanged(_ client: Client) {
        timeline.lockChanged(of: client, scenario.loads[client.load], at: max(now, .zero))
        testbed.changed()
    }

    private func startClients(of number: Int) {
        guard healed == nil, timeline.loads[number] == nil else { return }

        timeline.loads[number] = now
        let load = scenario.loads[number]
        let agents = testbed.agents(for: load.via)
        for client in 0..<load.clients.count {
            let client = Client(client, of: number, at: agents[client % agents.count], in: self)
            clients.append(client)
            knowledge[number, default: [:]][client.knowledge, default: 0] += 1
            client.start(load.clients)
        }

        guard now >= .zero else { return }

        testbed.changed()
        testbed.after(pace.headStart) { [self] in testbed.changed() }

        if scenario.lasts == nil {
            endIfAllHasHappened()
        }
    }

    /// Returns false while it is too early to evaluate a condition on clients. They need a moment to get their first
    /// responses, but conditions on request statistics apply immediately.
    func canJudge(_ condition: Condition) -> Bool {
        guard let load = condition.load(in: scenario) else { return true }
        guard let start = timeline.loads[load] else { return false }
        return condition.measure.isCounted || now >= start + pace.headStart
    }

    // MARK: Steps

    private func prepare(_ given: Int) {
        guard given < scenario.given.count else { return warmUp() }

        actions.carryOut(scenario.given[given].action, of: nil, for: nil) { [self] refusal in
            if let refusal {
                return end(with: (.impossible, "given \(given + 1): \(refusal)"))
            }
            prepare(given + 1)
        }
    }

    /// Gives the clients time for their first requests, which are not counted, and then starts the run.
    private func warmUp() {
        began = testbed.now + pace.headStart
        for load in resolved.starts.indices where resolved.starts[load] == nil {
            startClients(of: load)
        }
        testbed.after(pace.headStart) { [self] in begin() }
    }

    private func begin() {
        // Reports show the callers of each instance.
        if !testbed.instances(since: began).isEmpty {
            testbed.keepRequests(200_000)
        }

        testbed.watchedData = resolved.watchedData
        testbed.watchesRequests = resolved.watchesRequests
        testbed.onChange = { [unowned self] in look() }

        for (step, trigger) in resolved.triggers.enumerated() {
            if case .at(let time) = trigger {
                testbed.after(time) { [self] in happen(step) }
            }
        }

        for (load, start) in resolved.starts.enumerated() {
            if case .at(let time) = start {
                testbed.after(time) { [self] in startClients(of: load) }
            }
        }

        if let lasts = scenario.lasts {
            testbed.after(lasts) { [self] in heal() }
        } else {
            endIfAllHasHappened()
        }

        look()
        startCommand()
    }

    private func happen(_ step: Int) {
        guard healed == nil, progress[step] == .waiting else { return }
        progress[step] = .happening
        testbed.after(scenario.steps[step].wait) { [self] in
            perform(step, times: scenario.steps[step].times)
        }
    }

    private func perform(_ number: Int, times: Int) {
        guard healed == nil else { return }

        let step = scenario.steps[number]
        timeline.happened(number, at: now)
        electionsBefore[number] = electionsBefore[number] ?? timeline.elections
        actions.carryOut(step.action, of: number, for: step.lasts) { [self] refusal in
            if let refusal {
                return end(with: (.impossible, "step \(number + 1): \(refusal)"))
            }

            let isLast = times == 1
            testbed.after(isLast ? step.lasts ?? .zero : step.every) { [self] in
                if isLast {
                    end(of: number)
                } else {
                    perform(number, times: times - 1)
                }
            }

            testbed.changed()
        }
    }

    func isOver(step: Int) -> Bool {
        progress[step] == .over
    }

    private func end(of step: Int) {
        progress[step] = .over
        for (next, trigger) in resolved.triggers.enumerated() {
            if case .over(step) = trigger {
                happen(next)
            }
        }

        for (load, start) in resolved.starts.enumerated() {
            if case .over(step) = start {
                startClients(of: load)
            }
        }

        testbed.changed()
        if scenario.lasts == nil {
            endIfAllHasHappened()
        }
    }

    private func endIfAllHasHappened() {
        let steps = progress.indices.filter { progress[$0] != .over }
        let loads = resolved.starts.indices.filter { timeline.loads[$0] == nil }
        if steps.isEmpty, loads.isEmpty {
            return testbed.after(pace.aftermath) { [self] in heal() }
        }

        // Only a condition can block the remaining steps forever.
        guard !progress.contains(.happening) else { return }

        if let step = steps.first(where: { condition(for: $0) != nil }) {
            testbed.after(Self.patience) { [self] in
                if progress[step] == .waiting {
                    heal()
                }
            }
        } else if steps.isEmpty,
            let load = loads.first(where: { resolved.starts[$0]?.condition != nil })
        {
            testbed.after(Self.patience) { [self] in
                if timeline.loads[load] == nil {
                    heal()
                }
            }
        }
    }

    /// Returns the condition that a step is waiting for. It only applies once the previous step has started.
    private func condition(for step: Int) -> Condition? {
        guard progress[step] == .waiting,
            step == 0 || progress[step - 1] != .waiting,
            case .when(let condition) = resolved.triggers[step]
        else {
            return nil
        }

        return condition
    }

    /// Returns true if a trigger's condition is met. `leader elected` requires an election since the previous step, or
    /// since the run started. The old leader does not count.
    func hasCome(_ condition: Condition, after step: Int? = nil) -> Bool {
        var tally = Tally(from: 0)
        guard canJudge(condition), check(condition, &tally).holds else { return false }
        guard condition.measure == .leaders, condition.comparison == .atLeast else { return true }
        return timeline.elections > (step.map { electionsBefore[$0] ?? -1 } ?? 0)
    }

    // MARK: Evaluation

    /// Returns the IDs and addresses of the instances in a response. Thousands of clients get the same response, so the
    /// last result is cached.
    func instances(in answer: HTTPAnswer) -> (ids: [String], addresses: [String]) {
        if answer.body != lastList.body || answer.body.isEmpty {
            let instances = answer.json.elements
            lastList.ids = instances.compactMap { $0["Service"]?["ID"]?.text }.sorted()
            lastList.body = answer.body
            lastList.addresses = instances.map(\.target)
        }

        return (lastList.ids, lastList.addresses)
    }

    private func look() {
        guard !isOver else { return }

        timeline.look(at: testbed, now)
        for step in progress.indices {
            if let condition = condition(for: step), hasCome(condition, after: step - 1) {
                happen(step)
            }
        }

        for (load, start) in resolved.starts.enumerated() where timeline.loads[load] == nil {
            if let condition = start?.condition, hasCome(condition) {
                startClients(of: load)
            }
        }

        for index in checks.indices {
            checks[index].look(at: self) { [self] limit in testbed.after(limit) { [self] in look() } }
        }
    }

    // MARK: Finishing

    /// Handles the exit of the command under test. Steps that have not started yet are skipped.
    package func commandEnded(with status: Int32) {
        isCommandOver = true
        if status != 0 {
            flaws.append(("the command ended with status \(status)", now))
        }
        if status == 0, !isOver, let missing = missingBeginning {
            return end(with: (.impossible, "the command ended after \(ScenarioRun.time(now)), before \(missing)"))
        }
        if healed == nil {
            isCutShort = true
        }

        heal(isEarly: true)
        // Only the command needs real time. Speed up the clock for the time that the simulated clients still need.
        testbed.send(
            "PUT",
            "/sim/v1/clock",
            Array(#"{"mode":"running","rate":20}"#.utf8),
            to: nil,
            within: .seconds(15)
        ) { _ in }
    }

    /// The event that a meaningful run requires, if it has not happened yet.
    private var missingBeginning: String? {
        if timeline.steps.isEmpty, !scenario.steps.isEmpty {
            return "the first step"
        }
        let faults = scenario.steps.indices.filter { scenario.steps[$0].action.canBeUndone }
        let hasFault = faults.isEmpty || timeline.steps.contains { faults.contains($0.step) }
        return hasFault ? nil : "the first fault"
    }

    private func heal(isEarly: Bool = false) {
        guard healed == nil, !isOver else { return }

        healed = now
        for step in progress.indices where progress[step] == .waiting && !isEarly {
            flaws.append(("step \(step + 1) never happened" + explain(condition(for: step)), now))
        }

        for (load, start) in resolved.starts.enumerated() where timeline.loads[load] == nil && !isEarly {
            flaws.append(("\(scenario.loads[load].name) never began" + explain(start?.condition), now))
        }

        actions.healAll()
        testbed.after(pace.aftermath) { [self] in settle() }
    }

    /// Returns the reason why a step or load that waited for a condition never started.
    private func explain(_ condition: Condition?) -> String {
        guard let condition else { return "" }

        var tally = Tally(from: 0)
        let state = check(condition, &tally)
        if state.holds, condition.measure == .leaders {
            return ": \(condition.text) needs an election, and none came"
        }

        return ": \(condition.text) did not hold, found \(state.found)"
    }

    /// Waits until the cluster has converged and the command has exited.
    private func settle() {
        guard !isOver, let healed else { return }

        look()
        let unrest = testbed.unrest ?? checks.lazy.compactMap(\.pending).first
        if !isCommandOver || unrest != nil && now < healed + scenario.settles {
            return testbed.after(.seconds(1)) { [self] in settle() }
        }
        if let unrest {
            return end(with: (.unsettled, unrest))
        }

        isOver = true
        compare()
    }

    /// Waits until all servers have the same data, now that the clients have stopped writing.
    private func compare() {
        guard let difference = testbed.difference else { return readBack(registers.keys.sorted()[...]) }
        if now > (healed ?? .zero) + scenario.settles + .seconds(10) {
            return end(with: (.unsettled, difference))
        }
        testbed.after(.milliseconds(100)) { [self] in compare() }
    }

    /// Reads back every key that was written, to detect lost writes.
    private func readBack(_ keys: ArraySlice<Registers.Key>) {
        guard let key = keys.first else { return end(with: nil) }

        let operation = registers.begin(nil, key.name, in: key.datacenter, by: -1, at: now)
        actions.send(
            "GET",
            Client.path(of: key.name) + "?consistent&raw&dc=" + key.datacenter
        ) { [self] answer in
            registers.end(operation, answer, at: now)
            readBack(keys.dropFirst())
        }
    }

    private func end(with trouble: (outcome: ScenarioRun.Outcome, reason: String)?) {
        isOver = true
        testbed.onChange = {}

        if trouble == nil {
            for (index, expectation) in scenario.expectations.enumerated() {
                checks[index].conclude(expectation.claim, self, isCutShort: isCutShort)
            }

            let flaw = registers.flaw()
            if let flaw {
                flaws.append(("writes are not lost, reads are not outdated: \(flaw)", now))
            }
        }

        if let flaw = timeline.flaw {
            flaws.append(("one leader a term: \(flaw)", now))
        }

        finish(ScenarioRun(self, trouble))
        finish = { _ in }
    }
}
