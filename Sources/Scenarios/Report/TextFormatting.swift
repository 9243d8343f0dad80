// SPDX-License-Identifier: MIT

/// Returns a count with its noun: `1 request`, `2 requests`.
func pluralize(_ count: Int, _ noun: String, plural: String? = nil) -> String {
    "\(count) \(count == 1 ? noun : plural ?? noun + "s")"
}

/// Appends spaces to a string until it has at least `width` characters.
func pad(_ text: String, to width: Int) -> String {
    text + String(repeating: " ", count: max(0, width - text.count))
}
