// SPDX-License-Identifier: MIT

import FakeConsul

/// A simulation on this machine, for `fake-consul sim` without an address.
struct RunningSimulation {
    let address: String
    /// The names of the agents, or of groups such as `c1 to c50`; empty if the simulation is busy or requires a token.
    let agents: [String]
    /// The HTTP addresses of the agents, and of the first agent of each group.
    let listeners: [String]
    /// The address of the first agent's HTTP API.
    var http: String { listeners.first ?? "" }

    /// How long a simulation has to respond before it counts as busy.
    static let defaultTimeout = Duration.seconds(2)

    /// Returns the addresses at which a simulation is listening.
    static func addresses(
        among all: [String] = AgentConfiguration.controlPorts.map { "127.0.0.1:\($0)" },
        timeout: Duration = defaultTimeout
    ) -> [String] {
        all.filter { address in
            do throws(IOError) {
                let response = try sendRequest(address, "/sim/v1/seed", timeout: timeout)
                // A simulation with a token rejects the request.
                return JSONValue.reading(response.body)?["seed"] != nil
                    || response.status == 403 && response.text.contains("CONSUL_SIM_TOKEN")
            } catch {
                // It may be busy, for example advancing its clock.
                return error.isTimeout
            }
        }
    }

    /// Queries the simulation at an address for its agents.
    init(at address: String, timeout: Duration = defaultTimeout) {
        let response = try? Self.sendRequest(address, "/sim/v1/cluster", timeout: timeout)
        let cluster = response.flatMap { JSONValue.reading($0.body) }
        let agents = cluster?.list("agents") ?? []
        let groups = cluster?.list("groups") ?? []
        self.address = address
        self.agents = (agents.map { $0.text("name") } + groups.map { $0.text("agents") }).map(Self.escaped)
        listeners = (agents + groups).map { Self.escaped($0.text("http")) }
    }

    /// Escapes control characters, because a terminal would interpret them.
    private static func escaped(_ text: String) -> String {
        String(GoQuote.quote(text).dropFirst().dropLast())
    }

    /// Sends no token, because any program can listen at these ports.
    private static func sendRequest(
        _ address: String,
        _ target: String,
        timeout: Duration
    ) throws(IOError) -> ConsulResponse {
        try AgentClient(address: address).send("GET", target, timeout: timeout, limit: 64 << 20)
    }
}

/// Log lines of commands, in the format of an agent's log.
enum CommandLog {
    /// Returns a warning line for a component, with the current time.
    static func warning(
        _ component: String,
        _ message: String,
        _ values: AgentLog.Values
    ) -> String {
        let line = AgentLog.Line(component, message, values)
        return AgentLog.Entry(time: WallClock().now, level: .warn, line: line).text
    }
}

extension Duration {
    /// Parses a duration in Go's format, such as `1m30s`. Returns nil if it is invalid.
    init?(goText text: String) {
        guard let duration = try? GoDuration.parse(text) else { return nil }
        self = duration
    }
}
