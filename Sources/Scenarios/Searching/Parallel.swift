// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Runs independent simulations on all cores. The results don't depend on the number of cores.
///
/// Each thread takes the next item as soon as it is free, so a slow item doesn't leave the other cores idle.
package enum Parallel {
    /// Returns the result of `work` for each item, in the order of the items.
    ///
    /// - Parameters:
    ///   - bytesEach: the minimum memory per item, which limits the number of threads.
    ///   - progress: called with the number of completed items, by one thread at a time.
    /// - Throws: the error of the first item that fails. Later items may not run.
    package static func map<Item: Sendable, Output: Sendable, Failure: Error>(
        _ items: [Item],
        bytesEach: Int = 0,
        progress: @escaping @Sendable (Int) -> Void,
        _ work: @escaping @Sendable (Item) throws(Failure) -> Output
    ) throws(Failure) -> [Output] {
        var results: [Result<Output, Failure>] = []
        run(items, bytesEach: bytesEach, progress: progress, work) { result in
            results.append(result)
            return (try? result.get()) != nil
        }

        return try results.map { result throws(Failure) in try result.get() }
    }

    /// Runs `work` with each item, and passes the results to `consume` in the order of the items.
    ///
    /// `consume` returns false to stop. Like `progress`, it is called by one thread at a time.
    private static func run<Item: Sendable, Output: Sendable, Failure: Error>(
        _ items: some Sequence<Item>,
        bytesEach: Int = 0,
        progress: @escaping @Sendable (Int) -> Void,
        _ work: @escaping @Sendable (Item) throws(Failure) -> Output,
        consume: @escaping (Result<Output, Failure>) -> Bool
    ) {
        let queue = Locked(WorkQueue(items, progress: progress, consume: consume))
        _ = Threads.map(Array(0..<Threads.processors), bytesEach: bytesEach) { _ in
            while true {
                while queue({ $0.isFull }) {
                    usleep(1_000)
                }

                guard let (index, item) = queue({ $0.next() }) else { return }
                let result = Result { () throws(Failure) in try work(item) }
                queue { $0.complete(index, with: result) }
            }
        }
    }
}

/// Hands out items, and puts their results back in order.
struct WorkQueue<Item, Output> {
    private let items: AnyIterator<(offset: Int, element: Item)>
    private let progress: (Int) -> Void
    private let consume: (Output) -> Bool

    /// The results that wait for an earlier item, by index.
    private var waiting: [Int: Output] = [:]
    private var consumedCount = 0
    private var isStopped = false

    init(_ items: some Sequence<Item>, progress: @escaping (Int) -> Void, consume: @escaping (Output) -> Bool) {
        self.items = AnyIterator(items.enumerated().makeIterator())
        self.progress = progress
        self.consume = consume
    }

    /// True if too many results are waiting for a slow item. New work then has to wait, which limits memory use.
    var isFull: Bool { !isStopped && waiting.count >= 64 }

    /// Returns the next item and its index, or nil if there is no more work.
    func next() -> (offset: Int, element: Item)? {
        isStopped ? nil : items.next()
    }

    mutating func complete(_ index: Int, with output: Output) {
        waiting[index] = output
        progress(consumedCount + waiting.count)

        while !isStopped, let output = waiting.removeValue(forKey: consumedCount) {
            consumedCount += 1
            isStopped = !consume(output)
        }
    }
}
