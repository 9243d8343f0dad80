// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

extension CommandLineTests {
    /// The address is reserved for documentation, so nothing can listen there.
    @Test(arguments: [
        "-sim-addr=192.0.2.1:0",
        #"-hcl=addresses { http = "192.0.2.1" }"#,
        #"-hcl=addresses { dns = "192.0.2.1" }"#,
    ])
    func copy_doesNotStartBeyondLoopback_unlessAllowed(flag: String) async throws {
        let run = ["run", "-sim-from", SourceFile.path(of: "fixtures/datacenters/1.22.7/state.snap"), flag]
        let rejected = try await BuiltCommand.run(run + ["true"])
        expectEqual(rejected.status, 1)
        expect(rejected.errors, contains: "192.0.2.1 is not a loopback address")

        let allowed = try await BuiltCommand.run(run + ["-sim-allow-remote", "true"])
        expect(allowed.errors, contains: "assign requested address")
    }
}
