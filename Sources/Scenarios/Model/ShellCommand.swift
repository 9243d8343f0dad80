// SPDX-License-Identifier: MIT

import FakeConsul

/// The parts of the shell's language that scenario files need.
package enum ShellCommand {
    /// The statuses with which a shell reports that it could not start a command.
    static let launchFailures: [Int32] = [126, 127]

    /// Returns a simple command in a form that replaces the shell, so that the program itself gets SIGTERM.
    static func replacingTheShell(_ command: String) -> String {
        let command = unindented(command)
        let words = command.trimmingWhitespace()
        let assignments = words.prefixMatch(of: /(?:\w+=(?:'[^']*'|"[^"]*"|[^\s'"])*\s+)+/)?.output ?? ""
        let first = words.dropFirst(assignments.count).prefix { !$0.isWhitespace }
        guard isSimple(words), !["exec", "exit", "eval", "."].contains(first) else { return command }
        return (words.prefix { !$0.isWhitespace }.contains("=") ? "exec env " : "exec ") + words
    }

    /// Removes the indentation that all lines have. HCL's `<<-` can leave some, which hides the end of a here-document.
    static func unindented(_ script: String) -> String {
        let lines = script.split(separator: "\n", omittingEmptySubsequences: false)
        let width = lines.filter { !$0.allSatisfy(\.isWhitespace) }.map { $0.prefix(while: \.isWhitespace).count }.min()
        return lines.map { $0.dropFirst(width ?? 0) }.joined(separator: "\n")
    }

    private static func isSimple(_ command: String) -> Bool {
        var quote: Character?
        var previous: Character = " "
        for character in command {
            defer { previous = character }
            if previous == "\\", quote != "'" {
                continue
            } else if quote != nil {
                quote = quote == character ? nil : quote
            } else if "'\"".contains(character) {
                quote = character
            } else if ";&|(\n".contains(character), !"$>".contains(previous) {
                return false
            }
        }
        return true
    }

    /// Replaces `$NAME` and `${NAME}` with the first of these variables that has the name. Unknown names stay.
    static func expand(_ text: String, with variables: [String]) -> String {
        let parts = text.split(separator: "$", omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(into: String(parts[0])) { result, part in
            let name = part.trimmingPrefix("{").prefix { $0.isLetter || $0.isNumber || $0 == "_" }
            let reference = part.hasPrefix("{") ? "{\(name)}" : String(name)
            if part.hasPrefix(reference), let variable = variables.first(where: { $0.hasPrefix(name + "=") }) {
                result += variable.dropFirst(name.count + 1) + part.dropFirst(reference.count)
            } else {
                result += "$" + part
            }
        }
    }

    /// Quotes a word for the shell, if necessary.
    package static func quoted(_ word: String) -> String {
        let isPlain = !word.isEmpty && word.allSatisfy { $0.isLetter || $0.isNumber || "-_./:=,@%+".contains($0) }
        if isPlain {
            return word
        }
        let parts = word.split(separator: "'", omittingEmptySubsequences: false)
        return "'" + parts.joined(separator: #"'\''"#) + "'"
    }

    /// Returns a command line for a report, with stand-ins for its secrets.
    package static func line(_ words: [String], hiding secrets: SecretFilter) -> String {
        secrets.withStandIns(words).map(quoted).joined(separator: " ")
    }

    /// Describes an exit, with the last lines of the output.
    static func summary(status: Int32, output: String) -> String {
        let lines = output.split(whereSeparator: \.isNewline).suffix(3).joined(separator: " / ")
        return "exited with status \(status)" + (lines.isEmpty ? "" : ": " + lines.shortenedInTheMiddle(to: 400))
    }
}
