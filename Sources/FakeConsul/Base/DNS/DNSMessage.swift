// SPDX-License-Identifier: MIT

/// A DNS request or response (RFC 1035 §4).
struct DNSMessage: Hashable, Sendable {
    var id: UInt16 = 0
    var opcode = DNSOpcode.query
    var flags: Flags = []
    /// The response code. The header has its lower four bits, the OPT record the rest.
    var responseCode = 0
    var questions: [DNSQuestion] = []
    var answers: [DNSRecord] = []
    var authorities: [DNSRecord] = []
    var additionals: [DNSRecord] = []

    /// The flags, at their positions in the header.
    struct Flags: OptionSet, Hashable, Sendable {
        let rawValue: UInt16

        static let response = Flags(rawValue: 1 << 15)
        static let authoritative = Flags(rawValue: 1 << 10)
        static let truncated = Flags(rawValue: 1 << 9)
        static let recursionDesired = Flags(rawValue: 1 << 8)
        static let recursionAvailable = Flags(rawValue: 1 << 7)
        static let zero = Flags(rawValue: 1 << 6)
        static let checkingDisabled = Flags(rawValue: 1 << 4)
        static let all = Flags(rawValue: 0x87f0)

        init(rawValue: UInt16) {
            self.rawValue = rawValue
        }
    }

    init() {}

    init(id: UInt16, querying name: DNSName, _ type: DNSType) {
        self.id = id
        flags = .recursionDesired
        questions = [DNSQuestion(name: name, type: type)]
    }

    init(answering request: DNSMessage) {
        id = request.id
        opcode = request.opcode
        flags = .response

        if opcode == DNSOpcode.query {
            flags.formUnion(request.flags.intersection([.recursionDesired, .checkingDisabled]))
        }

        questions = Array(request.questions.prefix(1))
    }

    var options: DNSRecord? { additionals.last { $0.type == .opt } }

    /// The sender's UDP payload size in bytes; nil without an OPT record.
    var payloadSize: Int? { options.map { Int($0.recordClass) } }

    var clientSubnet: DNSClientSubnet? {
        guard case .options(let all)? = options?.data else { return nil }
        for case .subnet(let subnet) in all {
            return subnet
        }
        return nil
    }

    var code: DNSResponseCode? {
        get { DNSResponseCode(rawValue: responseCode) }
        set { responseCode = newValue?.rawValue ?? 0 }
    }
}

struct DNSQuestion: Hashable, Sendable {
    var name: DNSName
    var type: DNSType
    var questionClass: UInt16

    init(name: DNSName, type: DNSType, questionClass: UInt16 = DNSRecord.internet) {
        self.name = name
        self.type = type
        self.questionClass = questionClass
    }
}

struct DNSRecord: Hashable, Sendable {
    var name: DNSName
    var type: DNSType
    /// 1 for the Internet. OPT records use the field for the payload size.
    var recordClass: UInt16 = Self.internet
    /// In seconds.
    var ttl: UInt32
    var data: Data

    static let internet: UInt16 = 1

    enum Data: Hashable, Sendable {
        /// For A and AAAA.
        case address(IPAddress)
        /// For CNAME, NS and PTR.
        case name(DNSName)
        case service(DNSService)
        case authority(DNSAuthority)
        /// For TXT: strings of at most 255 bytes.
        case texts([[UInt8]])
        case mail(preference: UInt16, DNSName)
        case options([DNSOption])
        /// For any other type: the raw bytes.
        case other([UInt8])
    }

    init(_ name: DNSName, _ type: DNSType, ttl: UInt32, _ data: Data) {
        self.name = name
        self.type = type
        self.ttl = ttl
        self.data = data
    }

    init(_ name: DNSName, address: IPAddress, ttl: UInt32) {
        self.init(name, address.v4 == nil ? .aaaa : .a, ttl: ttl, .address(address))
    }

    /// The record as text: `web.service.consul. 0 A 10.0.0.1`.
    var text: String { "\(name.text) \(ttl) \(type.name) \(dataText)" }

    private var dataText: String {
        switch data {
        case .address(let address):
            address.description
        case .name(let name):
            name.text
        case .service(let service):
            "\(service.priority) \(service.weight) \(service.port) \(service.target.text)"
        case .authority(let zone):
            "\(zone.server.text) \(zone.mailbox.text) \(zone.serial) \(zone.refresh) \(zone.retry) "
                + "\(zone.expire) \(zone.minTTL)"
        case .texts(let texts):
            texts.map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ")
        case .mail(let preference, let name):
            "\(preference) \(name.text)"
        case .options(let options):
            "\(options.count) options"
        case .other(let bytes):
            "\\# \(bytes.count)"
        }
    }
}

/// The data of an SRV record (RFC 2782).
struct DNSService: Hashable, Sendable {
    var priority: UInt16
    var weight: UInt16
    var port: UInt16
    var target: DNSName

    init(priority: UInt16 = 1, weight: UInt16, port: UInt16, target: DNSName) {
        self.priority = priority
        self.weight = weight
        self.port = port
        self.target = target
    }
}

struct DNSAuthority: Hashable, Sendable {
    var server: DNSName
    var mailbox: DNSName
    var serial: UInt32
    /// All four durations are in seconds.
    var refresh: UInt32
    var retry: UInt32
    var expire: UInt32
    var minTTL: UInt32

    init(
        server: DNSName,
        mailbox: DNSName,
        serial: UInt32,
        refresh: UInt32,
        retry: UInt32,
        expire: UInt32,
        minTTL: UInt32
    ) {
        self.server = server
        self.mailbox = mailbox
        self.serial = serial
        self.refresh = refresh
        self.retry = retry
        self.expire = expire
        self.minTTL = minTTL
    }
}

/// An option in an OPT record (RFC 6891).
enum DNSOption: Hashable, Sendable {
    case subnet(DNSClientSubnet)
    case other(code: UInt16, [UInt8])
}

/// The subnet of a resolver's client (RFC 7871).
struct DNSClientSubnet: Hashable, Sendable {
    static let code: UInt16 = 8

    /// 1 for IPv4, 2 for IPv6, 0 if the resolver does not specify one.
    var family: UInt16
    var sourceLength: UInt8
    var scopeLength: UInt8
    var address: IPAddress
}

struct DNSType: RawRepresentable, Hashable, Sendable {
    let rawValue: UInt16

    static let a = DNSType(rawValue: 1)
    static let ns = DNSType(rawValue: 2)
    static let cname = DNSType(rawValue: 5)
    static let soa = DNSType(rawValue: 6)
    static let ptr = DNSType(rawValue: 12)
    static let mx = DNSType(rawValue: 15)
    static let txt = DNSType(rawValue: 16)
    static let aaaa = DNSType(rawValue: 28)
    static let srv = DNSType(rawValue: 33)
    static let opt = DNSType(rawValue: 41)
    static let ds = DNSType(rawValue: 43)
    static let axfr = DNSType(rawValue: 252)
    static let any = DNSType(rawValue: 255)

    init(rawValue: UInt16) {
        self.rawValue = rawValue
    }

    var name: String { Self.names.first { $0.type == self }?.name ?? "TYPE\(rawValue)" }

    private static let names: [(name: String, type: DNSType)] = [
        ("A", .a),
        ("NS", .ns),
        ("CNAME", .cname),
        ("SOA", .soa),
        ("PTR", .ptr),
        ("MX", .mx),
        ("TXT", .txt),
        ("AAAA", .aaaa),
        ("SRV", .srv),
        ("OPT", .opt),
        ("DS", .ds),
        ("AXFR", .axfr),
        ("ANY", .any),
    ]
}

extension DNSType {
    init?(name: String) {
        guard let type = Self.names.first(where: { $0.name == name })?.type else { return nil }
        self = type
    }
}

enum DNSOpcode {
    static let query = 0
    static let notify = 4
}

enum DNSResponseCode: Int, Sendable, CaseIterable {
    case noError = 0
    case formatError = 1
    case serverFailure = 2
    case nameError = 3
    case notImplemented = 4
    case refused = 5

    /// The name that `dig` prints.
    var name: String { ["NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"][rawValue] }

    /// Returns the name of any code. Resolvers outside the simulation can send others.
    static func name(of code: Int) -> String {
        Self(rawValue: code)?.name ?? "RESERVED\(code)"
    }
}
