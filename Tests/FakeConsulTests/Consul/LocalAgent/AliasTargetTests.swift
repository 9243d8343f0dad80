// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Alias checks whose target is missing or disappears.
struct AliasTargetTests {
    private let world: TestWorld

    init() throws {
        world = try TestWorld()
    }

    /// Registers a service with the alias check `alias`.
    private func registerAlias(_ target: String) {
        world.write(
            "/v1/agent/service/register",
            #"{"Name":"front","Check":{"CheckID":"alias",\#(target)}}"#
        )
    }

    private func state(after seconds: Int) throws -> String {
        world.advance(by: .seconds(seconds))
        let check = try require(world.json("/v1/agent/checks")["alias"])
        return check.text("Status") + ": " + check.text("Output")
    }

    @Test(arguments: ["", "db"])
    func aliasOfAMissingNode_passes(_ service: String) throws {
        registerAlias(#""AliasNode":"gone","AliasService":"\#(service)""#)
        expectEqual(try state(after: 2), "passing: No checks found.")
        expectEqual(try state(after: 70), "passing: No checks found.")
    }

    @Test func aliasOfACriticalNode_passes_onceTheNodeIsDeregistered() throws {
        world.write("/v1/catalog/register", #"{"Node":"n","Address":"10.0.0.2","Check":{"Name":"x"}}"#)
        registerAlias(#""AliasNode":"n""#)
        try expect(state(after: 2), hasPrefix: "critical")
        world.write("/v1/catalog/deregister", #"{"Node":"n"}"#)
        expectEqual(try state(after: 2), "passing: No checks found.")
    }

    @Test func remoteServiceWithoutChecks_isNoticedAfterAMinute_andOnlyByItsExactID() throws {
        world.write(
            "/v1/catalog/register",
            #"{"Node":"n","Address":"10.0.0.2","Service":{"Service":"DB"}}"#
        )

        registerAlias(#""AliasNode":"n","AliasService":"db""#)
        expectEqual(try state(after: 70), "critical: Service db could not be found on node n")

        world.write(
            "/v1/catalog/register",
            #"{"Node":"n","Address":"10.0.0.2","Service":{"Service":"db"}}"#
        )
        try expect(state(after: 2), hasPrefix: "critical")
        expectEqual(try state(after: 65), "passing: No checks found.")
    }

    @Test func aliasOfADeregisteredLocalService_passesForAMinute() throws {
        world.write(
            "/v1/agent/service/register",
            #"{"Name":"db","Check":{"TTL":"1h","Status":"passing"}}"#
        )

        registerAlias(#""AliasService":"db""#)
        expectEqual(try state(after: 5), "passing: All checks passing.")

        world.write("/v1/agent/service/deregister/db")
        expectEqual(try state(after: 2), "passing: No checks found.")
        expectEqual(try state(after: 10), "passing: No checks found.")
        expectEqual(try state(after: 60), "critical: Service db could not be found on node ")
    }
}
