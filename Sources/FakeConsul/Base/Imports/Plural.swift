// SPDX-License-Identifier: MIT

/// Returns a number followed by a noun in the matching form: `1 instance`, `2 instances`.
///
/// - Parameter plural: the plural, unless it is the noun with an `s`.
package func counted(_ count: Int, _ noun: String, plural: String? = nil) -> String {
    "\(count) \(count == 1 ? noun : plural ?? noun + "s")"
}

/// Returns the names of the first items, and the number of the others: `a, b and 3 more`.
package func abbreviated<Item>(_ items: [Item], to limit: Int = 20, name: (Item) -> String) -> String {
    let names = items.prefix(limit).map(name).joined(separator: ", ")
    return items.count > limit ? "\(names) and \(items.count - limit) more" : names
}
