// SPDX-License-Identifier: MIT

extension MemberCheckpoint: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&component, &hasLeft, &views)
        io(&pruned)
    }
}

extension MemberCheckpoint.View: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&status, &since)
        io(&next, &due)
        io(&suspectedFrom, &observers)
    }
}

extension GossipStatus: BinaryCodable {}
