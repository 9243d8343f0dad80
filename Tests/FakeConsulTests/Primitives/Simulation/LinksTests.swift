// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct LinksTests {
    private let a = MachineID(1)
    private let b = MachineID(2)
    private let c = MachineID(3)
    private var random = SeededRandom(seed: 1)

    @Test mutating func link_delivers_untilSomethingSaysOtherwise() {
        let links = Links()
        expectEqual(links.outcome(of: .rpc, from: a, to: b, using: &random), .delivered(after: .microseconds(200)))
        expect(links.isReliable(between: a, and: b))
    }

    @Test mutating func link_hasItsOwnQuality() {
        let links = Links()
        links.change(.oneWay(from: [a], to: [b]), id: "f1") { $0.latency = .milliseconds(5) }
        links.change(.oneWay(from: [a], to: [b, c]), id: "f2") { $0.jitter += .milliseconds(3) }

        for _ in 0..<50 {
            guard case .delivered(let delay) = links.outcome(of: .rpc, from: a, to: b, using: &random) else {
                Issue.record("not delivered")
                return
            }
            expectAtLeast(delay, .milliseconds(5))
            expectLessThan(delay, .milliseconds(8))
        }

        expectEqual(links.outcome(of: .rpc, from: b, to: a, using: &random), .delivered(after: .microseconds(200)))
        links.undoChange("f1")
        expectEqual(links.quality(from: a, to: b).jitter, .milliseconds(3))

        links.undoChange("f2")
        expectEqual(links.quality(from: a, to: b), .local)
    }

    @Test mutating func link_losesItsShare() {
        let links = Links(defaultQuality: LinkQuality(latency: .zero, loss: Ratio(1, in: 4)))
        var lost = 0
        for _ in 0..<1_000 where links.outcome(of: .rpc, from: a, to: b, using: &random) == .lost {
            lost += 1
        }

        expect(lost, isIn: 200...300)
        expect(!links.isReliable(between: a, and: b))
    }

    @Test(arguments: BlockedTraffic.allCases)
    func firewallRule_blocksOnlyItsTraffic(_ only: BlockedTraffic) {
        let links = Links()
        links.cut(.oneWay(from: [a], to: [b]), only: only, rejects: true)

        let expected: [BlockedTraffic: [Traffic]] = [
            .rpc: [.rpc], .gossip: [.gossipTCP, .gossipUDP], .udp: [.gossipUDP],
            .consul: [.rpc, .gossipTCP, .gossipUDP],
        ]
        let all: [Traffic] = [.rpc, .gossipTCP, .gossipUDP, .other]
        expectEqual(all.filter { !links.passes($0, from: a, to: b) }, expected[only])
        expectEqual(all.filter { links.rejects($0, from: a, to: b) }, expected[only])
    }

    @Test mutating func machineWithoutPower_isSilent() {
        let links = Links()
        links[b] = .dead
        expectNotEqual(links.outcome(of: .rpc, from: a, to: b, using: &random), .lost)

        links.setPower(false, of: b)
        expectEqual(links.outcome(of: .rpc, from: a, to: b, using: &random), .lost)
    }

    @Test mutating func cut_isOneWay_whenThePartitionIs() {
        let links = Links()
        links.cut(.oneWay(from: [a], to: [b]))
        expectEqual(links.outcome(of: .rpc, from: a, to: b, using: &random), .lost)
        expectNotEqual(links.outcome(of: .rpc, from: b, to: a, using: &random), .lost)
        expect(!links.isReliable(between: a, and: b))
    }

    @Test mutating func heal_leavesWhatAnotherPartitionCut() {
        let links = Links()
        let lonely = LinkSet.isolating(a, from: [a, b, c])
        let split = LinkSet.groups([[a, b], [c]])
        links.cut(lonely)
        links.cut(split)
        links.heal(lonely)
        expectNotEqual(links.outcome(of: .rpc, from: a, to: b, using: &random), .lost)
        expectEqual(links.outcome(of: .rpc, from: a, to: c, using: &random), .lost)

        links.heal(split)
        links.heal(split)
        expectNotEqual(links.outcome(of: .rpc, from: a, to: c, using: &random), .lost)

        links.cut(split)
        links.healAll()
        expect(links.isReliable(between: a, and: c))
    }
}
