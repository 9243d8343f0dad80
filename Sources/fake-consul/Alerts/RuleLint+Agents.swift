// SPDX-License-Identifier: MIT

import FakeConsul

/// Compares the agents that set a metric with those that Prometheus scrapes.
extension RuleLint {
    /// Returns the role of the agents that a selector matches, if they all have the same one and never set the metric.
    func idleRole(for metric: Metric, _ selector: PromQL.VectorSelector) -> (role: Scraping.Role, reason: String)? {
        let roles = Set(scraping.roles(for: selector))
        guard roles.count == 1, case let role?? = roles.first, !metric.isSet(by: role), let name = selector.metric
        else {
            return nil
        }

        let (setters, scraped) = role == .servers ? ("client agents", "servers") : ("servers", "client agents")
        return (role, "only \(setters) set \(name), but its targets are \(scraped); scrape \(setters), or add -target")
    }

    /// Describes the scraped agents on which a metric stays 0 in a healthy cluster; nil if there may be none.
    func idleAgents(for selector: PromQL.VectorSelector) -> String? {
        guard let name = selector.metric, let metric = catalog.agentMetric(name), metric.firstReported == .start,
            metric.kind != .summary || metric.hasPart(name), metric.labels.isEmpty
        else {
            return nil
        }

        let roles = scraping.roles(for: selector, isCertain: true)
        if metric.scope == .leader || metric.name == "server.isLeader", roles.count >= 3 {
            return "only the leader raises \(name), so this matches every follower; compare the sum of all servers"
        }
        guard roles.contains(.clients), !metric.isSet(by: .clients) else { return nil }
        return "\(name) is always 0 on client agents; select the servers"
    }

    /// Returns a gap if only client agents set a metric, and the targets are probably just the servers.
    func unclearRole(for selector: PromQL.VectorSelector) -> String? {
        guard let name = selector.metric, catalog.agentMetric(name)?.scope == .clients else { return nil }

        let roles = scraping.roles(for: selector)
        let jobs = scraping.jobs(for: selector)
        guard jobs.count == 1, [3, 5].contains(roles.count), roles.allSatisfy({ $0 == nil }) else { return nil }
        return "only client agents set \(name); add -target \(jobs[0].name)=servers or =clients"
    }
}

extension Metric {
    fileprivate func isSet(by role: Scraping.Role) -> Bool {
        scope == .agents || (scope == .clients) == (role == .clients)
    }
}

extension Scraping {
    /// Returns the role of each static target and each discovery that a selector can match; nil where it is not known.
    ///
    /// - Parameter isCertain: true to leave out the targets that the selector may or may not match.
    fileprivate func roles(for selector: PromQL.VectorSelector, isCertain: Bool = false) -> [Role?] {
        var roles: [Role?] = []
        let hasHiddenAgents = otherJobs?.contains { !$0.gaps.isEmpty && selector.canMatch($0) } == true
        if !isCertain, hasHiddenAgents || !gaps.isEmpty {
            roles.append(nil)
        }

        for job in jobs(for: selector) where !job.isExporter {
            let keepsLabels = job.metricRelabeling.isEmpty && !job.honorsLabels
            for target in job.staticTargets {
                let isMatch = selector.matchers.allSatisfy { matcher in
                    (keepsLabels ? target.labels[matcher.label].map(matcher.matches) : nil) ?? !isCertain
                }
                if isMatch, keepsLabels || !isCertain {
                    roles.append(role(of: target, in: job))
                }
            }
            guard !isCertain else { continue }

            let named = statedRole(of: job.name) ?? Role(namedBy: job.name)
            roles += job.discoveries.map { $0.services == ["consul"] ? .servers : statedRole(of: job.name) }
            if !job.gaps.isEmpty || !job.assumedRoles.isEmpty {
                roles.append(job.assumedRoles.count > 1 ? nil : named)
            }
        }
        return roles
    }

    private func role(of target: Target, in job: Job) -> Role? {
        if let key = [target.address, job.name].first(where: { corrections[$0] != nil }) {
            return statedRole(of: key)
        }

        let labels = target.labels.filter { $0.key.hasSuffix("role") || $0.key == "component" }.values
        let hints = Set((labels + [job.name]).compactMap { Role(namedBy: $0) })
        let host = String(target.address.prefix { $0 != "." })
        // Any machine can be named server1, so such a name only counts against other hints.
        guard let hinted = hints.first else { return host.contains("consul") ? Role(namedBy: host) : nil }
        let named = Role(namedBy: host) ?? hinted
        return hints.count == 1 && named == hinted ? hinted : nil
    }

    /// Returns the role that `-target` gives an address or a job, directly or as an agent such as `s2`.
    private func statedRole(of key: String) -> Role? {
        guard let value = corrections[key] else { return nil }
        guard Int(value.dropFirst()) != nil else { return Role(rawValue: value) }
        switch value.first {
        case "s": return .servers
        case "c": return .clients
        default: return nil
        }
    }
}

extension Scraping.Role {
    /// Like `init(suggestedBy:)`, but only for unambiguous names: `consul-servers`, not `web-servers`.
    fileprivate init?(namedBy text: String) {
        let words = text.lowercased().split { !$0.isLetter }.map(String.init)
        let rest = words[(words.firstIndex(of: "consul").map { $0 + 1 } ?? 0)...]
        guard let role = rest.first.flatMap({ Self(suggestedBy: $0) }),
            !rest.contains("and"), rest.compactMap({ Self(suggestedBy: $0) }).allSatisfy({ $0 == role })
        else {
            return nil
        }
        self = role
    }
}
