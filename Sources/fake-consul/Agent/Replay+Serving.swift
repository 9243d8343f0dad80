// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

extension Replay {
    /// Serves the replay's current state on the agents' ports, with a paused clock, until SIGINT or SIGTERM.
    ///
    /// - Parameters:
    ///   - port: the port of the first agent's HTTP API, as in `FakeConsul.start`.
    ///   - ready: called with the agents and the address of the control API.
    func serve(
        port: Int,
        ready: ([FakeConsul.AgentInfo], _ simAddress: String) -> Void
    ) throws(IOError) {
        let loop = try EventLoop()
        let host = Host(loop: loop, plan: plan, world: world)
        defer { host.close() }
        let agents = try FakeConsul.listen(host, port: port)
        host.closeListenersOfUnavailableAgents()

        let registration = SimulationRegistry.Registration()
        registration.publish(SimulationRegistry.Entry(host))
        defer { registration.remove() }

        let signals = SignalSource([SIGINT, SIGTERM], on: loop) { _ in loop.stop() }
        ready(agents, host.listeners.controlAddress)
        loop.run()
        signals.close()
    }
}
