// SPDX-License-Identifier: MIT

package enum HashAlgorithm: Sendable {
    case sha256, sha384, sha512

    /// The size of a hash in bytes.
    package var size: Int {
        switch self {
        case .sha256: 32
        case .sha384: 48
        case .sha512: 64
        }
    }

    /// The size of an input block in bytes. HMAC pads its key to this size.
    var blockSize: Int { self == .sha256 ? 64 : 128 }

    package func hash(_ bytes: [UInt8]) -> [UInt8] {
        switch self {
        case .sha256: SHA256.hash(bytes)
        case .sha384: SHA512.hash384(bytes)
        case .sha512: SHA512.hash(bytes)
        }
    }

    /// Returns the HMAC (RFC 2104) of the bytes.
    func hmac(_ bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        var key = key.count > blockSize ? hash(key) : key
        key += [UInt8](repeating: 0, count: blockSize - key.count)
        return hash(key.map { $0 ^ 0x5c } + hash(key.map { $0 ^ 0x36 } + bytes))
    }

    /// Derives `count` bytes from a seed with MGF1 (RFC 8017, B.2.1).
    package func mask(from seed: [UInt8], count: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        var counter: UInt32 = 0
        while bytes.count < count {
            bytes += hash(seed + counter.bigEndianBytes)
            counter += 1
        }

        return Array(bytes.prefix(count))
    }
}
