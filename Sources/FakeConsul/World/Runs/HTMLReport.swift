// SPDX-License-Identifier: MIT

/// Self-contained HTML reports, which need no network access.
package enum HTMLReport {
    /// - Parameters:
    ///   - name: the template file for this kind of report.
    ///   - json: the report's data, for the scripts.
    package static func html(_ name: String, json: String) -> String {
        // The JSON can be embedded as is, because `JSONWriter` escapes `<`.
        expand("frame.html", json) + expand(name, "")
    }

    /// Replaces `{{DATA}}`, and each `{{file}}` by the content of that file. A module's imports are left out, because
    /// everything becomes one script.
    private static func expand(_ name: String, _ data: String) -> String {
        let text = String(decoding: BuiltInFile.named(name)?.content ?? [], as: UTF8.self)
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).filter { !$0.hasPrefix("import ") }
        let parts = lines.joined(separator: "\n").split(separator: "{{", omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(into: parts.first.map(String.init) ?? "") { page, part in
            let ends = part.split(separator: "}}", maxSplits: 1, omittingEmptySubsequences: false)
            guard ends.count == 2 else {
                page += "{{" + part
                return
            }
            page += (ends[0] == "DATA" ? data : expand(String(ends[0]), "")) + ends[1]
        }
    }
}
