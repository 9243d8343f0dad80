// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulTests

/// The same seed and the same calls give the same run, down to the last event.
struct SameSeedTests {
    @Test(arguments: [1, 2, 3, 4] as [UInt64])
    func sameSeed_givesTheSameTrace(seed: UInt64) {
        func hash() -> String {
            let run = ChaosRun(servers: seed % 2 == 0 ? 5 : 3, seed: seed)
            _ = run.run()
            return run.lab.cluster.trace.hash
        }
        expectEqual(hash(), hash())
    }

    @Test func otherSeed_givesAnotherTrace() {
        let hashes = (1...4 as ClosedRange<UInt64>).map { seed in
            let lab = ClusterLab(seed: seed)
            lab.settle()
            return lab.cluster.trace.hash
        }
        expectEqual(Set(hashes).count, hashes.count)
    }

    /// Even with sockets and an event loop, a cluster that starts paused is independent of real time.
    @Test func sameSeed_givesTheSameTrace_throughTheShell() async throws {
        func hash() async throws -> String {
            let consul = try await FakeConsul.start(
                .init(
                    configuration: #"{"simulation": {"servers": 3, "paused": true}}"#,
                    seed: 5
                )
            )

            for number in 0..<5 {
                try await consul.kv.put("key-\(number)", "value")
            }

            try await consul.inject(.crash(.leader))
            try await consul.advance(by: .seconds(30))
            try await consul.healAll()
            try await consul.advance(by: .seconds(30))
            let hash = await consul.trace.hash
            await consul.stop()
            return hash
        }

        let first = try await hash()
        try await expectEqual(hash(), first)
    }
}
