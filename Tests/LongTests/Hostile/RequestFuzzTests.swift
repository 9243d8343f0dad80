// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulTests

/// Sends thousands of mutated requests through the parser and the router into a world. None may cause a crash, a hang
/// or a lost write.
///
/// If the process crashes, the request that caused it is in the temporary directory, in `fake-consul-fuzz-SEED.txt`.
struct RequestFuzzTests {
    private static let rounds = Effort.rounds(3_000)
    /// The number of requests after which the world is replaced, so that its state stays small.
    private static let lifetime = 1_500
    /// The maximum `relativeCost` of one request.
    private static let costLimit = 50.0

    @Test(arguments: Effort.seeds(1))
    func mutatedRequests_eachGetOneResponse_andNothingIsLost(seed: UInt64) throws {
        let corpus = RequestCorpus.all
        let documents = RequestCorpus.withJSON
        let crashLog = CrashLog(seed: seed)
        var mutator = RequestMutator(seed: seed)
        var world = try HostileWorld(seed: seed)
        var requests = 0
        var statuses = [Int: Int]()

        for round in 0..<Self.rounds {
            if round % Self.lifetime == Self.lifetime - 1 {
                finish(world, "seed \(seed) before round \(round)")
                requests += world.requestCount
                statuses.merge(world.statuses, uniquingKeysWith: +)
                world = try HostileWorld(seed: seed &+ UInt64(round))
            }

            let request = mutator.next(from: corpus, documents)
            crashLog.record(request, round: round)
            let cost = relativeCost {
                world.send(request)
                runBackgroundActivity(in: world, round: round, &mutator)
            }
            let problems = world.takeProblems()

            if problems.isEmpty && cost < Self.costLimit {
                continue
            }

            Issue.record("seed \(seed) round \(round), cost \(cost): \(problems)\n\(CrashLog.text(of: request))")
        }

        finish(world, "seed \(seed) at the end")
        crashLog.remove()

        // Otherwise only the parser or the error paths were exercised.
        expectGreaterThan(
            requests,
            Self.rounds * 3 / 4,
            "only \(requests) requests came through the parser"
        )

        for status in [200, 400, 404, 405, 500] {
            expectGreaterThan(
                statuses[status, default: 0],
                Self.rounds / 200,
                "\(statuses) has hardly any \(status)"
            )
        }
    }

    /// Simulates background activity: time passes, clients disconnect, and other clients write.
    private func runBackgroundActivity(in world: HostileWorld, round: Int, _ mutator: inout RequestMutator) {
        if world.waiting.count > 24 {
            world.hangUp(mutator.below(2) == 0 ? world.waiting.count : 12)
        }
        if round % 64 == 63 {
            world.writeCanary()
        }
        if round % 128 == 127 {
            world.advance(by: .milliseconds(mutator.below(20_000)))
        }
    }

    private func finish(_ world: HostileWorld, _ context: String) {
        world.advance(by: .seconds(30))
        world.writeCanary()
        world.checkCanaries()
        world.hangUp(world.waiting.count)
        let problems = world.takeProblems()

        if !problems.isEmpty {
            Issue.record("\(context): \(problems)")
        }
    }
}

/// Saves the current request to a file, so that it survives a crash.
private struct CrashLog {
    private let path: String
    private let file: FileHandle?
    private let seed: UInt64

    init(seed: UInt64) {
        self.seed = seed
        path = FileManager.default.temporaryDirectory.appendingPathComponent("fake-consul-fuzz-\(seed).txt").path
        _ = FileManager.default.createFile(atPath: path, contents: nil)
        file = FileHandle(forWritingAtPath: path)
    }

    func record(_ request: [UInt8], round: Int) {
        try? file?.seek(toOffset: 0)
        try? file?.truncate(atOffset: 0)
        try? file?.write(contentsOf: Data("seed \(seed) round \(round)\n".utf8) + Data(request))
    }

    func remove() {
        try? FileManager.default.removeItem(atPath: path)
    }

    static func text(of request: [UInt8]) -> String {
        GoQuote.quote(String(decoding: request.prefix(3000), as: UTF8.self))
    }
}
