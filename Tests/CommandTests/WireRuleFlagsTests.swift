// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

struct WireRuleFlagsTests {
    private func rule(_ flags: [String: String], _ arguments: [String] = []) throws -> WireRule {
        var call = CommandCall()
        call.values = flags
        call.arguments = arguments
        return try WireRule(call)
    }

    @Test(arguments: [
        (
            ["path": "/v1/kv/*", "method": "PUT", "status": "500", "body": "no", "count": "2"],
            #"{"match":{"method":"PUT","path":"/v1/kv/*"},"action":{"respond":{"status":500,"body":"no"}},"count":2}"#
        ),
        (["reset": "true", "delay": "2s"], #"{"actions":[{"delay":{"fixed":"2s"}},"reset"]}"#),
        (["hold": "true", "reset": "false", "after": "1"], #"{"action":"hold","after":1}"#),
        (["action": "hang", "probability": "1/3"], #"{"action":"hang","probability":"1/3"}"#),
    ])
    func flags_meanTheSameAsJSON(flags: [String: String], json: String) throws {
        expectEqual(try rule(flags), try rule([:], [json]))
    }

    @Test(arguments: [
        (["path": "/v1/kv/*"], "A rule needs an action"),
        (["delay": "1s", "status": "99"], "-status: "),
        (["delay": "soon"], "-delay: "),
        (["reset": "true", "count": "0"], "-count: "),
        (["reset": "true", "body": "a"], "-body: requires -status"),
    ])
    func error_namesTheFlag(flags: [String: String], message: String) {
        let error = #expect(throws: CommandError.self) { try rule(flags) }
        expect(error?.message ?? "", hasPrefix: message)
    }

    @Test func flag_isRejected_withJSON() {
        let error = #expect(throws: CommandError.self) { try rule(["count": "1"], [#"{"action":"reset"}"#]) }
        expect(error?.message ?? "", hasPrefix: "-count: cannot be combined")
    }
}
