// SPDX-License-Identifier: MIT

import FakeConsul
import Foundation

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

/// Compares an hour of a client that polls every ten seconds, with `Task.sleep` and with `consul.clock`.
@main enum VirtualHour {
    private static let rounds = 9

    static func main() async throws {
        var (virtual, manual): ([Duration], [Duration]) = ([], [])
        for _ in 0..<rounds {
            // Inside the test, this clock would show virtual time.
            virtual.append(try await ContinuousClock().measure { try await poll(with: .virtual) })
            manual.append(try await ContinuousClock().measure { try await poll(with: .manual) })
        }

        let (new, old) = (virtual.sorted()[rounds / 2], manual.sorted()[rounds / 2])
        print(
            "an hour of polling: \(new) with .virtual, \(old) with consul.clock, \(String(format: "%.2f", new / old))"
        )
    }

    private static func poll(with mode: FakeConsul.ClockMode) async throws {
        try await withFakeConsul(.init(servers: 3, clients: 1, seed: 1, clock: mode)) { consul in
            guard let url = URL(string: "http://\(consul.address)/v1/kv/a") else { return }

            let clock: any Clock<Duration> = mode == .virtual ? ContinuousClock() : consul.clock
            consul.spawn {
                while true {
                    _ = try await URLSession.shared.data(from: url)
                    try await clock.sleep(for: .seconds(10))
                }
            }

            try await consul.advance(by: .seconds(3_600))
            try await consul.verify(.all, .between(360...361))
        }
    }
}
