// SPDX-License-Identifier: MIT

/// The host names outside Consul's domain: those of the agents' machines, and those that a test declares.
extension ClientNetwork {
    private static let recursor = "127.0.0.53"
    private static let maxHosts = 10_000

    /// Opens the agents' DNS ports. The agents also get a recursor, which services with host names need.
    func startDNS() {
        dns = VirtualDNSServer(on: driver)
        for agent in cluster.agents where agent.configuration.dns.recursors.isEmpty {
            agent.configuration.dns.recursors = [Self.recursor]
        }
    }

    /// - Parameter target: `localhost`, the name of an agent, or an IP address.
    package func declareHost(_ name: String, as target: String) throws(FakeConsulError) {
        guard hosts.count < Self.maxHosts else { throw FakeConsulError("too many hosts (limit \(Self.maxHosts))") }
        guard !name.isEmpty, ipAddress(of: name.lowercased()) == nil else {
            throw FakeConsulError("\(GoQuote.quote(name)) is empty, or already has an address", field: "name")
        }
        guard ipAddress(of: target) != nil else {
            let reason = "\(GoQuote.quote(target)) is not localhost, the name of an agent or an IP address"
            throw FakeConsulError(reason, field: "target")
        }

        hosts[name.lowercased()] = target
    }

    /// The declared host names in order, with their current addresses.
    package var declaredHosts: [(name: String, address: String)] {
        hosts.keys.sorted().filter { IPAddress($0) == nil }.map { ($0, lookUp(VirtualAddress(host: $0, port: 0)).host) }
    }

    /// Replaces a declared host name with its current address.
    func lookUp(_ address: VirtualAddress) -> VirtualAddress {
        guard !hosts.isEmpty, let found = hosts[address.host.lowercased()].flatMap(ipAddress) else { return address }
        return VirtualAddress(host: found.description, port: address.port)
    }

    private func ipAddress(of host: String) -> IPAddress? {
        let agent = cluster.agents.first { $0.name == host || $0.identity.nodeName.lowercased() == host.lowercased() }
        return host == "localhost" ? .loopbackV4 : IPAddress(agent?.identity.address ?? host)
    }

    /// Returns the host name and the current address of an agent's machine.
    package func machine(of agent: Int) -> (name: String, address: String) {
        (cluster.agents[agent].identity.nodeName, cluster.agents[agent].identity.address)
    }

    /// Returns true for the address of an agent's machine, and for localhost.
    package func isMachine(_ host: String) -> Bool {
        host == VirtualAddress.localhost || cluster.agents.contains { $0.identity.address == host }
    }

    /// The DNS port of all agents; nil if they have none.
    package var dnsPort: Int? { dns?.port }

    /// Returns true if a datagram to an address reaches the DNS server of an agent, and not that of a program.
    package func isAgentDNS(_ address: VirtualAddress, for owner: VirtualSocket.Owner) -> Bool {
        if case .dns = resolve(.address(address), from: owner, isUDP: true).kind { true } else { false }
    }

    /// Returns the host whose address a DNS query asks for, unless it belongs to the simulation.
    package func outsideHost(in query: [UInt8]) -> String? {
        guard let question = (try? DNSDecoder.decode(query))?.questions.first, question.type == .a else { return nil }

        let host = String(question.name.lowercased.text.dropLast())
        return isOfConsul(host) || ipAddress(of: hosts[host] ?? host) != nil ? nil : host
    }

    /// Returns true for a name in Consul's domain, such as `web.service.consul`.
    func isOfConsul(_ host: String) -> Bool {
        let settings = world.dns.settings(of: cluster.agents[0])
        let name = host.lowercased() + (host.hasSuffix(".") ? "" : ".")
        return [settings.domain, settings.alternateDomain].contains { $0.count > 1 && name.hasSuffix("." + $0) }
    }

    /// Performs an effect that is left over after the probes, for clients with sockets.
    func perform(_ effect: Effect) {
        if case .queryResolver(let call) = effect, dns != nil {
            world.report(.resolverAnswer(call.number, recursorResponse(to: call.message)))
        } else if !world.performIsolated(effect) {
            http.perform(effect)
            dns?.perform(effect)
        }
    }

    /// Returns the recursor's response to an agent.
    func recursorResponse(to message: [UInt8]) -> [UInt8]? {
        guard let request = try? DNSDecoder.decode(message), let question = request.questions.first else { return nil }

        var response = DNSMessage(answering: request)
        response.flags.insert(.recursionAvailable)

        let name = String(question.name.lowercased.text.dropLast())
        if IPAddress(name) == nil, let address = ipAddress(of: hosts[name] ?? name) {
            let record = DNSRecord(question.name, address: address, ttl: 0)
            response.answers = question.type == record.type || question.type == .any ? [record] : []
        } else {
            response.code = .nameError
        }
        return DNSEncoder.encode(response, compresses: false)
    }
}

extension AgentConfiguration {
    /// Moves the first agent away from 127.0.0.1, which stands for each process's own machine.
    mutating func vacateLocalhost(for address: IPAddress = IPAddress(v4: 0x7f00_ff01)) {
        if addresses.advertiseLAN == .loopbackV4 {
            addresses.move(to: address)
        }
    }
}
