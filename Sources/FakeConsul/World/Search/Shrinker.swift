// SPDX-License-Identifier: MIT

/// Finds a small subset of a run's parts, such as its faults, that still makes it fail, by delta debugging.
///
/// The caller numbers the parts and performs the runs, so these can be synchronous or asynchronous:
///
///     while let candidate = shrinker.nextCandidate() {
///         if fails(with: candidate) {
///             shrinker.accept(candidate)
///         }
///     }
package struct Shrinker: Sendable {
    /// The smallest list that is known to fail.
    private(set) var parts: [Int]
    private var tried: Set<[Int]> = []
    private var suffixLength = 0
    /// The parts that the latest candidate left out; nil while suffixes are tried.
    private var gap: (start: Int, size: Int)?
    private var countBeforePass = 0

    static let maxCandidates = 300
    private static let maxSuffixLength = 3
    private static let maxPartsToPair = 8

    package init(_ parts: [Int]) {
        self.parts = parts
    }

    /// Returns the next list to try, or nil if none is left or the limit is reached.
    package mutating func nextCandidate() -> [Int]? {
        while tried.count < Self.maxCandidates, let candidate = advance() ?? smallSubset() {
            if tried.insert(candidate).inserted {
                return candidate
            }
        }
        return nil
    }

    /// Records that the latest candidate has failed in the same way as the original.
    ///
    /// - Parameter used: the candidate, or those of its parts that took effect before the failure.
    package mutating func accept(_ used: [Int]) {
        parts = used
        // The following parts have moved into the gap.
        gap = gap.map { ($0.start - $0.size, $0.size) }
    }

    /// Returns a single part or a pair that has not been tried. In a race, each part can seem necessary because it
    /// shifts the timing, although the cause also fails without all the others.
    private func smallSubset() -> [Int]? {
        let last = parts.suffix(Self.maxPartsToPair)
        let pairs = last.indices.flatMap { second in last[..<second].map { [$0, last[second]] } }
        return (pairs + last.map { [$0] }).last { $0.count < parts.count && !tried.contains($0) }
    }

    private mutating func advance() -> [Int]? {
        guard !parts.isEmpty else { return nil }

        // The last faults before a failure are its most likely cause.
        if suffixLength <= Self.maxSuffixLength, suffixLength < parts.count {
            defer { suffixLength += 1 }
            return Array(parts.suffix(suffixLength))
        }

        var size = gap?.size ?? parts.count
        var start = (gap?.start ?? 0) + size
        if start >= parts.count {
            // Removing one part can make another one unnecessary, so the last pass is repeated.
            guard size > 1 || parts.count < countBeforePass else { return nil }
            size = max(1, size / 2)
            start = 0
            countBeforePass = parts.count
        }

        gap = (start, size)
        return Array(parts.prefix(start)) + Array(parts.dropFirst(start + size))
    }
}
