// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The bytes of stored values stay the same until there is a new `BinaryVersion`, so that data directories of earlier
/// versions still load.
struct StoredFormTests {
    private func digest(_ bytes: [UInt8]) -> String {
        String(Hex.encode(SHA256.hash(bytes)).prefix(16))
    }

    /// Checks the bytes, and that they can be read.
    private func expect<Value: BinaryCodable>(
        _ digest: String,
        _ values: [Value],
        _ location: SourceLocation = #_sourceLocation
    ) throws {
        #expect(self.digest(values.flatMap(\.binaryEncoding)) == digest, sourceLocation: location)
        for value in values {
            let (_, before, after) = try Samples.roundTrip(value)
            #expect(before == after, sourceLocation: location)
        }
    }

    @Test func commands_keepTheirBytes() throws {
        try expect("24004603f443bca3", CommandBinaryTests.commands)
        try expect("35fbc8316abdb51e", Samples.registrations)
        try expect("57e1a73e9cc65052", Samples.accessControl)
        try expect("20fe6ff03c470a72", Samples.peerings)
        try expect("eca8f1200e6b59ae", Samples.certificates())
        try expect("6d4502d347f2a233", Samples.configEntries())
        try expect("076e1f15b01b019a", Samples.others)
    }

    @Test func raftRecords_keepTheirBytes() throws {
        let configuration = LogEntryBinaryTests.configuration
        let mark = RaftSnapshotMeta(index: 300, term: 3, configuration: configuration, configurationIndex: 2)
        try expect("2c7e6fca46182c9a", [mark])

        let records: [DurableRecord] = [
            .vote(term: 3, votedFor: ServerID("a")),
            .vote(term: 0, votedFor: nil),
            .truncate(from: 300),
        ]

        let entries = LogEntryBinaryTests.kinds.map { LogEntryBinaryTests.entry(300, term: 7, $0) }
        try expect("17c522461be0eed8", records + entries.map { .entry($0) })
    }

    @Test func tables_keepTheirBytes() throws {
        var state = StateSnapshot(
            kv: KVTable(),
            sessions: SessionTable(),
            catalog: Samples.catalog,
            autopilot: Samples.autopilot,
            appliedIndex: 300,
            entryTime: Instant(nanoseconds: -5)
        )

        state.kv.put(Samples.pair, index: 20)
        state.kv.put(KVPair(key: "gone"), index: 21)
        _ = state.kv.remove("gone", index: 22)
        state.sessions.insert(Samples.session, index: Samples.session.modifyIndex)
        state.acl.tokens.insert(Samples.token, index: 23)
        state.acl.policies.insert(Samples.policy, index: 24)
        state.acl.roles.insert(Samples.role, index: 25)
        state.acl.bindingRules.insert(Samples.bindingRule, index: 26)
        state.acl.authMethods.insert(Samples.authMethod, index: 27)
        state.acl.bootstrapIndex = 300
        state.acl.serverManagementToken = "s"
        state.coordinates.insert(Samples.coordinate, index: 28)
        state.preparedQueries.insert(try StoredQuery(Samples.query), index: 28)
        state.federationStates.set(Samples.federationState, index: 29)

        for entry in try Samples.entries() {
            state.configEntries.insert(entry, index: 30)
        }

        state.connect = ConnectTable(
            roots: [try Samples.root()],
            rootsIndex: 31,
            configuration: Samples.caConfiguration,
            lastSerial: 33,
            leafIndex: 34
        )

        state.connect.providerStates.insert(Samples.providerState, index: 32)
        state.peerings.put(Samples.peering, index: 35)
        state.peerings.put(Samples.peeringSecrets)
        state.peerings.trustBundles.insert(Samples.trustBundle, index: 36)
        state.imported.change("dc2") { $0 = Samples.catalog }

        for (table, digest) in zip(WholeSnapshotTests.tables(of: state), Self.tables) {
            expectEqual("\(table.name) \(self.digest(table.bytes))", digest)
        }

        try expect("3ec99ee444e70887", [state])
    }

    private static let tables = [
        "kv 61b49476ed3c4ee0",
        "sessions 0d2eb030a0c705a3",
        "catalog 283b2eb2b3be576b",
        "catalog indexes 2bdb33c1c321ca65",
        "kind names 385c2449f6a8daab",
        "virtual IPs b814332764ae4337",
        "acl 8e8a19ca7679108a",
        "gateway services eadd816ba893f040",
        "mesh topology 01870e6f7e40db01",
        "manual VIPs 379acbf62e1dc51a",
        "coordinates e9f89c16dfcf542c",
        "queries de25f29fdaeeb6eb",
        "federation states 2cff60fc7561fefc",
        "entries 594838e4cd433a2e",
        "connect 2d6e2e37c8e69b94",
        "peerings 154aa27bea6bd0c1",
        "trust bundles a268eb221c0c9b22",
        "imported 3f17862ae85883b5",
    ]
}

extension Samples {
    /// Every index and table differs.
    fileprivate static var catalog: Catalog {
        var catalog = Catalog()
        catalog.put(node)
        catalog.put(ServiceRecord(node: "n1", service: service))
        catalog.put(check)
        catalog.indexes.raiseNodes(to: 1)
        catalog.indexes.raiseServices(to: 2)
        catalog.indexes.raiseChecks(to: 3)
        catalog.indexes.raiseServiceExtinction(to: 4)
        catalog.indexes.raiseNodeExtinction(to: 5)
        catalog.indexes.raiseNode("n1", to: 6)
        catalog.indexes.raiseService("web", to: 7)
        catalog.indexes.raiseKind(.connectProxy, to: 8)
        catalog.kindNames.insert("web", kind: .connectProxy, index: 9)

        for name in ["a", "b", "c"] {
            _ = catalog.virtualIPs.assign(to: name, in: VirtualIPs.defaultRange)
        }

        catalog.virtualIPs.free("b")
        catalog.mesh.manualVIPs.set(["1.1.1.1"], of: "a")
        catalog.mesh.manualVIPs.raiseIndex(to: 10)
        let link = MeshLink(upstream: "u", downstream: "d", references: ["y", "x"], indexes: indexes)
        catalog.mesh.topology.insert(link, index: 11)
        let mapping = GatewayService(
            gateway: "g",
            service: "s",
            gatewayKind: .ingressGateway,
            port: 80,
            protocolName: "p",
            hosts: ["h"],
            caFile: "ca",
            certFile: "c",
            keyFile: "k",
            sni: "sni",
            isFromWildcard: true,
            serviceKind: .destination,
            indexes: indexes
        )

        catalog.mesh.gatewayServices.insert(mapping, index: 12)
        return catalog
    }
}
