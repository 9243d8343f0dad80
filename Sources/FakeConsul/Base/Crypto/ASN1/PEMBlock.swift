// SPDX-License-Identifier: MIT

/// A PEM block (RFC 7468), as Go's `encoding/pem` reads and writes it.
package struct PEMBlock: Sendable {
    /// The label after `BEGIN`, such as `CERTIFICATE`.
    package let type: String
    package let bytes: [UInt8]

    package init(type: String, bytes: [UInt8]) {
        self.type = type
        self.bytes = bytes
    }

    /// The PEM encoding, with 64 characters per line and a trailing newline.
    package var text: String {
        let digits = Array(Base64.standard.encode(bytes).utf8)
        var lines: [UInt8] = Array("-----BEGIN \(type)-----\n".utf8)
        for start in stride(from: 0, to: digits.count, by: 64) {
            lines += digits[start..<min(start + 64, digits.count)]
            lines.append(0x0a)
        }

        return String(decoding: lines, as: UTF8.self) + "-----END \(type)-----\n"
    }

    package static func first(in text: String) -> PEMBlock? {
        blocks(in: text, limit: 1).first
    }

    package static func blocks(in text: String, limit: Int = .max) -> [PEMBlock] {
        var blocks: [PEMBlock] = []
        var open: (type: String, digits: [UInt8])?
        for line in text.utf8.split(separator: 0x0a, omittingEmptySubsequences: false) {
            let line = trimmed(line)
            if let type = name(in: line, after: "-----BEGIN ") {
                open = (type, [])
            } else if let type = name(in: line, after: "-----END ") {
                if let open, open.type == type, let bytes = try? Base64.standard.decode(open.digits) {
                    blocks.append(PEMBlock(type: type, bytes: bytes))
                }

                open = nil
                if blocks.count >= limit {
                    break
                }
            } else if !line.contains(UInt8(ascii: ":")) {
                open?.digits += line
            }
        }

        return blocks
    }

    private static func name(in line: [UInt8], after prefix: StaticString) -> String? {
        let count = prefix.utf8CodeUnitCount
        guard line.count >= count + 5,
            line.suffix(5).allSatisfy({ $0 == UInt8(ascii: "-") }),
            zip(line, UnsafeBufferPointer(start: prefix.utf8Start, count: count)).allSatisfy({ $0 == $1 })
        else {
            return nil
        }

        return String(decoding: line[count..<line.count - 5], as: UTF8.self)
    }

    private static func trimmed(_ line: Substring.UTF8View) -> [UInt8] {
        let isSpace: (UInt8) -> Bool = { $0 == 0x20 || $0 == 0x09 || $0 == 0x0d }
        return Array(Array(line.drop(while: isSpace).reversed()).drop(while: isSpace).reversed())
    }
}
