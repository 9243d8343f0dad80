// SPDX-License-Identifier: MIT

/// Appends spaces to a string until it has at least `width` characters.
package func pad(_ text: String, to width: Int) -> String {
    text + String(repeating: " ", count: max(0, width - text.count))
}
