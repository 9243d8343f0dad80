// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulHarness

extension RecordedWorld {
    /// The records of a short run.
    static var sample: [UInt8] {
        get throws {
            let recorded = try RecordedWorld("", seed: 9)
            recorded.runRandomActions(30, seed: 9)
            var records: [UInt8] = []
            _ = try LogFrames.read(recorded.bytes, from: Recording.magic.count) { (record, _) in
                records += record
            }
            return records
        }
    }

    private static let faults: [Fault] = [
        .restart("s1"),
        .lose("s1", Ratio(1, in: 10)),
        .gray("s1", .stall(.seconds(3))),
        .wire(WireRule(RequestMatch(path: "/v1/kv/*"), .delay(.milliseconds(300)))),
        .fail(.indexGoesBack),
    ]

    private static let controlRequests: [(method: String, target: String, body: String)] = [
        ("POST", "/sim/v1/clock/advance", #"{"by":"40s","heartbeats":"keep"}"#),
        ("POST", "/sim/v1/elections", #"{"candidate":"any"}"#),
        ("DELETE", "/sim/v1/faults", ""),
    ]

    /// Returns at least this many random faults, for tests that decide themselves when to inject them.
    func drawFaults(_ count: Int, of kinds: [RandomFault], seed: UInt64) -> [Injection] {
        let agents = world.cluster.directory.members
        let duration = FaultSchedule.Timing().interval.upperBound * count
        return FaultSchedule(seed: seed, agents: agents, kinds: kinds, duration: duration).entries.map(\.injection)
    }

    /// Lets clients and faults do this many random things.
    func runRandomActions(_ count: Int, seed: UInt64) {
        var mutator = RequestMutator(seed: seed)
        let agents = world.cluster.agents.count
        var waiting: [RequestID] = []
        let faults = drawFaults(
            count,
            of: [.crash, .partition, .slow] + Self.faults.map(RandomFault.fault),
            seed: seed
        )

        for round in 0..<count {
            switch mutator.below(40) {
            case 0:
                send("POST", "/sim/v1/faults", String(decoding: faults[round].body, as: UTF8.self))
            case 1:
                let order = Self.controlRequests[mutator.below(Self.controlRequests.count)]
                send(order.method, order.target, order.body)
            case 2:
                _ = world.embedded.query(
                    "consul.service.consul",
                    .srv,
                    at: mutator.below(agents),
                    within: .seconds(1)
                )
            case 3:
                if let id = waiting.popLast() {
                    world.hangUp(id)
                }
            case 4...8:
                world.advance(by: .milliseconds(mutator.below(4_000)))
            case 9...20:
                send("PUT", "/v1/kv/key-\(round % 20)", "\(round)")
            default:
                let bytes = mutator.next(from: RequestCorpus.all, RequestCorpus.withJSON)
                waiting += receive(bytes, at: mutator.below(agents))
            }
        }
    }

    private func receive(_ bytes: [UInt8], at agent: Int) -> [RequestID] {
        var sent: [RequestID] = []
        var parser = RequestParser(remoteAddress: "127.0.0.1:50000")
        bytes.withUnsafeBytes { parser.feed($0) }
        parser.end()

        while case .request(let request, _) = parser.next(bodyLimit: { _ in 1 << 20 }) {
            if request.asteriskFormResponse != nil {
                continue
            }
            sent.append(world.send(request, to: agent))
        }

        return sent
    }
}
