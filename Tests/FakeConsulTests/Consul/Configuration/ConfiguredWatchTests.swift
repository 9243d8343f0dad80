// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct ConfiguredWatchTests {
    private func errorMessage(_ json: String) -> String {
        do {
            _ = try ConfiguredWatch(try require(JSONValue.reading(Array(json.utf8))))
            return ""
        } catch {
            return "\(error)"
        }
    }

    /// The errors of a real agent's start.
    @Test func invalidWatches_areRejected() {
        let cases = [
            (#"{"type":"key","key":"a","args":["x"]}"#, ""),
            (#"{"type":"services","stale":true,"handler":"x"}"#, ""),
            (#"{"type":"agent_service","service_id":"web-1","args":["x"]}"#, ""),
            (#"{"type":"key","key":"a"}"#, "Must define a watch handler"),
            (#"{"type":"key","key":"a","args":["x"],"handler":"y"}"#, "Only one watch handler allowed"),
            (#"{"type":"key","key":"a","args":[1]}"#, "Watch args must be a list of strings"),
            (#"{"type":"connect_leaf","args":["x"]}"#, "Watch type connect_leaf is not allowed in agent config"),
            (#"{"type":"key","handler_type":"mail"}"#, "Handler type 'mail' not recognized"),
            (
                #"{"type":"keys","args":["x"]}"#,
                #"Failed to parse watch (map[string]interface {}{"args":[]interface {}{"x"}}): "#
                    + "Unsupported watch type: keys"
            ),
            (
                #"{"args":["x"]}"#,
                #"Failed to parse watch (map[string]interface {}{"args":[]interface {}{"x"}}): "#
                    + "Watch type must be specified"
            ),
        ]

        for (json, wanted) in cases {
            expectEqual(errorMessage(json), wanted, json)
        }
    }

    @Test func oldHandlerField_isNoticed() throws {
        let settings = [#"{"type":"nodes","handler":"x"}"#, #"{"type":"nodes","args":["x"]}"#]
        let watches = try settings.map {
            try ConfiguredWatch(try require(JSONValue.reading(Array($0.utf8))))
        }
        expectEqual(watches.map(\.hasOldHandler), [true, false])
    }
}
