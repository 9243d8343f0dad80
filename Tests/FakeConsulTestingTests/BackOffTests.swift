// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Testing

@Suite(.liveOverlapping.last, .fakeConsul(clock: .manual))
struct BackOffTests {
    private static let expected: [Duration] = [.seconds(1), .seconds(2), .seconds(4)]

    /// Runs a client whose requests each fail after three seconds, and returns the error of the check.
    private func verify(pausing milliseconds: [Int], tolerance: Double = 0.1) async throws -> FakeConsulError? {
        let consul = try FakeConsul.current
        try await consul.inject(.wire(.all, .delay(.seconds(3)), .respond(status: 503)))
        consul.spawn {
            for pause in milliseconds + [3_600_000] {
                try await consul.send("GET", "/v1/kv/k")
                try await consul.clock.sleep(for: .milliseconds(pause))
            }
        }
        try await consul.advance(by: .seconds(60))

        do {
            try await consul.verify(.get("/v1/kv/k"), backOff: Self.expected, tolerance: tolerance)
            return nil
        } catch {
            return error
        }
    }

    @Test(arguments: [([1_000, 2_000, 4_000], 0), ([600, 2_900, 4_000, 1], 0.5)] as [([Int], Double)])
    func pauses_pass_withinTheTolerance(pauses: [Int], tolerance: Double) async throws {
        try await expectNil(verify(pausing: pauses, tolerance: tolerance))
    }

    @Test(
        arguments: [
            ([1_000, 1_000, 1_000], "pause 2 is wrong: the client paused for 1s, 1s, 1s, expected 1s, 2s, 4s"),
            ([1_000, 2_000, 8_000], "pause 3 is wrong"),
            ([1_000, 2_000], "3 requests, expected at least 4"),
        ] as [([Int], String)]
    )
    func pauses_fail_ifTheyAreShorterLongerOrFewer(pauses: [Int], reason: String) async throws {
        let error = try await verify(pausing: pauses)
        expectEqual(error?.code, .verificationFailed)
        expect(error?.reason ?? "", contains: reason)
    }

    @Test func pauses_areInconclusive_ifRequestsAreMissing() async throws {
        try await FakeConsul.current.journal.setCapacity(4)
        try await expectEqual(verify(pausing: [1, 1, 1_000, 2_000, 4_000])?.code, .inconclusive)
    }

    @Test(arguments: [([], 0.1), ([.seconds(-1)], 0.1), ([.seconds(1)], .nan)] as [([Duration], Double)])
    func invalidExpectation_isRejected(pauses: [Duration], tolerance: Double) async throws {
        let error = await #expect(throws: FakeConsulError.self) {
            try await FakeConsul.current.verify(.all, backOff: pauses, tolerance: tolerance)
        }
        expectEqual(error?.code, .invalidArgument)
    }
}
