// SPDX-License-Identifier: MIT

extension KVPair {
    var record: MessagePack {
        .record([
            "CreateIndex": .uint(createIndex),
            "Flags": .uint(flags),
            "Key": .bytes(key.bytes),
            "LockIndex": .uint(lockIndex),
            "ModifyIndex": .uint(modifyIndex),
            "Session": .text(session),
            "Value": value.isEmpty ? .null : .bytes(value),
        ])
    }

    init(record: MessagePack) throws(FormatError) {
        let fields = try RecordFields(record)
        self.init(key: KVKey(try fields.bytes("Key")), value: try fields.bytes("Value"))
        flags = try fields.uint("Flags")
        session = try fields.text("Session")
        lockIndex = try fields.uint("LockIndex")
        createIndex = try fields.uint("CreateIndex")
        modifyIndex = try fields.uint("ModifyIndex")
    }
}

extension NodeCoordinate {
    /// Returns the coordinates of a batch. Entries without a `Coord` are left out.
    static func batch(of record: MessagePack) throws(FormatError) -> [NodeCoordinate] {
        guard case .array(let elements) = record else {
            throw FormatError("msgpack decode error: coordinates are not an array")
        }

        var batch: [NodeCoordinate] = []
        for element in elements {
            if try RecordFields(element)["Coord"] != .null {
                batch.append(try NodeCoordinate(record: element))
            }
        }

        return batch
    }
}

extension FederationState {
    /// The request that would write this state.
    var request: MessagePack {
        .record(["Datacenter": .text(""), "Op": .text("upsert"), "State": record, "Token": .text("")])
    }

    init(request: MessagePack) throws(FormatError) {
        try self.init(record: RecordFields(request)["State"])
    }
}

extension StoredQuery {
    convenience init(record: MessagePack) throws(FormatError) {
        let query = try PreparedQuery(record: record)
        do throws(StateError) {
            try self.init(query)
        } catch {
            throw FormatError(error.message)
        }
    }
}

extension AutopilotConfiguration {
    init(stored record: MessagePack) throws(FormatError) {
        self = try AutopilotConfiguration(json: Self.goType.json(from: record).json)
        let fields = try RecordFields(record)
        createIndex = try fields.uint("CreateIndex")
        modifyIndex = try fields.uint("ModifyIndex")
    }
}

extension ACLTables {
    /// The index of the last bootstrap; 0 if there was none.
    var bootstrapped: UInt64 {
        get { bootstrapIndex ?? 0 }
        set { bootstrapIndex = newValue == 0 ? nil : newValue }
    }
}

extension ACLHashed where Self: GoStruct {
    /// Reads a record with its hash, which JSON from clients can't set.
    init(hashed record: MessagePack) throws(FormatError) {
        try self.init(record: record)
        let hash = try RecordFields(record).bytes("Hash")
        self.hash = hash.isEmpty ? nil : hash
    }
}

// MARK: The certificate authority

extension CARoot {
    var record: MessagePack {
        .record([
            "Active": .bool(isActive),
            "CreateIndex": .uint(createIndex),
            "ExternalTrustDomain": .text(externalTrustDomain),
            "ID": .text(id),
            "IntermediateCerts": .texts(intermediateCerts),
            "ModifyIndex": .uint(modifyIndex),
            "Name": .text(name),
            "NotAfter": .time(seconds: notAfter),
            "NotBefore": .time(seconds: notBefore),
            "PrivateKeyBits": .int(Int64(privateKeyBits)),
            "PrivateKeyType": .text(privateKeyType),
            "RootCert": .text(rootCert),
            "RotatedOutAt": rotatedOutAt.map { .time(nanoseconds: $0.nanoseconds) } ?? .bytes(GoTime.zero),
            "SerialNumber": .uint(serialNumber),
            "SigningCert": .text(""),
            "SigningKey": .text(""),
            "SigningKeyID": .text(signingKeyID),
        ])
    }

    init(record: MessagePack) throws(FormatError) {
        let fields = try RecordFields(record)
        id = try fields.text("ID")
        name = try fields.text("Name")
        serialNumber = try fields.uint("SerialNumber")
        signingKeyID = try fields.text("SigningKeyID")
        externalTrustDomain = try fields.text("ExternalTrustDomain")
        notBefore = (try fields.time("NotBefore") ?? 0) / 1_000_000_000
        notAfter = (try fields.time("NotAfter") ?? 0) / 1_000_000_000
        rootCert = try fields.text("RootCert")
        intermediateCerts = try fields.texts("IntermediateCerts")
        isActive = fields["Active"] == .bool(true)
        rotatedOutAt = try fields.time("RotatedOutAt").map { Instant(nanoseconds: $0) }
        privateKeyType = try fields.text("PrivateKeyType")
        privateKeyBits = Int(clamping: try fields.int("PrivateKeyBits"))
        createIndex = try fields.uint("CreateIndex")
        modifyIndex = try fields.uint("ModifyIndex")
    }
}

/// The snapshot record adds the cluster ID, which the JSON omits.
extension CAConfiguration {
    var archived: MessagePack {
        guard case .map(let members) = record else { return record }
        return .map([MessagePack.MapEntry(name: "ClusterID", value: .text(clusterID))] + members)
    }

    init(archived record: MessagePack) throws(FormatError) {
        try self.init(record: record)
        clusterID = try RecordFields(record).text("ClusterID")
    }
}

extension MessagePack {
    static func time(nanoseconds: Int64) -> MessagePack {
        .bytes(GoTime.bytes(nanoseconds: nanoseconds))
    }

    fileprivate static func time(seconds: Int64) -> MessagePack {
        time(nanoseconds: seconds.multipliedReportingOverflow(by: 1_000_000_000).partialValue)
    }
}

// MARK: Peerings

/// Peerings, their secrets and trust bundles. Consul stores them as Protocol Buffers messages, so each record contains
/// the bytes of a message (`consul proto/private/pbpeering`).
protocol ArchivedMessage: ProtobufRecord {
    /// Consul's error message if a required key is empty, or nil.
    var missingKeyError: String? { get }
}

extension ArchivedMessage {
    var record: MessagePack { .bytes(message) }

    /// Decodes null as a message without fields.
    init(record: MessagePack) throws(FormatError) {
        switch record {
        case .bytes(let bytes): try self.init(message: bytes)
        case .null: self.init()
        default: throw FormatError("msgpack decode error: protobuf message is not a byte string")
        }

        if let missingKeyError {
            throw FormatError("failed restoring \(missingKeyError)")
        }
    }
}

extension Peering: ArchivedMessage {
    var missingKeyError: String? {
        if id.isEmpty {
            return "peering: object missing primary index"
        }
        return name.isEmpty ? "peering: missing value for index 'name'" : nil
    }
}

extension PeeringSecrets: ArchivedMessage {
    var missingKeyError: String? { peerID.isEmpty ? "peering secrets: object missing primary index" : nil }
}

extension PeeringTrustBundle: ArchivedMessage {
    var missingKeyError: String? { peerName.isEmpty ? "peering trust bundle: object missing primary index" : nil }
}
