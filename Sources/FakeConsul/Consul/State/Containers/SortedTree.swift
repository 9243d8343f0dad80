// SPDX-License-Identifier: MIT

/// An ordered key that supports prefix tests. Keys with a common prefix must be contiguous in the order.
protocol PrefixedKey: Comparable {
    func hasPrefix(_ prefix: Self) -> Bool
}

extension KVKey: PrefixedKey {}

/// A value that carries the index of its last change.
protocol ChangeIndexed {
    var changeIndex: UInt64 { get }
}

/// An ordered map with value semantics: a B+ tree whose nodes are shared by copies of the map until one of them
/// changes.
///
/// Copying takes constant time, even for a snapshot of a million keys. A later write only copies the path to the
/// changed leaf. Each node stores the number of values below it and their highest change index, so the newest change
/// under a prefix is found without visiting every key. Lookup, insertion and removal take logarithmic time, and each
/// step of an iteration takes constant time.
struct SortedTree<Key: PrefixedKey, Value: ChangeIndexed> {
    typealias Element = (key: Key, value: Value)

    private(set) var root: Node

    init() {
        root = Node()
    }

    var count: Int { root.count }
    var isEmpty: Bool { root.count == 0 }

    /// The value of the key, or nil. Setting nil removes it.
    subscript(key: Key) -> Value? {
        get {
            var node = root
            while !node.isLeaf {
                node = node.children[node.childIndex(of: key)]
            }

            let position = node.lowerBound(of: key)
            guard position < node.keys.count, node.keys[position] == key else { return nil }
            return node.values[position]
        }
        set {
            if let newValue {
                insert(newValue, for: key)
            } else {
                remove(key)
            }
        }
    }

    @discardableResult
    mutating func insert(_ value: Value, for key: Key) -> Value? {
        makeRootUnique()
        let (old, split) = root.insert(value, for: key)
        if let split {
            let top = Node()
            top.keys = [split.separator]
            top.children = [root, split.right]
            top.recount()
            root = top
        }

        return old
    }

    @discardableResult
    mutating func remove(_ key: Key) -> Value? {
        makeRootUnique()
        let old = root.remove(key)
        collapseRoot()
        return old
    }

    /// Removes all keys with this prefix. Returns the removed entries in order.
    @discardableResult
    mutating func removeAll(withPrefix prefix: Key) -> [Element] {
        guard containsKey(withPrefix: prefix) else { return [] }
        makeRootUnique()
        var removed: [Element] = []
        root.removeAll(withPrefix: prefix, into: &removed)
        collapseRoot()
        return removed
    }

    func containsKey(withPrefix prefix: Key) -> Bool {
        var iterator = makeIterator(from: .key(prefix))
        return iterator.next()?.key.hasPrefix(prefix) ?? false
    }

    /// Returns the highest change index of the values whose keys have this prefix, or 0 if there are none.
    func maxChangeIndex(withPrefix prefix: Key) -> UInt64 {
        root.maxChangeIndex(withPrefix: prefix)
    }

    func lastKey(before bound: Bound) -> Key? {
        root.lastKey(before: bound)
    }

    private mutating func makeRootUnique() {
        if !isKnownUniquelyReferenced(&root) {
            root = root.copy()
        }
    }

    private mutating func collapseRoot() {
        if root.count == 0 {
            root = Node()
        } else {
            while root.children.count == 1 {
                root = root.children[0]
            }
        }
    }
}

extension SortedTree {
    /// A position between keys.
    enum Bound {
        /// Just before the key, whether it exists or not.
        case key(Key)
        /// Just after the last key with this prefix.
        case endOfPrefix(Key)

        func isAfter(_ key: Key) -> Bool {
            switch self {
            case .key(let bound): key < bound
            case .endOfPrefix(let prefix): key < prefix || key.hasPrefix(prefix)
            }
        }
    }
}

extension SortedTree: Sequence {
    /// Iterates over the map in key order.
    struct Iterator: IteratorProtocol {
        /// The inner nodes on the path to the leaf, each with the next child to visit.
        private var path: [(node: Node, next: Int)] = []
        private var leaf: Node
        private var position = 0

        init(root: Node, from bound: Bound?) {
            leaf = root
            while !leaf.isLeaf {
                let child = bound.map { leaf.position(of: $0) } ?? 0
                path.append((leaf, child + 1))
                leaf = leaf.children[child]
            }

            position = bound.map { leaf.position(of: $0) } ?? 0
        }

        mutating func next() -> Element? {
            while position == leaf.keys.count {
                guard enterNextLeaf() else { return nil }
            }
            defer { position += 1 }
            return (leaf.keys[position], leaf.values[position])
        }

        private mutating func enterNextLeaf() -> Bool {
            while let last = path.last, last.next == last.node.children.count {
                path.removeLast()
            }

            guard let last = path.last else { return false }

            path[path.count - 1].next += 1
            leaf = last.node.children[last.next]

            while !leaf.isLeaf {
                path.append((leaf, 1))
                leaf = leaf.children[0]
            }

            position = 0
            return true
        }
    }

    func makeIterator() -> Iterator {
        Iterator(root: root, from: nil)
    }

    func makeIterator(from bound: Bound) -> Iterator {
        Iterator(root: root, from: bound)
    }

    func entries(withPrefix prefix: Key) -> PrefixEntries {
        PrefixEntries(map: self, prefix: prefix)
    }

    struct PrefixEntries: Sequence, IteratorProtocol {
        private var iterator: SortedTree.Iterator
        private let prefix: Key

        init(map: SortedTree, prefix: Key) {
            iterator = map.makeIterator(from: .key(prefix))
            self.prefix = prefix
        }

        mutating func next() -> Element? {
            guard let entry = iterator.next(), entry.key.hasPrefix(prefix) else { return nil }
            return entry
        }
    }
}

extension SortedTree where Key == KVKey {
    /// Returns the prefix to watch for a read of all keys with the given prefix.
    ///
    /// If there are none, Consul watches the deepest radix tree node on the path to that prefix, so changes to
    /// neighbouring keys also wake the read. The returned prefix covers the same keys as that node.
    func watchedPrefix(of prefix: KVKey) -> KVKey {
        if prefix.isEmpty || containsKey(withPrefix: prefix) {
            return prefix
        }
        let node = prefix.prefix(sharedLength(prefix))
        return node.isEmpty ? .empty : prefix.prefix(sharedLength(node) + 1)
    }

    /// Returns the length of the longest prefix that `prefix` shares with a key that doesn't start with it.
    private func sharedLength(_ prefix: KVKey) -> Int {
        let before = lastKey(before: .key(prefix))
        var following = makeIterator(from: .endOfPrefix(prefix))
        let after = following.next()?.key
        return Swift.max(
            before?.commonPrefixLength(with: prefix) ?? 0,
            after?.commonPrefixLength(with: prefix) ?? 0
        )
    }
}

extension SortedTree: BinaryCodable where Key: BinaryCodable, Value: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.uint(UInt64(count))
        for (key, value) in self {
            writer.value(key)
            writer.value(value)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        self.init()
        for (key, value) in try reader.array(
            { (reader) throws(FormatError) in (try reader.value(Key.self), try reader.value(Value.self)) }
        ) {
            self[key] = value
        }
    }
}

extension BinaryWriter {
    /// Writes the values of a tree. Its keys can be derived from them.
    mutating func values<Key, Value: BinaryCodable>(of tree: SortedTree<Key, Value>) {
        uint(UInt64(tree.count))
        for entry in tree {
            value(entry.value)
        }
    }
}

// The tree is copy-on-write, so shared storage never changes.
extension SortedTree: @unchecked Sendable where Key: Sendable, Value: Sendable {}
