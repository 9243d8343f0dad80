// SPDX-License-Identifier: MIT

import FakeConsul
import Foundation

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

/// Measures an hour of a plain test: with a `URLSession` client and a quorum loss of five minutes, and without either.
enum Polling {
    static func run() async throws {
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
            let pauses = await zip(polls, polls.dropFirst().map(\.at) + [consul.now]).map { poll, next in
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
}
