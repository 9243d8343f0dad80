// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// The responses of real agents for every endpoint in every cluster state (`fixtures/facts/endpoint-matrix.json`).
struct EndpointMatrix {
    /// A cluster state and the target agent, such as `leaderdead/follower`.
    typealias Place = String

    struct Row {
        let method: String
        let target: String
        /// True if the request was recorded with ACLs enabled and a management token.
        let needsACLs: Bool
        let headers: [Int: [String]]
        let cells: [Place: Cell]

        var title: String { "\(method) \(target)" }
    }

    struct Cell {
        let status: Int
        /// The names of the acceptable bodies; empty if the body is not compared.
        let texts: [String]
        /// The bodies that apply if the target client agent uses the dead server.
        let otherTexts: [String]
        let knownLeader: String?
        /// `zero`, or `some`.
        let lastContact: String?
        let cache: String?
        let body: String?
        /// How long the response takes, in seconds; nil if it is immediate.
        let hold: ClosedRange<Double>?
    }

    let rows: [Row]
    private let texts: [String: String]

    static let recorded = EndpointMatrix(MeasurementsFile.read("endpoint-matrix.json"))

    private init(_ json: JSONValue) {
        texts = Dictionary(uniqueKeysWithValues: (json["texts"]?.members ?? []).map { ($0.name, $0.value.text ?? "") })
        let holds = json["holds"] ?? .null
        rows = (json["rows"]?.elements ?? []).map { Row($0, holds: holds) }
    }

    /// Returns the message for a name such as `MC:NCL`.
    func message(_ name: String, own: String, leader: String) -> String {
        if name.hasPrefix("MC:") {
            return (texts["MC"] ?? "") + message(String(name.dropFirst(3)), own: own, leader: leader)
        }

        var parts: [Substring] = []
        var rest = Substring(texts[name] ?? name)
        for (mark, value) in [("«own»", own), ("«leader»", leader)] {
            guard let range = rest.firstRange(of: mark) else { continue }
            parts += [rest[..<range.lowerBound], Substring(value)]
            rest = rest[range.upperBound...]
        }

        return (parts + [rest]).joined()
    }
}

extension EndpointMatrix.Row {
    fileprivate init(_ json: JSONValue, holds: JSONValue) {
        let message = (json["request"]?.text ?? " ").split(separator: " ", maxSplits: 1).map(String.init)
        method = message[0]
        target = message[1]
        needsACLs = json["acl"] != nil
        headers = Dictionary(
            uniqueKeysWithValues: (json["headers"]?.members ?? []).map { member in
                (Int(member.name) ?? 0, member.value.elements.compactMap(\.text))
            }
        )

        cells = Dictionary(
            uniqueKeysWithValues: (json["cells"]?.members ?? []).map {
                ($0.name, .init($0.value, holds: holds))
            }
        )
    }
}

extension EndpointMatrix.Cell {
    fileprivate init(_ json: JSONValue, holds: JSONValue) {
        status = json["status"]?.integer ?? 0
        texts = json["text"]?.elements.compactMap(\.text) ?? []
        otherTexts = json["orText"]?.elements.compactMap(\.text) ?? []
        knownLeader = json["knownLeader"]?.text
        lastContact = json["lastContact"]?.text
        cache = json["cache"]?.text
        body = json["body"]?.text
        let name = json["hold"]?.text ?? (json["lock"] == nil ? nil : "lock")
        let bounds = name.flatMap { holds[$0]?["bounds"]?.elements.compactMap(\.double) } ?? []
        hold = bounds.count == 2 ? bounds[0]...bounds[1] : nil
    }
}
