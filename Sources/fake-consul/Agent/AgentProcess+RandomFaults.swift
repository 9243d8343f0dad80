// SPDX-License-Identifier: MIT

import FakeConsul

/// Implements `-sim-random-faults`.
extension AgentProcess {
    /// Starts the random faults, if the flag is set. Call it when the agents are ready.
    func startRandomFaults() {
        guard let duration = randomFaultsDuration else { return }

        let injection = Injection(.randomFaults(seed: seed), lifetime: duration)
        do {
            try host.perform(.inject(injection))
        } catch {
            Terminal.printError("-sim-random-faults: \(error)")
            return stop(with: 1)
        }

        let entries = Testbed(host).drawSchedule(of: injection, after: 0)?.entries ?? []
        if let first = entries.first(where: { $0.injection.fault.kind != "trigger" }) {
            firstRandomFaultTime = host.now + first.at
        }
    }

    /// True if random faults were requested, but none has started. A trigger only counts once it has fired.
    var awaitsFirstRandomFault: Bool {
        guard let firstRandomFaultTime else { return false }
        return host.now < firstRandomFaultTime && !Testbed(host).hasStartedRandomFault
    }

    /// Returns what the user should know about the random faults after the command of `run` has exited.
    func randomFaultsAdvice(status: Int32) -> String? {
        guard let duration = randomFaultsDuration, firstRandomFaultTime != nil else { return nil }
        guard !awaitsFirstRandomFault else {
            return "warning: the command exited before the first random fault"
        }
        guard status != 0 else { return nil }

        let agents = Testbed(host).agents
        let sizes = agents.map(\.datacenter).unique.map { name in
            let own = agents.filter { $0.datacenter == name }
            return "\(name)=\(own.count { $0.isServer })+\(own.count { !$0.isServer })"
        }

        return """
            the random faults had seed \(seed). To save them as a scenario, and run your command in it:
              fake-consul run -sim-datacenters \(sizes.joined(separator: ",")) -- \
            fake-consul sim random-faults -for \(GoDuration.format(duration)) -seed \(seed) -print > faults.hcl
              fake-consul scenario run faults.hcl -- COMMAND
            """
    }
}
