// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Every configuration key either has an effect or declares why it has none.
struct ConfigurationKeysTests {
    /// A key with its path, such as `acl.tokens.agent`.
    private struct Key {
        let path: String
        let field: ConfigurationField
        /// The code that names the setting, such as `acl.tokens.agent`.
        var setting = ""
    }

    @Test func everyKey_isReadSomewhere_orHasAnIgnoreReason() {
        let code = Self.readers()
        var errorMessages: [String] = []
        for key in Self.keys(of: .root) {
            if key.field.ignoreReason != nil {
                continue
            }

            if key.setting.isEmpty {
                errorMessages.append("\(key.path) fills no setting")
            } else if !Self.isNamed(key.setting, in: code) {
                errorMessages.append("nothing reads \(key.setting), the setting of \(key.path)")
            }
        }

        expectEqual(errorMessages, [])
    }

    /// `docs/reference/compatibility.md` lists the settings without effect. UPDATE_DOCUMENTS=1 regenerates the list.
    @Test func settingsWithoutEffect_areInTheDocuments() throws {
        var reasons: [(reason: String, paths: [String])] = []
        for key in Self.keys(of: .root) {
            let reason: String
            switch key.field.ignoreReason {
            case .notSimulated(let message)?, .unnecessary(let message)?: reason = message
            case .asInConsul?, .renamed?, nil: continue
            }

            if let index = reasons.firstIndex(where: { $0.reason == reason }) {
                reasons[index].paths.append(key.path)
            } else {
                reasons.append((reason, [key.path]))
            }
        }

        let rows = reasons.map { (row: (reason: String, paths: [String])) -> String in
            let paths = row.paths.map { "`\($0)`" }.joined(separator: ", ")
            // The links in the reasons are relative to `docs/guides`.
            let reason = row.reason.replacingOccurrences(of: "](", with: "](../guides/")
            return "| \(paths) | \(reason) |\n"
        }
        let head = "| Settings | Why they have no effect |\n|---|---|\n"
        let url = URL(filePath: #filePath).appending(path: "../../../../../docs/reference/compatibility.md")
            .standardized
        let page = try String(contentsOf: url, encoding: .utf8)
        let start = try require(page.range(of: head)).upperBound
        let end = page.range(of: "\n\n", range: start..<page.endIndex)?.lowerBound ?? page.endIndex
        let wanted = page[..<start] + rows.joined().dropLast() + page[end...]

        if ProcessInfo.processInfo.environment["UPDATE_DOCUMENTS"] != nil {
            try String(wanted).write(to: url, atomically: true, encoding: .utf8)
        } else {
            expect(page == wanted, "run UPDATE_DOCUMENTS=1 swift test --filter settingsWithoutEffect")
        }
    }

    // MARK: Reading

    private static func keys(of stanza: Stanza, in path: String = "", setting: String = "") -> [Key] {
        stanza.fields.flatMap { field -> [Key] in
            // Such as `\ACL.tokens`, or `\AgentConfiguration.acl.tokens`.
            let name =
                field.target.map { "\($0)".split(separator: ".").dropFirst().map(propertyName) }?
                .joined(separator: ".") ?? ""
            let qualified = setting.isEmpty ? name : setting + "." + name
            let own = Key(path: path + field.name, field: field, setting: name.isEmpty ? "" : qualified)

            guard field.ignoreReason == nil,
                case .table(let inner) = field.kind,
                !inner.fields.contains(where: { $0.target == nil && $0.ignoreReason == nil })
            else {
                return [own]
            }

            return keys(of: inner, in: own.path + ".", setting: own.setting)
        }
    }

    /// A key path describes a boxed stanza only by its type: `<computed 0x… (AutoConfig)>`.
    private static func propertyName(_ component: Substring) -> String {
        guard component.hasPrefix("<"), let type = component.split(separator: "(").last?.dropLast(2) else {
            return String(component)
        }
        if type == "ServerMode" {
            return "server"
        }
        return type == type.uppercased() ? type.lowercased() : type.prefix(1).lowercased() + type.dropFirst()
    }

    /// Returns the code that can read settings: everything except their declarations and the endpoint that shows them.
    private static func readers() -> String {
        let others = [
            "/Configuration/Stanzas/",
            "/Configuration/Reading/",
            "/DebugConfiguration",
            "/ClusterPlan.swift",
        ]

        return SourceFile.all(under: "Sources")
            .filter { file in !others.contains { file.path.contains($0) } }
            .map(\.code)
            .joined()
    }

    /// Returns true if the code mentions a setting. Common names must be qualified, as in `ui.isEnabled`.
    private static func isNamed(_ setting: String, in code: String) -> Bool {
        let names = setting.split(separator: ".").map(String.init)
        let last = names[names.count - 1]
        if strstr(code, "." + names.suffix(2).joined(separator: ".")) != nil {
            return true
        }
        return !common.contains(last) && strstr(code, last) != nil
    }

    /// Names that other types have as well.
    private static let common: Set = [
        "isEnabled", "name", "path", "token", "version", "tokens", "agent", "key", "bootstrap", "dns", "http", "https",
        "grpc", "server", "services",
    ]
}
