// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Owns the listeners of a host's agents, of its service instances and of the control API. Closes and reopens them when
/// the simulation stops an agent or blocks its port.
package final class AgentListeners {
    package enum Service {
        case http, https, dns
    }

    package enum CloseReason {
        /// The simulation has stopped the agent's process.
        case process
        /// A fault between the agent and its HTTP clients.
        case wire
        /// The process is joining another world. Its HTTP clients wait, but DNS clients have to retry.
        case joiningWorld
    }

    /// The addresses at which an agent should listen.
    package struct Addresses {
        var http: [ListenAddress]
        /// If there are any, `tls` must be set.
        var https: [ListenAddress]
        var dns: [ListenAddress]

        package init(http: [ListenAddress], https: [ListenAddress] = [], dns: [ListenAddress] = []) {
            self.http = http
            self.https = https
            self.dns = dns
        }

        /// The address from which Consul's watches would connect. They prefer HTTPS.
        fileprivate var watchSource: String {
            for case .tcp(let ip, _) in https + http {
                if ip == "0.0.0.0" || ip.hasPrefix("127.") {
                    break
                }
                return ip == "::" ? "::1" : ip
            }
            return "127.0.0.1"
        }
    }

    private struct Port {
        let service: Service
        /// The address with the actual port, so that the listener reopens on the same one.
        let address: ListenAddress
        /// True for an additional listener at the agent's address in the catalog.
        var isAtCatalogAddress = false

        func isClosed(by reasons: Set<CloseReason>) -> Bool {
            reasons.contains(.process) || reasons.contains(service == .dns ? .joiningWorld : .wire)
        }
    }

    /// An agent's ports, and the reasons why they are closed.
    private struct Entry {
        var options = HTTPServer.ListenOptions()
        var ports: [Port] = []
        var closedBy: Set<CloseReason> = []
        /// True if a retry to open the ports is scheduled.
        var isRetrying = false
    }

    package let http: HTTPServer
    let dns: DNSServer
    /// The certificates for HTTPS; nil if no agent has an HTTPS listener.
    package var tls: TLSAcceptor?
    /// True from the first listener until `closeAll`.
    private(set) var isOpen = false
    /// The address of the control API, as `host:port`. Empty until `openControl` has been called.
    package private(set) var controlAddress = ""
    /// True if the control API is not on the first default port, because another program is using it.
    package private(set) var isControlPortTaken = false
    private(set) var controlAccess = SimAccess()
    /// True if agents serve only requests for a loopback name, which keeps out websites that use DNS rebinding.
    var requiresLocalHost = false

    private var entries: [Int: Entry] = [:]
    /// The addresses of the agents whose listeners are only opened on demand.
    private var deferred: [Int: Addresses] = [:]
    /// The instances that are starting, and will each need a listener.
    private var startingInstances: Set<Int> = []
    private let onReopenFailure: (_ agent: Int, _ message: String) -> Void

    /// The delay before retrying a port that is in use.
    private static let retryDelay = Duration.milliseconds(200)

    init(http: HTTPServer, dns: DNSServer, onReopenFailure: @escaping (_ agent: Int, _ message: String) -> Void) {
        self.http = http
        self.dns = dns
        self.onReopenFailure = onReopenFailure
    }

    /// Closes all listeners and connections for good.
    func closeAll() {
        isOpen = false
        http.closeAll()
        dns.closeAll()
    }

    // MARK: Agents

    /// Opens an agent's listeners. On failure, none of them stays open.
    func open(_ addresses: Addresses, of agent: Int, _ configuration: AgentConfiguration) throws(IOError) {
        var entry = Entry()
        entry.options.limiter.watchAddress = addresses.watchSource
        entry.options.maxHeadBytes = configuration.http.maxHeaderBytes

        var ports = addresses.http.map { Port(service: .http, address: $0) }
        ports += addresses.https.map { Port(service: .https, address: $0) }
        for case .tcp(let ip, let port) in addresses.dns {
            ports.append(Port(service: .dns, address: .tcp(ip: ip, port: port)))
        }

        do throws(IOError) {
            for port in ports {
                let chosen = try open(port, as: ListenerID(agent: agent, number: entry.ports.count), entry.options)
                entry.ports.append(Port(service: port.service, address: port.address.at(port: chosen)))
            }
        } catch {
            close(entry.ports, of: agent) { _ in true }
            throw error
        }

        // The new ports must refuse connections while the agent is dead.
        entry.closedBy = entries[agent]?.closedBy ?? []
        close(entry.ports, of: agent) { $0.isClosed(by: entry.closedBy) }
        entries[agent] = entry
        deferred[agent] = nil
        limitConnections(of: agent, with: configuration)
    }

    /// Makes an agent also serve HTTP and HTTPS at its address in the catalog, on the first agent's ports. Does nothing
    /// if that is not an available loopback address.
    ///
    /// - Returns: the addresses at which another program listens.
    func openCatalogAddress(_ ip: IPAddress, of agent: Int) -> [String] {
        guard ip.isLoopback, ip != .loopbackV4 else { return [] }

        var taken: [String] = []
        for first in entries[0]?.ports ?? [] where first.service != .dns {
            // Only one cluster can have a port at 127.0.0.1, so clusters never compete for the other addresses.
            guard case .tcp("127.0.0.1", let number) = first.address,
                let entry = entries[agent], entry.ports.contains(where: { $0.service == first.service })
            else { continue }

            let address = ListenAddress.tcp(ip: ip.description, port: number)
            let port = Port(service: first.service, address: address, isAtCatalogAddress: true)
            do throws(IOError) {
                try address.checkAvailability(listenerCount: 1)
                if !port.isClosed(by: entry.closedBy) {
                    _ = try open(port, as: ListenerID(agent: agent, number: entry.ports.count), entry.options)
                }
                entries[agent]?.ports.append(port)
            } catch {
                // The agent still has its own port.
                if error.isAddressInUse, !apiAddresses(of: 0).contains(address.text) {
                    taken.append(address.text)
                }
            }
        }
        return taken
    }

    /// Returns all addresses at which an agent serves HTTP or HTTPS, including its catalog address.
    package func apiAddresses(of agent: Int) -> [String] {
        entries[agent]?.ports.filter { $0.service != .dns }.map(\.address.text) ?? []
    }

    /// Stores an agent's addresses without opening listeners.
    func deferOpening(_ addresses: Addresses, of agent: Int) {
        deferred[agent] = addresses
    }

    /// Returns the addresses of an agent whose listeners have not been opened yet, or nil for any other agent.
    func deferredAddresses(of agent: Int) -> Addresses? {
        deferred[agent]
    }

    /// Returns an agent's addresses as `host:port` or the path of a socket, even while a fault keeps them closed.
    package func addresses(of agent: Int, for service: Service = .http) -> [String] {
        entries[agent]?.ports.filter { $0.service == service && !$0.isAtCatalogAddress }.map(\.address.text) ?? []
    }

    /// Returns the response that rejects a request to an agent because of its `Host` header; nil if it is allowed.
    func rejection(of request: Request, at listener: ListenerID) -> Response? {
        guard requiresLocalHost, let host = request.headers[.host], !SimAccess.isLoopback(host) else { return nil }

        // A browser can't reach a Unix socket, and other clients make up a name for it.
        if case .unix? = entries[listener.agent]?.ports[listener.portIndex].address {
            return nil
        }

        let reason = "the Host header names \(GoQuote.quote(host)), not this machine's loopback address. "
        return .text(reason + DatacenterCopy.remoteAccessAdvice, .forbidden)
    }

    func limitConnections(of agent: Int, with configuration: AgentConfiguration) {
        entries[agent]?.options.limiter.maxPerClient = configuration.limits.httpMaxConnectionsPerClient
        entries[agent]?.options.limiter.watchCount = configuration.watches.count
    }

    private func open(_ port: Port, as id: ListenerID, _ options: HTTPServer.ListenOptions) throws(IOError) -> UInt16 {
        isOpen = true
        if port.service == .dns, case .tcp(let ip, let number) = port.address {
            return try dns.listen(ip: ip, port: number, as: id)
        }

        if id.agent >= Instance.first {
            startingInstances.remove(id.agent)
            try port.address.checkAvailability(listenerCount: 1)
        }

        var options = options
        options.tls = port.service == .https ? tls : nil
        return try http.listen(to: port.address, as: id, options)
    }

    // MARK: Service instances

    /// Receives an instance's connections instead of the HTTP server.
    typealias AcceptHandler = (_ descriptor: Int32, _ client: SocketAddress) -> Void

    /// Opens the listener of an instance that is running when the simulation starts.
    func open(_ instance: Instance, onAccept: AcceptHandler?) throws(IOError) {
        let entry = register(instance, onAccept: onAccept)
        _ = try open(entry.ports[0], as: ListenerID(agent: instance.number, number: 0), entry.options)
    }

    /// Throws if an instance that is starting won't be able to listen.
    func checkPort(of instance: Instance) throws(IOError) {
        guard isOpen, !http.isListening(ListenerID(agent: instance.number, number: 0)) else { return }

        startingInstances.remove(instance.number)
        try ListenAddress(instance).checkAvailability(listenerCount: startingInstances.count + 1)
        startingInstances.insert(instance.number)
    }

    /// Reopens the listener of an instance that has started, possibly at a new address.
    func reopen(_ instance: Instance, onAccept: AcceptHandler?) {
        if entries[instance.number]?.ports.first?.address.text != instance.location {
            http.close(ListenerID(agent: instance.number, number: 0), resettingConnections: true)
            _ = register(instance, onAccept: onAccept)
        }

        entries[instance.number]?.closedBy.remove(.process)
        reopen(instance.number)
    }

    func setReachable(_ isReachable: Bool, instance: Int) {
        http.setReachable(isReachable, ListenerID(agent: instance, number: 0))
    }

    /// Closes the listeners of all instances, because the next world may have different instances.
    func closeInstances() {
        startingInstances = []
        for number in entries.keys where number >= Instance.first {
            http.close(ListenerID(agent: number, number: 0), resettingConnections: true)
            entries[number] = nil
        }
    }

    private func register(_ instance: Instance, onAccept: AcceptHandler?) -> Entry {
        var entry = entries[instance.number] ?? Entry()
        entry.options.limiter.maxPerClient = 0
        entry.options.onAccept = onAccept
        entry.ports = [Port(service: .http, address: ListenAddress(instance))]
        entries[instance.number] = entry
        return entry
    }

    // MARK: Control API

    /// Opens the control API's listener: at the configured address, or else on the first free default port, or else on
    /// any free port.
    ///
    /// - Parameter httpPort: the first agent's port. If it is 0, the control API uses any free port, like the agents.
    func openControl(_ settings: AgentConfiguration.Simulation, httpPort: Int) throws(IOError) {
        var ip = IPAddress.loopbackV4
        var ports = httpPort == 0 ? [0] : AgentConfiguration.controlPorts + [0]
        if case .ip(let configured, let port)? = settings.address {
            ip = configured
            ports = [port]
        }

        controlAccess = SimAccess(token: settings.token, isBeyondLoopback: !ip.isLoopback)
        isOpen = true
        while true {
            let port = ports.removeFirst()
            do throws(IOError) {
                let address = ListenAddress.tcp(ip: ip.description, port: UInt16(clamping: port))
                controlAddress = ip.description(port: Int(try http.listen(to: address, as: .control)))
                return
            } catch {
                if ports.isEmpty {
                    throw error
                }
                isControlPortTaken = true
            }
        }
    }

    // MARK: Closing and reopening

    package func refusesConnections(to agent: Int) -> Bool {
        entries[agent].map { !$0.closedBy.isDisjoint(with: [.process, .wire]) } ?? false
    }

    /// Closes an agent's listeners and resets their connections.
    func close(_ agent: Int, because reason: CloseReason) {
        startingInstances.remove(agent)
        entries[agent, default: Entry()].closedBy.insert(reason)
        close(entries[agent]?.ports ?? [], of: agent) { $0.isClosed(by: [reason]) }
    }

    private func close(_ ports: [Port], of agent: Int, where predicate: (Port) -> Bool) {
        for (number, port) in ports.enumerated() where predicate(port) {
            let id = ListenerID(agent: agent, number: number)
            if port.service == .dns {
                dns.close(id)
            } else {
                http.close(id, resettingConnections: true)
            }
        }
    }

    /// Reopens an agent's listeners, unless another reason keeps them closed.
    func reopen(_ agent: Int, clearing reason: CloseReason) {
        if entries[agent]?.closedBy.remove(reason) != nil {
            reopen(agent)
        }
    }

    /// Reopens the listeners of all agents, regardless of why they were closed.
    package func reopenAll() {
        for agent in entries.keys.sorted() where entries[agent]?.closedBy.isEmpty == false {
            entries[agent]?.closedBy = []
            reopen(agent)
        }
    }

    /// Reopens an agent's closed listeners. If another process has taken a port, reports the error and retries later.
    /// An instance exits instead.
    private func reopen(_ agent: Int) {
        guard isOpen, let entry = entries[agent] else { return }

        var failure: String?
        for (number, port) in entry.ports.enumerated() where !port.isClosed(by: entry.closedBy) {
            let id = ListenerID(agent: agent, number: number)
            if http.isListening(id) || dns.isListening(id) {
                continue
            }

            do throws(IOError) {
                _ = try open(port, as: id, entry.options)
            } catch {
                failure = error.message
            }
        }

        guard let failure else { return }

        onReopenFailure(agent, failure)
        if entry.isRetrying || agent >= Instance.first {
            return
        }

        entries[agent]?.isRetrying = true
        http.loop.schedule(after: Self.retryDelay, owner: self) { listeners in
            listeners.entries[agent]?.isRetrying = false
            listeners.reopen(agent)
        }
    }
}

extension ListenerID {
    init(agent: Int, number: Int) {
        self.init(agent << 16 | number)
    }

    var agent: Int { number >> 16 }
    fileprivate var portIndex: Int { number & 0xffff }
}

extension ListenAddress {
    fileprivate init(_ instance: Instance) {
        self = .tcp(ip: instance.address.description, port: UInt16(clamping: instance.port))
    }

    /// Returns the same address with the port that the system chose.
    fileprivate func at(port: UInt16) -> ListenAddress {
        if case .tcp(let ip, 0) = self {
            .tcp(ip: ip, port: port)
        } else {
            self
        }
    }
}
