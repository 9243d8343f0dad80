// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// One connection between two machines, in an otherwise empty cluster.
struct TCPNetworkTests {
    private final class Events {
        var received: [Int] = []
        var failures: [TCPSocket.Failure] = []
    }

    private let cluster: Cluster
    private let client = MachineID(0)
    private let server = MachineID(1)
    private let events = Events()

    init() throws {
        cluster = try .ofTwoIdleAgents()
    }

    private var bothWays: LinkSet { .groups([[client], [server]]) }

    private func connect(keepAlive: TCPSocket.KeepAlive? = nil) -> TCPSocket {
        let socket = cluster.tcp.connect(from: client, to: server, keepAlive: keepAlive)
        socket.onFailure = { [events] in events.failures.append($1) }
        advance(milliseconds: 1)
        return socket
    }

    private func send(_ numbers: ClosedRange<Int>, from socket: TCPSocket) {
        for number in numbers {
            cluster.tcp.send(from: socket) { [events] _ in events.received.append(number) }
        }
    }

    private func advance(milliseconds: Int) {
        cluster.advance(to: cluster.now + .milliseconds(milliseconds))
    }

    private func change(_ body: (Links) -> Void) {
        body(cluster.links)
        cluster.tcp.linksChanged(at: nil)
    }

    @Test func messages_arriveOnceAndInOrder_despiteLossAndJitter() {
        let socket = connect()
        cluster.links.defaultQuality = LinkQuality(latency: .zero, jitter: .seconds(1), loss: Ratio(1, in: 5))
        for number in 1...100 {
            send(number...number, from: socket)
            advance(milliseconds: 100)
        }

        advance(milliseconds: 600_000)
        expectEqual(events.received, Array(1...100))
    }

    @Test func largeMessage_waitsForTheEndOfACut_thatInterruptsIt() {
        let socket = connect()
        cluster.links.defaultQuality = LinkQuality(latency: .milliseconds(200), jitter: .zero, loss: Ratio(0, in: 1))
        send(1...1, from: socket)
        cluster.tcp.send(from: socket, size: 400_000) { [events] _ in events.received.append(2) }
        send(3...3, from: socket)
        advance(milliseconds: 100)

        change { $0.cut(bothWays) }
        advance(milliseconds: 10_000)
        expectEqual(events.received, [1])

        change { $0.healAll() }
        advance(milliseconds: 60_000)
        expectEqual(events.received, [1, 2, 3])
    }

    @Test(arguments: [TCPSocket.KeepAlive.yamux, .grpc])
    func idleConnection_schedulesNothing_whileItIsHealthy(_ keepAlive: TCPSocket.KeepAlive) {
        _ = connect(keepAlive: keepAlive)
        expectEqual(cluster.machines.nextDeadline, nil)

        change { $0.cut(bothWays) }
        expectNotEqual(cluster.machines.nextDeadline, nil)

        change { $0.healAll() }
        advance(milliseconds: 30_000)
        expectEqual(cluster.machines.nextDeadline, nil)
        expectEqual(events.failures, [])
    }

    /// With Consul 1.22.7, such a write took 26.5 to 27.1 s.
    @Test func message_arrivesLongAfterTheLinkHasHealed() {
        let socket = connect()
        change { $0.cut(bothWays) }
        send(1...1, from: socket)
        advance(milliseconds: 20_000)
        change { $0.healAll() }
        send(2...2, from: socket)

        advance(milliseconds: 6_500)
        expectEqual(events.received, [])
        advance(milliseconds: 600)
        expectEqual(events.received, [1, 2])
    }

    @Test func keepAlive_canFailAfterTheLinkHasHealed() {
        let socket = connect(keepAlive: .yamux)
        advance(milliseconds: 17_000)
        change { $0.cut(bothWays) }
        send(1...1, from: socket)
        advance(milliseconds: 20_000)
        change { $0.healAll() }

        advance(milliseconds: 600_000)
        expectEqual(events.failures, [.timeout])
        expectEqual(events.received, [])
        expectEqual(cluster.machines.nextDeadline, nil)
    }

    @Test func connection_stalls_withoutAcknowledgements() {
        let socket = connect()
        change { $0.cut(.oneWay(from: [server], to: [client])) }
        send(1...3, from: socket)
        _ = connect()

        advance(milliseconds: 60_000)
        expectEqual(events.received, [1])
        expectEqual(events.failures, [.dialTimeout])

        advance(milliseconds: 900_000)
        expectEqual(events.failures, [.dialTimeout, .timeout])
    }

    @Test func dial_succeeds_whenTheLinkHealsInTime() {
        change { $0.cut(bothWays) }
        send(1...1, from: connect())
        advance(milliseconds: 6_000)
        change { $0.healAll() }
        advance(milliseconds: 1_100)
        expectEqual(events.received, [1])
    }

    @Test func rejectingFirewall_resetsAndRefuses() {
        let socket = connect()
        change { $0.cut(bothWays, rejects: true) }
        send(1...1, from: socket)
        _ = connect()
        expectEqual(events.failures, [.reset, .refused])
    }

    @Test func rebootedMachine_resetsTheConnection_onlyWhenItIsUsed() {
        let socket = connect()
        cluster.links.setPower(false, of: server)
        cluster.tcp.processEnded(on: server)
        change { $0.setPower(true, of: server) }
        advance(milliseconds: 60_000)
        expectEqual(events.failures, [])

        send(1...1, from: socket)
        advance(milliseconds: 1)
        expectEqual(events.failures, [.reset])
        expectEqual(events.received, [])
    }

    @Test func server_closesTheConnection_ofAFrozenClient() {
        _ = connect(keepAlive: .yamux)
        change { $0[client] = .frozen }
        advance(milliseconds: 41_000)
        change { $0[client] = .running }
        cluster.machines.release(client)
        advance(milliseconds: 1)
        expectEqual(events.failures, [.endOfFile])
    }
}

extension Cluster {
    /// Returns a cluster whose agents were never started, so that they schedule no events of their own.
    static func ofTwoIdleAgents() throws -> Cluster {
        let cluster = Cluster(seed: 1, startingAt: Instant(nanoseconds: 0), mesh: .complete)
        let plan = try AgentPlan.development("")
        for number in 0..<2 {
            let agent = Agent(
                number: number,
                identity: plan.identity,
                configuration: plan.configuration,
                server: nil,
                random: SeededRandom(seed: 1),
                startingAt: cluster.now
            )
            cluster.add(agent)
        }
        return cluster
    }
}
