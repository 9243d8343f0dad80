// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct CompiledACLRulesTests {
    private func compiled(_ texts: String...) throws -> CompiledACLRules {
        CompiledACLRules(try texts.map { try ACLRules(parsing: $0) })
    }

    @Test func exactRule_takesPrecedenceOverPrefixes() throws {
        let rules = try compiled(
            "key \"a\" { policy = \"deny\" } key_prefix \"\" { policy = \"write\" } key_prefix \"a/\" { policy = \"read\" }"
        )
        expectEqual(rules.decision(.read, .key("a")), .deny)
        expectEqual(rules.decision(.write, .key("ab")), .allow)
        expectEqual(rules.decision(.write, .key("a/b")), .deny)
        expectEqual(rules.decision(.read, .key("a/b")), .allow)
    }

    @Test func access_isUndecided_withoutAMatchingRule() throws {
        let rules = try compiled("key_prefix \"a/\" { policy = \"read\" }")
        expectEqual(rules.decision(.read, .key("b")), .undecided)
        expectEqual(rules.decision(.read, .operator), .undecided)
        expectEqual(rules.decision(.read, .node("a/")), .undecided)
    }

    @Test func list_isMoreThanRead_andLessThanWrite() throws {
        let rules = try compiled("key_prefix \"l\" { policy = \"list\" } key_prefix \"r\" { policy = \"read\" }")
        expectEqual(rules.decision(.list, .keyPrefix("l")), .allow)
        expectEqual(rules.decision(.write, .key("l")), .deny)
        expectEqual(rules.decision(.list, .keyPrefix("r")), .deny)
    }

    @Test func merging_takesDenyOverWriteOverListOverRead() throws {
        let read = "key \"a\" { policy = \"read\" } service \"s\" { policy = \"read\" }"
        let write = "key \"a\" { policy = \"write\" } service \"s\" { policy = \"write\" intentions = \"write\" }"
        let deny = "key \"a\" { policy = \"deny\" }"
        try expectEqual(compiled(read, write).decision(.write, .key("a")), .allow)
        try expectEqual(compiled(write, deny, read).decision(.read, .key("a")), .deny)
        try expectEqual(compiled(read, write).decision(.write, .intention("s")), .allow)
    }

    @Test func writingPrefix_needsAllBelowIt() throws {
        let rules = try compiled(
            "key_prefix \"a/\" { policy = \"write\" } key \"a/b/c\" { policy = \"read\" } key_prefix \"x/\" { policy = \"write\" }"
        )
        expectEqual(rules.decision(.write, .keyPrefix("a/")), .deny)
        expectEqual(rules.decision(.write, .keyPrefix("a/c")), .allow)
        expectEqual(rules.decision(.write, .keyPrefix("x/y")), .allow)
        expectEqual(rules.decision(.write, .keyPrefix("q")), .undecided)
    }

    @Test func intentions_followFromServiceRules() throws {
        let rules = try compiled(
            "service \"a\" { policy = \"write\" } service \"b\" { policy = \"deny\" } "
                + "service_prefix \"c\" { policy = \"read\" intentions = \"write\" }"
        )
        expectEqual(rules.decision(.read, .intention("a")), .allow)
        expectEqual(rules.decision(.write, .intention("a")), .deny)
        expectEqual(rules.decision(.read, .intention("b")), .deny)
        expectEqual(rules.decision(.write, .intention("cc")), .allow)
        expectEqual(rules.decision(.read, .intention("*")), .allow)
        expectEqual(rules.decision(.write, .intention("*")), .deny)
    }

    @Test func meshAndPeering_fallBackToTheOperator() throws {
        let rules = try compiled("operator = \"write\" mesh = \"read\"")
        expectEqual(rules.decision(.write, .mesh), .deny)
        expectEqual(rules.decision(.write, .peering), .allow)
        expectEqual(rules.decision(.read, .keyring), .undecided)
    }

    @Test func accessToAllResources_checksEveryRule() throws {
        let some = try compiled("service \"a\" { policy = \"write\" } node \"n\" { policy = \"read\" }")
        expectEqual(some.decision(.write, .anyService), .allow)
        expectEqual(some.decision(.read, .allServices), .undecided)
        expectEqual(some.decision(.read, .allNodes), .undecided)

        let most = try compiled("service_prefix \"\" { policy = \"read\" } service \"a\" { policy = \"deny\" }")
        expectEqual(most.decision(.read, .allServices), .deny)
        expectEqual(most.decision(.write, .anyService), .deny)
    }

    @Test func snapshot_requiresACLWrite() throws {
        try expectEqual(compiled("acl = \"read\"").decision(.read, .snapshot), .deny)
        try expectEqual(compiled("acl = \"write\"").decision(.read, .snapshot), .allow)
    }
}
