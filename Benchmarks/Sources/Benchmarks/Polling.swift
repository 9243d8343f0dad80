// SPDX-License-Identifier: MIT

import FakeConsul
import Foundation

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

/// Measures plain tests that advance a manual clock while `URLSession` clients poll.
enum Polling {
    static func run() async throws {
        try await measureHour()
        print("30 polls with a timeout and a delay: \(try await ContinuousClock().measure(pollWithTimeouts))")
        print("200 parallel tests: \(try await ContinuousClock().measure(pollInParallel))")
    }

    /// An hour with a quorum loss of five minutes, and an hour without a client.
    private static func measureHour() async throws {
        try await withFakeConsul(.init(servers: 3, clients: 1, seed: 1, clock: .manual)) { consul in
            guard let url = URL(string: "http://\(consul.address)/v1/health/state/critical") else { return }

            let poller = Task {
                while true {
                    _ = try await URLSession.shared.data(from: url)
                    try await consul.clock.sleep(for: .seconds(10))
                }
            }
            defer { poller.cancel() }

            let time = try await ContinuousClock().measure {
                try await consul.advance(by: .seconds(1_800))
                try await consul.inject(.crash(.majority), for: .seconds(300))
                try await consul.advance(by: .seconds(1_800))
            }

            let polls = await consul.journal.entries()
            let pauses = zip(polls, polls.dropFirst().map(\.at) + [consul.now]).map { poll, next in
                poll.at.duration(to: next) - (poll.duration ?? .zero)
            }
            print("an hour of polling: \(time / .seconds(3_600)) of real time")
            print("\(polls.count) polls, \(pauses.count { $0 > .milliseconds(10_100) }) of them late")
        }

        try await withFakeConsul(.init(servers: 3, clients: 1, seed: 1, clock: .manual)) { consul in
            let time = try await ContinuousClock().measure { try await consul.advance(by: .seconds(3_600)) }
            print("an idle hour: \(time / .seconds(3_600)) of real time")
        }
    }

    private static func pollWithTimeouts() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            guard let url = URL(string: "http://\(consul.address)/v1/kv/a") else { return }

            try await consul.inject(.wire(.all, .delay(.seconds(1))))
            let poller = Task { [clock = consul.clock] in
                while true {
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        group.addTask { try await clock.sleep(for: .seconds(3)) }
                        group.addTask { _ = try await URLSession.shared.data(from: url) }
                        try await group.next()
                        group.cancelAll()
                    }
                    try await clock.sleep(for: .seconds(9))
                }
            }
            defer { poller.cancel() }

            try await consul.advance(by: .seconds(295))
            try await consul.verify(.all, .exactly(30), statuses: 404...404)
        }
    }

    /// Each test advances its own agent by five minutes, and its client polls every ten seconds.
    private static func pollInParallel() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<200 {
                group.addTask {
                    try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
                        guard let url = URL(string: "http://\(consul.address)/v1/kv/a") else { return }

                        let poller = Task { [clock = consul.clock] in
                            while true {
                                try await clock.sleep(for: .seconds(10))
                                _ = try await URLSession.shared.data(from: url)
                            }
                        }
                        defer { poller.cancel() }

                        try await consul.wait(for: .sleepers(1))
                        try await consul.advance(by: .seconds(305))
                        try await consul.verify(.all, .exactly(30))
                    }
                }
            }
        }
    }
}
