// SPDX-License-Identifier: MIT

/// The part of the journal that exists only for a timeline: the details of requests, and their order.
final class DetailLog {
    /// False to leave out the simulated clients that run beside a command.
    var listsInProcessClients = true
    /// False to show only the sizes of KV values.
    var showsValues = true
    var secrets = SecretFilter()
    /// Returns the index of the newest committed write to the data that a request reads.
    var newestWrite: (JournalRecord) -> UInt64 = { _ in 0 }
    /// Called before the journal is cleared.
    var willClear: () -> Void = {}

    private var lastOrder = 0

    /// Returns a number that orders the requests and events of one instant.
    func nextOrder() -> Int {
        lastOrder += 1
        return lastOrder
    }

    /// - Parameter request: nil for a DNS query or a failed connection.
    func add(_ request: Request?, isInProcess: Bool) -> RequestDetails {
        let details = RequestDetails(request, isListed: listsInProcessClients || !isInProcess, showsValues: showsValues)
        details.order = nextOrder()
        secrets.add(request?.sentToken ?? "")
        if let request, request.rawPath == "/v1/operator/keyring" {
            secrets.add(JSONValue.reading(request.body)?.members.first?.value.text ?? "")
        }
        return details
    }

    /// Records that a response has reached its client, which can be after a later one.
    func recordDelivery(of details: RequestDetails, now: Instant) {
        details.awaitsDelivery = false
        details.deliveredAt = now
        details.order = nextOrder()
    }
}
