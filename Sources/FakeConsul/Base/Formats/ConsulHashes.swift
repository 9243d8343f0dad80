// SPDX-License-Identifier: MIT

/// BLAKE2b with 256 bits and no key (RFC 7693). Consul hashes ACL policies, roles and tokens with it.
enum BLAKE2b {
    private static let schedule: [[Int]] = [
        [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15],
        [14, 10, 4, 8, 9, 15, 13, 6, 1, 12, 0, 2, 11, 7, 5, 3],
        [11, 8, 12, 0, 5, 2, 15, 13, 10, 14, 3, 6, 7, 1, 9, 4],
        [7, 9, 3, 1, 13, 12, 11, 14, 2, 6, 5, 10, 4, 0, 15, 8],
        [9, 0, 5, 7, 2, 4, 10, 15, 14, 1, 11, 12, 6, 8, 3, 13],
        [2, 12, 6, 10, 0, 11, 8, 3, 4, 13, 7, 5, 15, 14, 1, 9],
        [12, 5, 1, 15, 14, 13, 4, 10, 0, 7, 6, 3, 9, 2, 8, 11],
        [13, 11, 7, 14, 12, 1, 3, 9, 5, 0, 15, 4, 8, 6, 2, 10],
        [6, 15, 14, 9, 11, 3, 0, 8, 12, 2, 13, 7, 1, 4, 10, 5],
        [10, 2, 8, 4, 7, 6, 1, 5, 15, 11, 9, 14, 3, 12, 13, 0],
    ]

    /// The columns and then the diagonals that a round mixes.
    private static let lanes = [
        (0, 4, 8, 12),
        (1, 5, 9, 13),
        (2, 6, 10, 14),
        (3, 7, 11, 15),
        (0, 5, 10, 15),
        (1, 6, 11, 12),
        (2, 7, 8, 13),
        (3, 4, 9, 14),
    ]

    static func hash256(_ bytes: [UInt8]) -> [UInt8] {
        var state = SHA2.squareRoots
        state[0] ^= 0x0101_0000 ^ 32
        var start = 0

        // The last block is flagged as final. Even an empty input has one.
        while bytes.count - start > 128 {
            compress(&state, bytes[start..<start + 128], count: start + 128, isLast: false)
            start += 128
        }

        compress(&state, bytes[start...], count: bytes.count, isLast: true)
        return state.prefix(4).flatMap(\.littleEndianBytes)
    }

    private static func compress(
        _ state: inout [UInt64],
        _ block: ArraySlice<UInt8>,
        count: Int,
        isLast: Bool
    ) {
        var words = [UInt64](repeating: 0, count: 16)
        for (index, byte) in block.enumerated() {
            words[index / 8] |= UInt64(byte) << UInt64(index % 8 * 8)
        }

        var v = state + SHA2.squareRoots
        v[12] ^= UInt64(count)

        if isLast {
            v[14] = ~v[14]
        }

        for round in 0..<12 {
            let order = schedule[round % 10]
            for (index, lane) in lanes.enumerated() {
                mix(&v, lane, words[order[2 * index]], words[order[2 * index + 1]])
            }
        }

        for index in 0..<8 {
            state[index] ^= v[index] ^ v[index + 8]
        }
    }

    private static func mix(_ v: inout [UInt64], _ lane: (Int, Int, Int, Int), _ x: UInt64, _ y: UInt64) {
        let (a, b, c, d) = lane
        v[a] = v[a] &+ v[b] &+ x
        v[d] = rotate(v[d] ^ v[a], 32)
        v[c] = v[c] &+ v[d]
        v[b] = rotate(v[b] ^ v[c], 24)
        v[a] = v[a] &+ v[b] &+ y
        v[d] = rotate(v[d] ^ v[a], 16)
        v[c] = v[c] &+ v[d]
        v[b] = rotate(v[b] ^ v[c], 63)
    }

    private static func rotate(_ word: UInt64, _ count: UInt64) -> UInt64 {
        word >> count | word << (64 - count)
    }
}

/// The hash of a Go value, as version 1 of mitchellh/hashstructure computes it. Consul uses it for the `Hash` of
/// configuration entries and the discovery chain's `CustomizationHash`. Build it from the leaves up:
///
///     StructureHash.structure("MeshGatewayConfig", [("Mode", .string(mode))])
struct StructureHash: Equatable, Sendable {
    let value: UInt64

    static func string(_ text: String) -> StructureHash {
        StructureHash(value: mix(text.utf8))
    }

    /// Hashes an `int`, `int64` or `time.Duration`.
    static func int(_ number: Int64) -> StructureHash {
        uint(UInt64(bitPattern: number))
    }

    static func uint(_ number: UInt64) -> StructureHash {
        narrow(number, bytes: 8)
    }

    /// Hashes an integer type that is `bytes` bytes wide.
    static func narrow(_ number: UInt64, bytes: Int) -> StructureHash {
        StructureHash(value: withUnsafeBytes(of: number.littleEndian) { mix($0.prefix(bytes)) })
    }

    static func bool(_ flag: Bool) -> StructureHash {
        narrow(flag ? 1 : 0, bytes: 1)
    }

    static func double(_ number: Double) -> StructureHash {
        uint(number.bitPattern)
    }

    /// The hash of a nil pointer or interface. Nil lists and maps are hashed like empty ones.
    static let none = int(0)

    /// Hashes a list. The order of its elements matters.
    static func list(_ elements: [StructureHash]) -> StructureHash {
        elements.reduce(StructureHash(value: 0)) { ordered($0, $1) }
    }

    /// Hashes a map. The order of its entries doesn't matter.
    static func map(_ entries: [(key: StructureHash, value: StructureHash)]) -> StructureHash {
        StructureHash(value: entries.reduce(0) { $0 ^ ordered($1.key, $1.value).value })
    }

    /// Hashes a struct. Pass the exported fields that its tags don't exclude, and embedded structs by name.
    static func structure(
        _ name: String,
        _ fields: [(name: String, value: StructureHash)]
    ) -> StructureHash {
        StructureHash(
            value: fields.reduce(string(name).value) {
                $0 ^ ordered(string($1.name), $1.value).value
            }
        )
    }

    private static func ordered(_ a: StructureHash, _ b: StructureHash) -> StructureHash {
        StructureHash(
            value: withUnsafeBytes(of: b.value.littleEndian) {
                mix($0, into: uint(a.value).value)
            }
        )
    }

    /// Mixes bytes into a hash: FNV-1 with 64 bits (Go's `fnv.New64`).
    private static func mix(
        _ bytes: some Sequence<UInt8>,
        into hash: UInt64 = 0xcbf2_9ce4_8422_2325
    ) -> UInt64 {
        bytes.reduce(hash) { $0 &* 0x100_0000_01b3 ^ UInt64($1) }
    }
}
