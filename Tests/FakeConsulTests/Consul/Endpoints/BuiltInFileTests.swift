// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct BuiltInFileTests {
    private static let folder = SourceFile.root + "/Sources/FakeConsul/Shell/WebUI"
    private static let names = ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).sorted()

    private func text(_ name: String) throws -> String {
        String(decoding: try require(BuiltInFile.named(name)).content, as: UTF8.self)
    }

    @Test func everyFile_isInTheBinary() throws {
        for name in Self.names {
            let file = try require(BuiltInFile.named(name), "\(name) is missing in CFakeConsulFiles.c")
            expectEqual(
                FileManager.default.contents(atPath: Self.folder + "/" + name),
                Data(file.content)
            )
        }

        expectGreaterThan(Self.names.count, 20)
    }

    @Test func everyTable_isInTheBinary() throws {
        let folder = SourceFile.root + "/Sources/FakeConsul/Tables/"
        for name in try FileManager.default.contentsOfDirectory(atPath: folder) {
            expectEqual(
                FileManager.default.contents(atPath: folder + name),
                BuiltInFile.named(name).map { Data($0.content) }
            )
        }
    }

    @Test(arguments: ["Library", "Clients"])
    func everyScenario_isInTheBinary(_ folder: String) throws {
        let files = try FileManager.default.contentsOfDirectory(
            atPath: SourceFile.root + "/Sources/Scenarios/" + folder
        )
        expectEqual(Set(BuiltInFile.names(in: folder).map { $0 + ".hcl" }), Set(files))
    }

    /// An HTML page names its files, and a module those that it imports. All come from the same address.
    @Test(arguments: Self.names)
    func everyReference_isAFile(_ name: String) throws {
        let text = try text(name)
        let isModule = name.hasSuffix(".js")
        let start = isModule ? " from \"./" : "=\""
        let end: Character = "\""

        for line in text.split(separator: "\n") where isModule == line.hasPrefix("import ") {
            guard isModule || line.contains("<link rel=\"stylesheet\"") || line.contains("<script type=\"module\" src")
            else {
                continue
            }
            let reference = line.split(separator: start).last?.prefix { $0 != end } ?? ""
            expect(BuiltInFile.named(String(reference)) != nil, "\(name) uses \(reference)")
        }

        for address in ["https://", "http://"] {
            let others = text.split(separator: address).dropFirst().filter {
                !$0.hasPrefix("www.w3.org/") && !$0.hasPrefix("${")
            }
            expect(others.isEmpty)
        }
    }

    @Test func consulUIPaths_serveTheWebUI_andItsFiles() {
        expectEqual(BuiltInFile.ui("/ui/dc1/services/web")?.name, "ui.html")
        expectEqual(BuiltInFile.ui("/ui/dc1/services/ui.js")?.name, "ui.js")
        expectEqual(BuiltInFile.simulation("/")?.name, "index.html")
        expectNil(BuiltInFile.simulation("/ui.html"))
    }

    /// Scripts and libraries look for the title of Consul's page to see that an agent is there.
    @Test func consulsUI_isRecognized() throws {
        try expect(text("ui.html"), contains: "<title>Consul by HashiCorp</title>")
    }
}
