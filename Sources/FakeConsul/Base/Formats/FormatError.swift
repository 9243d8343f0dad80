// SPDX-License-Identifier: MIT

/// The error for an invalid input, with the text that Consul's decoder (Go's standard library) would give.
package struct FormatError: Error, Equatable, Sendable, CustomStringConvertible {
    package let message: String
    package var description: String { message }

    init(_ message: String) {
        self.message = message
    }
}

/// The name that the JSON parser and decoder use.
typealias JSONError = FormatError

/// The name for a key, certificate or token that was rejected.
package typealias CryptoError = FormatError

/// Combines several errors into one text, like hashicorp/go-multierror.
enum GoMultiError {
    /// Returns `1 error occurred:`, a line with a bullet for each error, and an empty line.
    static func text(_ messages: [String]) -> String {
        let head = messages.count == 1 ? "1 error occurred:" : "\(messages.count) errors occurred:"
        return head + messages.map { "\n\t* \($0)" }.joined() + "\n\n"
    }
}
