// SPDX-License-Identifier: MIT

/// A mistake of Consul's clients that simulation tests and exams look for. `docs/reference/rules.md` lists them.
public struct ClientRule: Hashable, Sendable {
    /// The name in reports, such as `no back-off`.
    public let name: String
    /// The consequences of the mistake in production.
    package let reason: String
    /// How to fix the mistake.
    package let advice: String

    /// All rules, in report order.
    package static let all = ofEveryRun + ofExams

    /// The name of the rule's static member, which is its name in camel case.
    package var memberName: String {
        let words = name.split { !$0.isLetter }
        let rest = words.dropFirst().map { $0.prefix(1).uppercased() + $0.dropFirst() }
        return String(words[0]) + rest.joined()
    }

    /// The name with hyphens, such as `no-back-off`, for file names and anchors.
    package var slug: String { name.lowercased().replacing(" ", with: "-") }

    /// The section of the documentation that has an example of a violation, and its fix.
    package var documentation: String { "docs/reference/rules.md#" + slug }

    /// Returns the rules with these names. Throws if one is unknown, so that a typo doesn't go unnoticed.
    package static func named(_ names: [String], field: String) throws(FakeConsulError) -> Set<Self> {
        let known = all.map(\.name)
        if let name = names.first(where: { !known.contains($0) }) {
            let hint = SpellingSuggestion.hint(for: name, among: known) ?? "; see docs/reference/rules.md"
            throw FakeConsulError("unknown rule \(GoQuote.quote(name))\(hint)", field: field)
        }
        return Set(all.filter { names.contains($0.name) })
    }
}

/// A result of a rule in one run.
package struct RuleFinding: Hashable, Sendable {
    /// The effect of a finding on the verdict.
    package enum Severity: String, Sendable, CaseIterable {
        /// The run fails.
        case violation
        /// The behaviour is suspicious, but a correct program could have a reason for it.
        case warning
        /// The run could not observe what the rule needs.
        case notChecked = "not checked"
    }

    /// The rule that has made the finding.
    package let rule: ClientRule
    /// The effect on the verdict.
    package let severity: Severity
    /// The program's behaviour, or the reason why it was not checked.
    package let message: String
    /// The key or the service that the finding is about; empty unless that is the same in every run.
    package var subject = ""
    /// The activity that the finding is about, if only the run without faults shows that it must go on.
    package internal(set) var activity: ClientActivity?
    /// The time at which the behaviour became a violation; nil for the end of the run.
    package internal(set) var time: Instant?
    /// The journal's number of the request that shows the behaviour; nil if no single one does.
    var request: UInt64?

    package init(_ rule: ClientRule, _ severity: Severity = .violation, _ message: String) {
        self.rule = rule
        self.severity = severity
        self.message = message
    }

    /// The first line of the report of a violation.
    package var violationSummary: String { "the rule \(GoQuote.quote(rule.name)) was violated: \(message)" }

    /// Returns the finding with its place in the run.
    package func at(_ time: Instant, request: UInt64?) -> Self {
        var finding = self
        finding.time = time
        finding.request = request
        return finding
    }

    /// Returns the finding with a subject, unless that has a number, which may differ between runs.
    func about(_ name: String?) -> Self {
        var finding = self
        finding.subject = name.flatMap { $0.contains(where: \.isNumber) ? nil : $0 } ?? ""
        return finding
    }

    /// The same finding, but at most a warning.
    package var asWarning: Self {
        guard severity == .violation else { return self }

        var warning = Self(rule, .warning, message)
        warning.subject = subject
        return warning
    }
}

/// The rules that need only requests and Consul's data.
extension ClientRule {
    package static let ofEveryRun: [Self] = [
        .neverStarts, .losesUpdates, .breaksALock, .exits, .noBackOff, .noTimeout, .timesOutTooEarly,
        .ignoresAnIndexThatGoesBack, .missesRenewals, .doesNotReacquireItsLock, .leaksSessions, .registersOnce,
        .leaksRegistrations, .doesNotRestoreItsChecks, .missesHeartbeats, .neverBecomesHealthy, .doesNotRecover,
        .sendsFailingRequests, .sendsTooManyRequests, .lacksAPermission, .failsWithConsul, .leaksConnections,
    ]

    /// A process sends no request, because it fails at every start.
    public static let neverStarts = Self(
        name: "never starts",
        reason: "The test shows nothing about a process that does not run.",
        advice: "Fix its start. For code that needs no network, use a plain task instead of a process."
    )
    /// A process overwrites a change that another process has made since its read.
    public static let losesUpdates = Self(
        name: "loses updates",
        reason: "Two replicas use the same number, or one undoes the change of the other.",
        advice:
            "Write with ?cas and the ModifyIndex of your read, and read again if that returns false. Or hold a lock."
    )
    /// A process takes a lock, or a slot of a semaphore, away from its live holder.
    public static let breaksALock = Self(
        name: "breaks a lock",
        reason: "The holder keeps working while another process gets the lock.",
        advice: """
            Unlock with ?release and your own session. Delete a lock only with ?cas, after a read has shown that it is \
            free or yours. Remove another holder only if Consul says that its session is gone.
            """
    )
    /// A check of a process's service never passes, even without faults.
    public static let neverBecomesHealthy = Self(
        name: "never becomes healthy",
        reason: "The service gets no traffic.",
        advice: "Compare the check's address, port and path with those that the program serves."
    )
    /// A service fails its own health check because its requests to Consul fail.
    public static let failsWithConsul = Self(
        name: "fails with Consul",
        reason: "A Consul outage takes all replicas out of service, although they could do their work.",
        advice: """
            Keep working with the last known data while you retry. Leave Consul out of the health that the program \
            reports.
            """
    )
    /// Consul rejects a request, or filters its response, because of the process's token.
    public static let lacksAPermission = Self(
        name: "lacks a permission",
        reason: "Consul rejects the request, or leaves results out of a list and reports success.",
        advice: """
            Send the token with every request. The exam passes it in CONSUL_HTTP_TOKEN. If the request has the token, \
            add the permission to its rules, unless the program can do without it.
            """
    )
    /// A process's idle connections to its agent grow with its requests.
    public static let leaksConnections = Self(
        name: "leaks connections",
        reason: "An agent accepts 200 connections from one address, and then rejects all programs on that machine.",
        advice: "Create one client and reuse it, and read each response to its end. Or close each connection."
    )
    /// A process exits during an outage, and nothing restarts it.
    public static let exits = Self(
        name: "exits",
        reason: "A Consul outage becomes an outage of the program, and all its replicas restart at the same time.",
        advice: """
            Retry after an error. If the program exits on purpose, let a supervisor restart it, and make sure that it \
            can start with whatever its last run has left behind.
            """
    )
    /// The code retries a failed request without an increasing delay.
    public static let noBackOff = Self(
        name: "no back-off",
        reason: "Every replica sends the most requests just when Consul is struggling, which delays its recovery.",
        advice: """
            Use exponential back-off after errors, up to 10 or 30 seconds. Add jitter, so that replicas don't retry \
            in lockstep.
            """
    )
    /// A request stays open without a limit.
    public static let noTimeout = Self(
        name: "no timeout",
        reason: """
            If the agent freezes or the connection is lost, the request never completes. The program hangs, or its \
            open requests pile up.
            """,
        advice: """
            Set a timeout of about ten seconds on each request. For a blocking query, add its wait plus a sixteenth \
            for jitter.
            """
    )
    /// The code gives up on a blocking query before its wait has ended.
    public static let timesOutTooEarly = Self(
        name: "times out too early",
        reason: "Every idle query ends in an error, and still occupies a connection at the agent.",
        advice: "Make the timeout longer than the query's wait plus a sixteenth, or shorten the wait."
    )
    /// A watch keeps its index after Consul has responded with a lower one.
    public static let ignoresAnIndexThatGoesBack = Self(
        name: "ignores an index that goes back",
        reason: """
            If Consul restarts without its data, the program sees changes only when a query's wait expires, until \
            Consul's index has caught up.
            """,
        advice: "If X-Consul-Index is lower than the index that you sent, reset your index to 0."
    )
    /// A session expires although Consul is healthy.
    public static let missesRenewals = Self(
        name: "misses renewals",
        reason: "The program loses its lock although Consul is healthy.",
        advice: "Renew the session at least twice per TTL."
    )
    /// No contender takes a lost lock again.
    public static let doesNotReacquireItsLock = Self(
        name: "does not reacquire its lock",
        reason: "Once every replica has lost its session, no replica does the work.",
        advice: """
            Keep contending for the lock. Give the session a TTL, create a new one if Consul no longer knows it, and \
            destroy one that you abandon. Remove the holders of a semaphore whose sessions are gone.
            """
    )
    /// The code abandons sessions that never expire.
    public static let leaksSessions = Self(
        name: "leaks sessions",
        reason: "Sessions without a TTL pile up in the memory and the snapshots of every server.",
        advice: "Reuse one session, or destroy each one after use. Give it a TTL."
    )
    /// A service is not registered again after its agent has lost it.
    public static let registersOnce = Self(
        name: "registers once",
        reason: "Other programs can't discover the service until it is restarted.",
        advice: """
            Register again with the same fields if a heartbeat returns 404. Without a TTL check, verify or repeat \
            the registration every minute.
            """
    )
    /// The code leaves registrations behind.
    public static let leaksRegistrations = Self(
        name: "leaks registrations",
        reason: "The catalog fills up with instances that do not exist.",
        advice: "Use the same service ID each time, or deregister the old one."
    )
    /// A service's checks are missing or failing after a recovery.
    public static let doesNotRestoreItsChecks = Self(
        name: "does not restore its checks",
        reason: """
            With a critical check, the service gets no traffic. Without its check, it gets traffic even after a \
            crash.
            """,
        advice: "Re-register the service together with its checks, and keep sending heartbeats after errors."
    )
    /// A TTL check expires although its agent is healthy.
    public static let missesHeartbeats = Self(
        name: "misses heartbeats",
        reason: "Consul reports the healthy program as critical, so it gets no traffic until its next heartbeat.",
        advice: "Send a heartbeat at least twice per TTL."
    )
    /// A watch or a poll does not resume in time after an outage.
    public static let doesNotRecover = Self(
        name: "does not recover",
        reason: "The program keeps using stale data after Consul has recovered.",
        advice: """
            Continue after every kind of error and after an empty result, without a limit on the attempts. Cap the \
            back-off at a minute or less.
            """
    )
    /// The code keeps sending a request that Consul always rejects.
    public static let sendsFailingRequests = Self(
        name: "sends failing requests",
        reason: "The program assumes that its requests succeed, but Consul rejects them.",
        advice: """
            Check the request's method, path, parameters, body and token. A 405 means that the method is wrong: most \
            writes need PUT. A redirect means that the path has an extra slash. A 404 for a heartbeat means that the \
            check is not registered.
            """
    )
    /// The code sends requests at a very high rate without any fault.
    public static let sendsTooManyRequests = Self(
        name: "sends too many requests",
        reason: "The load on Consul grows with every replica of the program.",
        advice: """
            Use blocking queries with the last X-Consul-Index, also after a 404. Wait before you try a lock again.
            """
    )
}

/// The rules that need a program's state, or its calls during one known outage.
extension ClientRule {
    package static let ofExams: [Self] = [
        .twoLeaders, .keepsLostLock, .forgetsState, .missesUpdates, .stopsAtOneFailure, .trustsDeadInstances,
        .ignoresHealthChecks,
        .callsDeadInstances, .callsOneInstance, .forgetsReturnedInstances, .waitsForSilentInstance,
        .triesNoOtherInstance, .stopsCalling, .failsInDeployments,
    ]

    package static let twoLeaders = Self(
        name: "two leaders",
        reason: "Both replicas do the work that only the holder of the lock should do.",
        advice: """
            Lead only after an acquisition has returned true. Stop if a renewal returns 404, and before the last \
            successful renewal is as old as the lock-delay, even while a request hangs.
            """
    )

    package static let keepsLostLock = Self(
        name: "keeps a lost lock",
        reason: "After the lock-delay, another client can acquire the lock, and both do the same work.",
        advice: """
            Stop working if a renewal returns 404, and before the last successful renewal is as old as the lock-delay \
            (15 seconds by default). A longer TTL gives you no more time, because a failed node loses its sessions \
            at once.
            """
    )
    package static let forgetsState = Self(
        name: "forgets its state",
        reason: "The last known state is almost always better than none.",
        advice: """
            Keep the last successful response until there is a new one. Only a 404 means that a key does not exist.
            """
    )
    package static let missesUpdates = Self(
        name: "misses updates",
        reason: "The program uses outdated data until it is restarted.",
        advice: """
            Replace your data with every successful response, including the first one after an error. Accept \
            null values, repeated tags and 64-bit indexes. If an instance has no address, use that of its node. \
            An instance may also have no port.
            """
    )
    package static let stopsAtOneFailure = Self(
        name: "stops at one failure",
        reason: "A single service that can't be queried blocks the updates of all others.",
        advice: "Handle the errors of each query separately."
    )
    package static let trustsDeadInstances = Self(
        name: "trusts dead instances",
        reason: "Requests go to instances that no longer exist.",
        advice: "Drop the instances that a response no longer lists. Ignore an empty list for at most a minute."
    )
    package static let ignoresHealthChecks = Self(
        name: "ignores health checks",
        reason: "The program treats a crashed instance as usable for as long as it is registered.",
        advice: """
            Query /v1/health/service with ?passing, or filter the response by all checks, including those of the \
            node. If the program needs unhealthy instances too, pass -disable-rule "ignores health checks".
            """
    )
    package static let callsDeadInstances = Self(
        name: "calls dead instances",
        reason: "Some calls fail or slow down until the program is restarted.",
        advice: """
            Query only healthy instances (?passing, or DNS), and refresh them with blocking queries or at least \
            every 30 seconds. Many HTTP clients and runtimes cache the first DNS result, so limit their cache time.
            """
    )
    package static let callsOneInstance = Self(
        name: "calls one instance only",
        reason: "One instance takes all the load, and every call fails if it crashes.",
        advice: "Pick an instance for each connection, at random or round-robin."
    )
    package static let forgetsReturnedInstances = Self(
        name: "forgets instances that return",
        reason: "With each restart, fewer instances take the load, until none is left.",
        advice: """
            Call every instance that Consul reports as healthy. If you eject failed instances, do so for only 10 or \
            30 seconds.
            """
    )
    package static let waitsForSilentInstance = Self(
        name: "waits for a silent instance",
        reason: """
            A hung instance blocks the program, because eventually all its threads or connections are waiting for \
            that instance.
            """,
        advice: "Set a timeout on each call, a few times as long as a slow response takes."
    )
    package static let triesNoOtherInstance = Self(
        name: "tries no other instance",
        reason: """
            Every call to a dead instance fails until Consul detects the failure, which can take longer than the \
            check interval.
            """,
        advice: "If a connection is refused, the request was not sent, so retry immediately on another instance."
    )
    package static let stopsCalling = Self(
        name: "stops calling healthy instances",
        reason: "A Consul failure becomes an outage of the program, although the instances that it needs are healthy.",
        advice: """
            Keep calling the last known instances when a lookup fails. If a list suddenly becomes empty, keep the \
            old one for a minute. If an instance has no address, use that of its node.
            """
    )
    package static let failsInDeployments = Self(
        name: "fails in deployments",
        reason: """
            New instances have new addresses. Eventually the program knows none of them, and all calls fail until it \
            is restarted.
            """,
        advice: "Take addresses and ports from Consul's latest response, and never cache them by instance ID."
    )
}
