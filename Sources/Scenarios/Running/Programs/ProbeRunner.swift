// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Takes the samples of one probe. It keeps its rate however slowly the program responds.
///
/// Conditions see the samples of all replicas from the same round, and every round in its order. With a mix of two
/// rounds, a clean handover would look like two leaders.
final class ProbeRunner {
    private struct Target {
        /// The replica's index in the scenario.
        let index: Int
        let replica: Replica
        /// Its latest published sample.
        var latest: Probe.Sample?
        /// False if it was dead or frozen during the latest published round.
        var isLive = false
        var latestLine: (text: String, incarnation: Int?)?
        var isReached = false
        var hasHadExpectedStatus = false
        /// False to send requests to the machine's address, because nothing listens at localhost.
        var usesLocalhost = true
        /// The version of the probe's file that the user's disk had before the run.
        var oldFile: [Int]?
    }

    private final class Round {
        let start: Instant
        var results: [Int: (sample: Probe.Sample, end: Instant)] = [:]
        /// The positions of the replicas that have run from the start of the round until their result.
        var live: Set<Int> = []

        init(start: Instant) {
            self.start = start
        }
    }

    let probe: Probe
    /// The samples since the scenario's start. Responses are in the order of their requests.
    private(set) var events: [RequestEvent] = []
    /// True once a sample has passed, or had a matching line.
    private(set) var hasMatched = false
    private(set) var hasHadValue = false
    /// The times of the matching lines of output.
    private(set) var outputTimes: [Instant] = []
    /// For each replica's index, the times at which it began or ceased to pass.
    private(set) var changes: [Int: [(at: Instant, isPassing: Bool)]] = [:]

    /// The start of the round that `samples` are from.
    private(set) var latestRound: Instant

    private unowned let run: RunningScenario
    private unowned let programs: ProgramSet
    private var targets: [Target]
    /// The rounds that are not in `events` yet, and those that conditions on the state have not seen yet.
    private var openRounds: [Round] = []
    private var unpublishedRounds: [Round] = []
    private var hasIncompleteText = false

    private static let maxEvents = 4_000_000

    init(_ probe: Probe, of programs: ProgramSet, in run: RunningScenario) {
        self.probe = probe
        self.programs = programs
        self.run = run
        latestRound = run.testbed.now
        targets = (run.scenario.replicas(named: probe.target) ?? 0..<0).map {
            Target(index: $0, replica: programs.replicas[$0])
        }
    }

    /// Begins to take samples. Call it after the setup, and before the programs start.
    func start() {
        latestRound = run.testbed.now
        if case .file(let path) = probe.source {
            for position in targets.indices {
                targets[position].oldFile = Self.version(of: absolute(path, of: targets[position]))
            }
        }

        // The samples must not coincide with the steps, or with the program's own timers.
        var random = SeededRandom(seed: run.testbed.seed, name: "probe " + probe.name)
        run.after(random.duration(upTo: interval)) { [self] in tick() }
    }

    // MARK: Results

    /// The latest samples of the replicas that run. A process that is dead or frozen claims nothing.
    var samples: [(replica: String, sample: Probe.Sample)] {
        targets.compactMap { target in target.isLive ? target.latest.map { (target.replica.name, $0) } : nil }
    }

    var latestFailure: String? {
        samples.first.flatMap { replica, sample in sample.failure.map { "\(replica) has \($0)" } }
    }

    /// The matching lines of all replicas: those of the output so far, or else those of the latest samples.
    var lineCount: Int {
        probe.readsOutput ? outputTimes.count : targets.reduce(0) { $0 + ($1.latest?.matchingLines ?? 0) }
    }

    /// True while a sample waits for its result.
    var hasOpenRound: Bool { !openRounds.isEmpty }

    /// The reason why even a failure says nothing about the program; nil if the probe has reached it.
    var lackOfContact: String? { targets.contains(where: \.isReached) ? nil : lackOfEvidence }

    /// The reason why a pass says nothing about some replica; nil if the probe works for all.
    var lackOfEvidence: String? {
        guard !hasIncompleteText else { return "the probe \(probe.name) has read a text that was too long to keep" }

        let works = probe.readsURL || probe.readsOutput || targets.contains(where: \.hasHadExpectedStatus)
        guard let target = works ? targets.first(where: { !$0.isReached }) : targets.first else { return nil }

        let reason = target.latest?.failure ?? "it took no sample"
        return "the probe \(probe.name) never reached \(target.replica.name): \(reason)"
    }

    /// Returns false until a replica responds to the probe. Its own tests, such as that for a leader, need not pass.
    func isReady(_ replica: Int) -> Bool {
        guard let target = targets.first(where: { $0.index == replica }) else { return true }
        guard let sample = target.latest, target.isLive, let start = target.replica.runningSince, latestRound >= start
        else { return false }
        return probe.readsOutput || sample.hasExpectedStatus || probe.status != nil && sample.reading.text != nil
    }

    private func isLive(_ target: Target) -> Bool {
        target.replica.runningSince != nil || programs.hasFinished(target.index)
    }

    /// A job that has finished leaves its files and its output behind, but it owes no response any more.
    private func hasNoServer(_ target: Target) -> Bool {
        probe.readsURL && programs.hasFinished(target.index)
    }

    // MARK: Sampling

    func record(line: String, of replica: Int, at time: Instant) {
        guard case .output(let text) = probe.source, !run.hasEnded,
            let position = targets.firstIndex(where: { $0.index == replica })
        else { return }

        targets[position].isReached = true
        guard text.isEmpty || line.contains(text) else { return }

        targets[position].latestLine = (line, targets[position].replica.process?.incarnation)
        if probe.test(Replica.Reading(text: line)).failure == nil {
            outputTimes += outputTimes.count <= RunningScenario.maxSamples ? [time] : []
            hasMatched = true
            run.changed()
        }
    }

    /// A slow probe must not delay the start.
    private var interval: Duration { run.hasBegun ? probe.rate.interval : min(probe.rate.interval, .seconds(1)) }

    private func tick() {
        guard !run.hasEnded else { return }
        guard events.count < Self.maxEvents else {
            return run.abort(because: "the probe \(probe.name) has taken \(Self.maxEvents / 2) samples; lower its rate")
        }

        run.after(interval) { [self] in tick() }
        guard targets.allSatisfy({ $0.replica.hasStarted }) else { return }

        let round = Round(start: run.testbed.now)
        round.live = Set(targets.indices.filter { isLive(targets[$0]) })
        openRounds.append(round)
        unpublishedRounds.append(round)
        for (position, target) in targets.enumerated() {
            if run.hasBegun, !hasNoServer(target) {
                events.append(RequestEvent(at: run.now, load: 0, client: position, response: nil))
            }
            read(target, completion: programs.synchronized { [self] in record($0, of: position, in: round) })
        }
    }

    private func read(_ target: Target, completion: @escaping (Replica.Reading) -> Void) {
        let replica = target.replica
        switch probe.source {
        case .url(let text):
            let host = target.usesLocalhost ? "http://127.0.0.1" : "http://${HOST}"
            let end = text.hasPrefix("/") ? ":${PORT}" + text : text
            let request = ProbeRequest(
                page: replica.expanding(end.hasPrefix(":") ? host + end : end),
                method: probe.method,
                headers: probe.header.map { ($0, replica.expanding($1)) },
                body: replica.expanding(probe.body),
                timeout: probe.timeout
            )
            replica.fetch(request, completion: completion)
        case .file(let name):
            let path = absolute(name, of: target)
            guard replica.ourPath(of: path).flatMap(Self.version) != target.oldFile else {
                return completion(Replica.Reading(error: "no new file " + name))
            }
            replica.read(.file(path), within: probe.timeout, completion: completion)
        case .command(let command):
            replica.read(.command(run.scenario.script(for: command)), within: probe.timeout, completion: completion)
        case .output:
            let isCurrent = target.latestLine?.incarnation == replica.process?.incarnation
            completion(Replica.Reading(text: isCurrent ? target.latestLine?.text : nil, error: "no such line"))
        }
    }

    /// Returns the size and the time of a file, which an overlay doesn't change; nil if there is no such file.
    private static func version(of path: String) -> [Int]? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }

        let time = Platform.modificationTime(of: status)
        return [Int(status.st_size), time.tv_sec, time.tv_nsec]
    }

    private func absolute(_ path: String, of target: Target) -> String {
        let path = target.replica.expanding(path)
        return path.hasPrefix("/") ? path : run.scenario.directory + "/" + path
    }

    private func record(_ reading: Replica.Reading, of position: Int, in round: Round) {
        guard !run.isOver else { return }

        let sample = probe.test(reading)
        round.results[position] = (sample, run.testbed.now)
        hasMatched = hasMatched || sample.failure == nil || sample.matchingLines > 0 && sample.hasExpectedStatus
        hasHadValue = hasHadValue || sample.value != nil

        hasIncompleteText = hasIncompleteText || probe.mayBeIncomplete(reading)
        if !isLive(targets[position]) || targets[position].replica.runningSince.map({ $0 > round.start }) == true {
            round.live.remove(position)
        }

        targets[position].isReached = targets[position].isReached || probe.hasReachedProgram(reading)
        targets[position].hasHadExpectedStatus = targets[position].hasHadExpectedStatus || sample.hasExpectedStatus
        if !targets[position].isReached, reading.text == nil {
            targets[position].usesLocalhost.toggle()
        }

        while let first = openRounds.first, first.results.count == targets.count {
            count(openRounds.removeFirst())
            run.changed()
        }
        while let first = unpublishedRounds.first, first.live.allSatisfy({ first.results[$0] != nil }) {
            publish(unpublishedRounds.removeFirst())
            run.sources.recordRound(of: self)
            run.evaluate()
        }
    }

    /// A slow response can describe any moment until its arrival. The other replicas therefore only pass beside it if
    /// they have passed for all that time.
    private func sample(of position: Int, in round: Round) -> Probe.Sample? {
        guard let own = round.results[position]?.sample else { return nil }

        let others = round.results.filter { $0.key != position && $0.value.sample.failure == nil }
        guard own.failure == nil, let end = others.map(\.value.end).max() else { return own }

        let later = unpublishedRounds.compactMap { $0.results[position] }.filter { $0.end <= end }
        return later.first { $0.sample.failure != nil }?.sample ?? own
    }

    private func publish(_ round: Round) {
        latestRound = round.start
        for position in targets.indices {
            targets[position].latest = sample(of: position, in: round) ?? targets[position].latest
            targets[position].isLive = round.live.contains(position)

            let target = targets[position]
            let failure = target.isLive ? target.latest?.failure : "not running"
            guard (failure == nil) != changes[target.index]?.last?.isPassing ?? false else { continue }

            changes[target.index, default: []].append((round.start, failure == nil))
            let result = failure.map { "fails: " + $0 } ?? "passes"
            run.testbed.note("the probe \(probe.name) \(result)", from: target.replica.name, isEvidence: true)
        }
    }

    private func count(_ round: Round) {
        guard round.start >= run.startedAt else { return }

        for (position, (sample, end)) in round.results.sorted(by: { $0.key < $1.key }) {
            guard sample.failure == nil || !hasNoServer(targets[position]) else {
                let exit = targets[position].replica.lastExit?.at ?? end
                events.append(RequestEvent(at: exit - run.startedAt, client: position, isExit: true))
                continue
            }

            let name = targets[position].replica.name
            let response = RequestEvent.Response(
                isError: sample.failure != nil,
                status: sample.reading.status,
                took: end - round.start,
                message: sample.failure.map { "\(name): \($0)" } ?? ""
            )
            events.append(RequestEvent(at: end - run.startedAt, load: 0, client: position, response: response))
            programs.log.record(sample, of: probe, from: name, during: round.start...end)
        }
    }
}
