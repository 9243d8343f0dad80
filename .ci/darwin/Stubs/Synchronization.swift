// SPDX-License-Identifier: MIT

public struct Mutex<Value: ~Copyable>: ~Copyable, @unchecked Sendable {
    public init(_ initialValue: consuming sending Value) {}

    public borrowing func withLock<Result: ~Copyable, E: Error>(
        _ body: (inout sending Value) throws(E) -> sending Result
    ) throws(E) -> sending Result {}
}

public struct Atomic<Value>: ~Copyable {}

extension Atomic where Value == UInt {
    public func exchange(_ desired: consuming Value, ordering: AtomicUpdateOrdering) -> Value {}
    public func load(ordering: AtomicLoadOrdering) -> Value {}
}

public struct AtomicUpdateOrdering {
    public static var acquiring: Self {}
}

public struct AtomicLoadOrdering {
    public static var acquiring: Self {}
}
