// SPDX-License-Identifier: MIT

/// Returns a number followed by a regular noun in the matching form: `1 instance`, `2 instances`.
package func counted(_ count: Int, _ noun: String) -> String {
    "\(count) \(noun)\(count == 1 ? "" : "s")"
}
