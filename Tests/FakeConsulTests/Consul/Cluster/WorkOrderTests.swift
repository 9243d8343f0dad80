// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The seed chooses the order of the work that Consul takes from a Go map.
struct WorkOrderTests {
    private static let names = (10..<30).map { "x\($0)" }

    /// Expects that a seed always gives the same result, and that another seed gives a different one.
    private func expectSeedDecides(_ result: (UInt64) throws -> [String]) throws {
        let first = try result(1)
        try expectEqual(result(1), first)
        try expectNotEqual(result(2), first)
    }

    @Test func manyServices_areSyncedInAnOrderFromTheSeed() throws {
        let services = Self.names.map { #"{"name":"\#($0)"}"# }.joined(separator: ",")
        try expectSeedDecides { seed in
            let world = try TestWorld(json: #"{"services":[\#(services)]}"#, seed: seed)
            world.advance(by: .seconds(10))
            let catalog = try require(world.cluster.agents[0].server).store.catalog
            let synced = Self.names.flatMap(catalog.instances).map(\.value.service)
            expectEqual(synced.count, Self.names.count)
            return synced.sorted { $0.indexes.create < $1.indexes.create }.map(\.name)
        }
    }

    @Test func fewServicesAndChecks_areSyncedAndRemovedInARotationOfTheirRegistration() {
        let local = LocalHarness()
        local.start()
        var orders: [Set<String>] = [[], [], [], []]

        func sync(_ step: Int, _ change: (inout LocalState, String) -> Void) {
            let known = local.writes.count
            local.request { agent, _ in ["b", "a", "c"].forEach { change(&agent.state, $0) } }
            let ids = local.writes[known...].map { write in
                switch write.target {
                case .service(let id), .check(let id), .removedService(let id), .removedCheck(let id): id
                case .node: ""
                }
            }
            orders[step].insert(ids.joined())
        }

        for _ in 0..<64 {
            sync(0) { $0.add(NodeService(id: $1, name: $1), token: "", isLocallyDefined: false, isSidecar: false) }
            sync(1) { _ = $0.add(HealthCheck(node: "node1", id: $1), token: "", isLocallyDefined: false) }
            sync(2) { $0.checks[$1]?.isDeleted = true }
            sync(3) { _ = $0.removeService($1) }
        }

        for found in orders {
            expectEqual(found.sorted(), ["acb", "bac", "cba"])
        }
    }

    @Test func localAlias_namesAnyOfTheCriticalChecks() throws {
        let world = try TestWorld()
        let checks = #"[{"Name":"one","TTL":"9h"},{"Name":"two","TTL":"9h"}]"#
        world.write("/v1/agent/service/register", #"{"Name":"web","Checks":\#(checks)}"#)
        world.write("/v1/agent/service/register", #"{"Name":"db"}"#)
        world.write("/v1/agent/check/register", #"{"Name":"alias","ServiceID":"db","AliasService":"web"}"#)

        var outputs: Set<String> = []
        for _ in 0..<48 {
            world.advance(by: .seconds(60))
            outputs.insert(world.cluster.agents[0].local.state.check("alias")?.output ?? "")
        }

        expectEqual(outputs.sorted(), [#"Aliased check "one" failing: "#, #"Aliased check "two" failing: "#])
    }

    @Test func exposedPorts_goToTheHTTPChecksInAnyOrder_thenToTheGRPCChecks() throws {
        let world = try TestWorld()
        let http = #"{"HTTP":"http://web","Interval":"9s"}"#
        let checks = #"[{"GRPC":"web:81","Interval":"9s"},\#(http),\#(http)]"#
        world.write("/v1/agent/service/register", #"{"Name":"web","Checks":\#(checks)}"#)
        let proxy = #"{"DestinationServiceName":"web","DestinationServiceID":"web","Expose":{"Checks":true}}"#

        var ports: Set<[Int]> = []
        for _ in 0..<32 {
            world.write(
                "/v1/agent/service/register",
                #"{"Name":"p","Kind":"connect-proxy","Port":1,"Proxy":\#(proxy)}"#
            )
            ports.insert(world.cluster.agents[0].local.state.allChecks.map(\.exposedPort))
            world.write("/v1/agent/service/deregister/p")
        }

        expectEqual(ports, [[21502, 21500, 21501], [21502, 21501, 21500]])
    }

    @Test func newLeader_registersTheMembersInAnOrderFromTheSeed() throws {
        try expectSeedDecides { seed in
            let leader = try TestLeader()
            leader.random = SeededRandom(seed: seed)
            leader.members = Self.names.map { name in
                var member = leader.identity
                member.nodeName = name
                member.nodeID = ""
                member.isServer = false
                return (member, .alive)
            }

            leader.begin(MemberReconciliation(of: leader, AutopilotRoutine(of: leader)))
            let nodes = leader.store.catalog.nodes.map(\.value.value)
            return nodes.sorted { $0.indexes.create < $1.indexes.create }.map(\.name)
        }
    }

    @Test func importedNodes_areRegisteredInAnOrderFromTheSeed() throws {
        let service = NodeService(id: "web", name: "web")
        let received = Self.names.map { CheckServiceNode(node: Node(name: $0), service: service, checks: []) }
        try expectSeedDecides { seed in
            var random = SeededRandom(seed: seed)
            let difference = ImportDifference(of: "web", received, from: "peer", against: Catalog(), using: &random)
            return difference.commands.compactMap { command in
                guard case .register(let registration) = command else { return nil }
                return registration.node.name
            }
        }
    }

    @Test func excessCoordinates_areNotAlwaysThoseOfTheLastNodes() throws {
        let world = try TestWorld()
        let leader = world.cluster.agents[0]
        let store = try require(leader.server).store
        let names = (100..<800).map { "x\($0)" }
        for name in names {
            store.catalog.put(Node(name: name))
            world.cluster.enqueueCoordinate(NodeCoordinate(node: name, coordinate: .origin), on: leader)
        }

        world.advance(by: .seconds(1))
        let discarded = names.filter { store.coordinates.of($0).isEmpty }
        expect(discarded.count, isIn: 60...61)
        try expectLessThan(require(discarded.first), "x700")
    }
}
