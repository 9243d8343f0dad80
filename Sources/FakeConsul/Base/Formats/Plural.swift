// SPDX-License-Identifier: MIT

/// Returns a number followed by a noun in the matching form: `1 instance`, `2 instances`.
///
/// - Parameter plural: the plural, unless it is the noun with an `s`.
package func counted(_ count: Int, _ noun: String, plural: String? = nil) -> String {
    "\(count) \(count == 1 ? noun : plural ?? noun + "s")"
}
