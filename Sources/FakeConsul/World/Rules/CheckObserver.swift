// SPDX-License-Identifier: MIT

/// Follows the results of the health checks of one start of a process.
final class CheckObserver {
    private struct Check {
        let id: String
        let service: String
        let firstResult: Instant
        var lastPass: Instant?
        var output = ""
        /// True if the service has failed the check without a fault, after it had passed.
        var failsByItself = false
    }

    private unowned let client: ObservedClient
    private var checks: [Check] = []

    init(_ client: ObservedClient) {
        self.client = client
    }

    /// - Parameter service: the name of the client's service to which the check belongs.
    func record(_ report: CheckReport, of service: String) {
        var position = checks.firstIndex { $0.id == report.checkID }
        if position == nil, checks.count < ObservedClient.maxEntries {
            position = checks.count
            checks.append(Check(id: report.checkID, service: service, firstResult: client.now))
        }
        guard let position else { return }

        checks[position].output = report.output
        if !report.isCritical {
            checks[position].lastPass = client.now
        } else if report.isFromService, let lastPass = checks[position].lastPass {
            checks[position].failsByItself = checks[position].failsByItself || !client.checker.hasHadFaults
            checkCause(ofFailureOf: checks[position], after: lastPass)
        }
    }

    /// A leader may fail its check when it steps down, and any service when it stops or has lost a dependency.
    private func checkCause(ofFailureOf check: Check, after lastPass: Instant) {
        let checker = client.checker
        guard client.hasFailed(since: lastPass), !client.keepsContending, checker.hasOnlyConsulFailed,
            !check.failsByItself,
            checker.isOngoing(client.activity(.failures, check.service)) != true
        else { return }

        let behavior = "fails its check \(check.id.withShortIDs) after an error from Consul"
        checker.report(client.finding(.failsWithConsul, behavior).about(check.service).asWarning)
    }

    var ongoing: [ClientActivity] { checks.filter(\.failsByItself).map { client.activity(.failures, $0.service) } }

    /// A standby may be critical on purpose, and so may a service in a test without random faults.
    var unmet: [Obligation] {
        let checker = client.checker
        guard client.isProcess, !client.keepsContending, !checker.hasHadFaults, !checker.scheduleFaults.hitInstances,
            checker.randomFaultsEnd != nil || checker.options.hasConstantLoad
        else { return [] }

        return checks.filter { $0.lastPass == nil && client.registrations.hasService(named: $0.service) }.map { check in
            let output = check.output.isEmpty ? "" : ": " + check.output.shortenedInTheMiddle(to: 140)
            let problem = "never passes its check \(check.id.withShortIDs)\(output)"
            return client.obligation(.neverBecomesHealthy, nil, problem, .certain, since: check.firstResult)
        }
    }

    func forget(check id: String) {
        checks.removeAll { $0.id == id }
    }
}
