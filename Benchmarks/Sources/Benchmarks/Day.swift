// SPDX-License-Identifier: MIT

@_spi(Benchmarks) import FakeConsul

/// Measures the time to simulate an idle day with three servers and 100 client agents.
enum Day {
    static func run() {
        let world = BenchmarkWorld(servers: 3, clients: 100)
        let start = Load.now
        let lines = world.advance(by: .seconds(86_400))
        let seconds = Double(Int((Load.now - start) * 100)) / 100
        print("a day of 3 servers and 100 client agents: \(seconds) s (target: about 1), \(lines) lines of trace")
    }
}
