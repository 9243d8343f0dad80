// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The stored bytes can't change without a new `BinaryVersion`.
struct StoredLayoutTests {
    /// Compares lines with a file of the current version. `UPDATE_DOCUMENTS=1` writes it, but never replaces it.
    private func expectUnchanged(_ lines: [String], in name: String) throws {
        let path = "fixtures/stored/\(BinaryVersion.current.rawValue)/\(name)"
        if !SourceFile.exists(path), ProcessInfo.processInfo.environment["UPDATE_DOCUMENTS"] != nil {
            let text = lines.joined(separator: "\n") + "\n"
            try text.write(toFile: SourceFile.root + "/" + path, atomically: true, encoding: .utf8)
        }

        let stored = SourceFile.text(at: path).split(separator: "\n").map(String.init)
        let changed = Set(lines).symmetricDifference(stored).sorted().map { $0.prefix(400) }
        expectEqual(changed, [], "a change of the stored bytes needs a new BinaryVersion, with its own \(name)")
    }

    @Test func records_keepTheirFields() throws {
        let roots: [any BinaryRecord.Type] = [
            WorldOrigin.self, Checkpoint.self, PeerHello.self, FetchRequest.self, FetchResult.self, HandlerResult.self,
            ListenFailure.self, StateSnapshot.self, RaftConfiguration.self, RegisterCommand.self,
            DeregisterCommand.self, ACLCommand.self, ManualVIPsCommand.self, PeeringSecretsChange.self, KVPair.self,
            ServiceRecord.self, CatalogIndexes.self, MeshTables.self, VirtualIPs.self, GatewayService.self,
        ]

        let layouts = RecordLayouts()
        roots.forEach { layouts.add($0) }
        try expectUnchanged(layouts.lines.values.sorted(), in: "layouts.txt")
    }

    @Test func values_keepTheirBytes() throws {
        let lines = try Samples.storedKinds().flatMap { kind in
            kind.samples.map { kind.name + " " + Data($0).base64EncodedString() }
        }
        try expectUnchanged(lines, in: "values.txt")
    }

    @Test(arguments: BinaryVersion.allCases.filter { $0 >= .v6 })
    func values_ofEachVersion_areRead(version: BinaryVersion) throws {
        let kinds = try Samples.storedKinds()
        let lines = SourceFile.text(at: "fixtures/stored/\(version.rawValue)/values.txt").split(separator: "\n")
        expect(!lines.isEmpty)

        for words in lines.map({ $0.split(separator: " ") }) {
            let kind = try require(kinds.first { $0.name == words[0] })
            let bytes = [UInt8](try require(Data(base64Encoded: String(words[1]))))
            let converted = try kind.convert(bytes, version)
            try expectEqual(kind.convert(converted, .current), converted, kind.name)
        }
    }

    /// A reader that only gets a case's tag fails for lack of bytes, unless it doesn't know the tag.
    @Test func everyCaseOfAStoredEnum_hasASample() throws {
        for kind in try Samples.storedKinds() {
            let known = (UInt8.min...UInt8.max).filter { tag in
                do {
                    _ = try kind.convert(kind.prefix + [tag], .current)
                    return true
                } catch {
                    return !"\(error)".hasPrefix("unknown")
                }
            }
            expectEqual(Set(kind.samples.map { $0[kind.prefix.count] }).sorted(), known, kind.name)
        }
    }
}

/// Lists the fields of records, and of all records within them.
private final class RecordLayouts {
    /// The line of each record, by its type.
    private(set) var lines: [ObjectIdentifier: String] = [:]

    /// Collects the fields in the order in which they are stored.
    private struct Fields: BinaryFields {
        let layouts: RecordLayouts
        var all: [(type: String, address: Int)] = []

        mutating func callAsFunction<Field: BinaryCodable>(_ field: inout Field) {
            all.append(("\(Field.self)", withUnsafeMutablePointer(to: &field) { Int(bitPattern: $0) }))
            layouts.add(Field.self)
        }
    }

    func add(_ type: any BinaryCodable.Type) {
        if let container = type as? any StoredContainer.Type {
            add(container.storedElement)
        } else if let record = type as? any BinaryRecord.Type {
            add(record: record)
        }
    }

    /// Each field has its type and its rank among the record's properties, which tells fields of one type apart.
    private func add<Record: BinaryRecord>(record: Record.Type) {
        guard lines[ObjectIdentifier(record)] == nil else { return }

        // A record can contain itself.
        lines[ObjectIdentifier(record)] = ""
        var value = Record()
        var fields = Fields(layouts: self)
        let start = withUnsafeMutablePointer(to: &value) { pointer -> Int in
            pointer.pointee.fields(&fields)
            return Int(bitPattern: pointer)
        }

        let properties = fields.all.map(\.address).filter((start..<start + MemoryLayout<Record>.size).contains).sorted()
        let texts: [String] = fields.all.map { type, address in
            properties.firstIndex(of: address).map { "\(type) #\($0)" } ?? type
        }
        lines[ObjectIdentifier(record)] = "\(record): " + texts.joined(separator: "; ")
    }
}

private protocol StoredContainer {
    static var storedElement: any BinaryCodable.Type { get }
}

extension Optional: StoredContainer where Wrapped: BinaryCodable {
    fileprivate static var storedElement: any BinaryCodable.Type { Wrapped.self }
}

extension Array: StoredContainer where Element: BinaryCodable {
    fileprivate static var storedElement: any BinaryCodable.Type { Element.self }
}

extension Dictionary: StoredContainer where Value: BinaryCodable {
    fileprivate static var storedElement: any BinaryCodable.Type { Value.self }
}

extension SortedMap: StoredContainer where Value: BinaryCodable {
    fileprivate static var storedElement: any BinaryCodable.Type { Value.self }
}

extension RecordTable: StoredContainer {
    fileprivate static var storedElement: any BinaryCodable.Type { Record.self }
}
