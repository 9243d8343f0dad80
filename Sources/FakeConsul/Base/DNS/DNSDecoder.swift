// SPDX-License-Identifier: MIT

/// Decodes messages from untrusted bytes. Wrong lengths and pointer loops cause an error. Memory use is bounded by the
/// message's size, regardless of the counts in its header. Accepts the same input as Consul's DNS library
/// (github.com/miekg/dns `msg.go`).
struct DNSDecoder {
    static let headerSize = 12

    private let bytes: [UInt8]
    private var offset = 0
    private(set) var counts: (questions: Int, answers: Int, authorities: Int, additionals: Int) = (0, 0, 0, 0)
    /// The decoded message; after an error, the parts before it.
    private(set) var message = DNSMessage()

    init?(_ bytes: [UInt8]) {
        self.bytes = bytes
        guard bytes.count >= Self.headerSize else { return nil }

        message.id = uint16(at: 0)
        let bits = uint16(at: 2)
        message.flags = DNSMessage.Flags(rawValue: bits).intersection(.all)
        message.opcode = Int(bits >> 11 & 0xf)
        message.responseCode = Int(bits & 0xf)
        counts = (Int(uint16(at: 4)), Int(uint16(at: 6)), Int(uint16(at: 8)), Int(uint16(at: 10)))
        offset = Self.headerSize
    }

    static func decode(_ bytes: [UInt8]) throws(FormatError) -> DNSMessage {
        guard var decoder = DNSDecoder(bytes) else { throw FormatError("truncated header") }
        try decoder.decodeSections()
        return decoder.message
    }

    /// Decodes everything after the header. A message may consist of its header only.
    mutating func decodeSections() throws(FormatError) {
        if offset == bytes.count {
            return
        }

        for _ in 0..<counts.questions {
            if offset == bytes.count {
                break
            }
            message.questions.append(try question())
        }

        message.answers = try records(counts.answers)
        message.authorities = try records(counts.authorities)
        message.additionals = try records(counts.additionals)

        if let options = message.options {
            message.responseCode |= Int(options.ttl >> 20 & 0xff0)
        }
    }

    // MARK: Parts

    /// Decodes a question. If the message ends before the type or class, they default to 0.
    private mutating func question() throws(FormatError) -> DNSQuestion {
        let name = try name(within: bytes.count)
        let type = try offset == bytes.count ? 0 : readUInt16(within: bytes.count)
        let questionClass = try offset == bytes.count ? 0 : readUInt16(within: bytes.count)
        return DNSQuestion(name: name, type: DNSType(rawValue: type), questionClass: questionClass)
    }

    private mutating func records(_ count: Int) throws(FormatError) -> [DNSRecord] {
        var records: [DNSRecord] = []
        for _ in 0..<count {
            // The count in the header is too high.
            if offset == bytes.count {
                break
            }
            records.append(try record())
        }

        return records
    }

    private mutating func record() throws(FormatError) -> DNSRecord {
        let end = bytes.count
        let name = try name(within: end)
        let type = DNSType(rawValue: try readUInt16(within: end))
        let recordClass = try readUInt16(within: end)
        let ttl = try readUInt32(within: end)
        let length = Int(try readUInt16(within: end))
        guard length <= end - offset else {
            throw FormatError("record data exceeds the message")
        }

        let dataEnd = offset + length
        let data = length == 0 && type != .opt ? .other([]) : try data(of: type, until: dataEnd)
        guard offset == dataEnd else {
            throw FormatError("record data does not match its length field")
        }

        var record = DNSRecord(name, type, ttl: ttl, data)
        record.recordClass = recordClass
        return record
    }

    private mutating func data(of type: DNSType, until end: Int) throws(FormatError) -> DNSRecord.Data {
        switch type {
        case .a:
            return .address(try address(4, until: end))
        case .aaaa:
            return .address(try address(16, until: end))
        case .ns, .cname, .ptr:
            return .name(try name(within: end))
        case .mx:
            return .mail(preference: try readUInt16(within: end), try name(within: end))
        case .srv:
            return .service(
                DNSService(
                    priority: try readUInt16(within: end),
                    weight: try readUInt16(within: end),
                    port: try readUInt16(within: end),
                    target: try name(within: end)
                )
            )
        case .soa:
            return .authority(try authority(until: end))
        case .txt:
            return .texts(try texts(until: end))
        case .opt:
            return .options(try options(until: end))
        default:
            defer { offset = end }
            return .other(Array(bytes[offset..<end]))
        }
    }

    private mutating func address(_ count: Int, until end: Int) throws(FormatError) -> IPAddress {
        guard count <= end - offset,
            let address = IPAddress(bytes: bytes[offset..<(offset + count)])
        else {
            throw FormatError("truncated address")
        }

        offset += count
        return address
    }

    private mutating func authority(until end: Int) throws(FormatError) -> DNSAuthority {
        DNSAuthority(
            server: try name(within: end),
            mailbox: try name(within: end),
            serial: try readUInt32(within: end),
            refresh: try readUInt32(within: end),
            retry: try readUInt32(within: end),
            expire: try readUInt32(within: end),
            minTTL: try readUInt32(within: end)
        )
    }

    private mutating func texts(until end: Int) throws(FormatError) -> [[UInt8]] {
        var texts: [[UInt8]] = []
        while offset < end {
            let start = offset + 1
            guard Int(bytes[offset]) <= end - start else { throw FormatError("truncated TXT string") }
            offset = start + Int(bytes[offset])
            texts.append(Array(bytes[start..<offset]))
        }

        return texts
    }

    private mutating func options(until end: Int) throws(FormatError) -> [DNSOption] {
        var options: [DNSOption] = []
        while offset < end {
            let code = try readUInt16(within: end)
            let length = Int(try readUInt16(within: end))
            guard length <= end - offset else { throw FormatError("truncated option") }
            let data = Array(bytes[offset..<(offset + length)])
            offset += length
            options.append(code == DNSClientSubnet.code ? .subnet(try DNSClientSubnet(data)) : .other(code: code, data))
        }

        return options
    }

    // MARK: Names

    /// The maximum length of a name in bytes, and the maximum number of compression pointers in it, which is bounded by
    /// the number of labels.
    private static let maxNameLength = 255
    private static let maxCompressionPointers = 126

    private mutating func name(within end: Int) throws(FormatError) -> DNSName {
        var wire: [UInt8] = []
        var position = offset
        var pointerCount = 0
        while true {
            guard position < end else { throw FormatError("truncated name") }

            let length = Int(bytes[position])
            position += 1

            switch length & 0xc0 {
            case 0 where length == 0:
                if pointerCount == 0 {
                    offset = position
                }
                return DNSName(wire: wire + [0])
            case 0:
                guard length <= end - position else { throw FormatError("truncated label") }
                guard wire.count + length + 1 < Self.maxNameLength else {
                    throw FormatError("name too long")
                }
                wire.append(UInt8(length))
                wire += bytes[position..<(position + length)]
                position += length
            case 0xc0:
                guard position < end else { throw FormatError("truncated compression pointer") }
                if pointerCount == 0 {
                    offset = position + 1
                }
                pointerCount += 1
                guard pointerCount <= Self.maxCompressionPointers else {
                    throw FormatError("too many compression pointers in a name")
                }
                position = (length ^ 0xc0) << 8 | Int(bytes[position])
            default:
                throw FormatError("unknown label type")
            }
        }
    }

    // MARK: Numbers

    private func uint16(at index: Int) -> UInt16 {
        UInt16(bytes[index]) << 8 | UInt16(bytes[index + 1])
    }

    private mutating func readUInt16(within end: Int) throws(FormatError) -> UInt16 {
        guard end - offset >= 2 else { throw FormatError("truncated integer") }
        defer { offset += 2 }
        return uint16(at: offset)
    }

    private mutating func readUInt32(within end: Int) throws(FormatError) -> UInt32 {
        UInt32(try readUInt16(within: end)) << 16 | UInt32(try readUInt16(within: end))
    }
}

extension DNSClientSubnet {
    fileprivate init(_ data: [UInt8]) throws(FormatError) {
        guard data.count >= 4 else { throw FormatError("truncated client subnet") }

        family = UInt16(data[0]) << 8 | UInt16(data[1])
        sourceLength = data[2]
        scopeLength = data[3]
        let size: Int

        switch family {
        case 0 where sourceLength == 0: size = 4
        case 1 where sourceLength <= 32 && scopeLength <= 32: size = 4
        case 2 where sourceLength <= 128 && scopeLength <= 128: size = 16
        default: throw FormatError("invalid client subnet family or prefix length")
        }

        let given = family == 0 ? [] : data.dropFirst(4).prefix(size)
        guard let address = IPAddress(bytes: given + Array(repeating: 0, count: size - given.count)) else {
            throw FormatError("client subnet has no address")
        }

        self.address = address
    }
}
