// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The drafts with a probe that reads `-state`.
extension DraftPlanner {
    private typealias Feature = ProgramState.Feature
    private typealias Catalog = (latest: [String: DataSwitch.Instance], passing: [String])

    /// Each feature that is tried costs a run.
    private static let maxFeatures = 4

    /// Returns the features to try: addresses, other words, and last numbers, which a probe also finds in a counter.
    private func features(of signature: Signature?) -> [Feature] {
        func rank(_ feature: Feature) -> (Int, Int, String, String, Int) {
            (feature.place.count, feature.word.count, feature.place, feature.word, feature.column)
        }

        let all = signature.map { Array($0.counts.keys) } ?? []
        let sorted = all.sorted { rank($0) < rank($1) }
        let addresses = sorted.filter { $0.word.hasPrefix(DataSwitch.addressMarker(of: "")) }
        let names = sorted.filter { Double($0.word) == nil }
        return Array((addresses + names + sorted).unique.prefix(Self.maxFeatures))
    }

    // MARK: Data

    func drafts(following indicator: Indicator, isOn: Bool, on replica: String, by time: Duration) -> [ScenarioDraft] {
        let signature = indicator.signature
        let (old, new) = (features(of: signature.vanishing), features(of: signature.appearing))
        let all = isOn ? new + old : old + new
        // A fault can change a computed word, such as a count, in another way than the experiment did.
        let candidates = signature.hasMarkers || old.isEmpty ? all : old

        var actions = [action(for: indicator.change, isOn: true)]
        if case .failure(let name) = indicator.change.kind {
            actions.insert(.fault(.leave(.named(name))), at: 0)
        }
        let controls: [[Step]] = isOn ? actions.map { restarting(after: [$0]) } : [[]]

        return candidates.compactMap { feature in
            var main = draft(feature, of: indicator, isOn: isOn, on: replica, from: time, steps(frozenAt: time))
            main?.controls = controls.compactMap {
                draft(feature, of: indicator, isOn: isOn, on: replica, from: restartEnd, $0)
            }
            return main?.controls.isEmpty == false ? main : nil
        }
    }

    func drafts(keeping indicator: Indicator, on replica: String, until time: Duration) -> [ScenarioDraft] {
        let steps = steps(until: violationTime)
        // Earlier steps may rightly have changed the state.
        let start = steps.count > 1 ? violationTime : steps.first?.start ?? .zero
        return features(of: indicator.signature.vanishing).compactMap { feature in
            var main = draft(feature, of: indicator, isOn: false, on: replica, from: start, steps)
            main?.duration = max(time, violationTime + .seconds(5))
            return main?.controlledWithoutSteps
        }
    }

    /// Returns nil if the steps don't have the same effect on the catalog as in the exam.
    private func draft(
        _ feature: Feature,
        of indicator: Indicator,
        isOn: Bool,
        on replica: String,
        from time: Duration,
        _ steps: [Step]
    ) -> ScenarioDraft? {
        let (change, signature) = (indicator.change, indicator.signature)
        guard let example = record.states[replica], let counts = signature.counts[feature] else { return nil }

        let original = record.aliases.first { $0.value == feature.word }?.key ?? feature.word
        var word = feature.word
        var isOfInstance = false
        if change.source.isService {
            guard let catalog = try? catalog(of: change.source, at: time, after: steps),
                change.instance.map(catalog.passing.contains) != isOn
            else { return nil }

            // A program that picks some instances need not show a particular one.
            let markers =
                isOn || signature.alternatives.isEmpty ? [word] : similar(to: word, in: signature.alternatives)
            let words = markers.compactMap { self.word(for: $0, in: catalog) }
            isOfInstance = !words.isEmpty
            word = words.reduce(words.first ?? word) { String(zip($0, $1).prefix { $0 == $1 }.map(\.0)) }
            if case .port(let name, _) = change.kind, counts.off == 0, let port = catalog.latest[name]?.port {
                word = "\(port)"
            }
        }

        let neighbours = signature.counts.keys.filter { $0.place == feature.place && $0.column == feature.column }.map(
            \.word
        )
        let finder = WordProbe(at: feature.place, in: example, near: isOfInstance ? [] : neighbours)
        func condition(isOn: Bool) -> String {
            finder.condition(that: word, is: WordProbe.Occurrence(counts: counts, isOn: isOn), original: original)
        }

        var draft = ScenarioDraft.always(condition(isOn: isOn), from: time, after: steps)
        draft.probe = writer.stateProbe("state", of: replica, finder.fields(for: word))
        // The absence of a word only shows something if the state has had that word.
        if isOn, counts.off > counts.on, !signature.alternatives.isEmpty || word == original {
            draft.readiness = condition(isOn: false)
        }
        return draft
    }

    private func similar(to marker: String, in markers: [String]) -> [String] {
        let prefix = DataSwitch.addressMarker(of: "")
        return markers.filter { $0.hasPrefix(prefix) == marker.hasPrefix(prefix) }
    }

    private func word(for marker: String, in catalog: Catalog) -> String? {
        catalog.latest[marker]?.id
            ?? catalog.latest.first { DataSwitch.addressMarker(of: $0.key) == marker }?.value.address
    }

    /// Plays the faults without the program, because addresses and ports can differ from those in the exam.
    private func catalog(of service: DataSource, at time: Duration, after steps: [Step]) throws -> Catalog {
        let draft = ScenarioDraft(steps: steps, expectations: [["rules": .bool(true)]])
        let testbed = try writer.scenario(for: draft).makeTestbedForPrograms(seed: 1)
        defer { testbed.cancelTimers() }

        let start = testbed.now + .seconds(5)
        var catalog: Catalog = ([:], [])
        func advance(to time: Duration) {
            testbed.advance(by: max(.zero, start + time - testbed.now))
            let instances = testbed.state.health(of: service.name, in: service.datacenter)
            catalog.latest.merge(instances.map { ($0.name, $0) }) { $1 }
            catalog.passing = instances.filter(\.isPassing).map(\.name)
        }

        for step in steps {
            advance(to: step.start)
            if let fault = step.fault {
                // A fault of a replica has no target here.
                _ = try? testbed.perform(.inject(Injection(fault, lifetime: step.duration)))
            }
        }
        advance(to: time)
        return catalog
    }

    // MARK: Locks

    func drafts(for claim: Claim?) -> [ScenarioDraft] {
        var tests: [[(name: String, value: JSONValue)]] = exam.claim.map { [[("contains", .string($0))]] } ?? []
        for feature in features(of: claim?.signature) {
            if let example = record.states.values.sorted().first(where: { ProgramState($0)[feature] > 0 }) {
                let finder = WordProbe(at: feature.place, in: example, near: [feature.word])
                tests.append(finder.fields(containing: feature.word))
            }
        }

        let drafts =
            violation.rule == .doesNotReacquireItsLock ? [draftOfMissingLeader] : draftsOfLostLock + [draftOfTwoLeaders]
        return tests.flatMap { fields in
            drafts.map { draft in
                changing(draft) {
                    $0.probe = writer.stateProbe("leading", of: ScenarioDraft.program, fields)
                    $0.readiness = "passing of leading >= 1"
                }
            }
        }
    }

    private var draftOfMissingLeader: ScenarioDraft {
        ScenarioDraft.always("passing of leading >= 1", from: violationTime, after: steps(until: violationTime))
            .controlledWithoutSteps
    }

    /// This draft is also right if the fix is to keep the lock.
    private var draftOfTwoLeaders: ScenarioDraft {
        let condition: JSONValue = "passing of leading <= 1"
        var draft = ScenarioDraft(steps: steps(frozenAt: violationTime), expectations: [["always": condition]])
        draft.duration = violationTime + usage.round + ScenarioDraft.observationTime
        draft.replicas = max(2, exam.replicas)
        draft = draft.controlledWithoutSteps
        if draft.steps.contains(where: { $0.fault != nil }) {
            // A program needs a moment to react. Servers that lose their data also lose the lock-delay.
            let losesData = draft.steps.contains { $0.fault == .fail(.startsEmpty) }
            draft.expectations = [["that": condition, "within": losesData ? "20s" : "3s"]]
        }
        return draft
    }

    /// A single replica must step down if the last fault takes the lock from any program.
    private var draftsOfLostLock: [ScenarioDraft] {
        var steps = steps(frozenAt: violationTime)
        guard exam.replicas == 1, let last = steps.last, let fault = last.fault else { return [] }

        // This is what Consul responds while a rival has the lock.
        let rival = Action.fault(.wire(WireRule(.put("/v1/kv/*?acquire"), .respond(status: 200, body: "false"))))
        if case .fail(.sessionGone, _) = fault {
            steps.append(Step(named: "rival", at: last.start, rival, isOptional: true))
        } else if last.duration != nil || ![.crash(writer.plan.agent), .pause(writer.plan.agent)].contains(fault) {
            return []
        }

        let condition = "passing of leading = 0"
        var draft = ScenarioDraft.always(condition, from: violationTime, after: steps)
        let control = restarting(after: [rival, .fault(.fail(.sessionGone))])
        draft.controls = [.always(condition, from: restartEnd, after: control)]
        return [draft]
    }
}
