// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Standard output and standard error.
enum Terminal {
    static func print(_ text: String) {
        print(Array(text.utf8))
    }

    /// Prints bytes that need not be UTF-8.
    static func print(_ bytes: [UInt8]) {
        write(bytes + [UInt8(ascii: "\n")], to: STDOUT_FILENO)
    }

    static func printError(_ text: String) {
        write(Array(text.utf8) + [UInt8(ascii: "\n")], to: STDERR_FILENO)
    }

    /// Prints a text with verdicts, which have colors in a terminal.
    static func printReport(_ text: String) {
        print(VerdictColors(for: STDOUT_FILENO).applied(to: text))
    }

    /// Prints such a text to standard error.
    static func printErrorReport(_ text: String, after prefix: String = "") {
        printError(prefix + VerdictColors(for: STDERR_FILENO).applied(to: text))
    }

    /// Returns true if the descriptor is a terminal that understands escape sequences.
    static func understandsEscapes(_ descriptor: Int32) -> Bool {
        isatty(descriptor) == 1 && Environment["TERM"] != "dumb"
    }

    private static func write(_ bytes: [UInt8], to descriptor: Int32) {
        var bytes = bytes[...]
        while !bytes.isEmpty {
            let count = bytes.withUnsafeBytes { FakeConsulLibC.write(descriptor, $0.baseAddress, $0.count) }
            // The reader is gone, so there is nowhere to report the error.
            guard count > 0 else { return }
            bytes = bytes.dropFirst(count)
        }
    }

    /// Formats rows as Consul's tables: aligned columns, two spaces apart or more.
    static func table(_ rows: [[String]], gap: Int = 2) -> [String] {
        let count = rows.map(\.count).max() ?? 0
        let widths = (0..<count).map { column in
            rows.map { $0.count > column ? $0[column].count : 0 }.max() ?? 0
        }
        return rows.map { row in
            row.enumerated()
                .map { column, cell in
                    column == row.count - 1 ? cell : cell + String(repeating: " ", count: widths[column] - cell.count)
                }
                .joined(separator: String(repeating: " ", count: gap))
        }
    }
}
