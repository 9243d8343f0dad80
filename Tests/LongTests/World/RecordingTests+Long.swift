// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension RecordingTests {
    @Test(arguments: ["", cluster], Effort.seeds(1))
    func randomRun_replaysToTheSameState(configuration: String, seed: UInt64) throws {
        let recorded = try RecordedWorld(configuration, seed: seed)
        recorded.runRandomActions(600, seed: seed)
        recorded.world.world.recorder?.end()
        let replay = try replay(recorded.bytes)
        let cluster = recorded.world.cluster
        expectNil(replay.difference)
        expectGreaterThan(replay.requestCount, 300)
        expectEqual(replay.traceHash, cluster.trace.hash)
        expectEqual(replay.world.cluster.now, cluster.now)
        expectEqual(replay.world.cluster.digests, cluster.digests)
        expectEqual(replay.world.cluster.journal.total, cluster.journal.total)
    }

    /// Whatever its checksums do not notice: no crash, and a clear error.
    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func brokenRecords_areRejectedOrReplayed(seed: UInt64) throws {
        let recorded = try RecordedWorld("", seed: 7)
        for number in 0..<10 {
            recorded.runRandomActions(10, seed: UInt64(number))
            _ = recorded.bytes
        }

        var records: [[UInt8]] = []
        _ = try LogFrames.read(recorded.bytes, from: Recording.magic.count) { (record, _) in
            records.append(record)
        }
        var mutator = Mutator(seed: seed, alphabet: Array(0...255))
        var refused = 0

        for round in 0..<60 {
            var broken = records
            let place = round % 3 == 0 ? 0 : mutator.below(records.count)
            broken[place] = mutator.mutate(records[place])
            var bytes = Recording.magic

            for record in broken {
                LogFrames.append(record, to: &bytes)
            }

            do throws(FakeConsulError) {
                let replay = try Replay(Recording(bytes))
                var steps = 0
                while steps < 3_000, try replay.step(upTo: .seconds(3600)) {
                    steps += 1
                }
            } catch {
                refused += 1
                expect(error.reason, hasPrefix: "the recording ")
            }
        }

        expectGreaterThan(refused, 10)
    }
}
