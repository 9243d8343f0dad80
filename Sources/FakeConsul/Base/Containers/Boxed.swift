// SPDX-License-Identifier: MIT

/// Stores a large value on the heap, and keeps its value semantics by copying it on write.
///
/// The compiler emits the code that copies a struct in every file that does so, field by field, and again for every
/// struct that contains it. A box is copied as one reference. Reading a part of the value copies all of it in a debug
/// build, so don't box a value that is read more often than its owner is copied.
@propertyWrapper
package struct Boxed<Value> {
    private final class Storage {
        var value: Value

        init(_ value: Value) {
            self.value = value
        }
    }

    private var storage: Storage

    package init(wrappedValue: Value) {
        storage = Storage(wrappedValue)
    }

    package var wrappedValue: Value {
        get { storage.value }
        set { storage = Storage(newValue) }
        _modify {
            if !isKnownUniquelyReferenced(&storage) {
                storage = Storage(storage.value)
            }
            yield &storage.value
        }
    }
}

// Storage that is shared never changes.
extension Boxed: @unchecked Sendable where Value: Sendable {}

extension Boxed: Equatable where Value: Equatable {
    package static func == (a: Boxed, b: Boxed) -> Bool {
        a.wrappedValue == b.wrappedValue
    }
}
