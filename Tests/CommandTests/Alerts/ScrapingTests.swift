// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios
@testable import fake_consul

struct ScrapingTests {
    private static let agents = "{job_name: a, metrics_path: /v1/agent/metrics"

    @Test(arguments: [
        ("\(agents)}", "1m: the servers as job=\"a\""),
        ("\(agents), scrape_interval: 5s}", "5s: the servers as job=\"a\""),
        ("\(agents), static_configs: [{targets: [x]}]}", "1m: the agents as job=\"a\""),
        (
            "\(agents)}, {job_name: b, metrics_path: /v1/agent/metrics}",
            "1m: the servers as job=\"a\", the client agents as job=\"b\""
        ),
        ("{job_name: node}, {job_name: Consul-Exporter}", "1m: consul_exporter as job=\"Consul-Exporter\""),
        ("{job_name: x, static_configs: [{targets: ['c:9107']}]}", "1m: consul_exporter as job=\"x\""),
        (
            "\(agents), relabel_configs: []}",
            "1m: the servers as job=\"a\"\nIgnored: relabel_configs of job a"
        ),
    ])
    func configuration_saysWhatIsScraped(_ jobs: String, _ description: String) throws {
        let scraping = try Scraping(parsing: Array("scrape_configs: [\(jobs)]".utf8), name: "p.yml")
        expectEqual(scraping.description, "Scraped every " + description)
    }

    @Test(arguments: [
        ("a: 1", "p.yml:1:1: scrape_configs: no job scrapes Consul's agents"),
        ("scrape_configs: [{job_name: node}]", "p.yml:1:1: scrape_configs: no job scrapes Consul's agents"),
        (
            "scrape_configs: [\(agents), scrape_interval: 1h}]",
            "p.yml:1:82: scrape_interval: must be a duration from 1s to 5m, not 1h"
        ),
        (
            "scrape_configs: [\(agents), static_configs: [{targets: [x], labels: {a-b: c}}]}]",
            "p.yml:1:111: a-b: invalid label name"
        ),
        ("scrape_configs: [", "p.yml:1:17: missing closing bracket"),
    ])
    func mistake_isExplained(_ file: String, _ explanation: String) {
        let error = #expect(throws: FakeConsulError.self) {
            try Scraping(parsing: Array(file.utf8), name: "p.yml")
        }
        expectEqual(error?.reason.hasPrefix(explanation), true, "\(error?.reason ?? "")")
    }
}
