// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios
@testable import fake_consul

/// Rules in Kubernetes manifests.
struct RuleSourceTests {
    private static let chart = """
        ---
        # Source: chart/templates/empty.yaml
        ---
        kind: Service
        spec:
          ports: [8500]
        ---
        kind: PrometheusRule
        spec:
          groups:
          - name: consul
            rules:
            - alert: A
              expr: up == 0
        ---
        kind: ConfigMap
        data:
          run.sh: |
            echo "groups: &none
          consul.rules.yml: |
            ---
            groups:
            - name: consul
              rules:
              - alert: B
                expr: up == 0
        ---
        kind: List
        items:
        - kind: ConfigMap
          data:
            quoted: "groups:\\n- name: consul\\n  rules:\\n  - alert: C\\n    expr: up == 0"

        """

    private func failure(_ text: String) -> String {
        do {
            return "\(try RuleFile(parsing: Array(text.utf8), name: "a.yml").rules.count) rules"
        } catch {
            return "\(error)"
        }
    }

    @Test func rulesOfAllResources_haveTheirLocationsInTheFile() throws {
        let file = try RuleFile(parsing: Array(Self.chart.utf8), name: "a.yml")
        expectEqual(
            file.rules.map { "\($0.name) \($0.line):\($0.column)" },
            ["A 14:7", "B 26:9", "C 32:5"]
        )
        expectEqual(
            file.asWritten.list("groups").map { $0.text("name") },
            ["1/consul", "2/consul", "3/consul"]
        )
    }

    @Test func errorInAConfigMap_hasItsLocationInTheFile() {
        let text = "kind: ConfigMap\ndata:\n  a.yml: |\n    groups:\n    - name: a\n      rules: *a\n"
        expect(failure(text), hasPrefix: "a.yml:6:14: unknown anchor", failure(text))
    }

    @Test func manifestsWithoutRules_areAnError() {
        expectEqual(
            failure("kind: Service\n---\nkind: Secret"),
            "a.yml:1:1: no PrometheusRule or ConfigMap has rules"
        )
    }
}
