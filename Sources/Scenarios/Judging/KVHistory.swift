// SPDX-License-Identifier: MIT

import FakeConsul

/// A record of the operations of several clients on a KV store, with their results.
///
/// ```swift
/// var history = KVHistory()
/// let put = history.invoke(.put("blue"), "color", by: 1, at: .seconds(1))
/// history.complete(put, .done(true), at: .seconds(2))
/// LinearizabilityChecker.check(history)          // PASS: 2 operations
/// ```
///
/// Only the order of the calls to `invoke` and `complete` matters; the times are for reports. Use a unique value for
/// every write, so that the checker can distinguish the writes. Start a new history after you restore a snapshot.
package struct KVHistory: Sendable {
    /// An operation on a key. Flags, locks and sessions are not supported.
    package enum Action: Sendable, Hashable {
        /// Reads the key.
        case get
        /// Sets the key to a value.
        case put(String)
        /// Deletes the key.
        case delete
        /// Sets the key if its ModifyIndex matches; an index of 0 means that the key must not exist.
        case cas(String, index: UInt64)
    }

    /// The result that the client received.
    package enum Outcome: Sendable, Hashable {
        /// The read returned a value.
        case found(String, modifyIndex: UInt64)
        /// The read returned 404.
        case notFound
        /// The write returned `true` or `false`. After `false`, it changed nothing.
        case done(Bool)
        /// The client got no response, or an error after which the write may still take effect, now or later.
        case unknown
    }

    /// An operation of one client.
    package struct Operation: Sendable, Hashable {
        /// The number of the client.
        package let client: Int
        /// The key that the client reads or writes.
        package let key: String
        /// The operation on the key.
        package let action: Action
        /// The time of the request.
        package let invokedAt: Duration
        /// The result that the client received.
        package fileprivate(set) var outcome = Outcome.unknown
        /// The time of the response; nil if there was none.
        package fileprivate(set) var completedAt: Duration?
        /// The positions of the request and the response in the order of all events.
        let invoked: Int
        fileprivate(set) var completed: Int?
        fileprivate(set) var isDropped = false
    }

    /// The ID of an operation, for `complete` and `drop`.
    package struct OperationID: Sendable, Hashable {
        fileprivate let number: Int
    }

    private var all: [Operation] = []
    private var events = 0

    /// Creates an empty history.
    package init() {}

    /// The operations in the order of their requests, without dropped ones.
    package var operations: [Operation] { all.filter { !$0.isDropped } }

    /// Records that a client sends a request.
    package mutating func invoke(
        _ action: Action,
        _ key: String,
        by client: Int,
        at time: Duration
    ) -> OperationID {
        all.append(Operation(client: client, key: key, action: action, invokedAt: time, invoked: events))
        events += 1
        return OperationID(number: all.count - 1)
    }

    /// Records the result that the client received. Without this call, the outcome is unknown.
    package mutating func complete(_ id: OperationID, _ outcome: Outcome, at time: Duration) {
        all[id.number].outcome = outcome
        all[id.number].completedAt = time
        all[id.number].completed = events
        events += 1
    }

    /// Removes an operation that certainly had no effect, and will have none.
    package mutating func drop(_ id: OperationID) {
        all[id.number].isDropped = true
    }

    /// Removes all operations that match the predicate.
    mutating func drop(where isDropped: (Operation) -> Bool) {
        for number in all.indices where isDropped(all[number]) {
            all[number].isDropped = true
        }
    }
}

extension KVHistory.Operation: CustomStringConvertible {
    /// The operation and its outcome in one line.
    package var description: String {
        let request =
            switch action {
            case .get: "get \(key)"
            case .put(let value): "put \(key) = \(value)"
            case .delete: "delete \(key)"
            case .cas(let value, let index): "put \(key) = \(value) if at \(index)"
            }

        let result =
            switch outcome {
            case .found(let value, let index): "\(value) at \(index)"
            case .notFound: "not found"
            case .done(let isDone): "\(isDone)"
            case .unknown: "unknown"
            }

        let end = completedAt.map { "\($0)" } ?? "-"
        return "client \(client), \(invokedAt) to \(end): \(request): \(result)"
    }
}

/// The state of one key, as far as the responses so far reveal it. The checker compares a history with this model.
struct KVRegister: Hashable {
    /// The number of the value; nil if the key does not exist.
    private(set) var value: Int?
    /// The ModifyIndex, once a response has revealed it.
    private var index: UInt64?
    /// An exclusive lower bound on the ModifyIndex.
    private var floor: UInt64 = 0
    /// Values that the ModifyIndex cannot have, because a check-and-set with them failed.
    private var excluded: [UInt64] = []

    /// Returns the state after the operation, or nil if its result is impossible in this state. An operation with an
    /// unknown outcome counts as done; if it was not done, the search puts it after all others.
    func after(_ step: KVStep) -> KVRegister? {
        switch (step.action, step.outcome) {
        case (.get, .found(let value, let index)):
            reading(value, at: index)
        case (.get, .notFound):
            value == nil ? self : nil
        case (.put(let value), .done(true)), (.put(let value), .unknown):
            setting(value)
        case (.delete, .done(true)), (.delete, .unknown):
            deleted
        case (.cas(let value, let index), .done(true)), (.cas(let value, let index), .unknown):
            matching(index)?.setting(value)
        case (.cas(_, let index), .done(false)):
            rejecting(index)
        case (.put, .done(false)), (.delete, .done(false)), (.get, .unknown):
            self
        default:
            nil
        }
    }

    /// Returns true if the operation changes neither the key nor what is known about it.
    func isUnchanged(by step: KVStep) -> Bool {
        step.action == .get && after(step) == self
    }

    private func reading(_ value: Int, at index: UInt64) -> KVRegister? {
        self.value == value ? pinned(to: index) : nil
    }

    private func pinned(to index: UInt64) -> KVRegister? {
        if let known = self.index {
            return known == index ? self : nil
        }

        guard value != nil, index > floor, !excluded.contains(index) else { return nil }

        var register = self
        register.index = index
        register.excluded = []
        return register
    }

    private func matching(_ index: UInt64) -> KVRegister? {
        guard index == 0 else { return pinned(to: index) }
        return value == nil ? self : nil
    }

    private func rejecting(_ index: UInt64) -> KVRegister? {
        guard value != nil else { return index == 0 ? nil : self }

        if let known = self.index {
            return known == index ? nil : self
        }

        guard index > floor, !excluded.contains(index) else { return self }

        var register = self
        register.excluded = (excluded + [index]).sorted()
        return register
    }

    /// Consul does not change the index if the new value equals the old one (`consul agent/consul/state/kvs.go`).
    private func setting(_ value: Int) -> KVRegister {
        if self.value == value {
            return self
        }
        return KVRegister(value: value, floor: minIndex)
    }

    private var deleted: KVRegister {
        value == nil ? self : KVRegister(value: nil, floor: minIndex + 1)
    }

    /// The lowest possible index of the last change. For an absent key, `floor` already covers it.
    private var minIndex: UInt64 {
        guard value != nil else { return floor }

        if let index {
            return index
        }

        var least = floor + 1
        while excluded.contains(least) {
            least += 1
        }

        return least
    }
}

/// An operation on one key, with numbers for the values.
struct KVStep: Hashable {
    enum Action: Hashable {
        case get
        case put(Int)
        case delete
        case cas(Int, index: UInt64)
    }

    enum Outcome: Hashable {
        case found(Int, index: UInt64)
        case notFound
        case done(Bool)
        case unknown
    }

    let action: Action
    let outcome: Outcome
    let invoked: Int
    /// Nil if the operation may still take effect at any later time.
    let completed: Int?
}

/// Records the operations of writers and readers, to verify that no acknowledged write is lost.
///
/// Keys that steps also modify are not checked.
struct KVHistoryRecorder {
    private var history = KVHistory()
    /// The values that readers have seen.
    private var values: Set<String> = []
    /// The keys with an acknowledged write.
    private(set) var keys: Set<Key> = []
    private var touched: [String] = []
    /// The number of snapshot restores. Earlier writes may be gone after one, so clients continue with new keys.
    private var epoch = 0

    func key(_ number: UInt64, in folder: String) -> String {
        "\(folder)\(number)" + (epoch == 0 ? "" : "-\(epoch)")
    }

    mutating func forgetAll() {
        self = KVHistoryRecorder(epoch: epoch + 1)
    }

    init(epoch: Int = 0) {
        self.epoch = epoch
    }

    mutating func touch(_ key: String) {
        touched.append(key)
    }

    struct Key: Hashable, Comparable {
        let datacenter: String
        let name: String

        static func < (one: Key, other: Key) -> Bool {
            (one.datacenter, one.name) < (other.datacenter, other.name)
        }
    }

    struct Operation {
        fileprivate let id: KVHistory.OperationID
        fileprivate let epoch: Int
        fileprivate let value: String?
        fileprivate let key: Key
    }

    /// Records that a client sends a write or, if `value` is nil, a read.
    mutating func begin(
        _ value: String?,
        _ key: String,
        in datacenter: String,
        by client: Int,
        at time: Duration
    ) -> Operation {
        let id = history.invoke(
            value.map { .put($0) } ?? .get,
            "\(datacenter):\(key)",
            by: client,
            at: time
        )

        return Operation(
            id: id,
            epoch: epoch,
            value: value,
            key: Key(datacenter: datacenter, name: key)
        )
    }

    mutating func end(_ operation: Operation, _ response: ConsulResponse, at time: Duration) {
        guard operation.epoch == epoch else { return }

        switch (response.status, operation.value) {
        case (200, nil):
            values.insert(response.text)
            history.complete(operation.id, .found(response.text, modifyIndex: response.indexOrZero), at: time)
        case (404, nil):
            history.complete(operation.id, .notFound, at: time)
        case (_, nil), (400..<500, _):
            history.drop(operation.id)
        case (200, _?):
            history.complete(operation.id, .done(response.text.hasPrefix("true")), at: time)
            keys.insert(operation.key)
        default:
            break
        }
    }

    /// Checks that the history is linearizable. Returns nil if no client has read anything that could be checked.
    mutating func check() -> Verdict? {
        // A write that got no response and was never read cannot change the result, but slows down the search.
        history.drop { operation in
            if case .put(let value) = operation.action,
                operation.completedAt == nil,
                !values.contains(value)
            {
                return true
            }

            if touched.isEmpty {
                return false
            }

            let key = operation.key.drop { $0 != ":" }.dropFirst()
            return touched.contains { $0.hasSuffix("/") ? key.hasPrefix($0) : key == $0 }
        }

        return history.hasObservations ? LinearizabilityChecker.check(history) : nil
    }
}
