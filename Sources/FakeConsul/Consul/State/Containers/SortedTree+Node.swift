// SPDX-License-Identifier: MIT

extension SortedTree {
    /// A node of the tree. A leaf has keys and their values. An inner node has children, with a separator key between
    /// each adjacent pair. Keys before a separator are not greater than it, and keys after it are not less.
    ///
    /// Copies of the map share nodes, so a node must be uniquely referenced before it is mutated.
    final class Node {
        /// The maximum number of keys in a leaf, or of children in an inner node.
        static var capacity: Int { 32 }
        /// A node with fewer entries than this is merged with a sibling that has enough capacity.
        static var minimum: Int { 8 }

        var keys: [Key] = []
        var values: [Value] = []
        var children: [Node] = []
        /// The number of values in this node and below.
        var count = 0
        /// The highest change index of those values.
        var changeIndex: UInt64 = 0

        var isLeaf: Bool { children.isEmpty }
        var fill: Int { isLeaf ? keys.count : children.count }

        func copy() -> Node {
            let copy = Node()
            copy.keys = keys
            copy.values = values
            copy.children = children
            copy.count = count
            copy.changeIndex = changeIndex
            return copy
        }

        func recount() {
            if isLeaf {
                count = keys.count
                changeIndex = values.reduce(0) { Swift.max($0, $1.changeIndex) }
            } else {
                count = children.reduce(0) { $0 + $1.count }
                changeIndex = children.reduce(0) { Swift.max($0, $1.changeIndex) }
            }
        }

        func makeChildUnique(_ index: Int) {
            if !isKnownUniquelyReferenced(&children[index]) {
                children[index] = children[index].copy()
            }
        }
    }
}

// MARK: Searching

extension SortedTree.Node {
    /// Returns the number of keys that satisfy the predicate. Those keys must precede all others.
    @inline(__always) private func partition(_ isBefore: (Key) -> Bool) -> Int {
        var low = 0
        var high = keys.count
        while low < high {
            let middle = (low &+ high) / 2
            if isBefore(keys[middle]) {
                low = middle &+ 1
            } else {
                high = middle
            }
        }

        return low
    }

    func lowerBound(of key: Key) -> Int {
        partition { $0 < key }
    }

    /// Returns the index of the child that contains the key, or would contain it.
    func childIndex(of key: Key) -> Int {
        partition { !(key < $0) }
    }

    func position(of bound: SortedTree.Bound) -> Int {
        partition(bound.isAfter)
    }

    func maxChangeIndex(withPrefix prefix: Key) -> UInt64 {
        let end = position(of: .endOfPrefix(prefix))
        if isLeaf {
            let start = lowerBound(of: prefix)
            return start < end ? values[start..<end].reduce(0) { Swift.max($0, $1.changeIndex) } : 0
        }

        let start = childIndex(of: prefix)
        if start >= end {
            return children[end].maxChangeIndex(withPrefix: prefix)
        }

        // All keys between two separators with the prefix have the prefix, too.
        var result = children[start].maxChangeIndex(withPrefix: prefix)
        for child in children[(start + 1)..<end] {
            result = Swift.max(result, child.changeIndex)
        }

        return Swift.max(result, children[end].maxChangeIndex(withPrefix: prefix))
    }

    func lastKey(before bound: SortedTree.Bound) -> Key? {
        let position = position(of: bound)
        if isLeaf {
            return position > 0 ? keys[position - 1] : nil
        }

        for index in stride(from: position, through: 0, by: -1) {
            if let key = children[index].lastKey(before: bound) {
                return key
            }
        }

        return nil
    }
}

// MARK: Inserting

extension SortedTree.Node {
    typealias Split = (separator: Key, right: SortedTree.Node)

    func insert(_ value: Value, for key: Key) -> (old: Value?, split: Split?) {
        if isLeaf {
            return insertHere(value, for: key)
        }

        let index = childIndex(of: key)
        makeChildUnique(index)
        let (old, childSplit) = children[index].insert(value, for: key)
        updateAggregates(value, insteadOf: old)
        guard let childSplit else { return (old, nil) }

        keys.insert(childSplit.separator, at: index)
        children.insert(childSplit.right, at: index + 1)
        return (old, children.count > Self.capacity ? splitInner() : nil)
    }

    private func insertHere(_ value: Value, for key: Key) -> (old: Value?, split: Split?) {
        let position = lowerBound(of: key)
        if position < keys.count, keys[position] == key {
            let old = values[position]
            values[position] = value
            updateAggregates(value, insteadOf: old)
            return (old, nil)
        }

        keys.insert(key, at: position)
        values.insert(value, at: position)
        updateAggregates(value, insteadOf: nil)
        guard keys.count > Self.capacity else { return (nil, nil) }

        // When keys are inserted in ascending order, this split keeps the leaves full.
        return (nil, splitLeaf(at: position == keys.count - 1 ? position : keys.count / 2))
    }

    private func updateAggregates(_ value: Value, insteadOf old: Value?) {
        if old == nil {
            count += 1
        }

        if let old, old.changeIndex == changeIndex, value.changeIndex < changeIndex {
            recount()
        } else {
            changeIndex = Swift.max(changeIndex, value.changeIndex)
        }
    }

    private func splitLeaf(at middle: Int) -> Split {
        let right = SortedTree.Node()
        right.keys = Array(keys[middle...])
        right.values = Array(values[middle...])
        keys.removeSubrange(middle...)
        values.removeSubrange(middle...)
        recount()
        right.recount()
        return (right.keys[0], right)
    }

    private func splitInner() -> Split {
        let middle = children.count / 2
        let right = SortedTree.Node()
        right.children = Array(children[middle...])
        right.keys = Array(keys[middle...])
        let separator = keys[middle - 1]
        children.removeSubrange(middle...)
        keys.removeSubrange((middle - 1)...)
        recount()
        right.recount()
        return (separator, right)
    }

    func remove(_ key: Key) -> Value? {
        let old: Value
        if isLeaf {
            let position = lowerBound(of: key)
            guard position < keys.count, keys[position] == key else { return nil }
            keys.remove(at: position)
            old = values.remove(at: position)
        } else {
            let index = childIndex(of: key)
            makeChildUnique(index)
            guard let removed = children[index].remove(key) else { return nil }
            old = removed
            rebalanceChild(index)
        }

        count -= 1
        if old.changeIndex == changeIndex {
            recount()
        }

        return old
    }

    /// Removes all keys with this prefix, and appends them and their values to `removed`.
    func removeAll(withPrefix prefix: Key, into removed: inout [SortedTree.Element]) {
        let end = position(of: .endOfPrefix(prefix))
        if isLeaf {
            let start = lowerBound(of: prefix)
            guard start < end else { return }

            for index in start..<end {
                removed.append((keys[index], values[index]))
            }

            keys.removeSubrange(start..<end)
            values.removeSubrange(start..<end)
        } else {
            let start = Swift.min(childIndex(of: prefix), end)
            for index in start...end {
                makeChildUnique(index)
                children[index].removeAll(withPrefix: prefix, into: &removed)
            }

            for index in stride(from: end, through: start, by: -1) where index < children.count {
                rebalanceChild(index)
            }
        }

        recount()
    }

    /// Removes the child if it is empty, or merges it with a sibling if it is underfull.
    private func rebalanceChild(_ index: Int) {
        let child = children[index]
        if child.count == 0 {
            children.remove(at: index)
            if !keys.isEmpty {
                keys.remove(at: Swift.max(0, index - 1))
            }
        } else if child.fill < Self.minimum {
            if index > 0, children[index - 1].fill + child.fill <= Self.capacity {
                join(index - 1)
            } else if index + 1 < children.count, child.fill + children[index + 1].fill <= Self.capacity {
                join(index)
            }
        }
    }

    private func join(_ index: Int) {
        makeChildUnique(index)
        let left = children[index]
        let right = children.remove(at: index + 1)
        let separator = keys.remove(at: index)

        if !left.isLeaf {
            left.keys.append(separator)
        }

        left.keys += right.keys
        left.values += right.values
        left.children += right.children
        left.count += right.count
        left.changeIndex = Swift.max(left.changeIndex, right.changeIndex)
    }
}
