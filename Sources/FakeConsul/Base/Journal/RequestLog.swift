// SPDX-License-Identifier: MIT

/// The newest requests of a journal, with their headers and bodies.
struct RequestLog {
    /// In the order of their numbers.
    private var entries: ArraySlice<(number: UInt64, size: Int)> = []
    private var requests: [UInt64: Request] = [:]
    private var size = 0

    private static let maxSize = 32 << 20
    /// An estimate of the memory that a request needs besides its texts.
    private static let overhead = 1 << 10

    subscript(number: UInt64) -> Request? { requests[number] }

    mutating func add(_ request: Request, number: UInt64) {
        guard requests.updateValue(request, forKey: number) == nil else { return }

        let own = request.headers.fields.reduce(Self.overhead + request.body.count) { $0 + $1.value.utf8.count }
        entries.append((number, own))
        size += own
        while size > Self.maxSize, let oldest = entries.popFirst() {
            requests[oldest.number] = nil
            size -= oldest.size
        }
    }
}
