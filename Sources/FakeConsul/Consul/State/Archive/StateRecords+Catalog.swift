// SPDX-License-Identifier: MIT

/// The catalog in snapshots. Each node, service and check has a registration of its own.
extension Catalog {
    func write(to records: inout StateRecordWriter) {
        for (_, node) in nodes {
            let node = node.value
            records.add(.registration, Self.registration(of: node))

            for (_, record) in services.entries(withPrefix: CatalogKey.of(node.name)) {
                let service = record.value.service.record
                records.add(.registration, Self.registration(of: node, service: service))
            }

            for (_, check) in checks.entries(withPrefix: CatalogKey.of(node.name)) {
                records.add(.registration, Self.registration(of: node, check: check.value.record))
            }
        }
    }

    private static func registration(
        of node: Node,
        service: MessagePack = .null,
        check: MessagePack = .null
    ) -> MessagePack {
        .record([
            "Address": .text(node.address),
            "Check": check,
            "Checks": .null,
            "CreateIndex": .uint(node.indexes.create),
            "Datacenter": .text(node.datacenter),
            "ID": .text(node.id),
            "Locality": node.locality?.record ?? .null,
            "ModifyIndex": .uint(node.indexes.modify),
            "Node": .text(node.name),
            "NodeMeta": .texts(node.meta),
            "PeerName": .text(node.peerName),
            "Service": service,
            "SkipNodeUpdate": .bool(false),
            "TaggedAddresses": .texts(node.taggedAddresses),
            "Token": .text(""),
        ])
    }

    mutating func restore(registration record: MessagePack) throws(FormatError) {
        let fields = try RecordFields(record)
        let node = try Node(registration: fields)
        put(node)

        if fields["Service"] != .null {
            var service = try NodeService(record: fields["Service"])
            service.peerName = node.peerName
            guard !service.id.isEmpty else {
                throw FormatError("failed inserting service: Must provide service ID")
            }

            put(ServiceRecord(node: node.name, service: service))
            // Imported services are not added to `kindNames`.
            if node.peerName.isEmpty {
                recordKindNames(of: service, index: service.indexes.modify)
            }
        }

        if fields["Check"] != .null {
            try restore(HealthCheck(record: fields["Check"]), on: node)
        }
    }

    private mutating func restore(_ check: HealthCheck, on node: Node) throws(FormatError) {
        var check = check
        check.node = node.name
        check.peerName = node.peerName
        guard !check.id.isEmpty else {
            throw FormatError("failed inserting check: Must provide check ID")
        }
        guard check.serviceID.isEmpty || service(check.serviceID, onNode: node.name) != nil else {
            throw FormatError("failed inserting check: Missing service registration")
        }

        put(check)
    }
}

extension Node {
    fileprivate init(registration fields: RecordFields) throws(FormatError) {
        self.init(name: try fields.text("Node"))
        guard !name.isEmpty else { throw FormatError("failed inserting node: Must provide node name") }

        id = try fields.text("ID")
        address = try fields.text("Address")
        datacenter = try fields.text("Datacenter")
        peerName = try fields.text("PeerName").lowercased()
        taggedAddresses = try fields.map("TaggedAddresses")
        meta = try fields.map("NodeMeta")

        if fields["Locality"] != .null {
            let locality = try RecordFields(fields["Locality"])
            self.locality = Locality(region: try locality.text("Region"), zone: try locality.text("Zone"))
        }

        indexes = try fields.indexes()
    }
}

extension MessagePack {
    static func texts(_ list: [String]?) -> MessagePack {
        list.map { .array($0.map(MessagePack.text)) } ?? .null
    }

    static func texts(_ map: StringMap?) -> MessagePack {
        map.map { .map($0.pairs.map { MapEntry(name: $0.key, value: .text($0.value)) }) } ?? .null
    }
}

extension GoStruct {
    var record: MessagePack { Self.goType.record(written: { writeAsStored(to: &$0) }) }

    init(record: MessagePack) throws(FormatError) {
        let document = try Self.goType.json(from: record)
        self = try JSONObjectReader.read(document, Self.shape, rejectsUnknown: false, release: .newest) { Self(&$0) }
    }
}

extension RecordFields {
    func map(_ name: String) throws(FormatError) -> StringMap? {
        guard self[name] != .null else { return nil }
        guard case .map(let members) = self[name] else { throw Self.mismatch(name) }

        return StringMap(
            try members.map { (member) throws(FormatError) in
                guard case .bytes(let bytes) = member.value else { throw Self.mismatch(name) }
                return (member.name, String(decoding: bytes, as: UTF8.self))
            }
        )
    }

    func indexes() throws(FormatError) -> RaftIndexes {
        RaftIndexes(create: try uint("CreateIndex"), modify: try uint("ModifyIndex"))
    }

    /// Returns a time in nanoseconds since the Unix epoch, or nil if it was never set.
    func time(_ name: String) throws(FormatError) -> Int64? {
        guard self[name] != .null else { return nil }
        return try GoTime.nanoseconds(try bytes(name))
    }
}

extension Substring {
    /// Returns the rest of the string after a prefix, or nil if the string doesn't start with it.
    func removingPrefix(_ prefix: String) -> String? {
        hasPrefix(prefix) ? String(dropFirst(prefix.count)) : nil
    }
}
