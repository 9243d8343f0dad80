// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct LocalPersistenceTests {
    @Test func registrations_surviveARestart() throws {
        let before = LocalHarness { $0.dataDirectory = "/data" }
        before.start()
        var registration = ServiceRegistration(
            service: NodeService(id: "web", name: "web"),
            checks: [try CheckTypeTests.decode(#"{"TTL":"1h"}"#)]
        )

        registration.token = "secret"
        registration.service.tags = ["t"]
        try before.request { try $0.add(registration, at: $1) }
        try before.request {
            try $0.updateTTL(check: "service:web", status: .passing, output: "fine", at: $1)
        }

        let after = LocalHarness { $0.dataDirectory = "/data" }
        after.perform { $0.load(Self.files(before.files), at: $1) }
        expectEqual(after.agent.state.service("web")?.tags, ["t"])
        expectEqual(after.agent.state.services["web"]?.token, "secret")
        expectEqual(after.status("service:web"), "passing")
        expectEqual(after.agent.state.check("service:web")?.output, "fine")
        expectEqual(after.agent.runners["service:web"]?.type.ttl, .seconds(3600))
    }

    @Test(arguments: [(ConsulRelease.v1_22, true), (.v2_0, false)])
    func sidecarWithOwnChecks_getsTheDefaultOnes_inARestart(
        release: ConsulRelease,
        getsThem: Bool
    ) throws {
        let before = LocalHarness {
            $0.dataDirectory = "/data"
            $0.release = release
        }

        var sidecar = ServiceRegistration(service: NodeService(id: "p", name: "p"), isSidecar: true)
        sidecar.checks = [try CheckTypeTests.decode(#"{"TTL":"1h"}"#)]
        try before.request { [sidecar] in try $0.add(sidecar, at: $1) }
        let after = LocalHarness {
            $0.dataDirectory = "/data"
            $0.release = release
        }

        after.perform { $0.load(Self.files(before.files), at: $1) }
        expectEqual(after.agent.state.checks(ofService: "p").count, getsThem ? 3 : 1)
    }

    /// Otherwise, the agent would write the service to the catalog again.
    @Test func service_isTheSame_afterARestart() throws {
        let before = LocalHarness { $0.dataDirectory = "/data" }
        var service = NodeService(id: "web", name: "web")
        service.ports = [ServicePort(name: "http", port: 80, isDefault: true)]
        try before.request { [service] in try $0.add(ServiceRegistration(service: service), at: $1) }
        let after = LocalHarness { $0.dataDirectory = "/data" }
        after.perform { $0.load(Self.files(before.files), at: $1) }
        let stored = try require(before.agent.state.service("web"))
        expectEqual(after.agent.state.service("web")?.isSame(as: stored), true)
    }

    @Test func ttlCheck_isCritical_whenItsStoredStateIsStale() throws {
        let before = LocalHarness { $0.dataDirectory = "/data" }
        var check = HealthCheck(node: "node1", id: "c")
        check.name = "c"
        try before.request {
            try $0.add(
                CheckRegistration(check: check, type: try CheckTypeTests.decode(#"{"TTL":"10s"}"#)),
                at: $1
            )
        }

        try before.request { try $0.updateTTL(check: "c", status: .passing, output: "", at: $1) }
        let after = LocalHarness { $0.dataDirectory = "/data" }
        after.advance(by: .seconds(11))
        after.perform { $0.load(Self.files(before.files), at: $1) }
        expectEqual(after.status("c"), "critical")
    }

    @Test func configuration_overridesFiles_andBrokenFilesAreSkipped() throws {
        let harness = LocalHarness { $0.dataDirectory = "/data" }
        var service = NodeService(id: "web", name: "web")
        service.port = 1
        try harness.perform { [service] in
            try $0.add(
                ServiceRegistration(service: service, isLocallyDefined: true, isPersistent: false),
                at: $1
            )
        }

        var files = LocalFiles()
        files[.services]["a"] = Array("{".utf8)
        files[.services]["b"] = Array(#"{"Service":{"ID":"web","Service":"web","Port":2}}"#.utf8)
        files[.checks]["c"] = Array("{}".utf8)
        harness.perform { $0.load(files, at: $1) }
        expectEqual(harness.agent.state.service("web")?.port, 1)
        expectEqual(harness.files, [.remove(.services, id: "web")])

        let decoding = harness.lines.filter { $0.message.hasPrefix("Failed decoding") }
        expectEqual(
            decoding.map { $0.values.map(\.text) },
            [
                ["/data/services/a", "unexpected end of JSON input"],
                ["/data/checks/c", "persistedCheck is empty"],
            ]
        )
    }

    /// The agent needs the files after a simulated restart.
    @Test func files_areWritten_withoutADataDirectory() throws {
        let harness = LocalHarness()
        try harness.request {
            try $0.add(ServiceRegistration(service: NodeService(id: "web", name: "web")), at: $1)
        }
        expectEqual(harness.files.count, 1)
    }

    // MARK: Reloading

    /// Registers over the API, then reloads with what was written.
    private func reload(
        _ harness: LocalHarness,
        _ change: (inout LocalAgent, Instant) throws -> Void
    ) throws {
        try harness.request(change)
        let files = Self.files(harness.files)
        var configuration = try load(["-dev"]).configuration
        configuration.isDevMode = harness.agent.settings.dataDirectory.isEmpty
        configuration.identity.dataDirectory = harness.agent.settings.dataDirectory
        harness.perform { [configuration] in $0.reload(configuration, files, node: $0.node, at: $1) }
    }

    private static func register(_ agent: inout LocalAgent, at now: Instant) throws {
        let check = try CheckTypeTests.decode(#"{"TTL":"1h"}"#)
        try agent.add(
            ServiceRegistration(service: NodeService(id: "web", name: "web"), checks: [check]),
            at: now
        )

        try agent.updateTTL(check: "service:web", status: .warning, output: "slow", at: now)
        agent.setMaintenance(true, at: now)
    }

    @Test func reload_keepsAPIRegistrations_withADataDirectory() throws {
        let harness = LocalHarness { $0.dataDirectory = "/data" }
        try reload(harness) { try Self.register(&$0, at: $1) }
        expect(harness.agent.state.service("web") != nil)
        expectEqual(harness.status("service:web"), "warning")
        expectEqual(harness.agent.state.check("service:web")?.output, "slow")
        expectEqual(harness.status(HealthCheck.nodeMaintenanceID), "critical")
        expect(
            !harness.files.contains {
                if case .remove = $0 {
                    true
                } else {
                    false
                }
            }
        )
    }

    @Test func reload_removesAPIRegistrations_withoutADataDirectory() throws {
        let harness = LocalHarness()
        try reload(harness) { try Self.register(&$0, at: $1) }
        expect(harness.agent.state.allServices.isEmpty)
        expect(harness.agent.state.allChecks.isEmpty)
        expect(Self.files(harness.files).isEmpty)
    }

    private static func files(_ written: [LocalFile]) -> LocalFiles {
        var files = LocalFiles()
        for file in written {
            files.apply(file)
        }
        return files
    }
}
