// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

extension Subcommand {
    static let snapshots =
        [debug]
        + consulGroup(
            "snapshot",
            [inspectSnapshot.rejectingInvalidFlags(repeatedAs: ""), restoreSnapshot, saveSnapshot]
                + since(.snapshotDecoding, [decodeSnapshot.rejectingInvalidFlags(repeatedAs: "")])
        )

    private static let saveSnapshot: Subcommand = consul("snapshot save", apiOptions: .servers) { call in
        var file = try call.file()
        let consul = try call.consul()
        let additions = call.values["append-filename", default: ""].split(separator: ",")
        if !additions.isEmpty {
            let name = file.lastIndex(of: "/").map { file[file.index(after: $0)...] } ?? file[...]
            let end = name.lastIndex(of: ".") ?? file.endIndex
            var middle = ""
            if additions.contains("version") {
                middle += "-" + (try leaderVersion(call, consul))
            }

            if additions.contains("dc") {
                let text = "Error connecting to Consul agent and fetching datacenter/version"
                let agent = try call.fetch("/v1/agent/self", of: consul, or: text)
                middle += "-" + (agent["Config"]?.text("Datacenter") ?? "")
            }

            file = file[..<end] + middle + file[end...]
        }

        var bytes: [UInt8] = []
        var statusLine = StatusLine()
        let response = try call.withErrorPrefix("Error saving snapshot") {
            try consul.send("GET", "/v1/snapshot", call.staleQuery) { chunk in
                bytes += chunk
                statusLine.show("Received \(size(bytes.count))")
                return true
            }
        }

        statusLine.clear()
        try call.withErrorPrefix("Error verifying snapshot file") { try SnapshotArchive.read(bytes) }
        try call.withErrorPrefix("Error writing unverified snapshot file") {
            try Files.replace(file, with: bytes, syncs: true)
        }
        Terminal.print("Saved and verified snapshot to index \(response.header("X-Consul-Index") ?? "0")")
    }

    private static func leaderVersion(_ call: CommandCall, _ consul: ConsulClient) throws -> String {
        let health = try call.withErrorPrefix("Error fetching version of Consul agent Leader") {
            // The status 429 means that a server is unhealthy.
            do {
                return try consul.get("/v1/operator/autopilot/health")
            } catch let failure as ConsulClient.StatusError where failure.status == 429 {
                return JSONValue.reading(Array(failure.text.utf8)) ?? .null
            }
        }

        return health["Servers"]?.elements.first { $0["Leader"] == .bool(true) }?.text("Version") ?? ""
    }

    private static let restoreSnapshot: Subcommand = consul("snapshot restore", apiOptions: .servers) { call in
        let file = try call.file()
        let consul = try call.consul()
        let bytes = try call.withErrorPrefix("Error opening snapshot file") { try read(file) }
        var statusLine = StatusLine()
        statusLine.show("Restoring \(size(bytes.count))")
        try call.withErrorPrefix("Error restoring snapshot") {
            try consul.send("PUT", "/v1/snapshot", [], bytes)
        }
        statusLine.clear()
        Terminal.print("Restored snapshot")
    }

    private static let inspectSnapshot: Subcommand = consul("snapshot inspect", apiOptions: .none) { call in
        let file = try call.file()
        let (metadata, state) = try unpack(file, call)
        var contents = SnapshotContents(
            keyDepth: call.isOn("kvdetails") ? max(0, Int(call.values["kvdepth"] ?? "") ?? 2) : nil,
            keyPrefix: call.values["kvfilter"] ?? ""
        )

        try call.withErrorPrefix("Error extracting snapshot data") { try contents.read(state) }
        try call.withErrorPrefix("Error outputting enhanced snapshot data") {
            try call.show(
                json: contents.json(metadata),
                text: contents.table(metadata),
                indentation: "   "
            )
        }
    }

    private static let decodeSnapshot: Subcommand = consul("snapshot decode", apiOptions: .none) { call in
        let (metadata, state) = try unpack(try call.file(), call)
        let show = { (type: String, data: JSONValue) in
            Terminal.print(JSONValue.object([("Data", data), ("Type", .string(type))]).orderedJSON)
        }
        show("SnapshotHeader", metadata.json)
        try call.withErrorPrefix("Error extracting snapshot data") {
            try SnapshotContents.forEachRecord(of: state) { type, value, _ in
                show(type, SnapshotContents.json(of: value, type))
            }
        }
    }

    /// Reads an archive, or the two files that Raft keeps.
    private static func unpack(
        _ file: String,
        _ call: CommandCall
    ) throws -> (SnapshotMetadata, state: [UInt8]) {
        let bytes = try call.withErrorPrefix("Error opening snapshot file") { try read(file) }
        guard file.lowercased().split(separator: "/").last == "state.bin" else {
            let archive = try call.withErrorPrefix("Error reading snapshot") { try SnapshotArchive.read(bytes) }
            return (archive.metadata, archive.state)
        }

        let json = try call.withErrorPrefix("Error reading meta.json from internal snapshot dir") {
            try read("\(Files.directory(of: file))/meta.json")
        }
        return try call.withErrorPrefix("Error parsing meta.json from internal snapshot dir") {
            (try SnapshotMetadata(json: json), bytes)
        }
    }

    /// Formats a byte count: `1.5KB`.
    static func size(_ count: Int) -> String {
        if count == 0 {
            return "0"
        }
        let power = min(4, (Int.bitWidth - 1 - count.leadingZeroBitCount) / 10)
        let text = (Double(count) / Double(1 << (10 * power))).fixed(digits: 1)
        return (text.hasSuffix(".0") ? String(text.dropLast(2)) : text) + ["B", "KB", "MB", "GB", "TB"][power]
    }
}

extension CommandCall {
    fileprivate func file() throws(CommandError) -> String {
        guard let file = arguments.first else { throw CommandError("Missing FILE argument") }
        try checkArgumentCount(upTo: 1)
        return file
    }
}

/// A snapshot's content by kind of record and by key prefix (`consul snapshot inspect`).
struct SnapshotContents {
    typealias RecordStats = (count: Int, size: Int)

    /// How many parts of a key make its prefix; nil to leave prefixes out.
    let keyDepth: Int?
    /// Only keys with this prefix are counted.
    let keyPrefix: String
    private(set) var kinds: [String: RecordStats] = [:]
    private(set) var prefixes: [String: RecordStats] = [:]

    /// Consul's names of the records, in the order of their numbers.
    private static let names = """
        Register Deregister KVS Session ACL Tombstone CoordinateBatchUpdate PreparedQuery Txn Autopilot Area \
        ACLBootstrap Intention ConnectCA ConnectCAProviderState ConnectCAConfig Index ACLToken ACLTokenDelete \
        ACLPolicy ACLPolicyDelete ConnectCALeaf ConfigEntry ACLRole ACLRoleDelete ACLBindingRule \
        ACLBindingRuleDelete ACLAuthMethod ACLAuthMethodDelete ChunkingState FederationState SystemMetadata \
        ServiceVirtualIP FreeVirtualIP KindServiceName Peering PeeringDelete Unknown(37) PeeringTrustBundle \
        PeeringTrustBundleDelete PeeringSecret RaftLogVerifierCheckpoint Resource UpdateManualVirtualIPRequestType
        """.split(separator: " ").map(String.init)

    /// Calls a function with the type, the value and the size of each record.
    static func forEachRecord(
        of state: [UInt8],
        _ body: (String, MessagePack, Int) -> Void
    ) throws(FormatError) {
        var reader = MessagePackReader(state)
        _ = try reader.value()

        // Consul counts the header as part of the first record.
        var start = 0
        while !reader.isAtEnd {
            let number = Int(try reader.byte())
            let value = try reader.value()
            let name = number < names.count ? names[number] : "Unknown(\(number))"
            body(name, value, reader.position - start)
            start = reader.position
        }
    }

    /// Counts the records of a snapshot's state.
    mutating func read(_ state: [UInt8]) throws(FormatError) {
        try Self.forEachRecord(of: state) { name, value, size in
            Self.add(size, to: &kinds[name, default: (0, 0)])
            guard let keyDepth, name == "KVS", case .bytes(let bytes) = value["Key"] else { return }

            let key = String(decoding: bytes, as: UTF8.self)
            if !keyPrefix.isEmpty, !key.hasPrefix(keyPrefix) {
                return
            }

            let parts = key.split(separator: "/", omittingEmptySubsequences: false)
            Self.add(size, to: &prefixes[parts.prefix(keyDepth).joined(separator: "/"), default: (0, 0)])
        }
    }

    private static func add(_ size: Int, to share: inout RecordStats) {
        share = (share.count + 1, share.size + size)
    }

    /// Sorts by size, largest first.
    private static func sorted(_ shares: [String: RecordStats]) -> [(name: String, share: RecordStats)] {
        shares.sorted { ($1.value.size, $0.key) < ($0.value.size, $1.key) }.map { ($0.key, $0.value) }
    }

    private static func total(_ shares: [String: RecordStats]) -> Int {
        shares.values.reduce(0) { $0 + $1.size }
    }

    func table(_ metadata: SnapshotMetadata) -> String {
        let head = """
             ID\t\(metadata.id)
             Size\t\(metadata.size)
             Index\t\(metadata.index)
             Term\t\(metadata.term)
             Version\t1
            """

        let tables = [("Type", kinds), ("Key Name", prefixes)].filter { $0.0 == "Type" || !$0.1.isEmpty }
        let text = tables.map { title, shares in
            let rows = Self.sorted(shares).map {
                " \($0.name)\t\($0.share.count)\t\(Subcommand.size($0.share.size))\n"
            }
            let line = " ----\t----\t----\n"
            return "\n\n \(title)\tCount\tSize\n" + line + rows.joined() + line
                + " Total\t\t\(Subcommand.size(Self.total(shares)))"
        }

        return Terminal.aligned(head + text.joined(), padding: 6, minWidth: 8)
    }

    func json(_ metadata: SnapshotMetadata) -> JSONValue {
        let list = { (shares: [String: RecordStats]) in
            JSONValue.array(
                Self.sorted(shares).map {
                    [
                        "Name": .string($0.name),
                        "Sum": .number($0.share.size),
                        "Count": .number($0.share.count),
                    ]
                }
            )
        }

        return [
            "Meta": [
                "ID": .string(metadata.id),
                "Size": .number(metadata.size),
                "Index": .number("\(metadata.index)"),
                "Term": .number("\(metadata.term)"),
                "Version": .number(1),
            ],
            "Stats": list(kinds),
            "StatsKV": prefixes.isEmpty ? .null : list(prefixes),
            "TotalSize": .number(Self.total(kinds)),
            "TotalSizeKV": .number(Self.total(prefixes)),
        ]
    }
}

/// Records as `consul snapshot decode` prints them.
extension SnapshotContents {
    static func json(of record: MessagePack, _ type: String) -> JSONValue {
        if type == "ConfigEntry" {
            let request = unpacked(record)
            return request.json.setting("Entry", to: unpacked(request["Entry"] ?? .null).json)
        }
        guard let request = requests[type] else { return record.json }
        return .object(request.members.map { ($0.name, record[$0.name]?.json ?? $0.value) })
    }

    /// Decodes the values that are nested in a byte string and returns the last one. Its kind may precede it.
    private static func unpacked(_ value: MessagePack) -> MessagePack {
        guard case .bytes(let bytes) = value else { return value }

        var reader = MessagePackReader(bytes)
        var last = MessagePack.null
        while !reader.isAtEnd, let value = try? reader.value() {
            last = value
        }

        return last
    }

    /// Consul decodes these records as the requests that write them, so it prints empty requests without the data.
    private static let requests = JSONValue.reading(BuiltInFile.named("snapshot-requests.json")?.content ?? []) ?? .null
}
