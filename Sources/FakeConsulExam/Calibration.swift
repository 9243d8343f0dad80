// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Watches one replica without faults, and then learns what its state means: it switches one thing in Consul on and off
/// twice, and keeps the features that follow. It judges nothing.
final class Calibration: ReplicaObserver {
    struct Result: Sendable {
        /// Nil if the program can't be examined.
        var usage: ProgramUsage?
        var model = StateModel()
        /// The reason why there is no usage.
        var problem = ""
        /// True if the program or one of its commands has failed.
        var isError = false
        var output: [String] = []
        /// The names of the services that the exam has started, because the program looks them up.
        var inventedServices: [String] = []
        var secrets: SecretFilter = SecretFilter()
    }

    private typealias Step = ReplicaSet.Step
    private typealias Switch = (_ isOn: Bool, _ next: @escaping () -> Void) -> Void

    private let replicas: ReplicaSet
    private let finish: (Result) -> Void
    private var result = Result(isError: true)
    private var model = StateModel()
    private lazy var usage = ProgramUsage(of: replicas, values: exam.secondValues)
    private lazy var data = DataSwitch(on: testbed, for: usage)
    /// The outputs of the state command since the start or the latest change; nil where it has failed.
    private var samples: [String?] = []
    /// Several states with the user's data.
    private var original: [ProgramState] = []
    private var backup = DataBackup()
    private var unread: DataSource?
    /// The keys that it has held whenever it gave up another lock; nil until it does.
    private var keptKeys: Set<String>?

    private static let samplesPerPhase = 3
    private static let maxObservedRequests = 1_500
    /// The limit for a start or a lock-delay.
    private static let timeout = Duration.seconds(90)

    private var exam: Exam { replicas.exam }
    private var testbed: Testbed { replicas.testbed }
    private var replica: Replica { replicas.all[0] }
    /// The times to try between the program's read and the samples.
    private var settlingTimes: [Duration] {
        let isFirst = model.indicators.isEmpty && model.notShown.isEmpty
        let all = exam.durations.settling + (isFirst ? exam.durations.firstSettling : [])
        let longer = all.filter { $0 > model.settlingTime }
        return model.settlingTime > .zero ? [model.settlingTime] + longer : longer
    }

    init(_ replicas: ReplicaSet, finish: @escaping (Result) -> Void) {
        self.replicas = replicas
        self.finish = finish
        replicas.start(for: self, restart: .onFailure, then: observe)
    }

    var needsStates: Bool { exam.state != nil }

    func setupEnded() {
        DataBackup.take(of: testbed) { [weak self] in self?.backup = $0 }
    }

    func tick() {}

    func sampled() {
        samples.append(replica.state)
    }

    func record(_ request: JournalEntry, of replica: Replica) {
        if !request.hasFailed, unread?.isRead(by: request) == true {
            unread = nil
        }
    }

    func lost(_ locks: [ClusterInspector.HeldLock]) {
        if !locks.isEmpty, original.isEmpty {
            keptKeys = (keptKeys ?? Set(replica.locks.map(\.key))).subtracting(locks.map(\.key))
        }
    }

    func stopped(because gap: String?) {
        result.usage = gap == nil ? usage : nil
        result.model = model
        result.problem = gap ?? ""
        result.secrets = testbed.secrets
        finish(result)
    }

    // MARK: Observing

    private var hasFinished: Bool { replica.hasFinished }

    private func observe() {
        let earliestEnd = replicas.now + exam.warmUpTime
        let hasSeenEnough = { [self] in
            guard !hasFinished, replica.quickExits < 2, replicas.exposure.requests > 0 else { return true }
            guard replicas.now >= earliestEnd, !needsStates || replica.state != nil else { return false }
            guard !exam.isVirtual else { return replicas.exposure.requests > Self.maxObservedRequests }
            return !replicas.log.rules.activities.isEmpty
        }
        replicas.wait(
            exam.warmUpTime + exam.durations.observation,
            orUntil: hasSeenEnough
        ) { [self] in
            result.output = replica.output
            result.inventedServices = replicas.services.invented.map(\.name)
            guard let (reason, isError) = problem else { return learn() }

            result.isError = isError
            replicas.stop(because: reason)
        }
    }

    private var problem: (reason: String, isError: Bool)? {
        if hasFinished, replica.hasLeftChildren {
            return ("the program has exited, and left a process behind: keep it in the foreground", false)
        }
        let named = replicas.requests.filter { $0.method != "DNS" }.compactMap(\.access?.datacenter).unique
        if let unknown = named.first(where: { !testbed.datacenters.contains($0) }) {
            let flag = "-datacenters \(unknown)=3+\(exam.replicas)"
            return ("the program uses the datacenter \(unknown), which the cluster lacks: add \(flag)", false)
        }
        if let exit = replica.lastExit, exit.status != 0, replica.quickExits > 1 {
            return ("without any fault, the program " + exit.summary, true)
        }
        if replicas.requests.isEmpty {
            let advice = "make it use CONSUL_HTTP_ADDR or CONSUL_DNS_ADDR. Some clients need http:// before the address"
            return ("the program sent no request: " + advice, false)
        }
        if needsStates, !hasFinished, samples.suffix(Self.samplesPerPhase).allSatisfy({ $0 == nil }) {
            return ("without any fault, reading the state fails with " + replica.stateError, true)
        }
        // A program may respond with an error only because it doesn't understand the simulated instances.
        let hasTraffic = replica.traffic.map { $0.status == .passing || $0.page != nil && !replicas.calls.isEmpty }
        if exam.trafficURL != nil, hasTraffic != true {
            let error = replica.traffic?.summary ?? "no response"
            let advice = replicas.services.portAdvice.map { ". " + $0 } ?? ""
            return ("without any fault, all requests of -traffic fail with " + error + advice, true)
        }
        return nil
    }

    private func learn() {
        let kept = replica.locks.filter { keptKeys?.contains($0.key) ?? true }
        usage.backup = backup
        usage.lockCount = kept.count
        usage.lockPatterns = keptKeys == nil ? nil : Set(kept.map(\.pattern))
        if hasFinished, let exit = replica.lastExit {
            usage.lifetime = exit.at - (replica.firstRequest ?? exit.at)
            model.gap = needsStates ? "the program finishes by itself, so its state follows nothing: omit -state" : nil
        }
        guard needsStates, !hasFinished else { return replicas.stop() }

        if let claim = exam.claim, !samples.contains(where: { $0?.contains(claim) == true }) {
            model.gap = "the state never contains the text of -claim, \(GoQuote.quote(claim))"
        }
        // Samples that are far apart rule out the features that change slowly, such as an uptime in minutes.
        let earlier = parse(samples.suffix(min(6, samples.count / 4)).compactMap { $0 })
        readStates { [self] states in
            original = earlier + states
            replicas.perform(original.isEmpty ? [] : steps, then: conclude)
        }
    }

    private func conclude() {
        // The list of services doesn't change with an instance.
        let showsOnlyNames =
            !usage.services.isEmpty && !usage.usesDNS
            && usage.services.allSatisfy { service in
                service.lookupPaths.isEmpty && original.contains { !$0.features(of: [service.source.name]).isEmpty }
            }
        let hasData = usage.readsData && !showsOnlyNames
        if model.indicators.isEmpty, model.claims.isEmpty, exam.claim == nil, hasData || usage.usesLocks {
            let advice = replica.errorPage.map { "check its URL (\($0))" } ?? "see the advice above"
            model.gap = "the state follows nothing that the exam has changed: \(advice), or omit -state"
        }
        replicas.stop()
    }

    // MARK: Trials

    private func parse(_ texts: [String]) -> [ProgramState] {
        data.update()
        let states = texts.map { ProgramState($0, aliases: data.aliases) }
        model.places.formUnion(states.flatMap(\.places))
        return states
    }

    private func readStates(then resume: @escaping ([ProgramState]) -> Void) {
        samples = []
        replicas.recordEvent()
        replicas.wait(Self.timeout, orUntil: { [self] in samples.count >= Self.samplesPerPhase }) { [self] in
            resume(parse(samples.compactMap { $0 }))
        }
    }

    /// Switches something on and off, and passes on what has followed in all cycles; nil if nothing has.
    private func trial(
        _ set: @escaping Switch,
        cycles: Int = 2,
        mustReturn: Bool = true,
        after earlier: (off: [ProgramState], on: [ProgramState])? = nil,
        then resume: @escaping (Signature?) -> Void
    ) {
        var (off, on) = earlier ?? (original, [])
        let cycle: [Step] = [true, false].map { isOn in
            { [self] next in
                set(isOn) { [self] in
                    readStates { states in
                        isOn ? on.append(contentsOf: states) : off.append(contentsOf: states)
                        next()
                    }
                }
            }
        }
        replicas.perform(cycle) { [self] in
            let signature = Signature(off: mustReturn ? off : original, on: on)
            guard !signature.counts.isEmpty else { return resume(nil) }
            cycles > 1 ? trial(set, cycles: cycles - 1, after: (off, on), then: resume) : resume(signature)
        }
    }

    private func restart(then resume: @escaping () -> Void) {
        destroySessions()
        _ = try? testbed.perform(.inject(Injection(.restart(.named(replica.name), down: .seconds(1)))))
        replicas.wait(exam.warmUpTime + usage.startupTime + model.settlingTime) { [self] in
            let isReady = { [self] in
                replica.state != nil && replica.firstSuccess != nil
                    && (holdsLocks || replicas.rivals.contains(where: \.isActive))
            }
            replicas.wait(Self.timeout, orUntil: isReady) { [self] in replicas.wait(.seconds(2), then: resume) }
        }
    }

    // MARK: Data

    private var steps: [Step] {
        let (maxServices, maxKeys) = exam.isVirtual ? (6, 12) : (2, 3)
        let values = usage.keys.filter { !$0.source.name.hasSuffix("/") }.map { key in
            (key: key, all: Experiment.values(of: key, named: exam.secondValues[key.source.name], shownIn: original[0]))
        }
        let isPromising = { [self] (key: ProgramUsage.Key, all: [Experiment]) in
            exam.secondValues[key.source.name] != nil || all.contains { $0.isVisible(in: original[0]) }
        }
        let keys = values.filter(isPromising) + values.filter { !isPromising($0.key, $0.all) && $0.key.value != nil }
        let missing = values.filter { $0.key.value == nil && $0.all.isEmpty }.map(\.key.source)
        if !missing.isEmpty {
            let names = abbreviated(missing, to: 3, name: \.name)
            model.notShown.append("the value of \(names): if it is a setting, create it with -setup")
        }

        let untried = usage.services.dropFirst(maxServices).map(\.source) + keys.dropFirst(maxKeys).map(\.key.source)
        if !untried.isEmpty {
            model.notShown.append(abbreviated(untried, to: 3, name: \.name) + ": not tried, because there are too many")
        }
        for name in exam.secondValues.keys.sorted() where !usage.keys.contains(where: { $0.source.name == name }) {
            model.notShown.append("\(name): -value has no effect, because the program writes it, or doesn't read it")
        }

        var steps = usage.services.prefix(maxServices).flatMap(steps(for:))
        var adviceOnKeys: [(key: String, line: String)] = []
        for (key, experiments) in keys.prefix(maxKeys) {
            let name = key.source.name
            let valueAdvice =
                exam.secondValues[name] == nil
                ? "name a valid one with -value \(name)=VALUE" : "check that the program accepts the one from -value"
            let advice = key.value == nil ? "create it with -setup" : "print it, or " + valueAdvice
            let line = "the value of \(name): \(advice)"
            adviceOnKeys.append((name, line))
            steps.append(step(Array(experiments.prefix(exam.isVirtual ? .max : 3)), orList: line))
        }
        for folder in usage.folders.unique.prefix(maxKeys) {
            let experiments = [Experiment.newKey(in: folder, among: usage.keys)].compactMap { $0 }
            let line = "new keys below \(folder.name): name a valid one with -value"
            adviceOnKeys.append((folder.name, line))
            steps.append(step(experiments, orList: line))
        }
        // a3consul lists its own key among those of the other members.
        for case .readKeys(let prefix, _) in usage.accesses.flatMap(\.operations).unique.prefix(maxKeys)
        where !(usage.folders + usage.keys.map(\.source)).contains(where: { $0.name.hasPrefix(prefix.text) }) {
            let line = "new keys below \(prefix.text): name a valid one with -value KEY=VALUE"
            adviceOnKeys.append((prefix.text, line))
            model.notShown.append(line)
        }
        return steps + [step(merging: adviceOnKeys), learnClaims]
    }

    /// Returns a step that replaces a long list of advice with one line. Vault reads a dozen keys that are no settings.
    private func step(merging advice: [(key: String, line: String)]) -> Step {
        { [self] next in
            let given = advice.filter { model.notShown.contains($0.line) }
            if given.count > 3 {
                let names = abbreviated(given, to: 3) { $0.key }
                model.notShown.removeAll { line in given.contains { $0.line == line } }
                model.notShown.append(names + ": if a key is a setting, print it, or pass -value KEY=VALUE")
            }
            next()
        }
    }

    private func steps(for service: ProgramUsage.Service) -> [Step] {
        let source = service.source
        let healthy = healthyInstances(of: source)
        let addition = Experiment.instances(.addition, of: source, healthy: healthy)
        let advice = """
            the instances of \(source.name): print those in use. If the program needs other services, start them with \
            -instances. If it needs tags or metadata, pass \
            -hcl 'simulation { instances "\(source.name)" { count = 3  meta { NAME = "VALUE" } } }'
            """
        guard healthy.count > 1, let target = service.instances.first(where: shows) ?? service.instances.first else {
            model.notShown.append("the health of \(source.name): not tried, because it lacks two simulated instances")
            return [step([addition], orList: advice)]
        }

        let removal = Experiment.instances(.removal(instance: target), of: source, healthy: healthy)
        let failure = Experiment.instances(.failure(instance: target), of: source, healthy: healthy)
        let selection = placesOfSelection(among: healthy)
        let picked = Signature(of: DataSwitch.markers(of: target), at: selection)
        // The latest pick may stay in the state when no instance is left, so only the health is checked.
        if !selection.isEmpty, !healthy.allSatisfy(shows) {
            add(picked, of: failure, as: "is a changing selection by")
            return []
        }

        let others: Step = { [self] next in
            guard let known = model.indicators.first(where: { $0.change == removal.change }) else {
                // A list of the critical checks shows no healthy instance.
                return trial(switching(failure.change, settlingFor: settlingTimes[0])) { [self] signature in
                    signature.map { addListedChecks($0, of: failure) }
                    next()
                }
            }

            trial(switching(failure.change, settlingFor: model.settlingTime)) { [self] signature in
                // A state that doesn't react in another way must treat a critical instance like a removed one.
                // The trial has only seen the place that the instance happened to have in a selection.
                let leavesSelection = signature?.vanishing?.places.contains(where: selection.contains) == true
                let markers = signature.flatMap(failure.markers)
                let staysListed = markers?.vanishing == nil
                if signature != nil, staysListed, known.signature.hasMarkers {
                    model.listsUnhealthyInstances = true
                }
                if markers?.onlyRepeatsWords == true || staysListed && copiesResponses(about: source) {
                    addListedChecks(signature, of: failure)
                } else {
                    let shown = leavesSelection ? known.signature : signature ?? known.signature
                    add(shown, of: failure, as: signature == nil ? nil : "follows")
                }
                guard exam.isVirtual, known.signature.alternatives.isEmpty else { return next() }

                let moved = (data.instances[source] ?? []).filter { $0.name == target && known.signature.hasMarkers }
                let ports = moved.map { step(forPort: .port(of: $0, in: source)) }
                replicas.perform(ports + [step([addition], orList: "further instances of \(source.name)")], then: next)
            }
        }
        guard !selection.isEmpty else { return [step([removal], orList: advice), others] }

        add(picked, of: removal, as: "shows some of")
        return [others]
    }

    /// Returns true if the state passes on Consul's records, as `consul watch` does, or the status of single checks.
    /// It then doesn't say which instances the program would use.
    private func copiesResponses(about service: DataSource) -> Bool {
        !original[0].features(of: usage.readsOnlyChecks(of: service) ? ["ModifyIndex", "passing"] : ["ModifyIndex"])
            .isEmpty
    }

    /// The experiment adds the check of maintenance mode. Other failures change other checks, or those of the node.
    private func addListedChecks(_ signature: Signature?, of failure: Experiment) {
        guard let shown = signature?.appearing else {
            return model.notShown.append("\(failure.change.subject): print only the instances in use")
        }

        model.indicators.append(Indicator(change: failure.change, signature: shown, coversFaults: false))
        model.learned.append("\(shown.name) follows the maintenance mode of \(failure.change.source.name)")
    }

    /// Returns the places that always show some instances, if those change by themselves, or if the state divides them,
    /// as into one in use and its spares. No single word then follows an experiment.
    private func placesOfSelection(among instances: [String]) -> [String] {
        let shown = original.map { Set($0.features(of: instances.flatMap(DataSwitch.markers))) }
        guard instances.allSatisfy(shows) ? !showsTogether(instances) : Set(shown).count > 2 else { return [] }
        return shown[0].map(\.place).filter { place in shown.allSatisfy { $0.map(\.place).contains(place) } }
    }

    /// The state need not show ports, and only the new port itself counts.
    private func step(forPort experiment: Experiment) -> Step {
        { [self] next in
            guard experiment.isVisible(in: original[0]) else { return next() }

            trial(switching(experiment.change, settlingFor: model.settlingTime)) { [self] signature in
                guard let signature else { return attemptWithRestarts(experiment)(next) }

                if let shown = experiment.replacements(in: signature, of: original[0]) {
                    add(shown, of: experiment, as: "follows")
                }
                next()
            }
        }
    }

    /// Returns a step that tries experiments until the state follows one: first quickly, and last with restarts.
    private func step(_ experiments: [Experiment], orList advice: String) -> Step {
        { [self] next in
            let watched = experiments.filter { isWatched($0.change.source) }
            let live = settlingTimes.flatMap { time in watched.map { attempt($0, settlingFor: time) } }
            let knownCount = model.indicators.count
            let hasFollowed = { [self] in model.indicators.count > knownCount }
            replicas.perform(live + experiments.map(attemptWithRestarts), until: hasFollowed) { [self] in
                model.notShown += hasFollowed() ? [] : [advice]
                next()
            }
        }
    }

    /// A program may read its configuration only once, but not its instances.
    private func isWatched(_ source: DataSource) -> Bool {
        usage.keys.first { $0.source == source }?.isReadAgain ?? true
    }

    private func switching(_ change: DataChange, settlingFor time: Duration) -> Switch {
        { [self] isOn, next in
            unread = change.source
            data.set(change, isOn: isOn)
            replicas.wait(usage.round + .seconds(5), orUntil: { [self] in unread == nil }) { [self] in
                replicas.wait(time, then: next)
            }
        }
    }

    private func attempt(_ experiment: Experiment, settlingFor time: Duration) -> Step {
        { [self] next in
            trial(switching(experiment.change, settlingFor: time)) { [self] signature in
                guard let signature else { return next() }

                model.settlingTime = time
                add(signature, of: experiment, as: "follows")
                next()
            }
        }
    }

    /// Learns the meaning of a state that shows the data only as it was at the start.
    private func attemptWithRestarts(_ experiment: Experiment) -> Step {
        { [self] next in
            // A counter of calls keeps the name of an instance that is gone. The calls show which are in use.
            let source = experiment.change.source
            let mayBeCounters =
                experiment.change.instance != nil && showsAll(of: source)
                && usage.services.contains { $0.source == source && $0.isCalled }
            guard experiment.isVisible(in: original[0]), !mayBeCounters else { return next() }

            let set: Switch = { [self] isOn, next in
                data.set(experiment.change, isOn: isOn)
                restart(then: next)
            }
            // A program that uses only some of the instances need not pick the same ones again.
            let picks = experiment.change.instance.map(shows) == true && !showsAll(of: source)
            trial(set, cycles: 1, mustReturn: !picks) { [self] signature in
                if let shown = signature.flatMap({ completed(experiment).replacements(in: $0, of: original[0]) }) {
                    add(shown, of: experiment, as: picks ? "shows some of" : "shows, after a restart,")
                }
                next()
            }
        }
    }

    private func healthyInstances(of service: DataSource) -> [String] {
        data.instances[service]?.filter(\.isPassing).map(\.name) ?? []
    }

    private func shows(instance: String) -> Bool {
        original.allSatisfy { !$0.features(of: DataSwitch.markers(of: instance)).isEmpty }
    }

    private func showsAll(of service: DataSource) -> Bool {
        showsTogether(healthyInstances(of: service))
    }

    private func showsTogether(_ instances: [String]) -> Bool {
        let places = instances.map { original[0].features(of: DataSwitch.markers(of: $0)).map(\.place) }
        return instances.allSatisfy(shows) && !places.reduce(original[0].places) { $0.intersection($1) }.isEmpty
    }

    /// Adds the markers of a new instance, which are unknown until it has started.
    private func completed(_ experiment: Experiment) -> Experiment {
        var experiment = experiment
        if experiment.change.kind == .addition, let name = data.addedInstances[experiment.change.source] {
            experiment.newWords = DataSwitch.markers(of: name)
        }
        return experiment
    }

    /// - Parameter verb: for the report; nil if the state has not shown this itself.
    private func add(_ found: Signature, of experiment: Experiment, as verb: String?) {
        let change = experiment.change
        var signature = completed(experiment).markers(in: found) ?? found
        if usage.readsOnlyChecks(of: change.source) {
            // An address is only in the output of some checks.
            signature = signature.filter { !$0.word.hasPrefix(DataSwitch.addressMarker(of: "")) } ?? signature
        }
        signature.instanceCount = experiment.instanceCount(in: signature)
        if change.instance != nil, signature.hasMarkers, !showsAll(of: change.source) {
            signature.alternatives = healthyInstances(of: change.source).flatMap(DataSwitch.markers)
        }
        model.indicators.append(
            Indicator(
                change: change,
                signature: signature,
                isExercised: verb != nil && isWatched(change.source)
            )
        )
        if let verb {
            model.learned.append("\(signature.name) \(verb) \(change.subject)")
        }

        // The state shows the other instances in the same way. A run ignores those that it doesn't find.
        let added = change.kind == .addition ? data.addedInstances[change.source] : nil
        guard signature.hasMarkers, let target = change.instance ?? added else { return }

        let isFailure = change.kind == .failure(instance: target)
        for name in healthyInstances(of: change.source) {
            var other = Indicator(
                change: change,
                signature: signature,
                isExercised: !isFailure && !signature.alternatives.isEmpty
            )
            other.change.kind = isFailure ? .failure(instance: name) : .removal(instance: name)
            other.signature.counts = [:]
            for (var feature, count) in signature.counts {
                feature.word = feature.word.replacing(target, with: name)
                other.signature.counts[feature] = change.kind == .addition ? (count.on, count.off) : count
            }
            if !model.indicators.contains(where: { $0.change == other.change }) {
                model.indicators.append(other)
            }
        }
    }

    // MARK: Locks

    private var permanentLocks: [ClusterInspector.HeldLock] { usage.permanentLocks(of: replica) }
    private var holdsLocks: Bool { usage.hasAllLocks(replica) }

    private func destroySessions() {
        for session in replica.locks.map(\.session).unique {
            testbed.write("PUT", "/v1/session/destroy/" + session, at: replica.agent)
        }
    }

    private func learnClaims(then resume: @escaping () -> Void) {
        guard exam.claim == nil, usage.usesLocks else { return resume() }

        let keys = permanentLocks.filter(\.isContended).map(\.key)
        let words = keys.map { ProgramState(testbed.state.value(of: $0, in: replicas.datacenter) ?? "").values }
        // Patroni also locks a key that is named after the leader. Its value is no name, but a status with the role.
        let names = words.filter { $0.count == 1 }.joined()
        let values = zip(keys, words).flatMap { key, words in
            words.count > 1 && names.contains { key.hasSuffix("/" + $0) } ? [] : words
        }
        let separately: Step = { self.learnElections(for: keys, lockValues: values, then: $0) }
        // A program that never steps down still starts as a follower.
        let together: [Step] = [false, true].map { restarts in
            { [self] next in
                trial(switchingRivals(for: nil, restarts: restarts)) { [self] signature in
                    if let signature {
                        model.mayDropDataWithLock = showsData(signature)
                        addClaim(from: signature, for: keys, among: keys, lockValues: values)
                    }
                    next()
                }
            }
        }

        let steps = usage.lockCount > 0 && !keys.isEmpty ? [separately] + together : []
        replicas.perform(steps, until: { !self.model.claims.isEmpty }) { [self] in
            if model.claims.isEmpty {
                model.notShown.append(
                    "the locks: print whether the program leads. If it already does, name that text with -claim"
                )
            }
            resume()
        }
    }

    /// Takes each of several locks alone. If no two share their part of the state, replicas can divide them.
    /// Otherwise, a program with two elections would get a false `keeps a lost lock`.
    private func learnElections(for keys: [String], lockValues: [String], then resume: @escaping () -> Void) {
        guard (2...(exam.isVirtual ? 8 : 2)).contains(keys.count) else { return resume() }

        var signatures: [String: Signature] = [:]
        let trials: [Step] = keys.map { key in
            { [self] next in
                trial(switchingRivals(for: key, restarts: false)) { signature in
                    signatures[key] = signature?.vanishing
                    next()
                }
            }
        }
        replicas.perform(trials) { [self] in
            let isUnique = { (feature: ProgramState.Feature) in
                signatures.values.count { $0.counts[feature] != nil } == 1
            }
            let parts = signatures.compactMapValues { $0.filter(isUnique) }
            guard !parts.isEmpty, parts.count == signatures.count else { return resume() }

            for key in keys {
                if let part = parts[key] {
                    addClaim(from: part, for: [key], among: keys, lockValues: lockValues)
                } else {
                    model.notShown.append("the lock \(key): print whether the program holds it")
                }
            }
            model.mayDropDataWithLock = signatures.values.contains(where: showsData)
            resume()
        }
    }

    private func showsData(_ signature: Signature) -> Bool {
        model.indicators.contains { $0.signature.counts.keys.contains(where: signature.counts.keys.contains) }
    }

    private func addClaim(from signature: Signature, for keys: [String], among all: [String], lockValues: [String]) {
        let ofData = model.indicators.flatMap(\.signature.counts.keys)
        guard let others = signature.vanishing?.filter({ !ofData.contains($0) }) else { return }

        // The places of the data have further words, such as ports. In a plain text, they may have the claim too.
        let vanishing = others.filter { !ofData.map(\.place).contains($0.place) } ?? others
        // The leader's name differs between replicas.
        let general = vanishing.filter {
            !lockValues.contains($0.word) && !Token(word: $0.word, separator: "").isIdentifier
        }
        let claim = Claim(
            signature: general ?? vanishing,
            isName: general == nil,
            keys: keys,
            unrelatedKeys: all.filter { !keys.contains($0) }
        )
        model.claims.append(claim)
        model.learned.append("\(claim.signature.name) follows the lock " + abbreviated(keys, name: \.self))
    }

    /// - Parameter key: nil for all locks.
    private func switchingRivals(for key: String?, restarts: Bool) -> Switch {
        { [self] isOn, next in
            if isOn {
                replicas.startRivals(for: permanentLocks.filter { key == nil || $0.key == key })
                destroySessions()
            } else {
                replicas.rivals.forEach { $0.release() }
            }

            let hasChangedHands = { [self] in
                guard isOn else { return holdsLocks }
                return replicas.rivals.allSatisfy(\.hasLock)
                    && (key == nil || permanentLocks.count + 1 >= usage.lockCount)
            }
            replicas.wait(Self.timeout + usage.round, orUntil: hasChangedHands) { [self] in
                let needsRestart = hasFinished || (isOn ? restarts : !holdsLocks)
                let time =
                    usage.round + model.settlingTime + (isOn && key == nil ? .seconds(5) : usage.durations.takeover)
                let settle = { [self] in replicas.wait(time, then: next) }
                needsRestart ? restart(then: settle) : settle()
            }
        }
    }
}
