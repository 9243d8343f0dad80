// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct MetricsLineTests {
    private func line(_ kind: Metric.Kind, _ format: MetricsLine.Format) -> MetricsLine {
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

        return MetricsLine(MetricsKey(metric, ["GET", "v1 kv"]), prefix: "consul", format: format)
    }

    @Test func statsd_hasLabelsInTheName() {
        let format = MetricsLine.Format.statsd(.host("node:1"))
        expectEqual(line(.counter, format).text(1), "consul.api.http.GET.v1_kv:1.000000|c\n")
        expectEqual(line(.summary, format).text(0.25), "consul.api.http.GET.v1_kv:0.250000|ms\n")
        expectEqual(line(.gauge, format).text(-2), "consul.node_1.api.http.GET.v1_kv:-2.000000|g\n")
    }

    @Test func dogstatsd_hasTags() {
        let format = MetricsLine.Format.dogstatsd(tags: ["env:test"])
        let tags = "#env:test,method:GET,path:v1_kv\n"
        expectEqual(line(.counter, format).text(2, times: 3), "consul.api.http:6|c|" + tags)
        expectEqual(line(.gauge, format).text(1.5), "consul.api.http:1.5|g|" + tags)
        expectEqual(line(.summary, format).text(1, times: 6), "consul.api.http:1.000000|ms|@0.166666|" + tags)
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
