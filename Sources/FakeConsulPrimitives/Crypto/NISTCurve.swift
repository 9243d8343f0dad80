// SPDX-License-Identifier: MIT

/// A prime curve of FIPS 186-4 (D.1.2), `y² = x³ − 3x + b`. Coordinates are elements of `field`, scalars of `order`.
struct NISTCurve<Field: PrimeField>: Sendable {
    /// A point in Jacobian coordinates. The point at infinity has a zero `z`.
    struct Point: Sendable {
        var x, y, z: Field.Element
    }

    let field, order: Field
    let generator: Point
    private let b: Field.Element
    /// Precomputed points for `multiplyGenerator`: all sums of eight multiples of the generator, which are `order.size`
    /// doublings apart. The bits of the index select which of the eight a sum contains. Empty for rarely used curves.
    private var multiples: [Point] = []

    /// Creates a curve from its constants in hexadecimal.
    init(field: String, order: String, b: String, x: String, y: String, isPrecomputed: Bool = false) {
        func bytes(_ text: String) -> [UInt8] {
            let digits = text.utf8.compactMap(\.hexDigit)
            return stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
        }

        self.field = Field(modulus: bytes(field))
        self.order = Field(modulus: bytes(order))
        self.b = self.field.reduced(bytes(b))
        generator = Point(
            x: self.field.reduced(bytes(x)),
            y: self.field.reduced(bytes(y)),
            z: self.field.one
        )

        guard isPrecomputed else { return }

        var sums = [infinity]
        var base = generator
        for tooth in 0..<8 {
            if tooth > 0 {
                for _ in 0..<self.order.size {
                    base = double(base)
                }
            }
            sums += sums.map { add($0, base) }
        }

        multiples = sums
    }

    var infinity: Point { Point(x: field.one, y: field.one, z: field.zero) }

    func isInfinity(_ point: Point) -> Bool {
        point.z == field.zero
    }

    /// Decodes an uncompressed point. Returns nil if it is not on the curve.
    func point(_ bytes: [UInt8]) -> Point? {
        let size = field.size
        guard bytes.count == 2 * size + 1,
            bytes[0] == 4,
            let x = field.element(Array(bytes[1...size])),
            let y = field.element(Array(bytes[(size + 1)...]))
        else {
            return nil
        }

        let cube = field.multiply(field.square(x), x)
        let right = field.add(field.subtract(cube, field.multiply(x, field.element(3))), b)
        return field.square(y) == right ? Point(x: x, y: y, z: field.one) : nil
    }

    /// Encodes a point in uncompressed form. It must not be the point at infinity.
    func bytes(_ point: Point) -> [UInt8] {
        let (x, y) = affine(point)
        return [4] + field.bytes(x) + field.bytes(y)
    }

    func affine(_ point: Point) -> (x: Field.Element, y: Field.Element) {
        let inverse = field.inverse(point.z)
        let square = field.square(inverse)
        return (field.multiply(point.x, square), field.multiply(point.y, field.multiply(square, inverse)))
    }

    /// Uses "dbl-2001-b" of the Explicit-Formulas Database, for a = −3.
    func double(_ p: Point) -> Point {
        let delta = field.square(p.z)
        let gamma = field.square(p.y)
        let beta = field.multiply(p.x, gamma)
        let product = field.multiply(field.subtract(p.x, delta), field.add(p.x, delta))
        let alpha = field.add(field.double(product), product)
        let fourBeta = field.double(field.double(beta))
        let x = field.subtract(field.square(alpha), field.double(fourBeta))
        let sum = field.square(field.add(p.y, p.z))
        let z = field.subtract(field.subtract(sum, gamma), delta)
        let eightSquares = field.double(field.double(field.double(field.square(gamma))))
        let y = field.subtract(field.multiply(alpha, field.subtract(fourBeta, x)), eightSquares)
        return Point(x: x, y: y, z: z)
    }

    /// Uses "add-1998-cmo-2". Infinity, equal points and opposite points are special cases.
    func add(_ p: Point, _ q: Point) -> Point {
        if isInfinity(p) {
            return q
        }
        if isInfinity(q) {
            return p
        }

        let pz = field.square(p.z)
        let qz = field.square(q.z)
        let u1 = field.multiply(p.x, qz)
        let u2 = field.multiply(q.x, pz)
        let s1 = field.multiply(p.y, field.multiply(q.z, qz))
        let s2 = field.multiply(q.y, field.multiply(p.z, pz))
        let h = field.subtract(u2, u1)
        let r = field.subtract(s2, s1)

        if h == field.zero {
            return r == field.zero ? double(p) : infinity
        }

        let square = field.square(h)
        let cube = field.multiply(h, square)
        let v = field.multiply(u1, square)
        let x = field.subtract(field.subtract(field.square(r), cube), field.double(v))
        let y = field.subtract(field.multiply(r, field.subtract(v, x)), field.multiply(s1, cube))
        return Point(x: x, y: y, z: field.multiply(h, field.multiply(p.z, q.z)))
    }

    func multiply(_ scalar: Field.Element, _ point: Point) -> Point {
        combine(point, times: order.bytes(scalar), neutral: infinity, double: double, add: add)
    }

    /// Returns `scalar × generator`, using the fixed-base comb method with eight teeth: each step consumes eight bits
    /// of the scalar.
    func multiplyGenerator(_ scalar: Field.Element) -> Point {
        guard !multiples.isEmpty else { return multiply(scalar, generator) }

        let bytes = order.bytes(scalar)
        let size = order.size
        var sum = infinity
        for column in (0..<size).reversed() {
            var index = 0
            for tooth in (0..<8).reversed() {
                let bitIndex = column + tooth * size
                index = index << 1 | Int(bytes[size - 1 - bitIndex / 8] >> UInt8(bitIndex % 8) & 1)
            }

            sum = double(sum)
            if index > 0 {
                sum = add(sum, multiples[index])
            }
        }

        return sum
    }
}

/// ECDSA (FIPS 186-4, 6) with deterministic nonces (RFC 6979): the same key and message always give the same signature.
///
/// `CurveGroup` erases the field's type, so `@_specialize` makes the compiler emit a fast version for `Field256`.
extension NISTCurve: CurveGroup {
    /// Derives a key from random bytes. If the input is 8 bytes longer than the order, the keys are uniformly
    /// distributed (FIPS 186-4 B.4.1).
    func privateKey(from random: [UInt8]) -> [UInt8] {
        let value = order.reduced(random)
        return order.bytes(value == order.zero ? order.one : value)
    }

    /// Returns the uncompressed public point of a private key, or nil if the key is zero or not less than the order.
    @_specialize(where Field == Field256) func publicKey(of key: [UInt8]) -> [UInt8]? {
        guard let scalar = order.element(key), scalar != order.zero else { return nil }
        return bytes(multiplyGenerator(scalar))
    }

    func isPrivateKey(_ key: [UInt8]) -> Bool {
        order.element(key).map { $0 != order.zero } ?? false
    }

    @_specialize(where Field == Field256) func isPublicKey(_ bytes: [UInt8]) -> Bool {
        point(bytes) != nil
    }

    /// Returns the signature's `r` and `s`, each padded to the size of the order, or nil if the key is invalid.
    @_specialize(where Field == Field256) func sign(
        _ hash: [UInt8],
        key: [UInt8],
        _ algorithm: HashAlgorithm
    ) -> (r: [UInt8], s: [UInt8])? {
        guard let secret = order.element(key), secret != order.zero else { return nil }

        let message = order.reduced(leftmost(hash))
        var nonces = Nonces(
            key: order.bytes(secret),
            message: order.bytes(message),
            algorithm,
            order: order
        )

        while true {
            let nonce = nonces.next()
            let r = order.reduced(field.bytes(affine(multiplyGenerator(nonce)).x))
            let sum = order.add(message, order.multiply(r, secret))
            let s = order.multiply(order.inverse(nonce), sum)

            if r != order.zero, s != order.zero {
                return (order.bytes(r), order.bytes(s))
            }
        }
    }

    @_specialize(where Field == Field256) func verify(
        _ hash: [UInt8],
        r: [UInt8],
        s: [UInt8],
        key: [UInt8]
    ) -> Bool {
        guard let r = order.element(r),
            let s = order.element(s),
            r != order.zero,
            s != order.zero,
            let key = point(key)
        else {
            return false
        }

        let inverse = order.inverse(s)
        let message = order.reduced(leftmost(hash))
        let point = add(
            multiplyGenerator(order.multiply(message, inverse)),
            multiply(order.multiply(r, inverse), key)
        )

        return !isInfinity(point) && order.reduced(field.bytes(affine(point).x)) == r
    }

    /// Truncates a hash to the size of the order. Whole bytes suffice: only P-521's order isn't byte-aligned, and it is
    /// longer than any supported hash.
    private func leftmost(_ hash: [UInt8]) -> [UInt8] {
        Array(hash.prefix(order.size))
    }

    /// The nonces for a key and a message (RFC 6979, 3.2).
    private struct Nonces {
        private let algorithm: HashAlgorithm
        private let order: Field
        private var key, value: [UInt8]

        init(key secret: [UInt8], message: [UInt8], _ algorithm: HashAlgorithm, order: Field) {
            self.algorithm = algorithm
            self.order = order
            value = [UInt8](repeating: 1, count: algorithm.size)
            key = [UInt8](repeating: 0, count: algorithm.size)

            for separator: UInt8 in [0, 1] {
                key = algorithm.hmac(value + [separator] + secret + message, key: key)
                value = algorithm.hmac(value, key: key)
            }
        }

        mutating func next() -> Field.Element {
            while true {
                var bytes: [UInt8] = []
                while bytes.count < order.size {
                    value = algorithm.hmac(value, key: key)
                    bytes += value
                }

                let excess = UInt8(order.size * 8 - BigEndian.bitCount(order.modulus))
                let candidate = order.element(BigEndian.shiftRight(Array(bytes.prefix(order.size)), excess))
                key = algorithm.hmac(value + [0], key: key)
                value = algorithm.hmac(value, key: key)

                if let candidate, candidate != order.zero {
                    return candidate
                }
            }
        }
    }
}
