// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct MetricsTests {
    private let start = Instant(nanoseconds: 1_795_514_400_000_000_000)
    private var fresh: Metrics { Metrics(startingAt: start, random: SeededRandom(seed: 1)) }

    private func sum(_ metrics: Metrics, at now: Instant) -> Double? {
        metrics.all.first?.aggregate(of: metrics.latestInterval(at: now))?.sum
    }

    @Test func firstInterval_isShownWhileItLasts_thenTheLastCompleteOne() {
        var metrics = fresh
        metrics.count(.clientRPC, at: start + .seconds(1))
        expectEqual(sum(metrics, at: start + .seconds(2)), 1)

        metrics.count(.clientRPC, by: 2, at: start + .seconds(11))
        expectEqual(sum(metrics, at: start + .seconds(12)), 1)
        expectEqual(sum(metrics, at: start + .seconds(20)), 2)
        expectNil(sum(metrics, at: start + .seconds(45)))
    }

    @Test func aggregate_hasGoMetricsNumbers() {
        var aggregate = MetricsAggregate()
        for value in [1.0, 2, 3, 4] {
            aggregate.add(value)
        }

        expectEqual(aggregate.mean, 2.5)
        expectLessThan(abs(aggregate.standardDeviation - 1.2909944487358056), 1e-12)
        expectEqual(aggregate.minimum, 1)
        expectEqual(aggregate.maximum, 4)
    }

    @Test func summary_isWrittenInConsulsOrder() {
        var aggregate = MetricsAggregate()
        aggregate.add(1)
        let leader = Gauge.ofConsul.first { $0.metric.name == "server.isLeader" }?.metric ?? Metric.events[0]
        let summary = MetricsSummary(
            start: start,
            gauges: [(MetricsKey(leader), 1)],
            series: [(MetricsKey(.healthQuery, ["service", "web"]), aggregate)]
        )

        var json = JSONWriter()
        summary.write(to: &json)
        expectEqual(
            String(decoding: json.bytes, as: UTF8.self),
            #"{"Timestamp":"2026-11-24 10:00:00 +0000 UTC","Gauges":[{"Name":"consul.server.isLeader","#
                + #""Value":1,"Labels":{}}],"Points":[],"Counters":[{"Name":"consul.health.service.query","Count":1,"#
                + #""Rate":0.1,"Sum":1,"Min":1,"Max":1,"Mean":1,"Stddev":0,"Labels":{"service":"web"}}],"Samples":[]}"#
        )
    }

    @Test func summary_isAlsoPrintedAsGoMetricsDoes() {
        var one = MetricsAggregate()
        var two = MetricsAggregate()
        for value in [1.0, 2] {
            two.add(value)
        }

        one.add(1)
        one.updated = start + .seconds(1)
        two.updated = start + .milliseconds(1500)
        let summary = MetricsSummary(
            start: start,
            gaugeNaming: .host("vm"),
            gauges: [(MetricsKey(.raftLastContact), 1.5)],
            series: [(MetricsKey(.healthQuery, ["service", "a b"]), one), (MetricsKey(.kvsApply), two)]
        )
        expectEqual(
            summary.lines(since: start),
            [
                "[2026-11-24 10:00:00 +0000 UTC][C] 'consul.health.service.query.a_b': Count: 1 Sum: 1.000 "
                    + "LastUpdated: 2026-11-24 10:00:01 +0000 UTC m=+1.000000000",
                "[2026-11-24 10:00:00 +0000 UTC][G] 'consul.vm.raft.leader.lastContact': 1.500",
                "[2026-11-24 10:00:00 +0000 UTC][S] 'consul.kvs.apply': Count: 2 Min: 1.000 Mean: 1.500 Max: 2.000 "
                    + "Stddev: 0.707 Sum: 3.000 LastUpdated: 2026-11-24 10:00:01.5 +0000 UTC m=+1.500000000",
            ]
        )
    }

    @Test func seriesWithLabels_areBounded() {
        var metrics = fresh
        for number in 0..<(Metrics.seriesLimit + 10) {
            metrics.count(.healthQuery, ["service", "\(number)"], at: start)
        }
        expectEqual(metrics.all.count, Metrics.seriesLimit)
    }

    @Test func durations_areTheVirtualTimeAndSomeWork_theSameForEachSeed() {
        func values(seed: UInt64) -> [Double] {
            var metrics = Metrics(startingAt: start, random: SeededRandom(seed: seed))
            for _ in 0..<50 {
                metrics.measure(.kvsApply, since: start - .milliseconds(100), at: start)
            }
            return metrics.all[0].samples(at: start)
        }

        let first = values(seed: 1)
        expectEqual(first, values(seed: 1))
        expectNotEqual(first, values(seed: 2))
        expect(first.allSatisfy { $0 > 100 && $0 < 110 })
        expectGreaterThan(Set(first).count, 40)
    }
}

struct MetricsTableTests {
    @Test func everyEvent_isInTheFile_andTheOtherWayRound() throws {
        let file = try require(JSONValue.reading(try require(BuiltInFile.named("metrics.json")).content))
        expectEqual(file.members.map(\.name), Metric.Event.allCases.map { "\($0)" })

        let fields = [
            "counter", "gauge", "summary", "help", "work", "labels", "of", "from", "words", "later_words", "old_name",
            "simulated",
        ]
        for (name, entry) in file.members {
            expect(Set(entry.members.map(\.name)).isSubset(of: fields), "\(name)")
            let scope = entry.text("of")
            let beginning = entry.text("from")
            expect(scope.isEmpty || Metric.Scope(rawValue: scope) != nil, "\(name)")
            expect(beginning.isEmpty || Metric.FirstReported(rawValue: beginning) != nil, "\(name)")
        }
    }

    @Test func configurationEntries_haveAllTheirKinds() {
        expectEqual(Metric.Event.fsmConfigEntry.metric.wildcardValues, ConfigKind.allCases.map(\.rawValue))
    }

    @Test func names_areUnique_andLabelsSorted() {
        let names = Metric.all.flatMap { $0.prometheusNames() }
        expectEqual(
            Set(names).count,
            names.count,
            "\(Dictionary(grouping: names) { $0 }.filter { $1.count > 1 }.keys)"
        )

        for metric in Metric.all {
            let labels = Array(metric.labels.dropLast(metric.labels.last == "reason" ? 1 : 0))
            expectEqual(labels, labels.sorted(), "\(metric.name)")
            expect(!metric.help.isEmpty, "\(metric.name)")
            expect(!metric.help.hasSuffix("."), "\(metric.name)")
        }
    }
}

struct MetricsPrometheusTests {
    private let start = Instant(nanoseconds: 1_795_514_400_000_000_000)

    private func text(_ key: MetricsKey, _ value: Double, after age: Duration = .zero) -> String {
        let series = MetricsSeries(key, isAllowed: true, at: start)
        series.add(value, at: start, in: 0)
        var prometheus = MetricsPrometheus()
        prometheus.declare(key.metric)
        prometheus.add(series, samples: series.samples(at: start + age))
        return prometheus.text
    }

    @Test func summaries_haveQuantilesOfTheLastTenSeconds() {
        let key = MetricsKey(.apiHTTP, ["GET", "v1_kv_"])
        let text = text(key, 2)
        expect(text, contains: "# TYPE consul_api_http summary\nconsul_api_http{quantile=\"0.5\"} NaN\n")
        expect(text, contains: #"consul_api_http{method="GET",path="v1_kv_",quantile="0.99"} 2"#)
        expect(text, contains: #"consul_api_http_count{method="GET",path="v1_kv_"} 1"#)
        expect(self.text(key, 2, after: .seconds(20)), contains: #"path="v1_kv_",quantile="0.5"} NaN"#)
    }

    @Test func counters_replaceTheirDeclaredZero_andMayHaveAnOldName() {
        let text = text(MetricsKey(.cacheBypass), 3)
        expect(text, contains: "\nconsul_cache_bypass 3\n")
        expect(text, contains: "\nconsul_consul_cache_bypass 3\n")
        expect(!text.contains(" 0\n"))
    }

    @Test func labels_areEscaped() {
        expect(
            text(MetricsKey(.healthQuery, ["service", "a\"\\\n"]), 1),
            contains: #"{service="a\"\\\n"} 1"#
        )
    }

    /// The name is the machine's, not the node's.
    @Test func hostname_appearsInGauges_andTheDeclaredNameStaysZero() throws {
        let world = try TestWorld(json: #"{"node_name": "vm", "telemetry": {"prometheus_retention_time": "1m"}}"#)
        world.advance(by: .seconds(20))
        let scrape = world.scrape
        expectEqual(scrape["consul_node1_server_isLeader"], 1)
        expectEqual(scrape["consul_server_isLeader"], 0)
        expectEqual(scrape["consul_node1_autopilot_healthy"], 1)
        expectEqual(scrape["consul_autopilot_healthy"], 0)

        // Raft says how many peers it has only when that changes.
        expectEqual(scrape["consul_node1_raft_peers"], 1)
        world.advance(by: .seconds(60))
        let later = world.scrape
        expectNil(later["consul_node1_raft_peers"])
        expectEqual(later["consul_node1_server_isLeader"], 1)
    }
}
