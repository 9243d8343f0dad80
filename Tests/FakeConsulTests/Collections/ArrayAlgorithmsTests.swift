// SPDX-License-Identifier: MIT

import FakeConsulCollections
import FakeConsulTestSupport
import Testing

/// Compares the overloads for arrays with the standard library's algorithms, which slices use.
struct ArrayAlgorithmsTests {
    private static let arrays: [[Int]] = [[], [1], [2], [1, 3], [2, 4], [1, 2, 3, 2, 5, 6, 7], [2, 2, 1, 1, 4]]

    @Test(arguments: arrays)
    func properties_matchTheStandardLibrary(_ array: [Int]) {
        expectEqual(array.isEmpty, array[...].isEmpty)
        expectEqual(array.indices, array[...].indices)
        expectEqual(array.first, array[...].first)
        expectEqual(array.last, array[...].last)
    }

    @Test(arguments: arrays)
    func searches_matchTheStandardLibrary(_ array: [Int]) {
        expectEqual(array.firstIndex(where: isEven), array[...].firstIndex(where: isEven))
        expectEqual(array.lastIndex(where: isEven), array[...].lastIndex(where: isEven))
        expectEqual(array.first(where: isEven), array[...].first(where: isEven))
        expectEqual(array.last(where: isEven), array[...].last(where: isEven))
        expectEqual(array.contains(where: isEven), array[...].contains(where: isEven))
        expectEqual(array.allSatisfy(isEven), array[...].allSatisfy(isEven))
        expectEqual(array.count(where: isEven), array[...].count(where: isEven))
        expectEqual(array.contains(2), array[...].contains(2))
        expectEqual(array.lastIndex(of: 2), array[...].lastIndex(of: 2))
    }

    @Test(arguments: arrays)
    func transformations_matchTheStandardLibrary(_ array: [Int]) {
        let half = { isEven($0) ? $0 / 2 : nil }
        expectEqual(array.compactMap(half), array[...].compactMap(half))
        expectEqual(array.filter(isEven), Array(array[...].filter(isEven)))

        var odd = array
        var expected = array[...]
        odd.removeAll(where: isEven)
        expected.removeAll(where: isEven)
        expectEqual(odd, Array(expected))
    }

    @Test func removeFirst_returnsTheElement() {
        var array = [1, 2, 3]
        expectEqual(array.removeFirst(), 1)
        expectEqual(array, [2, 3])
    }

    @Test func predicate_isCalledOncePerElement_untilTheResultIsKnown() {
        var seen: [Int] = []
        func recordAndTest(_ number: Int) -> Bool {
            seen.append(number)
            return isEven(number)
        }

        var array = [1, 2, 3, 4, 5]
        _ = array.first(where: recordAndTest)
        expectEqual(seen.takeAll(), [1, 2])
        _ = array.last(where: recordAndTest)
        expectEqual(seen.takeAll(), [5, 4])
        array.removeAll(where: recordAndTest)
        expectEqual(seen, [1, 2, 3, 4, 5])
    }

    private func isEven(_ number: Int) -> Bool {
        number.isMultiple(of: 2)
    }
}
