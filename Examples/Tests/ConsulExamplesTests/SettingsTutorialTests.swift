// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTesting
import Settings
import Testing

/// Checks the rest of docs/tutorials/swift.md. `settingSurvivesOutages` itself runs with the fix.
struct SettingsTutorialTests {
    @TaskLocal static var isFixed = true

    @Test func settingSurvivesOutages_fails_withoutTheFix() async throws {
        let trait: FakeConsulTrait = .fakeConsul(servers: 3, clients: 1, seeds: 1...20)
        let test = try #require(Test.current)

        try await withKnownIssue("the tutorial's bug") {
            try await Self.$isFixed.withValue(false) {
                try await trait.provideScope(for: test, testCase: Test.Case.current, performing: settingSurvivesOutages)
            }
        } matching: { issue in
            (issue.error as? FakeConsulError)?.reason.contains(#""the color is never lost" was violated"#) == true
        }
    }
}

@Test(.fakeConsul())
func transportReadsAKey() async throws {
    let consul = try FakeConsul.current
    try await consul.kv.put("config/color", "blue")

    let get = urlSessionTransport(agent: consul.url)  // your code
    let response = try await get("/v1/kv/config/color?raw")

    #expect(response.status == 200)
    #expect(String(decoding: response.body, as: UTF8.self) == "blue")
}

/// Shadows `Settings.watch` with a copy that has the fix, so that the tutorial's test runs unchanged against both.
func watch(
    _ key: String,
    transport: @escaping Transport,
    clock: any Clock<Duration>,
    report: (String?) -> Void
) async throws {
    guard SettingsTutorialTests.isFixed else {
        return try await Settings.watch(key, transport: transport, clock: clock, report: report)
    }

    while true {
        let response = try? await withTimeout(.seconds(10), on: clock) {
            try await transport("/v1/kv/\(key)?raw&consistent")
        }
        if let response, response.status == 200 || response.status == 404 {
            report(response.status == 200 ? String(decoding: response.body, as: UTF8.self) : nil)
        }
        try await clock.sleep(for: .seconds(5))
    }
}
