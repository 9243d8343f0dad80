// SPDX-License-Identifier: MIT

extension MemberCheckpoint: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&component, &hasLeft, &views)
        io(&pruned, &leaveIntents)
    }
}

extension MemberCheckpoint.View: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&status, &since)
        io(&next, &due)
        io(&suspectedFrom, &observers)
        io(&departedAt, &isGraceful)
    }
}

extension GossipStatus: BinaryCodable {}
