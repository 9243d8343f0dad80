// SPDX-License-Identifier: MIT

/// The test that is using a world.
struct TestScope {
    /// The virtual time at which it began; nil if it is the first one.
    var start: Instant?
    /// The number of faults that had been injected when the cluster last recovered.
    var recoveredFaultCount = 0
    /// The number of faults that were injected before the test. It neither judges nor undoes these.
    var earlierFaultCount = 0
    /// The rate to which the clock returns after the test; nil to pause it.
    var clockRate: Double? = 1
    /// The faults that were injected through the control API, and that have yet to be judged.
    var unjudgedFaults: Set<FaultID> = []
}

/// The rules by which every fixture decides whether a test has tested anything.
extension World {
    /// Consul's clients take their token from these variables.
    private static let tokenVariables = ["CONSUL_HTTP_TOKEN", "CONSUL_HTTP_TOKEN_FILE", "CONSUL_TOKEN"]

    /// Throws if a variable of the test's process would hide that its code forgets its token.
    package func checkEnvironment(_ names: [String]) throws(FakeConsulError) {
        guard cluster.agents.contains(where: \.configuration.acl.isEnabled),
            let name = Self.tokenVariables.first(where: names.contains)
        else { return }

        throw FakeConsulError(
            "\(name) is set, so your code would have a token that the test didn't give it. "
                + "Unset the variable. A test can set it after the cluster has started."
        )
    }

    /// Starts the next test of a shared world. It is not responsible for earlier faults.
    package func beginTest() {
        test = TestScope(
            start: cluster.now,
            recoveredFaultCount: test.recoveredFaultCount,
            earlierFaultCount: cluster.faults.lastNumber
        )
    }

    /// Ends the test. Its faults can still be judged, until the next test begins.
    func endTest() {
        test.start = cluster.now
        test.earlierFaultCount = 0
        test.clockRate = 1
    }

    /// Returns the complaints about the required faults, and stops requiring them.
    func takeFaultEvidence() -> (gaps: [String], warnings: [String]) {
        defer { requiredFaults = [] }
        return complaints(about: requiredFaults.sorted().compactMap(faultState))
    }

    /// Returns the complaints about the faults of a test in another process. Each fault is judged once.
    ///
    /// - Parameter ids: the faults that the test has just ended; nil for all, at the end of the test.
    func judgeFaults(_ ids: [FaultID]?) -> (gaps: [String], warnings: [String]) {
        // The other faults can get their evidence until the test ends.
        let states = (ids ?? test.unjudgedFaults.sorted()).compactMap(faultState).filter {
            ids == nil || $0.needsEvidence
        }
        test.unjudgedFaults = ids == nil ? [] : test.unjudgedFaults.subtracting(states.map(\.id))
        return complaints(about: states)
    }

    private func complaints(about states: [FaultState]) -> (gaps: [String], warnings: [String]) {
        (states.compactMap { $0.verdict }.filter { !$0.isPass }.map { $0.reason }, states.compactMap { $0.warning })
    }

    // MARK: Evidence of one fault

    /// Returns a fault's state. An ended fault only has a state if it can still be inconclusive.
    func faultState(_ id: FaultID) -> FaultState? {
        if let fault = cluster.faults[id] {
            return fault.isPart ? nil : withEvidence(cluster.state(of: fault))
        }

        // A request can show the effect of a fault after that has ended.
        guard var state = endedFaults.last(where: { $0.id == id }) else { return nil }
        cluster.addExposure(to: &state)
        state.held = state.held.map { _ in 0 }
        return withEvidence(state)
    }

    /// Adds what only the world knows about a fault's clients.
    func withEvidence(_ original: FaultState) -> FaultState {
        var state = original
        state.lacksClient = lacksClient
        guard case .fail(let failure, _) = state.fault, !state.id.hasOwner else { return state }

        let journal = cluster.journal
        if journal.exposure.symptoms.hasBeenSeen(state.id, among: journal.openRecords, now: cluster.now) {
            state.symptom = .seen
        } else if !state.hidesRefusals, !hasHiddenClients(at: state.agents) {
            state.symptom = .unseen(failure)
        }
        return state
    }

    /// Must be called before the fault's parts end, because they hold the counts.
    func keepFinalCounts(of state: FaultState) {
        let needsClient = lacksClient || cluster.journal.exposure.symptoms.isAwaited(state.id)
        guard state.needsEvidence || needsClient && !state.id.hasOwner,
            !endedFaults.contains(where: { $0.id == state.id })
        else { return }

        endedFaults.append(state)
        if endedFaults.count > FaultTable.maxActiveFaults {
            endedFaults.removeFirst()
        }
    }

    /// True if no client has sent a request, and no closed port can have hidden one. A run in virtual time has its own
    /// rules for evidence.
    private var lacksClient: Bool {
        let journal = cluster.journal
        guard journal.exposure.total.requests == 0, !journal.hasAllRefusals else { return false }

        // Applications only talk to servers if the cluster has no client agents.
        let usesServers = cluster.agents[cluster.defaultAgent].identity.isServer
        return journal.coverage.everClosed.allSatisfy {
            !usesServers && cluster.agents.indices.contains($0) && cluster.agents[$0].identity.isServer
        }
    }

    /// Returns true if one of these agents has closed a real port that clients use, so that they may have seen that.
    private func hasHiddenClients(at names: [String]) -> Bool {
        let journal = cluster.journal
        return !journal.hasAllRefusals
            && journal.coverage.everClosed.contains { number in
                (number == cluster.defaultAgent || journal.exposure.receivers.contains(number))
                    && names.contains(cluster.name(of: number))
            }
    }

    // MARK: Symptoms of named failures

    /// Starts looking for a client that sees the symptom of a failure. Call it before the failure starts, whose rules
    /// can apply to the requests in flight.
    ///
    /// - Parameter index: the lowest index of any datacenter.
    func awaitSymptom(of failure: FailureMode, _ id: FaultID, after index: UInt64) {
        let changesResponses = ((try? steps(of: failure)) ?? []).allSatisfy { step in
            guard case .rule(let rule) = step else { return false }
            // A refused connection has no response, and its rule counts it.
            return !rule.actions.contains(.refuse)
        }
        guard !id.hasOwner, let symptom = changesResponses ? .changedResponse : failure.symptom else { return }

        let exposure = cluster.journal.exposure
        exposure.symptoms.await(
            symptom,
            of: id,
            since: cluster.now,
            index: index,
            lostSessions: exposure.total.lostSessions
        )
    }

    /// Records that the rules of a request have changed what its client gets.
    func recordSymptom(of interception: WireInterception) {
        let symptoms = cluster.journal.exposure.symptoms
        guard symptoms.isAwaitingAny, !interception.request.isOwn else { return }

        for fault in cluster.faults.active where interception.matches.contains(where: { $0.serial == fault.ruleSerial })
        {
            fault.id.owner.map(symptoms.recordSight)
        }
    }
}
