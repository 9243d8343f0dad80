// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct AgentConfigurationStartTests {
    @Test(arguments: [
        (["-log-level=loud"], "Invalid log level: loud. Valid log levels are: [TRACE DEBUG INFO WARN ERR ERROR]"),
        (["-node-id=a"], "failed to setup node ID: specified NodeID is invalid: uuid string is wrong length"),
    ])
    func invalidSetting_isRejectedWithConsulsError_beforeTheBanner(_ flags: [String], _ message: String) throws {
        let configuration = try load(["-dev"] + flags).configuration
        #expect(throws: FormatError(message)) { try configuration.checkBeforeStart() }
    }

    @Test(
        arguments: [
            (["-dev"], nil),
            (["-dev", "-encrypt=YWJj"], "Failed to configure keyring: key size must be 16, 24 or 32 bytes"),
            (
                ["-data-dir=/d", "-encrypt=YWJj"],
                "Failed to configure keyring: Invalid key: key size must be 16, 24 or 32 bytes"
            ),
            (["-dev", "-encrypt=pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="], nil),
            (
                ["-dev", "-protocol=1"],
                "Failed to start Consul server: Protocol version '1' too low. Must be in range: [2, 3]"
            ),
            (
                ["-dev", "-hcl", "acl { default_policy = \"x\" }"],
                "Failed to start Consul server: Unsupported default ACL policy: x"
            ),
            (
                ["-data-dir=/d", "-hcl", "acl { down_policy = \"x\" }"],
                "Failed to start Consul client: Unsupported down ACL policy: x"
            ),
        ] as [([String], String?)]
    )
    func invalidSetting_isRejectedWithConsulsError_afterTheBanner(_ flags: [String], _ message: String?) throws {
        try expectEqual(load(flags).configuration.startupError, message)
    }

    @Test(arguments: [
        ("-bind=192.0.2.1", "RPC layer: listen tcp 192.0.2.1:8300"),
        ("-serf-lan-bind=192.0.2.1", "LAN Serf: listen tcp 192.0.2.1:8301"),
        ("-serf-wan-bind=192.0.2.1", "WAN Serf: listen tcp 192.0.2.1:8302"),
        ("-grpc-port=8300", "gRPC server: listen tcp 127.0.0.1:8300"),
    ])
    func addressThatCannotBeBound_causesAWarning(_ flag: String, _ message: String) throws {
        let warnings = ConfigurationLoader.bindWarnings(for: try load(["-dev", "-http-port=0", flag]).configuration)
        try expect(require(warnings.first), contains: "reject this configuration: Failed to start \(message): bind: ")
    }

    @Test(arguments: ["internal_rpc", "defaults", "https"], ["verify_incoming", "verify_outgoing"])
    func tlsBetweenAgents_causesAWarning(_ stanza: String, _ key: String) throws {
        let warnings = try load(["-dev", "-hcl", "tls { \(stanza) { \(key) = true } }"]).warnings
        expectEqual(warnings, stanza == "https" ? [] : [ConfigurationReport.noEffect + "tls.internal_rpc." + key])
    }
}
