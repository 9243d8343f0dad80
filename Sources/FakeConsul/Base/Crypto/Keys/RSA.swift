// SPDX-License-Identifier: MIT

/// An RSA public key (RFC 8017).
package struct RSAPublicKey: Sendable, Equatable {
    /// Both are big-endian, without leading zeros.
    let modulus: [UInt8]
    let exponent: [UInt8]

    /// The maximum key size in bits. Larger keys would let a client tie up a server's CPU.
    static let maxBitCount = 8192

    init(modulus: [UInt8], exponent: [UInt8]) throws(CryptoError) {
        self.modulus = BigEndian.trimmed(modulus)
        self.exponent = BigEndian.trimmed(exponent)
        let bits = BigEndian.bitCount(self.modulus)
        guard let last = self.modulus.last, last & 1 == 1, bits > 1, bits <= Self.maxBitCount else {
            throw CryptoError("crypto/rsa: unsupported modulus")
        }
        guard BigEndian.bitCount(self.exponent) <= 31,
            let last = self.exponent.last,
            last & 1 == 1,
            self.exponent != [1]
        else {
            throw CryptoError("crypto/rsa: unsupported public exponent")
        }
    }

    var bitCount: Int { BigEndian.bitCount(modulus) }

    /// Returns true for a valid signature of the hash with PKCS #1 v1.5 padding (8.2.2).
    func verifyPKCS1(_ hash: [UInt8], signature: [UInt8], _ algorithm: HashAlgorithm) -> Bool {
        guard let message = recoverMessage(signature),
            let expected = Self.padded(hash, algorithm, size: modulus.count)
        else {
            return false
        }
        return message == expected
    }

    /// Returns the padded `DigestInfo` of a hash (9.2), or nil if the key is too short for it.
    static func padded(_ hash: [UInt8], _ algorithm: HashAlgorithm, size: Int) -> [UInt8]? {
        let digest = DERWriter.sequence { der in
            der.sequence { der in
                der.objectID(algorithm.objectID)
                der.null()
            }
            der.octets(hash)
        }

        let padding = size - digest.count - 3
        guard padding >= 8 else { return nil }
        return [0, 1] + [UInt8](repeating: 0xff, count: padding) + [0] + digest
    }

    /// Returns true for a valid signature of the hash with PSS padding (8.1.2, 9.1.2) and a salt of any length.
    func verifyPSS(_ hash: [UInt8], signature: [UInt8], _ algorithm: HashAlgorithm) -> Bool {
        guard var message = recoverMessage(signature) else { return false }

        let bits = bitCount - 1
        let size = (bits + 7) / 8
        if size < message.count {
            guard message.removeFirst() == 0 else { return false }
        }

        guard message.count >= algorithm.size + 2, message.last == 0xbc else { return false }

        let split = message.count - algorithm.size - 1
        let digest = Array(message[split..<message.count - 1])
        let spare: UInt8 = 0xff >> UInt8(8 * size - bits)
        guard message[0] & ~spare == 0 else { return false }

        var block = zip(message[..<split], algorithm.mask(from: digest, count: split)).map { $0 ^ $1 }
        block[0] &= spare
        guard let start = block.firstIndex(where: { $0 != 0 }), block[start] == 1 else { return false }

        let salt = Array(block[(start + 1)...])
        return algorithm.hash([UInt8](repeating: 0, count: 8) + hash + salt) == digest
    }

    /// Recovers the padded hash from a signature. Returns nil if the signature has the wrong length or is out of range.
    private func recoverMessage(_ signature: [UInt8]) -> [UInt8]? {
        guard signature.count == modulus.count else { return nil }
        let field = WideField(modulus: modulus)
        guard let number = field.element(signature) else { return nil }
        return field.bytes(field.power(number, exponent))
    }
}

/// An RSA private key (RFC 8017, 3.2).
package struct RSAPrivateKey: Sendable, Equatable {
    let publicKey: RSAPublicKey
    let exponent: [UInt8]
    let primes: [[UInt8]]
}

extension RSAPrivateKey {
    /// Reads an `RSAPrivateKey` (RFC 8017, A.1.2).
    init(pkcs1: [UInt8]) throws(CryptoError) {
        var fields = try DERReader.sequence(pkcs1)
        guard try fields.readSmallInteger() == 0 else {
            throw CryptoError("x509: unsupported private key version")
        }

        publicKey = try RSAPublicKey(modulus: fields.readUnsigned(), exponent: fields.readUnsigned())
        exponent = try fields.readUnsigned()
        primes = [try fields.readUnsigned(), try fields.readUnsigned()]
        guard primes.allSatisfy({ BigEndian.bitCount($0) > 1 }) else {
            throw CryptoError("crypto/rsa: invalid prime")
        }
        guard BigEndian.multiply(primes[0], primes[1]) == publicKey.modulus else {
            throw CryptoError("crypto/rsa: invalid modulus")
        }
        guard BigEndian.isLess(exponent, publicKey.modulus) else {
            throw CryptoError("crypto/rsa: invalid exponents")
        }
    }

    var pkcs1: [UInt8] {
        let field = WideField(modulus: primes[0])
        let coefficient = field.bytes(field.inverse(field.reduced(primes[1])))
        return DERWriter.sequence { der in
            der.unsigned(0)
            der.unsigned(publicKey.modulus)
            der.unsigned(publicKey.exponent)
            der.unsigned(exponent)

            for prime in primes {
                der.unsigned(prime)
            }

            for prime in primes {
                der.unsigned(BigEndian.remainder(exponent, by: BigEndian.subtract(prime, [1])))
            }

            der.unsigned(coefficient)
        }
    }

    /// Signs a hash with PKCS #1 v1.5 padding. Returns an empty array if the key is too short for it.
    func signPKCS1(_ hash: [UInt8], _ algorithm: HashAlgorithm) -> [UInt8] {
        let field = WideField(modulus: publicKey.modulus)
        guard let message = RSAPublicKey.padded(hash, algorithm, size: field.size),
            let number = field.element(message)
        else {
            return []
        }

        return field.bytes(field.power(number, exponent))
    }

    /// Generates a key. `bits` must be a multiple of 16 and at least 512.
    static func generate(bits: Int, random: (_ count: Int) -> [UInt8]) -> RSAPrivateKey {
        precondition(bits >= 512 && bits % 16 == 0, "no RSA key has \(bits) bits")
        while true {
            let primes = [prime(bits: bits / 2, random), prime(bits: bits / 2, random)]
            let modulus = BigEndian.multiply(primes[0], primes[1])
            guard primes[0] != primes[1],
                BigEndian.bitCount(modulus) == bits,
                let key = try? RSAPublicKey(modulus: modulus, exponent: [1, 0, 1]),
                let exponent = privateExponent(primes)
            else {
                continue
            }

            return RSAPrivateKey(publicKey: key, exponent: exponent, primes: primes)
        }
    }

    /// Returns the private exponent: the inverse of 65537 modulo (p − 1)(q − 1). It takes the multiple of that product
    /// that is −1 modulo 65537, adds one and divides by 65537.
    private static func privateExponent(_ primes: [[UInt8]]) -> [UInt8]? {
        let order = BigEndian.multiply(
            BigEndian.subtract(primes[0], [1]),
            BigEndian.subtract(primes[1], [1])
        )

        let field = Field256(modulus: [1, 0, 1])
        let small = field.reduced(order)
        guard small != field.zero else { return nil }

        let factor = field.bytes(field.negate(field.inverse(small)))
        var sum = [0] + BigEndian.multiply(order, factor)
        for index in sum.indices.reversed() {
            sum[index] &+= 1
            if sum[index] != 0 {
                break
            }
        }

        var remainder = 0
        return BigEndian.trimmed(
            sum.map { byte in
                let value = remainder << 8 | Int(byte)
                remainder = value % 65537
                return UInt8(value / 65537)
            }
        )
    }

    /// Returns a random prime whose two highest bits are set, so that the product of two such primes has full length.
    private static func prime(bits: Int, _ random: (Int) -> [UInt8]) -> [UInt8] {
        while true {
            var candidate = random(bits / 8)
            candidate[0] |= 0xc0
            candidate[candidate.count - 1] |= 1

            if !smallPrimes.contains(where: { prime in candidate.reduce(0) { ($0 << 8 | Int($1)) % prime } == 0 }),
                isProbablyPrime(candidate)
            {
                return candidate
            }
        }
    }

    private static let smallPrimes = (3..<2000).filter { number in
        !(2..<number).contains { number % $0 == 0 }
    }

    /// Runs the Miller–Rabin test. The error probability is below 2⁻¹⁰⁰ (FIPS 186-4, C.3).
    private static func isProbablyPrime(_ number: [UInt8]) -> Bool {
        let field = WideField(modulus: number)
        let minusOne = field.negate(field.one)
        var odd = BigEndian.subtract(number, [1])
        var halvings = 0

        while let last = odd.last, last & 1 == 0 {
            odd = BigEndian.shiftRight(odd, 1)
            halvings += 1
        }

        return [2, 3, 5, 7, 11].allSatisfy { base in
            var power = field.power(field.element(base), odd)
            if power == field.one || power == minusOne {
                return true
            }

            for _ in 1..<max(halvings, 1) {
                power = field.square(power)
                if power == minusOne {
                    return true
                }
            }

            return false
        }
    }
}
