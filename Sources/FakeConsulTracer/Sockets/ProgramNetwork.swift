// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import Scenarios
import FakeConsulLibC

/// The ports of the programs' machines, and their way into the simulated network.
final class ProgramNetwork {
    let simulated: ClientNetwork
    var redirections: [VirtualAddress: Redirection] = [:]

    private unowned let tracer: Tracer
    private var portCount = 0
    private var listenerCount = 0
    /// For each TCP port, the machines on which a program has listened there, and whether only at localhost.
    private var servers: [Int: [(agent: Int, isLocal: Bool)]] = [:]
    /// The addresses that have refused a program, with the first time. A server may still start there.
    private var refusedAddresses: [VirtualAddress: Instant] = [:]
    /// The user's own Unix sockets that programs have tried to reach.
    private var refusedPaths: Set<String> = []
    /// For each agent, the time until which its requests so far would last at the sustained rate.
    private var backlogs: [String: Instant] = [:]
    private lazy var tls = Result { try TLSContext.server(presenting: tracer.settings.tls) }

    static let httpsPort = 8501
    /// A loop of requests without a delay would take hours. After a burst that the rules notice, it is slowed down.
    private static let maxBurst = 1_000
    private static let sustainedInterval = Duration.milliseconds(40)

    init(_ tracer: Tracer) {
        self.tracer = tracer
        simulated = tracer.simulation.socketNetwork
        tracer.testbed.journal.observeRequests { [weak self] in self?.countRequest(to: $0.agent) }
        simulated.extraLatency = { [weak self] owner in
            owner.agent.flatMap { self?.isFlooding($0) } == true ? Self.sustainedInterval : .zero
        }
    }

    private func countRequest(to agent: String) {
        let now = tracer.testbed.now
        let limit = now + Self.sustainedInterval * Self.maxBurst + .seconds(1)
        let backlog = min(limit, max(now, backlogs[agent] ?? now) + Self.sustainedInterval)
        backlogs[agent] = backlog
        if backlog > limit - .seconds(1) {
            tracer.record(.flood, "the programs at \(agent) sent so many requests that the simulation slowed them down")
        }
    }

    private func isFlooding(_ agent: Int) -> Bool {
        let limit = tracer.testbed.now + Self.sustainedInterval * Self.maxBurst
        guard let backlog = backlogs[tracer.testbed.agents[agent].name] else { return false }
        return backlog > limit
    }

    // MARK: Ports

    /// Returns the open sockets at a port of the same machine, with the same protocol.
    func sockets(at port: Int, beside socket: InternetSocket) -> [InternetSocket] {
        // A program may just have closed one.
        tracer.channels.poll()
        return tracer.channels.live.compactMap { $0 as? InternetSocket }.filter {
            $0.local?.port == port && !$0.isClosed && $0 !== socket && $0.isStream == socket.isStream
                && $0.agent == socket.agent
        }
    }

    func freePort(for socket: InternetSocket) throws -> Int {
        for _ in ClientNetwork.ephemeralPorts {
            portCount += 1
            let port = ClientNetwork.ephemeralPorts.upperBound - 1 - portCount % ClientNetwork.ephemeralPorts.count
            if sockets(at: port, beside: socket).isEmpty {
                return port
            }
        }
        throw SystemError(EADDRNOTAVAIL)
    }

    func canBind(_ address: VirtualAddress, at agent: Int) -> Bool {
        if let ip = IPAddress(address.host), ip.isLoopback || ip.isMulticastOrReserved {
            return true
        }

        let own = [VirtualAddress.anyHost, simulated.machine(of: agent).address] + EmbeddedTestbed.interfaceAddresses
        return own.contains(address.host)
    }

    func recordServer(at address: VirtualAddress, of agent: Int) {
        let server = (agent: agent, isLocal: address.host == VirtualAddress.localhost)
        if servers[address.port]?.contains(where: { $0 == server }) != true {
            servers[address.port, default: []].append(server)
        }
    }

    func nextListenerID() -> Int {
        listenerCount += 1
        return listenerCount
    }

    // MARK: Destinations

    /// Maps a program's destination into the simulation.
    ///
    /// The local agent stands in for any outside name server. It must not be reached at port 53, where a forwarder
    /// such as dnsmasq would get its own queries.
    func destination(for address: VirtualAddress) -> VirtualAddress {
        let isLocal = address.host == "::" || EmbeddedTestbed.interfaceAddresses.contains(address.host)
        let destination = isLocal ? VirtualAddress(host: "localhost", port: address.port) : address
        guard address.port == 53, !simulated.isMachine(destination.asDestination.host) else {
            return destination.asDestination
        }

        let isOutside = IPAddress(address.host)?.isLoopback != true
        return VirtualAddress(host: VirtualAddress.localhost, port: isOutside ? simulated.dnsPort ?? 53 : 53)
    }

    /// Returns the address of the server that stands in for a destination; nil if there is none.
    func server(standingInFor destination: VirtualAddress, for client: Int) -> VirtualAddress? {
        switch redirections[destination] {
        case nil:
            return nil
        case .port(let port, let agent):
            return VirtualAddress(host: simulated.machine(of: agent).address, port: port)
        case .program(let fallback):
            // A program that has stopped must stay unreachable.
            guard let servers = servers[destination.port] else { return fallback }

            let remote = servers.first { !$0.isLocal }.map { simulated.machine(of: $0.agent).address }
            let host = servers.contains { $0.agent == client } ? VirtualAddress.localhost : remote
            return host.map { VirtualAddress(host: $0, port: destination.port) }
        }
    }

    /// Returns the host name that the simulation has given an address, or else the address.
    func name(of host: String) -> String {
        simulated.declaredHosts.first { $0.address == host }?.name ?? host
    }

    func acceptTLS() -> TLSSession? {
        do {
            return try .accepting(tls.get())
        } catch {
            tracer.abort("HTTPS is not available: \(error)")
            return nil
        }
    }

    func recordRefusal(at address: VirtualAddress) {
        // No server can listen at port 0, and Java probes the reachability of a host at port 7.
        guard address.port != 0, address.port != 7 else { return }

        // The address of an instance can change again before the run ends.
        if refusedAddresses.count < 1_000, !simulated.isInside(address) {
            refusedAddresses[address] = refusedAddresses[address] ?? tracer.testbed.now
        }
    }

    func recordRefusal(atPath path: String) {
        if refusedPaths.count < 1_000 {
            refusedPaths.insert(path)
        }
    }

    static func gap(forServer name: String) -> String {
        "the program needs \(name), which is outside the simulation: "
            + "start that server in the same command, at localhost, or configure the program without it"
            + (name.contains("consul") || name.hasSuffix(":8500")
                ? ". Its agent is at localhost:8500, and the first server at s1:8500" : "")
    }

    /// Returns true if a real machine could refuse a connection too.
    private static func mayBeClosed(_ address: VirtualAddress) -> Bool {
        address.host == VirtualAddress.localhost
    }

    private var missingServers: [VirtualAddress] {
        refusedAddresses.keys.filter { address in
            let hasStandIn = redirections[address] != nil && servers[address.port]?.contains { !$0.isLocal } == true
            return !hasStandIn && !simulated.isInside(address)
        }
        .sorted { $0.text < $1.text }
    }

    var gaps: [String] { missingServers.filter { !Self.mayBeClosed($0) }.map(gap).unique }

    /// The servers that may exist for the program on a real machine.
    var encounters: [LimitationEncounter] {
        missingServers.compactMap { address in
            let isOfConsul = [8_502, 8_503].contains(address.port)
            guard isOfConsul || !Self.mayBeClosed(address) else { return nil }

            let text = isOfConsul ? "the program needs Consul's gRPC port, which is not simulated" : gap(for: address)
            return LimitationEncounter(.outsideServer, text, at: refusedAddresses[address])
        }
    }

    private func gap(for address: VirtualAddress) -> String {
        guard let service = simulated.service(at: address.host) else {
            return Self.gap(forServer: VirtualAddress(host: name(of: address.host), port: address.port).text)
        }

        return "the program calls \(service) at the port \(address.port), but its instances have another one: "
            + "use the port from Consul, or pass -instances \(service)=3:\(address.port)"
    }

    var notes: [String] {
        (missingServers.filter(Self.mayBeClosed).map(\.text) + refusedPaths.sorted()).map {
            "\($0) has refused a connection: if the program needs a server there, start it in the same command"
        }
    }
}
#endif
