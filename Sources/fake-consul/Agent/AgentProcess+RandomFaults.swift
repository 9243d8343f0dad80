// SPDX-License-Identifier: MIT

import FakeConsul

/// Implements `-sim-random-faults`.
extension AgentProcess: ResetDelegate {
    private var randomFaults: Injection? {
        randomFaultsDuration.map { Injection(.randomFaults(randomFaultKinds, seed: seed), lifetime: $0) }
    }

    static func randomFaultKinds(without names: [String]) throws(FakeConsulError) -> [RandomFault] {
        do throws(FakeConsulError) {
            var excluded: [RandomFault] = []
            for name in names {
                excluded += try RandomFault.read(.string(name), at: "")
            }
            return try RandomFault.select(RandomFault.defaults, without: excluded)
        } catch {
            throw FakeConsulError(error.reason, field: "-sim-random-faults-without")
        }
    }

    /// Starts the random faults, if the flag is set. Call it when the agents are ready.
    func startRandomFaults() {
        guard let injection = randomFaults else { return }

        do {
            randomFaultsID = try host.perform(.inject(injection)).faults.first?.id
        } catch {
            Terminal.printError("-sim-random-faults: \(error)")
            return stop(with: 1)
        }

        randomFaultsStart = host.now
        host.resetDelegate = self
    }

    func worldWillReset() {}

    func worldDidReset(completion: @escaping () -> Void) {
        if let randomFaults, let randomFaultsStart {
            // This only fails if they have ended.
            let result = try? Testbed(host).perform(.resumeSchedule(randomFaults, after: host.now - randomFaultsStart))
            randomFaultsID = result?.faults.first?.id
        }
        completion()
    }

    /// Passed if the random faults have tested the command of `run`; nil if there are none.
    var randomFaultsVerdict: Verdict? {
        if let randomFaultsID, Testbed(host).state.requestsSinceUndo(of: randomFaultsID) ?? 0 > 0 {
            return .inconclusive("the command ended the random faults early: let it undo only its own faults, by ID")
        }
        return randomFaultsStart == nil ? nil : host.exposure.toRandomFaults.verdict
    }

    /// Returns what the user should know about the random faults after the command of `run` has exited.
    func randomFaultsAdvice(status: Int32) -> String? {
        guard let duration = randomFaultsDuration, randomFaultsStart != nil, status != 0 else { return nil }

        let agents = Testbed(host).agents
        let sizes = agents.map(\.datacenter).unique.map { name in
            let own = agents.filter { $0.datacenter == name }
            return "\(name)=\(own.count { $0.isServer })+\(own.count { !$0.isServer })"
        }

        let without = excludedFaults.isEmpty ? "" : " -without " + excludedFaults.joined(separator: ",")
        return """
            the random faults had seed \(seed). To save them as a scenario, and run your command in it:
              fake-consul run -sim-datacenters \(sizes.joined(separator: ",")) -- \
            fake-consul sim random-faults -for \(GoDuration.format(duration)) -seed \(seed)\(without) -print \
            > faults.hcl
              fake-consul scenario run faults.hcl -- COMMAND
            """
    }
}
