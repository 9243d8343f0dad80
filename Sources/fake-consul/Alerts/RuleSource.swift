// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The part of a file that has groups of rules: a plain rule file, the specification of a PrometheusRule, or an entry
/// of a ConfigMap.
struct RuleSource {
    let document: LocatedDocument
    /// The value with the member `groups`.
    let content: JSONValue
    /// The path of that value in the document; empty for the document itself.
    let path: String

    /// Finds the rules in a file with one or more YAML documents. Other Kubernetes resources are skipped.
    static func all(in text: [UInt8], name: String) throws(FakeConsulError) -> [RuleSource] {
        try LocatedDocument.checkSize(of: text, name: name)
        let lines = text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        var sources: [RuleSource] = []
        var hasResources = false
        var isConfiguration = false
        var aliasedSize = 0

        do throws(LocatedDocument.Failure) {
            for document in try LocatedDocument.documents(parsingYAML: text) {
                if document.value["scrape_configs"] != nil {
                    isConfiguration = true
                } else if document.value["kind"] == nil {
                    sources.append(RuleSource(document: document, content: document.value, path: ""))
                } else {
                    hasResources = true
                    sources += try inResource(document.value, at: "", of: document, lines: lines, &aliasedSize)
                }
            }
        } catch {
            throw FakeConsulError("\(name):\(error)")
        }

        guard !isConfiguration else {
            throw FakeConsulError(
                "\(name):1:1: this is a Prometheus configuration; pass it with -prometheus, beside the rule files"
            )
        }
        guard !sources.contains(where: { $0.content["route"] != nil }) else {
            throw FakeConsulError(
                "\(name):1:1: this is a configuration of Alertmanager; to test it, pass a scenario file whose programs "
                    + "are Prometheus and Alertmanager"
            )
        }
        guard sources.isEmpty else { return sources }

        let reason = hasResources ? "no PrometheusRule or ConfigMap has rules" : "a rule file must start with groups:"
        throw FakeConsulError("\(name):1:1: \(reason)")
    }

    /// - Parameter prefix: the resource's path in the document, with a dot at its end unless it is empty.
    private static func inResource(
        _ resource: JSONValue,
        at prefix: String,
        of document: LocatedDocument,
        lines: [ArraySlice<UInt8>],
        _ aliasedSize: inout Int
    ) throws(LocatedDocument.Failure) -> [RuleSource] {
        var sources: [RuleSource] = []
        switch resource.text("kind") {
        case "PrometheusRule":
            sources.append(
                RuleSource(
                    document: document,
                    content: resource["spec"] ?? .null,
                    path: prefix + "spec"
                )
            )
        case "ConfigMap":
            for (key, value) in resource["data"]?.members ?? [] where isRuleFile(value.text) {
                let path = "\(prefix)data.\(key)"
                let embedded = try document.embeddedYAML(value.text, at: path, lines: lines, aliasedSize: &aliasedSize)
                sources.append(RuleSource(document: embedded, content: embedded.value, path: ""))
            }
        case "List":
            for (number, item) in resource.list("items").enumerated() {
                sources += try inResource(
                    item,
                    at: "\(prefix)items[\(number)].",
                    of: document,
                    lines: lines,
                    &aliasedSize
                )
            }
        default:
            break
        }

        return sources
    }

    /// Returns true if a line starts with `groups:`. Other entries of a ConfigMap need not be YAML at all.
    private static func isRuleFile(_ text: String) -> Bool {
        text.utf8.split(separator: UInt8(ascii: "\n")).contains { $0.starts(with: "groups:".utf8) }
    }
}
