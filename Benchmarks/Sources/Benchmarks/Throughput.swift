// SPDX-License-Identifier: MIT

@_spi(Benchmarks) import FakeConsul

/// Compares an agent's requests per second with those of a bare responder on the same event loop, alternating between
/// them in one run.
enum Throughput {
    struct Measurement {
        let name: String
        /// The target rate, as a fraction of the bare responder's rate.
        let least: Double
        /// True if the web UI is open during the measurement.
        var isWatched = false
        let request: (Int) -> [UInt8]
        var rates: [Double] = []
    }

    static func run(seconds: Double) async throws {
        let bare = try BareResponder()
        let consul = try await FakeConsul.start(.init(seed: 1))
        await consul.useProductionSettings()
        try await consul.kv.put("bench/key", "a value of some length, as configuration has")

        for number in 0..<10 {
            try await consul.register(
                .init(
                    "web",
                    id: "web-\(number)",
                    address: "10.0.0.\(number)",
                    port: 8000 + number,
                    tags: ["v1"]
                )
            )
        }

        for number in 0..<200 {
            let service =
                #"{"Node":"other","Address":"10.0.1.1","Service":{"Service":"service-\#(number)","Tags":["v1"]}}"#
            try await consul.send("PUT", "/v1/catalog/register", body: Array(service.utf8))
        }

        for number in 0..<500 {
            try await consul.kv.put("many/key-\(number)", "a value of some length")
        }

        let ports = [consul.address, consul.simAddress].compactMap {
            $0.split(separator: ":").last.flatMap { Int($0) }
        }
        guard ports.count == 2 else { return }

        var measurements = self.measurements
        var bareRates: [Double] = []

        // Interleave the measurements, so that background load affects all of them equally.
        for _ in 0..<3 {
            bareRates.append(Load(port: bare.port) { _ in get("/v1/kv/bench/key") }.rate(over: seconds))
            for index in measurements.indices {
                let load = Load(port: ports[0], makeRequest: measurements[index].request)
                let page = measurements[index].isWatched ? Reader(port: ports[1], get("/sim/v1/live")) : nil
                measurements[index].rates.append(load.rate(over: seconds))
                page?.stop()
            }
        }

        print(measurements, base: Benchmarks.median(bareRates))
        await consul.stop()
        bare.stop()
    }

    private static var measurements: [Measurement] {
        let writes = (0..<1000).map { put("/v1/kv/bench/write-\($0)", "value \($0)") }
        let read = get("/v1/kv/bench/key")
        let health = get("/v1/health/service/web?passing")
        let services = get("/v1/agent/services")
        let names = get("/v1/catalog/services")
        let keys = get("/v1/kv/many?recurse")
        return [
            Measurement(name: "KV read", least: 0.60) { _ in read },
            Measurement(name: "KV read, web UI open", least: 0.57, isWatched: true) { _ in read },
            Measurement(name: "KV write", least: 0.45) { writes[$0 % writes.count] },
            Measurement(name: "health of 10 instances", least: 0.35) { _ in health },
            Measurement(name: "10 services of the agent", least: 0.35) { _ in services },
            Measurement(name: "names of 200 services", least: 0.35) { _ in names },
            Measurement(name: "500 keys", least: 0.2) { _ in keys },
        ]
    }

    private static func get(_ target: String) -> [UInt8] {
        Array("GET \(target) HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".utf8)
    }

    private static func put(_ target: String, _ body: String) -> [UInt8] {
        let head = "PUT \(target) HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
        return Array((head + body).utf8)
    }

    private static func print(_ measurements: [Measurement], base: Double) {
        let padded = Benchmarks.padded
        Swift.print(padded("", 26) + padded("requests/s", 14) + padded("of bare", 10) + "target")
        Swift.print(padded("bare responder", 26) + padded(String(Int(base)), 14) + "100 %")

        for measurement in measurements {
            let rate = Benchmarks.median(measurement.rates)
            Swift.print(
                padded(measurement.name, 26) + padded(String(Int(rate)), 14)
                    + padded(Benchmarks.percent(rate / base), 10) + ">= " + Benchmarks.percent(measurement.least)
            )
        }
    }
}
