// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTesting
import Testing

@Test(.fakeConsul(servers: 3, clients: 1))
func keySurvivesALeaderCrash() async throws {
    let consul = try FakeConsul.current
    try await consul.kv.put("color", "blue")
    let client = consul.asClient  // or your own client, at consul.url

    try await consul.inject(.crash(.leader))
    try await consul.advance(by: .seconds(60))  // virtual time

    #expect(try await client.kv.get("color")?.text == "blue")
}
