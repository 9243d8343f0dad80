// SPDX-License-Identifier: MIT

/// The times at which a state reached its newest indexes.
struct IndexHistory {
    private var reached: [(index: UInt64, at: Instant)] = []
    private static let maxCount = 20_000

    /// Ignores an index that is not above the last one, because a restarted server applies its log again. If its entry
    /// is new, however, the servers have lost their data, and the history starts over.
    mutating func add(_ index: UInt64, at now: Instant, isNew: Bool = false) {
        if let last = reached.last, index <= last.index {
            guard isNew else { return }
            reached = []
        }
        if reached.count == Self.maxCount {
            reached.removeFirst(Self.maxCount / 2)
        }

        reached.append((index, now))
    }

    func time(of index: UInt64) -> Instant? {
        let position = position(from: index)
        return position < reached.count && reached[position].index == index ? reached[position].at : nil
    }

    /// Returns the time at which the first higher index was reached.
    func firstTime(above index: UInt64) -> Instant? {
        let position = position(from: index == .max ? index : index + 1)
        return position < reached.count ? reached[position].at : nil
    }

    /// Returns the first position whose index is at least this one.
    private func position(from index: UInt64) -> Int {
        var low = 0
        var high = reached.count
        while low < high {
            let middle = (low + high) / 2
            if reached[middle].index < index {
                low = middle + 1
            } else {
                high = middle
            }
        }

        return low
    }
}
