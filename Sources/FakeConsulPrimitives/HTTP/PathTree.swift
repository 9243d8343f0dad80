// SPDX-License-Identifier: MIT

/// Finds the pattern of a path as Go's `ServeMux` does. A pattern that ends with `/` matches everything below it, and
/// the longest match applies.
///
/// The patterns are in a tree of path segments, so that a lookup does not allocate.
package struct PathTree: Sendable {
    package enum Match: Sendable {
        /// The index of the pattern, and the offset of the tail in the path.
        case pattern(Int, tailStart: Int)
        /// The path only matches a pattern with a trailing slash, so the client is redirected there.
        case redirectToSlash
        case none
    }

    private struct Node {
        var children: [(segment: [UInt8], node: Int)] = []
        /// The pattern that ends here without a slash.
        var exact: Int?
        /// The pattern that ends here with a slash.
        var subtree: Int?
    }

    /// The first node is the root.
    private var nodes = [Node()]

    package init(patterns: [String]) {
        for (index, pattern) in patterns.enumerated() {
            var node = 0
            for segment in Array(pattern.utf8).split(separator: UInt8(ascii: "/")) {
                node = child(segment, of: node) ?? addChild(segment, to: node)
            }

            if pattern.hasSuffix("/") {
                nodes[node].subtree = index
            } else {
                nodes[node].exact = index
            }
        }
    }

    /// - Parameter isEnabled: returns false for the index of a pattern that must be ignored.
    package func match(_ path: [UInt8], where isEnabled: (Int) -> Bool) -> Match {
        var node = 0
        var best = Match.none
        var start = 1

        while start <= path.count {
            let end = path[start...].firstIndex(of: UInt8(ascii: "/")) ?? path.count
            guard let next = child(path[start..<end], of: node) else { break }
            node = next

            if end == path.count, let pattern = nodes[node].exact, isEnabled(pattern) {
                return .pattern(pattern, tailStart: end)
            }
            if let pattern = nodes[node].subtree, isEnabled(pattern) {
                best = end == path.count ? .redirectToSlash : .pattern(pattern, tailStart: end + 1)
            }

            start = end + 1
        }

        return best
    }

    private func child(_ segment: ArraySlice<UInt8>, of node: Int) -> Int? {
        nodes[node].children.first { $0.segment.count == segment.count && $0.segment.elementsEqual(segment) }?.node
    }

    private mutating func addChild(_ segment: ArraySlice<UInt8>, to node: Int) -> Int {
        nodes[node].children.append((Array(segment), nodes.count))
        nodes.append(Node())
        return nodes.count - 1
    }
}
