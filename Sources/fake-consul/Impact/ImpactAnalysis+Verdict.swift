// SPDX-License-Identifier: MIT

import FakeConsul

extension ImpactAnalysis {
    /// Passes if no failure takes a service down or loses the quorum, and the failures cover every service.
    var verdict: Verdict {
        let harmful = failures.count { !violations(of: $0).isEmpty }
        guard harmful == 0 else {
            let total = counted(failures.count, "failure")
            return .failed("\(harmful) of \(total) would take a service down or lose the quorum")
        }

        return Verdict(
            combining: [coverage] + failures.map(verdict(of:)),
            evidence: Verdict.Evidence(failures.count, "failure", detail: coverage.reason)
        )
    }

    func verdict(of failure: Failure) -> Verdict {
        let down = violations(of: failure)
        let atRisk = withoutAllowed(failure.servicesAtRisk)
        let gap = "after \(name(of: failure)), " + dependence(of: atRisk, onNodesWithout: failure.key)
        return Verdict(
            violation: down.isEmpty ? nil : "takes down \(Self.describe(down))",
            gaps: atRisk.isEmpty ? [] : [gap],
            evidence: .init(failure.nodes.count, "node", detail: counted(failure.deadInstances, "dead instance")),
            otherwise: "no node failed"
        )
    }

    /// Whether the failures have tested every service that is not allowed to go down.
    var coverage: Verdict {
        var gaps = copyGaps.map { String($0.dropLast(".".count)) }
        let unhealthy = withoutAllowed(unhealthyServices)
        if !unhealthy.isEmpty {
            gaps.append(
                "no failure tests \(Self.describe(unhealthy)), for lack of a healthy instance: "
                    + "use a healthier source, or -allow"
            )
        }

        var reported: Set<String> = []
        for key in keys {
            let untested = withoutAllowed(untestedServices[key] ?? []).filter { reported.insert($0).inserted }
            if !untested.isEmpty {
                gaps.append(dependence(of: untested, onNodesWithout: key))
            }
        }

        let healthy = Set(nodes.flatMap(\.healthyInstances).map { $0.service.lowercased() })
        return Verdict(
            violation: nil,
            gaps: gaps,
            evidence: .init(healthy.subtracting(allowed).count, "service stays up", plural: "services stay up"),
            otherwise: healthy.isEmpty
                ? "no service has a healthy instance: add services with -from or -instances"
                : "every service is allowed to go down: remove some from -allow"
        )
    }

    private func dependence(of services: [String], onNodesWithout key: String) -> String {
        let pods = "Kubernetes pods, which can't be failed"
        let keyless = "nodes without the key \(key)" + (syntheticNodes.isEmpty ? "" : ", or on " + pods)
        return "\(Self.describe(services)) \(services.count == 1 ? "depends" : "depend") on "
            + (key == "node" ? pods + ": use -allow to leave services out" : keyless + ": add the key, or use -allow")
    }

    private static func describe(_ services: [String]) -> String {
        list(services.map { $0 == consul ? "the quorum" : $0 })
    }
}
