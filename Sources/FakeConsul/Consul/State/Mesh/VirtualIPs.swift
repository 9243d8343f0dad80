// SPDX-License-Identifier: MIT

/// The virtual IPs of services in the mesh, which transparent proxies use. They are kept as offsets in a range
/// (`consul agent/consul/state`, tables `service-virtual-ips` and `free-virtual-ips`).
struct VirtualIPs: BinaryRecord {
    static let defaultRange = IPNetwork(IPAddress(v4: 240 << 24), prefixLength: 4)

    private var assigned = CatalogTable<UInt32>()
    private var latest: UInt32 = 0
    /// The most recently freed address. Consul stores all free addresses under the same key, so only this one is ever
    /// reused.
    private var freed: UInt32?

    func address(of service: String, in range: IPNetwork) -> String? {
        assigned[CatalogKey.of(service)].map { Self.text($0.value, in: range) }
    }

    /// Assigns an address to a service that has none. Returns nil if all addresses are taken.
    mutating func assign(to service: String, in range: IPNetwork) -> String? {
        let offset: UInt32
        if let free = freed {
            offset = free
            freed = nil
        } else {
            // Consul leaves the last two addresses free.
            guard Int(latest) + 1 < 1 << (32 - range.prefixLength) - 2 else { return nil }
            latest += 1
            offset = latest
        }

        assigned[CatalogKey.of(service)] = Stored(offset)
        return Self.text(offset, in: range)
    }

    /// The names of the services with an address, in lower case.
    var names: [String] { assigned.map { GoText.string(Array($0.key.bytes.dropLast())) } }

    mutating func free(_ service: String) {
        if let offset = assigned.remove(CatalogKey.of(service))?.value {
            freed = offset
        }
    }

    /// The upper bound for offsets in snapshots, which is that of the default range.
    private static let limit: UInt32 = 0x0fff_fffe

    private static func text(_ offset: UInt32, in range: IPNetwork) -> String {
        IPAddress(v4: (range.first.v4 ?? 0) &+ offset).description
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&latest, &freed, &assigned)
    }

    // Snapshots contain the offsets in the form of IPv6 addresses.

    /// - Parameter manual: the additional addresses that operators assigned.
    func write(to records: inout StateRecordWriter, manual: ManualVIPs) {
        for (key, offset) in assigned {
            let service = CatalogKey.name(of: key)
            let name = MessagePack.record(["Name": .text(service)])
            let others = manual.addresses(of: service)
            records.add(
                .virtualIP,
                .record([
                    "CreateIndex": .uint(0),
                    "IP": Self.record(offset.value),
                    "ManualIPs": others.isEmpty ? .null : .array(others.map(MessagePack.text)),
                    "ModifyIndex": .uint(0),
                    "Service": .record(["Peer": .text(""), "ServiceName": name]),
                ])
            )
        }
    }

    func writeFree(to records: inout StateRecordWriter) {
        if let freed {
            records.add(.freeVirtualIP, .record(["IP": Self.record(freed), "IsCounter": .bool(false)]))
        }
        if latest > 0 {
            records.add(.freeVirtualIP, .record(["IP": Self.record(latest), "IsCounter": .bool(true)]))
        }
    }

    private static func record(_ offset: UInt32) -> MessagePack {
        .bytes([UInt8](repeating: 0, count: 10) + [0xff, 0xff] + offset.bigEndianBytes)
    }

    /// - Returns: the service and the addresses that operators assigned to it, or nil for a peer's service. The peer's
    ///   stream sends those again.
    mutating func restore(assigned record: MessagePack) throws(FormatError) -> (service: String, manual: [String])? {
        let fields = try RecordFields(record)
        let service = try RecordFields(fields["Service"])
        guard try service.text("Peer").isEmpty else { return nil }

        // Before Consul 1.13, the record contained the service's name without a peer.
        let name = try RecordFields(service["ServiceName"]).text("Name")
        let owner = name.isEmpty ? try service.text("Name") : name
        assigned[CatalogKey.of(owner)] = Stored(try Self.offset(fields))
        return (owner, try fields.texts("ManualIPs") ?? [])
    }

    mutating func restore(free record: MessagePack) throws(FormatError) {
        let fields = try RecordFields(record)
        let offset = try Self.offset(fields)
        if fields["IsCounter"] == .bool(true) {
            latest = offset
        } else {
            freed = offset
        }
    }

    private static func offset(_ fields: RecordFields) throws(FormatError) -> UInt32 {
        let bytes = try fields.bytes("IP")
        guard bytes.count == 4 || bytes.count == 16 else {
            throw FormatError("invalid IP address length: \(bytes.count) bytes")
        }

        let offset = bytes.suffix(4).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        guard offset < limit else { throw FormatError("virtual IP address out of range") }
        return offset
    }
}

/// Assigns and frees the virtual IPs that transparent proxies use (`consul agent/consul/state catalog.go`).
extension StateStore {
    func virtualIP(of service: String) -> String? {
        catalog.virtualIPs.address(of: service, in: virtualRange)
    }

    /// Returns the service's virtual IP, and assigns one if needed.
    @discardableResult
    func assignVirtualIP(to name: String, index: UInt64) throws(StateError) -> String {
        if let address = virtualIP(of: name) {
            return address
        }

        guard let address = catalog.virtualIPs.assign(to: name, in: virtualRange) else {
            throw StateError("cannot allocate any more unique service virtual IPs")
        }

        raiseVirtualIPIndex(to: index)
        return address
    }

    /// Frees a service's virtual IP if nothing needs it any more: no instance, no configuration entry and no
    /// terminating gateway (`freeServiceVirtualIP`).
    ///
    /// - Parameter gateway: a gateway to ignore in this check.
    func freeVirtualIP(of name: String, exceptFor gateway: String? = nil, index: UInt64) {
        if catalog.hasInstances(of: name) {
            return
        }

        let kinds: [ConfigKind] = [
            .serviceRouter, .serviceResolver, .serviceSplitter, .serviceDefaults, .serviceIntentions,
        ]
        if kinds.contains(where: { configEntries[$0, name] != nil }) {
            return
        }

        let isBehindGateway = catalog.mesh.gatewayServices.gateways(of: name).contains { mapping in
            mapping.gatewayKind == .terminatingGateway && gateway.map { !mapping.gateway.isSameName(as: $0) } ?? true
        }
        guard !isBehindGateway, virtualIP(of: name) != nil else { return }

        catalog.virtualIPs.free(name)
        catalog.mesh.manualVIPs.set([], of: name)
        raiseVirtualIPIndex(to: index)
    }

    private func raiseVirtualIPIndex(to index: UInt64) {
        catalog.mesh.manualVIPs.raiseIndex(to: index)
        touch(.table(.virtualIPs))
    }

    /// Sets the additional virtual IPs of a service, and removes them from other services (`AssignManualServiceVIPs`).
    /// Does nothing if the service has no virtual IP of its own.
    func apply(_ command: ManualVIPsCommand, index: UInt64) -> CommandResult {
        guard virtualIP(of: command.service) != nil else {
            return .manualVIPs(isFound: false, unassignedFrom: [])
        }

        var previousOwners: [String] = []
        for address in command.addresses {
            guard let owner = catalog.mesh.manualVIPs.owner(of: address),
                !owner.isSameName(as: command.service)
            else {
                continue
            }

            let left = catalog.mesh.manualVIPs.addresses(of: owner).filter { own in
                !command.addresses.contains { $0.hasSameBytes(as: own) }
            }
            catalog.mesh.manualVIPs.set(left, of: owner)
            previousOwners.append(owner)
        }

        catalog.mesh.manualVIPs.set(command.addresses, of: command.service)
        raiseVirtualIPIndex(to: index)
        return .manualVIPs(isFound: true, unassignedFrom: previousOwners)
    }
}

/// The additional virtual IPs that an operator assigns to a service.
struct ManualVIPsCommand: BinaryRecord, Sendable {
    var service = ""
    var addresses: [String] = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&service, &addresses)
    }
}
