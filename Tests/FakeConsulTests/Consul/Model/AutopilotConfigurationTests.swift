// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct AutopilotConfigurationTests {
    private func read(_ text: String) throws -> AutopilotConfiguration {
        try AutopilotConfiguration(json: Array(text.utf8))
    }

    @Test func missingFields_haveConsulsDefaults() throws {
        let configuration = try read(#"{"CleanupDeadServers": false, "ServerStabilizationTime": "1s"}"#)
        expect(!configuration.cleanupDeadServers)
        expectEqual(configuration.serverStabilizationTime, .seconds(1))
        expectEqual(configuration.lastContactThreshold, .milliseconds(200))
        expectEqual(configuration.maxTrailingLogs, 250)
    }

    @Test func number_isNanoseconds_andNullIsZero() throws {
        let configuration = try read(#"{"LastContactThreshold": 5e8, "ServerStabilizationTime": null}"#)
        expectEqual(configuration.lastContactThreshold, .milliseconds(500))
        expectEqual(configuration.serverStabilizationTime, .zero)
    }

    @Test(arguments: [
        ("junk", "invalid character 'j' looking for beginning of value"),
        (#"{"LastContactThreshold": "soon"}"#, #"time: invalid duration "soon""#),
        (#"{"Nope": 1}"#, #"json: unknown field "Nope""#),
        (
            #"{"MaxTrailingLogs": -1}"#,
            "json: cannot unmarshal number -1 into Go struct field AutopilotConfiguration.MaxTrailingLogs of type uint64"
        ),
    ])
    func otherInput_isRejectedWithGosError(text: String, message: String) {
        #expect(throws: JSONError(message)) { try read(text) }
    }

    @Test func json_hasConsulsFieldsInOrder() {
        var json = JSONWriter(pretty: false)
        AutopilotConfiguration().write(to: &json)
        expectEqual(
            String(decoding: json.bytes, as: UTF8.self),
            """
            {"CleanupDeadServers":true,"LastContactThreshold":"200ms","MaxTrailingLogs":250,"MinQuorum":0,\
            "ServerStabilizationTime":"10s","RedundancyZoneTag":"","DisableUpgradeMigration":false,\
            "UpgradeVersionTag":"","CreateIndex":0,"ModifyIndex":0}
            """
        )
    }
}
