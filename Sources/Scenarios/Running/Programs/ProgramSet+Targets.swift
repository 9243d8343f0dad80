// SPDX-License-Identifier: MIT

import FakeConsul

/// Lets a real Prometheus keep the addresses in its configuration.
extension ProgramSet {
    /// Redirects each address that the simulation doesn't already have, and returns a line for each of Consul's.
    func redirectTargetsOfPrometheus() throws -> [String] {
        guard let network, let targets = try scenario.prometheusInspector?.targets(on: testbed) else { return [] }

        let machines = testbed.agents.indices.flatMap { agent in
            let (name, address) = network.machine(of: agent)
            return [name.lowercased(), testbed.agents[agent].name, address].map { (name: $0, address: address) }
        }
        let ownHosts = Dictionary((machines + network.declaredHosts).map { ($0.name, $0.address) }) { $1 }
        let localPorts = [network.agentPort, 8_501, Testbed.exporterPort]

        var hosts = ownHosts
        var redirected: Set<VirtualAddress> = []
        var emptyTarget: VirtualAddress?
        var lines: [String] = []
        for target in targets {
            let (host, port) = (target.address.asDestination.host, target.address.port)
            let isOwn = ownHosts[host] != nil || host == VirtualAddress.localhost && localPorts.contains(port)
            guard !isOwn || target.isStated, redirected.insert(target.address.asDestination).inserted else { continue }

            let redirection: Redirection
            switch target.server {
            case .port(let port, let agent, let description):
                lines.append("  \(target.address.text) = \(description)")
                redirection = .port(port, ofAgent: agent)
            case .unknown(let reason):
                lines.append("  \(target.address.text) is not mapped: \(reason)")
                continue
            case .alertmanager:
                redirection = .program(fallback: nil)
            case .other:
                emptyTarget = try emptyTarget ?? serveEmptyTarget()
                redirection = .program(fallback: emptyTarget)
            }

            // Each name gets an address of its own, because its ports can stand for different machines.
            if hosts[host] == nil, IPAddress(host) == nil {
                let address = "127.253.\(hosts.count / 250).\(hosts.count % 250 + 1)"
                try network.declareHost(host, as: address)
                hosts[host] = address
            }
            context.host.redirect(VirtualAddress(host: hosts[host] ?? host, port: port), to: redirection)
        }
        return lines.isEmpty ? [] : ["The targets of Prometheus:"] + lines
    }

    /// Starts a target that is up, but has no metrics. A call that is no scrape may have been meant as a page.
    private func serveEmptyTarget() throws -> VirtualAddress {
        let address = try context.host.serve(at: "other-targets.invalid") { [weak self] request, respond in
            guard request.method == .get else {
                let call = "\(request.method.name) \(request.rawPath)"
                self?.record(.outsideServer, "a program sends \(call) to a scrape target that is not simulated")
                return respond(nil)
            }

            var response = Response.text("", .ok)
            response.headers[.contentType] = "text/plain; version=0.0.4"
            respond(response)
        }
        return VirtualAddress(host: String(address.prefix { $0 != ":" }), port: 80)
    }
}
