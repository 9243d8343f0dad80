// SPDX-License-Identifier: MIT

// The standard library implements these members generically. A debug build doesn't specialize them, so each call looks
// up the collection's index and iterator types at run time, which takes far longer than the work itself. Overload
// resolution prefers the versions below, which know that they work on an array. They behave exactly like the originals,
// and callers need not know about them.

extension Array {
    @inlinable package var isEmpty: Bool { count == 0 }
    @inlinable package var indices: Range<Int> { 0..<count }
    @inlinable package var first: Element? { isEmpty ? nil : self[0] }
    @inlinable package var last: Element? { isEmpty ? nil : self[count - 1] }

    @inlinable package func firstIndex(where predicate: (Element) throws -> Bool) rethrows -> Int? {
        for index in indices where try predicate(self[index]) {
            return index
        }
        return nil
    }

    @inlinable package func first(where predicate: (Element) throws -> Bool) rethrows -> Element? {
        guard let index = try firstIndex(where: predicate) else { return nil }
        return self[index]
    }

    @inlinable package func lastIndex(where predicate: (Element) throws -> Bool) rethrows -> Int? {
        for index in indices.reversed() where try predicate(self[index]) {
            return index
        }
        return nil
    }

    @inlinable package func last(where predicate: (Element) throws -> Bool) rethrows -> Element? {
        guard let index = try lastIndex(where: predicate) else { return nil }
        return self[index]
    }

    @inlinable package func contains(where predicate: (Element) throws -> Bool) rethrows -> Bool {
        try firstIndex(where: predicate) != nil
    }

    @inlinable package func allSatisfy(_ predicate: (Element) throws -> Bool) rethrows -> Bool {
        try !contains { try !predicate($0) }
    }

    @inlinable package func filter(_ isIncluded: (Element) throws -> Bool) rethrows -> [Element] {
        var result: [Element] = []
        for index in indices where try isIncluded(self[index]) {
            result.append(self[index])
        }
        return result
    }

    @inlinable package func count(where predicate: (Element) throws -> Bool) rethrows -> Int {
        var result = 0
        for index in indices where try predicate(self[index]) {
            result += 1
        }
        return result
    }

    @discardableResult
    @inlinable package mutating func removeFirst() -> Element {
        remove(at: 0)
    }

    @inlinable package mutating func removeAll(where shouldBeRemoved: (Element) throws -> Bool) rethrows {
        guard var end = try firstIndex(where: shouldBeRemoved) else { return }
        for index in end + 1..<count where try !shouldBeRemoved(self[index]) {
            swapAt(end, index)
            end += 1
        }

        while count > end {
            remove(at: count - 1)
        }
    }

    @inlinable package func compactMap<Result>(_ transform: (Element) throws -> Result?) rethrows -> [Result] {
        var results: [Result] = []
        for index in indices {
            if let result = try transform(self[index]) {
                results.append(result)
            }
        }
        return results
    }
}

extension Array where Element: Equatable {
    @inlinable package func contains(_ element: Element) -> Bool {
        contains { $0 == element }
    }

    @inlinable package func lastIndex(of element: Element) -> Int? {
        lastIndex { $0 == element }
    }
}
