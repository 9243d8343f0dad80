// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

struct ParallelTests {
    private struct Failure: Error, Equatable {
        let item: Int
    }

    @Test func map_keepsTheOrder_andReportsEachItem() {
        let counts = Locked<[Int]>([])
        let doubles = Parallel.map(Array(1...100), progress: { count in counts { $0.append(count) } }) { $0 * 2 }
        expectEqual(doubles, (1...100).map { $0 * 2 })
        expectEqual(counts { $0 }, Array(1...100))
    }

    @Test func map_throwsTheErrorOfTheFirstItemThatFails() {
        #expect(throws: Failure(item: 40)) {
            try Parallel.map(Array(1...100), progress: { _ in }) { item in
                guard item < 40 else { throw Failure(item: item) }
            }
        }
    }

    @Test func queue_handsOutItems_whileAnEarlierOneIsRunning() {
        var consumed: [String] = []
        var queue = WorkQueue<Int, String>(10..., progress: { _ in }) { output in
            consumed.append(output)
            return output != "stop"
        }

        expectEqual(queue.next()?.element, 10)
        for output in ["stop", "ignored"] {
            queue.complete(queue.next()?.offset ?? -1, with: output)
        }
        expectEqual(consumed, [])

        queue.complete(0, with: "slow")
        expectEqual(consumed, ["slow", "stop"])
        expectNil(queue.next())
    }

    @Test func queue_isFull_whileManyResultsWaitForASlowItem() {
        var queue = WorkQueue<Int, Int>(0..., progress: { _ in }) { _ in true }
        for index in 1...64 {
            expect(!queue.isFull)
            queue.complete(index, with: index)
        }
        expect(queue.isFull)

        queue.complete(0, with: 0)
        expect(!queue.isFull)
    }
}
