// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The time for a ten-minute scenario with 50 simulated clients, which send about 10,000 requests.
enum ScenarioSpeed {
    static func run() throws {
        let scenario = Scenario(
            "The leader dies twice in ten minutes.",
            servers: 3,
            duration: .seconds(580)
        ) {
            Given(.register("web", instances: 4))
            Scenarios.Load("orders", .writers(10, keys: "orders/", rate: .perMinute(30)))
            Scenarios.Load("audit", .readers(20, keys: "orders/", rate: .perMinute(35)))
            Scenarios.Load("shop", .watchers(16, service: "web"))
            Scenarios.Load("jobs", .lockers(4, lock: "jobs/lock", holdTime: .seconds(30)))
            Step(at: .seconds(60), .fault(.crash(.leader)), for: .seconds(30))
            Step(at: .seconds(300), .fault(.crash(.leader)), for: .seconds(30))
            Expect("leader elected", within: .seconds(10))
        }

        var milliseconds: [Double] = []
        var last = ""
        for seed in 1...15 {
            let start = Load.now
            last = "\(try scenario.run(seed: UInt64(seed)))"
            milliseconds.append((Load.now - start) * 1000)
        }

        let median = Int(Benchmarks.median(milliseconds).rounded())
        print("a scenario of ten minutes: \(median) ms (median of \(milliseconds.count); target: <= 300 ms)\n  \(last)")
    }
}
