// SPDX-License-Identifier: MIT

extension Links {
    /// The outcome of a packet and its acknowledgement. The times are zero on a healthy link.
    enum Transmission {
        /// `back` is nil if the acknowledgement is lost.
        case delivered(there: Duration, back: Duration?)
        case rejected
        case lost
    }

    func minRoundTrip(between a: MachineID, and b: MachineID) -> Duration {
        quality(from: a, to: b).latency + quality(from: b, to: a).latency
    }

    func meanRoundTrip(between a: MachineID, and b: MachineID) -> Duration {
        (minRoundTrip(between: a, and: b) + maxRoundTrip(between: a, and: b)) / 2
    }

    /// Decides what happens to a client's packet and its acknowledgement.
    func transmit(over link: LinkEnds, using random: inout SeededRandom) -> Transmission {
        guard !isHealthy else { return .delivered(there: .zero, back: .zero) }

        let delay = { (time: Duration) in time > self.defaultQuality.latency ? time : .zero }
        switch outcome(of: .other, from: link.source, to: link.target, using: &random) {
        case .rejected:
            return .rejected
        case .lost:
            return .lost
        case .delivered(let there):
            let reply = outcome(of: .other, from: link.target, to: link.source, using: &random)
            guard case .delivered(let back) = reply else { return .delivered(there: delay(there), back: nil) }
            return .delivered(there: delay(there), back: delay(back))
        }
    }
}
