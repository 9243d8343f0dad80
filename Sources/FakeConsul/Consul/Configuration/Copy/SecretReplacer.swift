// SPDX-License-Identifier: MIT

/// Overwrites token secrets in encoded data. Lengths don't change, so the encoding stays valid.
struct SecretReplacer {
    private var replacements: [ArraySlice<UInt8>: [UInt8]] = [:]
    /// The lengths of the secrets that are not UUIDs, longest first, by their first byte.
    private var lengths = [[Int]](repeating: [], count: 256)
    /// True where `lengths` is not empty. This is faster to read for every byte.
    private var isFirstByte = [Bool](repeating: false, count: 256)

    private static let uuidLength = 36
    /// A shorter secret could match the encoding itself. Of a longer one, only the beginning is overwritten.
    private static let lengthRange = 3...128
    /// Shorter runs of Base64 digits are mostly words.
    private static let minBase64Length = 16
    private static let isBase64Digit = (UInt8.min...UInt8.max).map {
        $0.isASCIILetter || $0.isASCIIDigit || "+/".utf8.contains($0)
    }

    var isEmpty: Bool { replacements.isEmpty }

    /// Adds a secret. If the replacement has another length, the secret is overwritten with `x` instead.
    mutating func add(_ secret: String, replacement: String) {
        guard secret != replacement, secret.utf8.count >= Self.lengthRange.lowerBound else { return }

        let escaped = String(QueryParameters(pairs: [("t", secret)]).encoded.dropFirst(2))
        // In another case, a secret such as `root` is more likely a word.
        let otherCases = UUIDText.isValid(secret) ? [secret.uppercased(), secret.lowercased()] : []
        for spelling in [secret, escaped] + otherCases {
            let bytes = Array(spelling.utf8.prefix(Self.lengthRange.upperBound))
            let fits = replacement.utf8.count == bytes.count
            replacements[bytes[...]] = fits ? Array(replacement.utf8) : bytes.map { _ in UInt8(ascii: "x") }

            if !UUIDText.isValid(spelling) {
                lengths[Int(bytes[0])] = (lengths[Int(bytes[0])] + [bytes.count]).unique.sorted(by: >)
                isFirstByte[Int(bytes[0])] = true
            }
        }
    }

    /// Returns false if no secret occurs.
    func replace(in bytes: inout [UInt8]) -> Bool {
        var isChanged = replaceUnencoded(in: &bytes)
        for run in Self.base64Runs(in: bytes) {
            // The bytes before a value can look like digits, so its groups of four can start anywhere.
            for start in run.prefix(4) {
                let range = start..<run.upperBound
                let filler = [UInt8](repeating: UInt8(ascii: "A"), count: 4 - range.count % 4)
                guard var decoded = try? Base64.standard.decode(Array(bytes[range]) + filler),
                    replaceUnencoded(in: &decoded)
                else {
                    continue
                }

                bytes.replaceSubrange(range, with: Base64.standard.encode(decoded).utf8.prefix(range.count))
                isChanged = true
            }
        }

        return isChanged
    }

    /// Returns the ranges that could be Base64, such as the credentials of Basic authentication.
    private static func base64Runs(in bytes: [UInt8]) -> [Range<Int>] {
        let isDigit = isBase64Digit
        let count = bytes.count
        var runs: [Range<Int>] = []
        var end = 0

        while end < count {
            let start = end
            while end < count, isDigit[Int(bytes[end])] {
                end += 1
            }
            if end - start >= minBase64Length {
                runs.append(start..<end)
            }
            end += 1
        }

        return runs
    }

    private func replaceUnencoded(in bytes: inout [UInt8]) -> Bool {
        let matches = matches(in: bytes)
        for (start, replacement) in matches {
            bytes.replaceSubrange(start..<start + replacement.count, with: replacement)
        }
        return !matches.isEmpty
    }

    private func matches(in bytes: [UInt8]) -> [(start: Int, replacement: [UInt8])] {
        let dash = UInt8(ascii: "-")
        let count = bytes.count
        var matches: [(start: Int, replacement: [UInt8])] = []
        var start = 0

        while start < count {
            let mayBeUUID = start + Self.uuidLength <= count && bytes[start + 8] == dash && bytes[start + 23] == dash
            guard mayBeUUID || isFirstByte[Int(bytes[start])], let new = replacement(in: bytes, at: start, mayBeUUID)
            else {
                start += 1
                continue
            }

            matches.append((start, new))
            start += new.count
        }

        return matches
    }

    private func replacement(in bytes: [UInt8], at start: Int, _ mayBeUUID: Bool) -> [UInt8]? {
        for length in (mayBeUUID ? [Self.uuidLength] : []) + lengths[Int(bytes[start])]
        where start + length <= bytes.count {
            let text = bytes[start..<start + length]
            guard let replacement = replacements[text] else { continue }

            // A secret such as `root` is also a word, which names and values must keep.
            let isMixed = text.contains(where: \.isASCIIDigit) && text.contains(where: \.isASCIILetter)
            if length >= (isMixed ? 10 : 20) || Self.isUsedAsToken(text.indices, in: bytes) {
                return replacement
            }
        }

        return nil
    }

    /// Returns true if a whole word follows `token` or `Bearer`, as in a URL, a header or a JSON document.
    private static func isUsedAsToken(_ range: Range<Int>, in bytes: [UInt8]) -> Bool {
        let isNameByte = { (byte: UInt8) in byte.isWordByte || "-./".utf8.contains(byte) }
        guard range.upperBound == bytes.count || !bytes[range.upperBound].isWordByte,
            let end = bytes[..<range.lowerBound].suffix(8).lastIndex(where: isNameByte), end + 1 < range.lowerBound
        else {
            return false
        }

        let label = String(decoding: bytes[...end].suffix(6).map(\.lowercasedASCII), as: UTF8.self)
        return label.hasSuffix("token") || label == "bearer"
    }
}
