// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct CatalogTablesTests {
    @Test func keys_areLowercase_andTerminated() {
        expectEqual(CatalogKey.of("Node-A", "B"), KVKey("node-a\0b\0"))
        expectEqual(CatalogKey.of("aÉB"), KVKey("aéb\0"))
        expect(!CatalogKey.of("ab").hasPrefix(CatalogKey.of("a")))
    }

    @Test func uuids_andTheirPrefixes_areBytes() {
        expectEqual(CatalogKey.uuid("AB-cd"), KVKey([0xab, 0xcd]))
        expectEqual(CatalogKey.uuid(""), KVKey([]))
        for text in ["abc", "zz", "a-b-c-d-e-f", String(repeating: "a", count: 38)] {
            expectNil(CatalogKey.uuid(text))
        }
    }

    @Test func virtualIPs_countUp_andTheLastFreedComesFirst() {
        var addresses = VirtualIPs()
        let range = VirtualIPs.defaultRange
        expectEqual(addresses.assign(to: "a", in: range), "240.0.0.1")
        expectEqual(addresses.assign(to: "b", in: range), "240.0.0.2")
        expectEqual(addresses.address(of: "A", in: range), "240.0.0.1")

        addresses.free("a")
        addresses.free("b")
        addresses.free("none")
        expectNil(addresses.address(of: "a", in: range))
        expectEqual(addresses.assign(to: "c", in: range), "240.0.0.2")
        expectEqual(addresses.assign(to: "d", in: range), "240.0.0.3")
    }

    @Test func kindNames_areUnique_andRaiseTheirIndex() {
        var names = KindNames()
        names.insert("web", kind: .typical, index: 3)
        names.insert("web", kind: .typical, index: 4)
        names.insert("api", kind: .typical, index: 5)
        names.insert("gw", kind: .meshGateway, index: 6)
        expectEqual(names.names(of: .typical).names, ["api", "web"])
        expectEqual(names.names(of: .typical).index, 5)

        names.remove("nobody", kind: .meshGateway, index: 7)
        expectEqual(names.names(of: .meshGateway).names, ["gw"])
        expectEqual(names.names(of: .meshGateway).index, 7)
    }

    @Test func indexes_neverDecrease() {
        var indexes = CatalogIndexes()
        indexes.raiseService("Web", to: 5)
        indexes.raiseService("web", to: 4)
        indexes.raiseNodes(to: 3)
        indexes.raiseNodes(to: 2)
        expectEqual(indexes.service("WEB"), 5)
        expectEqual(indexes.nodes, 3)

        indexes.removeService("web")
        expectNil(indexes.service("web"))
        expectEqual(indexes.node("n"), 0)
    }

    @Test func catalog_ofManyServices_findsEachOne() {
        let catalog = TestCatalog()
        catalog.node(1, "n1")

        for index in 0..<2_000 {
            catalog.service(UInt64(index) + 2, "s\(index)", on: "n1")
        }

        expectEqual(catalog.store.catalog.services.count, 2_000)
        expectEqual(catalog.index(ofService: "s1234"), 1_236)
        expectEqual(catalog.store.checkServiceNodesForTest("s1999").count, 1)
    }
}
