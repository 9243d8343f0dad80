// SPDX-License-Identifier: MIT

extension Fault {
    /// Adds a ``WireRule``, which delays, modifies or breaks the requests of clients.
    ///
    /// Delays use virtual time: with a manual clock, a delayed response waits for an advance. Undoing the rule resets
    /// the connections that it blocks with `.hang`, but delayed responses are still sent.
    ///
    /// - Parameters:
    ///   - name: the rule's name in the journal. If it is empty, the journal shows the ID of its fault.
    ///   - match: the requests that the rule matches. Those of your test's helpers never do.
    ///   - actions: the rule's effects: at least one, without conflicts.
    ///   - probability: the fraction of matching requests to which the rule applies, such as `0.1`.
    ///   - after: the number of matching requests to let through first.
    ///   - count: the maximum number of requests to which the rule applies; nil for no limit.
    ///   - executesRequest: true if Consul still executes requests whose responses are replaced or lost, so that a
    ///     write takes effect although its connection is reset.
    ///   - includesInFlight: true if the rule also applies to the requests that are in flight when it is added, such as
    ///     blocking queries.
    public static func wire(
        name: String = "",
        _ match: RequestMatch,
        _ actions: WireAction...,
        probability: Ratio = .always,
        after: Int = 0,
        count: Int? = nil,
        executesRequest: Bool = false,
        includesInFlight: Bool = false
    ) -> Fault {
        var rule = WireRule(
            name: name,
            match,
            probability: probability,
            after: after,
            count: count,
            executesRequest: executesRequest,
            includesInFlight: includesInFlight
        )
        rule.actions = actions
        return .wire(rule)
    }
}
