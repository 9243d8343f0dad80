// SPDX-License-Identifier: MIT

/// Reads the files of a tar archive sequentially, like Go's `archive/tar`. It supports USTAR, the PAX records `path`
/// and `size`, and GNU long names. Malicious input can't make it allocate more than the input's size.
struct TarReader {
    private let input: [UInt8]
    private var position = 0

    init(_ input: [UInt8]) {
        self.input = input
    }

    private static let invalidHeader = FormatError("archive/tar: invalid tar header")
    private static let unexpectedEnd = FormatError("unexpected EOF")

    /// Returns the next file, or nil at the end of the archive. Directories and links are returned without content.
    mutating func next() throws(FormatError) -> TarFile? {
        var name: String?
        var size: Int?
        while let header = try nextHeader() {
            let stated = try Self.size(header)
            let count = size ?? stated
            let content = try take(count)
            switch header[156] {
            case UInt8(ascii: "x"): (name, size) = try Self.paxRecords(content, name, size)
            case UInt8(ascii: "L"): name = String(decoding: content.prefix { $0 != 0 }, as: UTF8.self)
            case UInt8(ascii: "K"): continue
            case UInt8(ascii: "0"), 0: return TarFile(name: name ?? Self.name(header), content: content)
            default: return TarFile(name: name ?? Self.name(header), content: [])
            }
        }

        guard name == nil, size == nil else { throw Self.unexpectedEnd }
        return nil
    }

    /// The number of unread bytes. At the end of the archive, these are the bytes after it.
    var unreadCount: Int { input.count - position }

    /// Returns the offset of the header after the one at `offset`, or nil if the archive ends there or the header is
    /// invalid.
    static func nextHeader(after offset: Int, in bytes: [UInt8]) -> Int? {
        let header = Array(bytes[offset..<offset + TarFile.blockSize])
        guard header.contains(where: { $0 != 0 }),
            (try? verifyChecksum(header)) != nil,
            let count = try? size(header)
        else {
            return nil
        }

        return offset + TarFile.blockSize + count + padding(after: count)
    }

    /// Returns the next header, or nil at the end. An archive ends with two empty blocks, or where the input ends.
    private mutating func nextHeader() throws(FormatError) -> [UInt8]? {
        guard position < input.count else { return nil }

        let header = try block()
        guard header.contains(where: { $0 != 0 }) else {
            guard position < input.count else { return nil }
            guard try block().allSatisfy({ $0 == 0 }) else { throw Self.invalidHeader }
            return nil
        }

        try Self.verifyChecksum(header)
        return header
    }

    /// Checks a header's checksum. Old archivers summed signed bytes.
    private static func verifyChecksum(_ header: [UInt8]) throws(FormatError) {
        let stated = try number(header[148..<156])
        guard stated == checksum(header) || stated == checksum(header, isSigned: true) else {
            throw invalidHeader
        }
    }

    private mutating func block() throws(FormatError) -> [UInt8] {
        guard input.count - position >= TarFile.blockSize else { throw Self.unexpectedEnd }
        defer { position += TarFile.blockSize }
        return Array(input[position..<position + TarFile.blockSize])
    }

    private mutating func take(_ count: Int) throws(FormatError) -> [UInt8] {
        guard count <= input.count - position else { throw Self.unexpectedEnd }
        let content = Array(input[position..<position + count])
        position = min(input.count, position + count + Self.padding(after: count))
        return content
    }

    static func padding(after count: Int) -> Int {
        (TarFile.blockSize - count % TarFile.blockSize) % TarFile.blockSize
    }

    /// Returns the sum of the header's bytes, with spaces in place of the checksum.
    static func checksum(_ header: [UInt8], isSigned: Bool = false) -> Int {
        header.enumerated().reduce(0) { sum, byte in
            if (148..<156).contains(byte.offset) {
                return sum + 0x20
            }
            return sum + (isSigned ? Int(Int8(bitPattern: byte.element)) : Int(byte.element))
        }
    }

    private static func name(_ header: [UInt8]) -> String {
        let name = header[0..<100].prefix { $0 != 0 }
        let prefix = header[257..<262].elementsEqual("ustar".utf8) ? header[345..<500].prefix { $0 != 0 } : []
        let path = prefix.isEmpty ? Array(name) : Array(prefix) + [UInt8(ascii: "/")] + name
        return String(decoding: path, as: UTF8.self)
    }

    private static func size(_ header: [UInt8]) throws(FormatError) -> Int {
        try number(header[124..<136])
    }

    /// Parses a number in octal digits, or in base 256 if the first bit is set.
    private static func number(_ field: ArraySlice<UInt8>) throws(FormatError) -> Int {
        if let first = field.first, first & 0x80 != 0 {
            let bytes = [first & 0x7f] + field.dropFirst()
            guard first & 0x40 == 0,
                bytes.dropLast(7).allSatisfy({ $0 == 0 })
            else {
                throw invalidHeader
            }

            return bytes.suffix(7).reduce(0) { $0 << 8 | Int($1) }
        }

        let isFiller: (UInt8) -> Bool = { $0 == 0x20 || $0 == 0 }
        let text = field.drop(while: isFiller).prefix { !isFiller($0) }
        if text.isEmpty {
            return 0
        }

        guard text.count <= 12,
            text.allSatisfy({ (0x30...0x37).contains($0) })
        else {
            throw invalidHeader
        }

        return text.reduce(0) { $0 << 3 | Int($1 - 0x30) }
    }

    /// Parses records of the form `LENGTH KEY=VALUE\n`.
    private static func paxRecords(
        _ content: [UInt8],
        _ name: String?,
        _ size: Int?
    ) throws(FormatError) -> (name: String?, size: Int?) {
        var name = name
        var size = size
        var rest = content[...]
        while !rest.isEmpty {
            guard let space = rest.firstIndex(of: 0x20),
                let length = Int(String(decoding: rest[..<space], as: UTF8.self)),
                length > space - rest.startIndex + 1,
                length <= rest.count,
                rest[rest.startIndex + length - 1] == 0x0a
            else {
                throw invalidHeader
            }

            let record = rest[(space + 1)..<(rest.startIndex + length - 1)]
            guard let equals = record.firstIndex(of: UInt8(ascii: "=")) else { throw invalidHeader }

            let value = String(decoding: record[(equals + 1)...], as: UTF8.self)
            switch String(decoding: record[..<equals], as: UTF8.self) {
            case "path":
                name = value
            case "size":
                guard let bytes = Int(value), bytes >= 0 else { throw invalidHeader }
                size = bytes
            default:
                break
            }

            rest = rest[(rest.startIndex + length)...]
        }

        return (name, size)
    }
}

struct TarFile: Equatable, Sendable {
    var name: String
    var content: [UInt8]

    static let blockSize = 512
}

/// Writes tar archives of plain files, like Go's `archive/tar` does for short names (USTAR).
package struct TarWriter {
    private(set) var bytes: [UInt8] = []

    package init() {}

    /// - Parameters:
    ///   - name: at most 100 bytes.
    ///   - modified: in seconds since the Unix epoch.
    package mutating func add(name: String, content: [UInt8], modified: Int64) {
        precondition(name.utf8.count <= 100, "a name of \(name.utf8.count) bytes in a tar archive")
        var header = [UInt8](repeating: 0, count: TarFile.blockSize)
        Self.put(Array(name.utf8), at: 0, in: &header)
        Self.putOctal(0o600, digits: 7, at: 100, in: &header)
        Self.putOctal(0, digits: 7, at: 108, in: &header)
        Self.putOctal(0, digits: 7, at: 116, in: &header)
        Self.putOctal(UInt64(content.count), digits: 11, at: 124, in: &header)
        Self.putOctal(UInt64(max(0, modified)), digits: 11, at: 136, in: &header)
        header[156] = UInt8(ascii: "0")
        Self.put(Array("ustar\0".utf8) + Array("00".utf8), at: 257, in: &header)
        Self.putOctal(0, digits: 7, at: 329, in: &header)
        Self.putOctal(0, digits: 7, at: 337, in: &header)
        Self.putOctal(UInt64(TarReader.checksum(header)), digits: 6, at: 148, in: &header)
        header[155] = UInt8(ascii: " ")
        bytes += header
        bytes += content
        bytes += [UInt8](repeating: 0, count: TarReader.padding(after: content.count))
    }

    /// Returns the whole archive, with the two empty blocks at its end.
    package consuming func finish() -> [UInt8] {
        bytes + [UInt8](repeating: 0, count: 2 * TarFile.blockSize)
    }

    private static func put(_ text: [UInt8], at offset: Int, in header: inout [UInt8]) {
        header.replaceSubrange(offset..<offset + text.count, with: text)
    }

    /// Writes a number with leading zeros and a zero byte after it.
    private static func putOctal(
        _ number: UInt64,
        digits: Int,
        at offset: Int,
        in header: inout [UInt8]
    ) {
        let text = Array(String(number, radix: 8).utf8)
        let zeros = [UInt8](repeating: UInt8(ascii: "0"), count: max(0, digits - text.count))
        put(zeros + text + [0], at: offset, in: &header)
    }
}
