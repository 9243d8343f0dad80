// SPDX-License-Identifier: MIT

import FakeConsul

/// Follows a setting with blocking queries. The setting is a version number, with the default 0.
struct ConfigWatcher {
    enum Bug: CaseIterable {
        /// An error status counts as a missing key, so the default applies. From pydantic-consul-settings 1.1.1.
        case takesErrorForMissingKey
        /// The watcher allows stale reads, and applies whatever they return. From consul-template and consul-replicate:
        /// hashicorp/consul#3975.
        case appliesStaleValue
    }

    let consul: Consul
    let bug: Bug?

    func run(apply: (Int) -> Void) async throws {
        let mode = bug == .appliesStaleValue ? "stale" : "consistent"
        var index: UInt64 = 0

        try await consul.repeating(every: .seconds(2)) {
            do {
                let target = "/v1/kv/version?\(mode)&index=\(index)&wait=15s"
                let response = try await consul.send("GET", target, timeout: .seconds(20))
                apply(try response.entries.first?.value(as: Int.self) ?? 0)
                index = response.index ?? 0
            } catch Consul.Failure.status where bug == .takesErrorForMissingKey {
                apply(0)
            } catch {
                index = 0
            }
        }
    }
}

extension ConfigWatcher: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 2)

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        var published = 0
        sim.spawn {
            let consul = Consul(sim.clients[1].transport, sim.clock)
            try await consul.repeating(every: .seconds(8)) {
                let entry = try await consul.get("version")
                let next = try (entry?.value(as: Int.self) ?? 0) + 1
                if try await consul.put("version", next, replacing: entry) {
                    published = next
                }
            }
        }

        var applied = 0
        var highest = 0
        sim.process("watcher", on: sim.clients[0]) { process in
            try await ConfigWatcher(consul: Consul(process.transport, process.clock), bug: bug).run { version in
                applied = version
                highest = max(highest, version)
            }
        }

        sim.always("the version never goes back") { applied == highest }
        try await sim.randomFaults(for: .seconds(120))

        let last = published
        try await sim.eventually("a new version is applied", within: .seconds(180)) { applied > last }
    }
}
