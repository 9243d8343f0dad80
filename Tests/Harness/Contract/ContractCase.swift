// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul

/// One recorded case: an agent configuration, and steps with the responses of a real Consul (`fixtures/contract`).
struct ContractCase: Sendable, CustomTestStringConvertible {
    let name: String
    /// The release that the agent simulates.
    let release: String
    let area: String
    let config: JSONValue
    let steps: [ContractStep]

    var testDescription: String { "\(release) \(name)" }
    /// True if steps run Consul's own commands: see `CommandContractTests`.
    var hasCommands: Bool { steps.contains { $0.kind == "cli" } }

    /// The `fixtures` folder of this checkout.
    private static let fixtures = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent(
        "../../../fixtures"
    ).standardized

    /// The releases for which responses were recorded.
    static let releases = ["1.16", defaultRelease, "2.0"]
    static let defaultRelease = ConsulRelease.defaultRelease.description.split(separator: ".").prefix(2).joined(
        separator: "."
    )
    static let otherReleases = releases.filter { $0 != defaultRelease }

    /// Returns all cases in these areas, sorted by name. A newer release has some recordings of its own, and shares the
    /// rest with the previous release.
    static func all(in areas: [String], of releases: [String] = releases) -> [ContractCase] {
        releases.flatMap { release in
            areas.flatMap { area -> [ContractCase] in
                let common = files(in: "contract/\(area)")
                let own = Self.releases
                    .filter { ConsulRelease($0)! <= ConsulRelease(release)! }
                    .reduce([:]) { $0.merging(files(in: "contract/versions/\($1)/\(area)")) { $1 } }
                let more = files(in: "recorded/\(release)/\(area)")
                precondition(!common.isEmpty, "no recorded cases of \(area)")
                return
                    common
                    .merging(own) { $1 }
                    .merging(more) { $1 }
                    .sorted { $0.key < $1.key }
                    .map { ContractCase(reading: $0.value, release) }
            }
        }
    }

    /// Returns the number of recorded responses.
    static func responseCount() -> Int {
        ["contract", "recorded"].reduce(0) { sum, folder in
            let path = fixtures.appendingPathComponent(folder).path
            let files = FileManager.default.enumerator(atPath: path)?.compactMap { $0 as? String } ?? []
            return
                files
                .filter { $0.hasSuffix(".json") }
                .reduce(sum) { sum, file in
                    let text = (try? String(contentsOfFile: path + "/" + file, encoding: .utf8)) ?? ""
                    return sum + count(of: #""expect":"#, in: text)
                }
        }
    }

    /// Foundation's search would take a second for all recordings.
    private static func count(of word: String, in text: String) -> Int {
        text.withCString { start in
            guard let first = strstr(start, word) else { return 0 }
            return Array(sequence(first: first) { strstr($0 + 1, word) }).count
        }
    }

    /// The paths of the files in a folder, by name.
    private static func files(in name: String) -> [String: String] {
        let path = fixtures.appendingPathComponent(name).path
        let files = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
        return Dictionary(uniqueKeysWithValues: files.map { ($0, path + "/" + $0) })
    }

    /// The files that have been parsed, by path. Most are shared by all releases.
    private static let recordings = Locked<[String: (text: String, json: JSONValue)]>([:])

    private static func parse(_ path: String) throws -> (text: String, json: JSONValue) {
        let bytes = [UInt8](try Data(contentsOf: URL(fileURLWithPath: path)))
        let recording = (text: String(decoding: bytes, as: UTF8.self), json: try JSONParser.parse(bytes))
        recordings { $0[path] = recording }
        return recording
    }

    private static func recording(at path: String, for release: String) throws -> JSONValue {
        let (text, json) = try recordings({ $0[path] }) ?? parse(path)

        // A response that several releases share contains the version number of the first one.
        let recorded = String(try require(json["recorded_from"]?.text?.split(separator: " ").last))
        let wanted = try require(ConsulRelease(release)).description
        let isInResponses = text.withCString { strstr($0, recorded).flatMap { strstr($0 + 1, recorded) } != nil }
        guard isInResponses, recorded != wanted else { return json }
        return try JSONParser.parse(Array(text.replacingOccurrences(of: recorded, with: wanted).utf8))
    }

    private init(reading path: String, _ release: String) {
        self.release = release
        guard let json = try? Self.recording(at: path, for: release) else {
            preconditionFailure("\(path) is no recorded case")
        }

        name = json["name"]?.text ?? path
        area = json["area"]?.text ?? ""
        config = json["config"] ?? .null
        steps = (json["steps"]?.elements ?? []).map(ContractStep.init)
    }
}

/// One step of a case. The README next to the recordings describes the format.
struct ContractStep: Sendable {
    let json: JSONValue

    var kind: String { json["do"]?.text ?? "" }
    var id: String { json["id"]?.text ?? "" }
    var expected: JSONValue? { json["expect"].flatMap { $0.isNull ? nil : $0 } }
    var request: JSONValue { json["request"] ?? .null }
    var comparesNothing: Bool { json["compare"]?.text == "ignore" }
    var comparesPartsOnly: Bool { !(json["only"]?.elements ?? []).isEmpty }
    var ignoredHeaders: [String] { json["ignore_headers"]?.elements.compactMap(\.text) ?? [] }

    /// Returns the fields to sort the list at this path by before comparing it, or nil if it isn't sorted.
    func sortKeys(at path: String) -> [String]? {
        guard let key = json["sort"]?[path] else { return nil }
        return key.text.map { [$0] } ?? key.elements.compactMap(\.text)
    }

    var title: String { "\(kind) \(request["method"]?.text ?? "") \(request["path"]?.text ?? id)" }
}
