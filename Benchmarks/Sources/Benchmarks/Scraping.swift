// SPDX-License-Identifier: MIT

@_spi(Benchmarks) import FakeConsul

/// Measures the overhead of metrics for each KV read, and the time to scrape a large catalog.
enum Scraping {
    static func run() {
        let counting = BenchmarkWorld(#"telemetry { prometheus_retention_time = "1h" }"#)
        let silent = BenchmarkWorld("telemetry { filter_default = false }")
        for world in [counting, silent] {
            world.fill(keys: 10, services: 0)
        }

        // Alternate between the two, so that background load affects both equally.
        let ratios = (0..<999).map { _ in
            let times = [counting, silent].map { world in
                let start = Load.now
                for _ in 0..<200 {
                    world.get("/v1/kv/key-5")
                }
                return Load.now - start
            }

            return times[0] / times[1]
        }

        let ratio = Benchmarks.median(ratios)
        print("KV read with metrics: \(Benchmarks.percent(ratio)) of one without (target: at most 103 %)")

        counting.fill(keys: 0, services: 10_000)
        _ = counting.advance(by: .seconds(20))
        let scrapes = (0..<9).map { _ in
            let start = Load.now
            counting.get("/v1/agent/metrics?format=prometheus")
            return Load.now - start
        }

        let scrape = Double(Int(Benchmarks.median(scrapes) * 1e4)) / 10
        print("scrape with 10,000 services and checks: \(scrape) ms (target: at most 50 ms)")
    }
}
