// SPDX-License-Identifier: MIT

/// Decodes a body with `Transfer-Encoding: chunked` (RFC 9112 §7.1), as strictly as Go's `net/http/internal` and
/// `transfer.go`. It ignores extensions and trailers, and rejects long lines.
package struct ChunkedDecoder {
    /// The raw values are Go's error messages.
    package enum Failure: String, Error, CaseIterable {
        case lineTooLong = "header line too long"
        case invalidLength = "invalid byte in chunk length"
        case lengthTooLarge = "http chunk length too large"
        case malformed = "malformed chunked encoding"
        case tooMuchOverhead = "chunked encoding contains too much non-data"
        case trailerTooLong = "http: suspiciously long trailer after chunked body"
        case malformedTrailer = "malformed MIME header line"
    }

    package enum Progress: Equatable {
        case needsMore, finished
        case failed(Failure)
    }

    private enum State {
        case size
        case data(left: Int)
        case dataEnd, trailer
    }

    private static let maxLineLength = 4096
    private var state = State.size
    /// The number of framing bytes in excess of each chunk's allowance (CVE-2023-39326).
    private var overhead = 0

    package init() {}

    /// Decodes `input` from `position` as far as possible, and appends the data to `body`.
    package mutating func read(_ input: [UInt8], from position: inout Int, into body: inout [UInt8]) -> Progress {
        while true {
            let step: Progress?
            switch state {
            case .size: step = readSize(input, &position)
            case .data(let left): step = readData(input, &position, left, &body)
            case .dataEnd: step = readDataEnd(input, &position)
            case .trailer: step = readTrailer(input, &position)
            }

            if let step {
                return step
            }
        }
    }

    /// Returns nil to continue with the next state.
    private mutating func readSize(_ input: [UInt8], _ position: inout Int) -> Progress? {
        let window = input[position..<min(input.count, position + Self.maxLineLength)]
        guard let newline = window.firstIndex(of: 0x0a) else {
            return window.count == Self.maxLineLength ? .failed(.lineTooLong) : .needsMore
        }

        let line = input[position..<newline]
        position = newline + 1
        let size: Int
        do {
            size = try Self.size(of: line)
        } catch {
            return .failed(error)
        }

        overhead = max(0, overhead + line.count + 3 - 16 - min(size, 1 << 40) * 2)
        if overhead > 16 * 1024 {
            return .failed(.tooMuchOverhead)
        }

        state = size == 0 ? .trailer : .data(left: size)
        return nil
    }

    private static func size(of line: ArraySlice<UInt8>) throws(Failure) -> Int {
        var digits = line
        while let last = digits.last, last.isBlank || last == 0x0d {
            digits.removeLast()
        }

        digits = digits.prefix { $0 != UInt8(ascii: ";") }
        var size: UInt64 = 0
        for (index, byte) in digits.enumerated() {
            guard let digit = byte.hexDigit else { throw .invalidLength }
            if index == 16 {
                throw .lengthTooLarge
            }
            size = size << 4 | UInt64(digit)
        }

        return Int(clamping: size)
    }

    private mutating func readData(
        _ input: [UInt8],
        _ position: inout Int,
        _ left: Int,
        _ body: inout [UInt8]
    ) -> Progress? {
        let taken = min(left, input.count - position)
        body.append(contentsOf: input[position..<position + taken])
        position += taken
        state = taken == left ? .dataEnd : .data(left: left - taken)
        return taken == left ? nil : .needsMore
    }

    private mutating func readDataEnd(_ input: [UInt8], _ position: inout Int) -> Progress? {
        guard input.count - position >= 2 else { return .needsMore }
        guard input[position] == 0x0d, input[position + 1] == 0x0a else { return .failed(.malformed) }
        position += 2
        state = .size
        return nil
    }

    /// Skips the trailer: optional fields, and an empty line.
    private mutating func readTrailer(_ input: [UInt8], _ position: inout Int) -> Progress? {
        guard input.count - position >= 2 else { return .needsMore }

        if input[position] == 0x0d, input[position + 1] == 0x0a {
            position += 2
            return .finished
        }

        let window = input[position..<min(input.count, position + Self.maxLineLength)]
        guard let end = window.indices.first(where: { window[$0...].starts(with: "\r\n\r\n".utf8) }) else {
            return window.count == Self.maxLineLength ? .failed(.trailerTooLong) : .needsMore
        }

        let lines = input[position..<end].split(separator: 0x0a)
        position = end + 4
        let arePlausible = lines.allSatisfy {
            $0.elementsEqual([0x0d]) || $0.first?.isBlank == true || $0.contains(UInt8(ascii: ":"))
        }
        return arePlausible ? .finished : .failed(.malformedTrailer)
    }
}
