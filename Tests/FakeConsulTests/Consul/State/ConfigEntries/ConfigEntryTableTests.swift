// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct ConfigEntryTableTests {
    private func entry(_ json: String) throws -> ConfigEntry {
        var entry = try ConfigEntry.decode(try JSONParser.parse(Array(json.utf8)))
        try entry.normalize()
        return entry
    }

    private func table() throws -> ConfigEntryTable {
        var table = ConfigEntryTable()
        table.insert(
            try entry(#"{"Kind":"service-splitter","Name":"b","Splits":[{"Weight":100,"Service":"c"}]}"#),
            index: 3
        )

        table.insert(
            try entry(#"{"Kind":"service-resolver","Name":"Z","Redirect":{"Service":"c"}}"#),
            index: 4
        )

        table.insert(try entry(#"{"Kind":"service-resolver","Name":"a"}"#), index: 5)
        return table
    }

    @Test func entries_areInTheOrderOfKindAndName_inAnyCase() throws {
        let table = try table()
        expectEqual(table.all.map(\.name), ["a", "Z", "b"])
        expectEqual(table.list(.serviceResolver).map(\.name), ["a", "Z"])
        expectEqual(table[.serviceResolver, "z"]?.name, "Z")
        expectEqual(table.index, 5)
    }

    @Test func links_followWhatEntriesName() throws {
        var table = try table()
        expectEqual(table.linking(to: "c").map(\.name), ["Z", "b"])

        table.insert(
            try entry(#"{"Kind":"service-splitter","Name":"b","Splits":[{"Weight":100,"Service":"d"}]}"#),
            index: 6
        )
        expectEqual(table.linking(to: "c").map(\.name), ["Z"])

        table.remove(ConfigEntryTable.key(.serviceResolver, "Z"), index: 7)
        expect(table.linking(to: "c").isEmpty)
        expectEqual(table.index, 7)
    }

    @Test func binaryEncoding_readsBackAsWritten() throws {
        var table = try table()
        table.remove(ConfigEntryTable.key(.serviceResolver, "a"), index: 9)
        let read = try ConfigEntryTable(binaryEncoding: table.binaryEncoding)
        expectEqual(read.index, 9)
        expectEqual(read.all.map(\.name), ["Z", "b"])
        expectEqual(read.linking(to: "c").map(\.name), ["Z", "b"])
    }
}
