// SPDX-License-Identifier: MIT

/// An error for invalid input, with the message that Consul's decoder (Go's standard library) would produce.
package struct FormatError: Error, Equatable, Sendable, CustomStringConvertible {
    package let message: String
    package var description: String { message }

    package init(_ message: String) {
        self.message = message
    }
}

/// An error from the JSON parser or decoder.
package typealias JSONError = FormatError

/// An error for an invalid key, certificate or token.
package typealias CryptoError = FormatError

/// Combines several errors into one message, like hashicorp/go-multierror.
package enum GoMultiError {
    /// Returns `1 error occurred:`, a line with a bullet for each error, and an empty line.
    package static func text(_ messages: [String]) -> String {
        let head = messages.count == 1 ? "1 error occurred:" : "\(messages.count) errors occurred:"
        return head + messages.map { "\n\t* \($0)" }.joined() + "\n\n"
    }
}
