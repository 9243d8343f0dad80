// SPDX-License-Identifier: MIT

/// Stores a large value that rarely changes on the heap, and keeps its value semantics.
///
/// The compiler emits the code that copies a struct in every file that does so, field by field. With hundreds of
/// settings stored inline, that code was a noticeable part of the library's build time.
@propertyWrapper
package struct Boxed<Value: Sendable>: Sendable {
    private final class Storage: Sendable {
        let value: Value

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
    }
}
