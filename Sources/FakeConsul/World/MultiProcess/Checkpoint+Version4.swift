// SPDX-License-Identifier: MIT

/// The gossip pools in a checkpoint of version 4, which had no messages of memberlist and serf. These views can't be
/// converted to a `SerfView`, so they are only read, and a replay forms the pools again.
struct Version4Gossip: BinaryRecord {
    private struct Member: BinaryRecord {
        var component: Int?
        var hasLeft: Bool = false
        var views: [Int: View] = [:]
        var pruned: Set<Int> = []
        var leaveIntents: [Int: Instant] = [:]

        mutating func fields(_ io: inout some BinaryFields) {
            io(&component, &hasLeft, &views)
            io(&pruned, &leaveIntents)
        }
    }

    private struct View: BinaryRecord {
        var status: GossipStatus = .alive
        var since: Instant = Instant(nanoseconds: 0)
        var next: GossipStatus = .failed
        var due: Instant?
        var suspectedFrom: Instant = Instant(nanoseconds: 0)
        var observers: Int = 0
        var departedAt: Instant?
        var isGraceful: Bool = false

        mutating func fields(_ io: inout some BinaryFields) {
            io(&status, &since)
            io(&next, &due)
            io(&suspectedFrom, &observers)
            io(&departedAt, &isGraceful)
        }
    }

    private var eventClocks: [String: UInt64] = [:]
    private var lan: [String: [Member]] = [:]
    private var wan: [Member] = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&eventClocks, &lan, &wan)
    }
}
