// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// Service instances whose port another program has, or a fault affects.
@Suite(.live.last)
struct InstancePortTests {
    /// Listens at an instance's address.
    private func takePort(of instance: InstanceState) throws -> Int32 {
        let parts = instance.address.split(separator: ":")
        return try ListenAddress.tcp(ip: String(parts[0]), port: require(UInt16(parts[1]))).open()
    }

    @Test func instance_isDead_untilItsPortIsFree() async throws {
        let consul = try await FakeConsul.start(.init(instances: ["web": 2], clock: .manual))
        expectEqual(await consul.instances.map(\.health), [.passing, .passing])

        let crash = try await consul.inject(.crash("web-2"))
        let listener = try takePort(of: await consul.instances[1])
        await crash.undo()
        try await consul.advance(by: .seconds(30))

        let instances = await consul.instances
        expectEqual(instances.map(\.process), [.running, .dead])
        expectEqual(instances.map(\.health), [.passing, .notRegistered])
        expect(instances[1].listenError, contains: "address already in use")
        expectEqual(
            Subcommand.serviceLines(instances.map(\.document)),
            [
                "Service web: 1 of 2 instances running; in Consul 1 passing, 1 not registered",
                "  web-2: failed to listen: " + instances[1].listenError,
            ]
        )
        await expectError(.startFailed) { try await consul.inject(.scale("web", to: 2)) }

        closeBoundSocket(listener)
        try await consul.inject(.scale("web", to: 2))
        try await consul.advance(by: .seconds(30))
        expectEqual(await consul.instances.map(\.health), [.passing, .passing])
        await consul.stop()
    }

    @Test func port_isClosed_onlyWhileAKernelOrAFirewallRefuses() async throws {
        let consul = try await FakeConsul.start(.init(servers: 1, clients: 1, instances: ["web": 1], clock: .manual))
        func isListening() async -> Bool {
            await consul.run { $0.host.listeners.http.isListening(ListenerID(agent: Instance.first, number: 0)) }
        }

        let partition = try await consul.inject(.partition([["web"]], reject: true))
        expectEqual(await isListening(), false)
        await partition.undo()
        expectEqual(await isListening(), true)

        try await consul.inject(.crash("web"))
        let powerLoss = try await consul.inject(.crash("machine:c1"))
        expectEqual(await isListening(), true)
        await powerLoss.undo()
        expectEqual(await isListening(), false)
        await consul.stop()
    }

    @Test func deployment_waits_whenAPortIsTakenDuringTheStart() async throws {
        let consul = try await FakeConsul.start(.init(instances: ["web": 1], clock: .manual))
        // The instance gets ready between two of the deployment's polls, which are 100 ms apart.
        try await consul.inject(.deploy("web", .init(deregisters: false, startup: .milliseconds(2_050))))
        let listener = try takePort(of: await consul.instances[0])
        defer { closeDescriptor(listener) }

        try await consul.advance(by: .seconds(30))
        let waitsFor = await consul.run { $0.host.world.cluster.state.faults.first?.waitsFor }
        expect(waitsFor ?? "", hasPrefix: "web-1, which failed to listen")
        await consul.stop()
    }
}
