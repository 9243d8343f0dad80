// SPDX-License-Identifier: MIT

@_spi(Benchmarks) import FakeConsul

/// Compares a large world with an almost empty one, for a single read and for a write that wakes a watcher.
enum Scale {
    static func run() {
        let small = BenchmarkWorld()
        small.fill(keys: 10, services: 10)
        let large = BenchmarkWorld()
        large.fill(keys: 1_000_000, services: 100_000)
        print(
            Benchmarks.padded("", 34) + Benchmarks.padded("10", 12) + Benchmarks.padded("full", 12)
                + "ratio (target: 70 to 130 %)"
        )

        compare("KV read", small, large) { $0.get("/v1/kv/key-5") }
        compare("KV write, waking a watcher", small, large) { $0.wakeKeyWatcher("key-5") }
        compare("health of one service", small, large) { $0.get("/v1/health/service/service-5") }
        compare("check update, waking a watcher", small, large) { $0.wakeServiceWatcher("service-5") }
    }

    private static func compare(
        _ name: String,
        _ small: BenchmarkWorld,
        _ large: BenchmarkWorld,
        _ operation: (BenchmarkWorld) -> Void
    ) {
        var times: [[Double]] = [[], []]
        // Alternate between the two, so that background load affects both equally.
        for _ in 0..<9 {
            for (index, world) in [small, large].enumerated() {
                let start = Load.now
                for _ in 0..<2000 {
                    operation(world)
                }
                times[index].append((Load.now - start) / 2000)
            }
        }

        let a = Benchmarks.median(times[0])
        let b = Benchmarks.median(times[1])
        print(
            Benchmarks.padded(name, 34) + Benchmarks.padded(microseconds(a), 12)
                + Benchmarks.padded(microseconds(b), 12) + Benchmarks.percent(b / a)
        )
    }

    private static func microseconds(_ seconds: Double) -> String {
        "\(Double(Int(seconds * 1e8)) / 100) µs"
    }
}
