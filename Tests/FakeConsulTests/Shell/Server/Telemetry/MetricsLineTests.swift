// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct MetricsLineTests {
    private let naming = MetricsLine.Naming(prefix: "consul", hostname: "node:1", tags: ["env:test"])

    private func event(_ kind: Metric.Kind, _ value: Double) -> MetricsEvent {
        let metric = Metric(
            kind,
            "api.http",
            "",
            labels: ["method", "path"],
            of: .agents,
            from: .use,
            wildcardValues: [],
            old: false
        )

        return MetricsEvent(name: "api.http", key: MetricsKey(metric, ["GET", "v1 kv"]), value: value)
    }

    @Test func statsd_hasLabelsInTheName() {
        expectEqual(
            MetricsLine.statsd(event(.counter, 1), naming),
            "consul.api.http.GET.v1_kv:1.000000|c\n"
        )
        expectEqual(
            MetricsLine.statsd(event(.summary, 0.25), naming),
            "consul.api.http.GET.v1_kv:0.250000|ms\n"
        )
        expectEqual(
            MetricsLine.statsd(event(.gauge, -2), naming),
            "consul.node_1.api.http.GET.v1_kv:-2.000000|g\n"
        )
    }

    @Test func dogstatsd_hasTags() {
        let tags = "#env:test,method:GET,path:v1 kv\n"
        expectEqual(MetricsLine.dogstatsd(event(.counter, 2), naming), "consul.api.http:2|c|" + tags)
        expectEqual(MetricsLine.dogstatsd(event(.gauge, 1.5), naming), "consul.api.http:1.5|g|" + tags)
    }

    @Test(
        arguments: [
            (0, "0.000000"),
            (1.5, "1.500000"),
            (-0.0000001, "0.000000"),
            (0.1234567, "0.123457"),
            (1e6, "1000000.000000"),
            (.nan, "NaN"),
            (.infinity, "+Inf"),
            (-.infinity, "-Inf"),
        ] as [(Double, String)]
    )
    func numbers_haveSixDigits(_ value: Double, _ text: String) {
        expectEqual(MetricsLine.fixed(value), text)
    }
}
