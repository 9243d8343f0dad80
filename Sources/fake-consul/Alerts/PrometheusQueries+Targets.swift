// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Finds the server for each address in the configuration of a real Prometheus.
extension PrometheusQueries {
    var httpsHosts: [String] {
        let targets = (scraping.jobs + (scraping.otherJobs ?? [])).flatMap(\.staticTargets)
        return targets.filter { $0.scheme == "https" }.map(\.socketAddress.host).filter { IPAddress($0) == nil }.unique
    }

    func targets(on testbed: Testbed) throws(FakeConsulError) -> [PrometheusTarget] {
        guard let otherJobs = scraping.otherJobs else { return [] }

        let map = try TargetMap(scraping, on: testbed)
        let agentPort = (testbed as? EmbeddedTestbed)?.socketNetwork.agentPort ?? 8_500
        func server(for destination: TargetMap.Destination, port: Int, path: String = "") -> PrometheusTarget.Server {
            let description = map.describe(destination)
            return switch destination {
            case .agent(let agent): .port(agentPort, ofAgent: agent, description)
            case .exporter(let agent):
                .port(path == Scraping.exporterPath ? agentPort : Testbed.exporterPort, ofAgent: agent, description)
            case .unreachable: .port(port, ofAgent: 0, description)
            case .unknown(let reason): .unknown(reason)
            }
        }

        var targets = scraping.jobs.flatMap { job in
            job.staticTargets.map { target in
                let destination = map.destination(of: target, in: job, origin: nil)
                return PrometheusTarget(
                    target.socketAddress,
                    is: server(for: destination, port: target.socketAddress.port, path: target.path),
                    isStated: (scraping.corrections[target.address] ?? scraping.corrections[job.name]) != nil
                )
            }
        }

        // An outage of Consul's DNS must still affect a Prometheus that depends on it.
        func add(_ address: VirtualAddress, is server: PrometheusTarget.Server, isStated: Bool = false) {
            if isStated || !address.host.hasSuffix(".consul") {
                targets.append(PrometheusTarget(address, is: server, isStated: isStated))
            }
        }
        for text in (scraping.jobs + otherJobs + scraping.alertmanagers).flatMap(\.discoveries).map(\.server) {
            let address = Scraping.Target(address: text.cut(at: "://")?.1 ?? text, labels: [:]).socketAddress
            let agent = server(for: .agent(map.agent(near: text)), port: address.port)
            add(address, is: agent, isStated: scraping.corrections[text] != nil)
        }
        for target in scraping.alertmanagers.flatMap(\.staticTargets) {
            add(target.socketAddress, is: .alertmanager)
        }
        for target in otherJobs.flatMap(\.staticTargets) {
            add(target.socketAddress, is: .other)
        }
        return targets
    }
}

extension Scraping.Target {
    fileprivate var socketAddress: VirtualAddress {
        let parts = TargetAddress(address)
        let host = IPAddress(parts.host)?.description ?? parts.host.lowercased()
        return VirtualAddress(host: host, port: Int(parts.port) ?? (scheme == "https" ? 443 : 80))
    }
}
