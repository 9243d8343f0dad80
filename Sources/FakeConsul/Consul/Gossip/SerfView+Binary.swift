// SPDX-License-Identifier: MIT

// A checkpoint contains the view of each member.

extension SerfView: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&peers, &order, &suspicions)
        io(&members, &intents, &memberTime)
        io(&eventTime, &minEventTime, &events)
    }
}

extension SerfView.Peer: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&identity, &incarnation)
        io(&state, &since)
    }
}

extension SerfView.Suspicion: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&accusers, &poolSize)
    }
}

extension SerfView.Entry: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&identity, &status)
        io(&time, &since)
    }
}

extension MemberIdentity: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&address, &tags, &reconnectTimeout)
    }
}

extension SerfEvent: BinaryRecord {
    init() {
        self.init(time: 0, name: "", payload: [], size: 0)
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&time, &name)
        io(&payload, &size)
    }
}

extension SerfView.Peer.State: BinaryCodable {}
extension GossipStatus: BinaryCodable {}
