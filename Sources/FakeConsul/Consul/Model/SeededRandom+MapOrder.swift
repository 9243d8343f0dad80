// SPDX-License-Identifier: MIT

extension SeededRandom {
    /// The number of entries that a Go map stores in the order of their insertion.
    private static let smallMapSize = 8

    /// Returns elements in an order in which Go could iterate over a map, after they were inserted in the given order.
    ///
    /// Go starts at a random slot of a small map, even at an empty one. The result is therefore a rotation, and most
    /// often the original order.
    mutating func inMapOrder<Element>(_ elements: [Element]) -> [Element] {
        guard elements.count > 1 else { return elements }

        if elements.count > Self.smallMapSize {
            var shuffled = elements
            shuffle(&shuffled)
            return shuffled
        }

        let start = Int(below(UInt64(Self.smallMapSize)))
        return start < elements.count ? Array(elements[start...]) + Array(elements[..<start]) : elements
    }

    /// Returns some of a map's entries in an order in which Go could iterate over the whole map.
    ///
    /// - Parameter rank: returns a number that is higher for entries that were inserted later.
    mutating func inMapOrder<Entry>(
        _ entries: [Entry],
        insertedBy rank: (Entry) -> UInt64,
        where isIncluded: (Entry) -> Bool
    ) -> [Entry] {
        var included = entries.filter(isIncluded)
        guard included.count > 1 else { return included }

        if entries.count > Self.smallMapSize {
            shuffle(&included)
            return included
        }

        return inMapOrder(entries.sorted { rank($0) < rank($1) }).filter(isIncluded)
    }
}
