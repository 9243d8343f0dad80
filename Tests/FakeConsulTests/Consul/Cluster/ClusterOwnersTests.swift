// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

/// Checks that the comments in `Cluster.swift` correctly list the folders that change each variable.
struct ClusterOwnersTests {
    private static let sources = SourceFile.all(under: "Sources/FakeConsul").map { ($0.path, $0.text) }

    @Test func everyVariableOfTheCluster_isChangedOnlyByItsOwners() throws {
        let text = SourceFile.text(at: "Sources/FakeConsul/Consul/Cluster/Parts/Cluster.swift")
        let body = try require(text.split(separator: "final class Cluster {").last?.split(separator: "\n}\n").first)
        var comment = ""
        for line in body.split(separator: "\n") {
            guard !line.hasPrefix("    ///") else {
                comment += line.dropFirst(7)
                continue
            }
            defer { comment = "" }
            guard let match = line.firstMatch(of: /^    var (\w+)(?:: (\w+)| = (\w+))?/),
                match.1 != "now"
            else {
                continue
            }

            let claim = comment.split(separator: "Changed by", maxSplits: 1).dropFirst().first
            guard let claim else {
                Issue.record("Cluster.swift does not say who changes \(match.1)")
                continue
            }

            if claim.hasPrefix(" all") {
                continue
            }

            let owners = Set(claim.matches(of: /`([A-Z]\w+)`/).map { String($0.1) })
            let found = try changes(of: String(match.1), type: (match.2 ?? match.3).map { String($0) })
            expectEqual(found, owners, "owners of \(match.1)")
        }
    }

    /// Returns the folders that change a variable: by an assignment, or by a function of its type that mutates.
    private func changes(of name: String, type: String?) throws -> Set<String> {
        var functions = "append|changed|insert|remove|removeAll|removeValue|takeAll"
        for (_, text) in Self.sources {
            guard let type,
                text.contains("struct \(type)") || text.contains("extension \(type)")
            else {
                continue
            }

            for part in text.split(separator: "\n}")
            where part.contains("struct \(type)") || part.contains("extension \(type)") {
                for match in part.matches(of: /mutating func (\w+)/) {
                    functions += "|\(match.1)"
                }
            }
        }

        let step = type == nil ? #"(?:\[.*\])?"# : #"(?:\.\w+|\[[^\]]*\]\??)*"#
        let change = #"\#(name)(?:\#(step) (?:=|\+=|-=) |\#(step)\.(?:\#(functions))\b)"#
        let inside = try Regex(#"(?:^|[^.\w])\#(change)|&\#(name)\b"#)
        let outside = try Regex(#"cluster\.\#(change)|&cluster\.\#(name)\b"#)
        var folders: Set<String> = []

        for (path, text) in Self.sources where text.contains(name) && !path.hasSuffix("/Cluster.swift") {
            let isChanged = text.split(separator: "\n}").contains { part in
                let isCluster = part.contains("extension Cluster {")
                return part.split(separator: "\n").contains { line in
                    guard line.contains(name),
                        !line.contains("let \(name)"),
                        !line.contains("var \(name)")
                    else {
                        return false
                    }

                    return line.contains(outside) || isCluster && line.contains(inside)
                }
            }

            if isChanged {
                folders.insert(String(path.split(separator: "/").dropLast().last ?? ""))
            }
        }

        return folders
    }
}
