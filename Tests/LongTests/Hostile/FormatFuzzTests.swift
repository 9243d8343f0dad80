// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Scenarios
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// Fuzzes every external input format with seeded mutations of valid documents. Each must be parsed or rejected,
/// without a crash, a hang or excessive memory use.
struct FormatFuzzTests {
    static let formats = [hcl, scenario, filter, messagePack, tar, gzip, records, recording]

    @Test(arguments: formats)
    func brokenDocuments_areReadOrRejected(_ format: FuzzedFormat) {
        format.check(rounds: Effort.rounds(1_000), seed: Effort.seeds(1).lowerBound)
    }

    // MARK: The formats

    private static let binary: [UInt8] = Array(0...255)

    private static let hcl = FuzzedFormat(
        name: "HCL",
        documents: [
            #"server = true"# + "\n" + #"ports { http = 8500 dns = -1 }"#,
            #"acl { enabled = true tokens { agent = "x" } } # end"#,
            "retry_join = [\"a\", \"b\"]\nnode_meta { a = <<EOF\nx\nEOF\n}",
            #"{"server": true, "ports": {"http": 8500}, "retry_join": ["a", 1, true]}"#,
        ].map { Array($0.utf8) },
        alphabet: Array("{}[]\"=,:<-EOF\n\r\t #/*\\$.0189xuaé_+".utf8) + [0, 0xff],
        reads: { (try? HCLParser.parse($0, isStrict: true)) != nil }
    )

    private static let scenario = FuzzedFormat(
        name: "scenarios",
        documents: Scenario.names.compactMap { try? Array(Scenario(named: $0).text.utf8) },
        alphabet: Array("{}[]\"=,:<-\n #/*\\$.0159smh%aeinorst_".utf8) + [0, 0xff],
        reads: { document in
            guard let scenario = try? Scenario(parsing: String(decoding: document, as: UTF8.self)) else {
                return false
            }
            // Values that were read can be written.
            return (try? Scenario(parsing: scenario.text))?.text == scenario.text
        }
    )

    private static let filter = FuzzedFormat(
        name: "filter expressions",
        documents: [
            #"Meta["a"] == "b" and not (Node matches "^n[0-9]+$")"#,
            #"Meta is not empty or "x" in Meta"#,
            #"Address != `10.0.0.1` and TaggedAddresses.lan contains "1""#,
        ].map { Array($0.utf8) },
        alphabet: Array("()[]\"`.=!-019 aintoрé\n\\*+".utf8) + [0xff],
        reads: {
            (try? CompiledFilter(String(decoding: $0, as: UTF8.self), for: Node.filterSchema)) != nil
        }
    )

    private static let messagePack = FuzzedFormat(
        name: "MessagePack",
        documents: [
            MessagePack.record(["Key": .text("a"), "Value": .bytes([0, 255]), "Flags": .uint(.max)]),
            .array([.int(-5), .double(1.5), .null, .bool(true), .array([.map([])])]),
            .text(String(repeating: "long", count: 20)),
        ].map { value in
            var writer = MessagePackWriter()
            writer.value(value)
            return writer.bytes
        },
        alphabet: binary,
        reads: { document in
            var reader = MessagePackReader(document)
            return (try? reader.value()) != nil && reader.isAtEnd
        }
    )

    private static let tar = FuzzedFormat(
        name: "tar",
        documents: [archive],
        alphabet: Array("0123456789 =\n\0xLKg".utf8) + [0x80, 0xff],
        reads: { document in
            var reader = TarReader(document)
            do {
                while try reader.next() != nil {}
                return true
            } catch {
                return false
            }
        }
    )

    private static let archive: [UInt8] = {
        var writer = TarWriter()
        writer.add(name: "meta.json", content: Array("{}".utf8), modified: 1)
        return Array(writer.finish().prefix(1_024))
    }()

    private static let gzip = FuzzedFormat(
        name: "gzip",
        documents: [GzipTests.compressedJSON, Gzip.store(Array(0...255)), Gzip.store([])],
        alphabet: binary,
        reads: { (try? Gzip.decompress($0, limit: 1 << 16)) != nil }
    )

    private static let records = FuzzedFormat(
        name: "state.bin",
        documents: [stateBin],
        alphabet: binary,
        reads: { (try? StateSnapshot(records: $0, index: 9, at: Instant(nanoseconds: 0))) != nil }
    )

    /// The recording's records without their checksums, which would reject almost every mutation.
    private static let recording = FuzzedFormat(
        name: "recordings",
        documents: (try? RecordedWorld.sample).map { [$0] } ?? [],
        alphabet: binary,
        reads: { record in
            var file = Recording.magic
            LogFrames.append(record, to: &file)
            return (try? Recording(file)) != nil
        }
    )

    private static let stateBin: [UInt8] = {
        let test = TestStore()
        let check = Samples.check
        test.apply(
            .register(RegisterCommand(node: Samples.node, service: Samples.service, checks: [check])),
            at: 1
        )

        test.apply(.session(.set(Session(id: "s", node: "n1"))), at: 2)
        test.set("a", at: 3)
        return test.store.snapshot.records
    }()
}
