// SPDX-License-Identifier: MIT

/// Items that are read as the fields of a known record, like `hcl.Decode` reads them into a Go struct (Consul's ACL
/// rules). Read the fields in the order of the struct, because Consul reports the first invalid one.
struct HCLRecord {
    let name: String
    private let items: [HCLItem]
    /// The item that contains the record. Nil for the document, and for an object in a list.
    private let item: HCLItem?

    init(parsing text: String, isStrict: Bool = false) throws(FormatError) {
        name = "root"
        items = try HCLParser.parse(Array(text.utf8), isStrict: isStrict)
        item = nil
    }

    private init(_ name: String, _ source: HCLNode) throws(FormatError) {
        self.name = name
        var node = source
        if case .item(let item) = source {
            self.item = item
            node = item.value
        } else {
            item = nil
        }

        switch (node, item) {
        case (.literal, let item?): items = [item]
        case (.object(let items, _), _), (.items(let items), _): self.items = items
        default: throw node.decodingError("\(name): not an object type for struct (\(node.typeName))")
        }
    }

    /// Returns the label of the record's block (the tag `hcl:",key"`).
    func key(for field: String) throws(FormatError) -> String {
        guard let key = item?.keys.first else {
            throw HCLNode.items(items).decodingError("\(name): \(field) asked for 'key', impossible")
        }
        return key.name
    }

    /// Returns a field's string value, or nil if it is missing. If the field is repeated, the last value wins.
    func string(_ field: String) throws(FormatError) -> String? {
        var text: String?
        for source in sources(of: field) {
            text = try source.string("\(name).\(field)")
        }
        return text
    }

    func records(_ field: String) throws(FormatError) -> [HCLRecord] {
        var records: [HCLRecord] = []
        for source in sources(of: field) {
            for (index, part) in try source.parts().enumerated() {
                records.append(try HCLRecord("\(name).\(field)[\(index)]", part.nested))
            }
        }

        return records
    }

    /// Returns all blocks with labels as one source, then each block without labels.
    private func sources(of field: String) -> [HCLNode] {
        let name = HCLItem.Key.folded(field)
        let found = items.filter { $0.keys.first?.folded == name }.map(\.droppingFirstKey)
        let labelled = found.filter { !$0.keys.isEmpty }
        let plain = found.filter(\.keys.isEmpty).map { item in
            if case .object(let items, _) = item.value {
                HCLNode.items(items)
            } else {
                item.value
            }
        }

        return (labelled.isEmpty ? [] : [.items(labelled)]) + plain
    }
}

extension HCLNode {
    /// Turns a block with two labels into a block that contains a block. This reverses the flattening of JSON.
    fileprivate var nested: HCLNode {
        guard case .item(let item) = self, item.keys.count == 2 else { return self }

        return .item(
            HCLItem(
                keys: [item.keys[0]],
                value: .object([item.droppingFirstKey], at: TextPosition())
            )
        )
    }
}
