// SPDX-License-Identifier: MIT

/// A stream of random numbers that depends only on a seed and a name.
///
/// Each part of the simulation forks its own stream by name, so that a change in one part does not affect the random
/// numbers of the others. We implement the generator ourselves (xoshiro256** by Blackman and Vigna, seeded by
/// splitmix64), because the standard library's algorithms may change between versions.
package struct SeededRandom: Sendable {
    /// The key from which this stream and its forks are derived. It does not depend on the numbers drawn so far.
    private let key: UInt64
    private var state: (UInt64, UInt64, UInt64, UInt64)

    package init(seed: UInt64, name: String = "") {
        self.init(key: SeededRandom.mix(seed ^ SeededRandom.mix(FNV1a.hash(name))))
    }

    private init(key: UInt64) {
        self.key = key
        var counter = key
        func draw() -> UInt64 {
            counter &+= 0x9e37_79b9_7f4a_7c15
            return SeededRandom.mix(counter)
        }

        // The state must not be all zero. `mix` is a bijection, so at most one of the four words is zero.
        state = (draw(), draw(), draw(), draw())
    }

    /// Returns an independent stream. The same name always gives the same stream, regardless of the numbers drawn here.
    package func fork(_ name: String) -> SeededRandom {
        SeededRandom(key: SeededRandom.mix(key &+ SeededRandom.mix(FNV1a.hash(name))))
    }

    package mutating func next() -> UInt64 {
        let product = state.1 &* 5
        let result = (product << 7 | product >> 57) &* 9
        let shifted = state.1 << 17
        state.2 ^= state.0
        state.3 ^= state.1
        state.1 ^= state.2
        state.0 ^= state.3
        state.2 ^= shifted
        state.3 = state.3 << 45 | state.3 >> 19
        return result
    }

    /// The output step of splitmix64, which is a bijection.
    fileprivate static func mix(_ value: UInt64) -> UInt64 {
        var z = value
        z = (z ^ (z >> 30)) &* 0xbf58_476d_1ce4_e5b9
        z = (z ^ (z >> 27)) &* 0x94d0_49bb_1331_11eb
        return z ^ (z >> 31)
    }

    /// Returns a uniformly distributed number in `0..<bound`. The bound must not be zero.
    package mutating func below(_ bound: UInt64) -> UInt64 {
        precondition(bound > 0, "bound must be greater than zero")
        // Lemire's method: take the high half of a product, and draw again if the result would be biased.
        var product = next().multipliedFullWidth(by: bound)
        if product.low < bound {
            let threshold = (0 &- bound) % bound
            while product.low < threshold {
                product = next().multipliedFullWidth(by: bound)
            }
        }

        return product.high
    }

    /// Returns a duration in whole nanoseconds, or the lower bound of an empty range.
    package mutating func duration(in range: Range<Duration>) -> Duration {
        let lower = range.lowerBound.nanoseconds
        let width = range.upperBound.nanoseconds &- lower
        guard width > 0 else { return range.lowerBound }
        return .nanoseconds(lower &+ Int64(below(UInt64(width))))
    }

    /// Returns a duration from zero up to the limit, exclusive, or zero if the limit is not positive.
    package mutating func duration(upTo limit: Duration) -> Duration {
        limit > .zero ? duration(in: .zero..<limit) : .zero
    }

    /// Returns true with the given probability. Draws no number for `never` and `always`.
    package mutating func chance(_ ratio: Ratio) -> Bool {
        if ratio.numerator == 0 {
            return false
        }
        if ratio.numerator == ratio.denominator {
            return true
        }

        return below(ratio.denominator) < ratio.numerator
    }

    /// Returns a uniformly chosen element, or nil if the collection is empty.
    package mutating func pick<C: RandomAccessCollection>(from elements: C) -> C.Element? {
        guard !elements.isEmpty else { return nil }
        return elements[elements.index(elements.startIndex, offsetBy: Int(below(UInt64(elements.count))))]
    }

    /// Shuffles the elements (Fisher–Yates). All orders are equally likely.
    package mutating func shuffle<Element>(_ elements: inout [Element]) {
        guard elements.count > 1 else { return }
        for last in stride(from: elements.count - 1, to: 0, by: -1) {
            elements.swapAt(last, Int(below(UInt64(last + 1))))
        }
    }

    package mutating func bytes(_ count: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count)

        while bytes.count < count {
            var word = next()
            for _ in 0..<min(8, count - bytes.count) {
                bytes.append(UInt8(truncatingIfNeeded: word))
                word >>= 8
            }
        }

        return bytes
    }

    /// Returns a random UUID in lower case. Like HashiCorp's go-uuid, it has no version bits.
    package mutating func uuid() -> String {
        String(uuid: bytes(16))
    }

    /// Returns a random UUID for which `isTaken` is false.
    package mutating func uuid(unless isTaken: (String) -> Bool) -> String {
        while true {
            let id = uuid()
            if !isTaken(id) {
                return id
            }
        }
    }
}

extension String {
    /// Formats sixteen bytes as a UUID in lower case.
    package init(uuid bytes: some Sequence<UInt8>) {
        self.init(unsafeUninitializedCapacity: 36) { buffer in
            var position = 0
            func put(_ character: UInt8) {
                buffer[position] = character
                position += 1
            }

            for (index, byte) in bytes.enumerated() {
                if index == 4 || index == 6 || index == 8 || index == 10 {
                    put(UInt8(ascii: "-"))
                }
                for digit in [byte >> 4, byte & 15] {
                    put(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") - 10 + digit)
                }
            }

            return position
        }
    }
}

/// A key that is looked up for every request or message. Its digest is mixed only once, which is much cheaper than
/// `Hasher`.
package protocol FastHashable: Hashable {
    /// A number that is equal for equal keys, and rarely equal for different keys.
    var digest: UInt64 { get }
}

extension FastHashable {
    package func hash(into hasher: inout Hasher) {
        hasher.combine(digest)
    }

    /// The requirement of `Hashable` that sets and dictionaries call. Without it, they would use `hash(into:)`.
    package func _rawHashValue(seed: Int) -> Int {
        Int(truncatingIfNeeded: SeededRandom.mix(digest &+ UInt64(truncatingIfNeeded: seed)))
    }
}
