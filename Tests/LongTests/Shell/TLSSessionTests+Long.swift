// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension TLSSessionTests {
    /// A ClientHello that is corrupted at any position either fails the handshake or has no effect.
    @Test func corruptClientHello_neverCrashes() throws {
        let context = try TLSContext.server(TLSFixtures.settings(), TLSMaterial(TLSFixtures.settings()))
        let hello = try Pair(TLSFixtures.settings()).client.output
        for place in hello.indices {
            let server = try require(TLSSession.accepting(context))
            var spoilt = hello
            spoilt[place] ^= 0xff
            _ = spoilt.withUnsafeBytes { server.receive($0) { _ in } }
            expect(!server.isEstablished)
        }
    }
}
