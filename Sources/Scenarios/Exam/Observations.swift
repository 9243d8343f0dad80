// SPDX-License-Identifier: MIT

import FakeConsul

/// A program's behavior in one test case, as seen from Consul.
struct Observations: Sendable {
    /// The program's requests and DNS queries, in the order of their arrival.
    var requests: [JournalEntry] = []
    /// The program's calls to service instances, in the order of their arrival.
    var calls: [JournalEntry] = []
    /// Each change in the set of instances that Consul reports as healthy.
    var health: [(at: Instant, instances: Set<String>)] = []
    /// The service to which each instance belongs.
    var serviceOfInstance: [String: String] = [:]
    /// The IP address of each instance.
    var addressOfInstance: [String: String] = [:]
    /// True if a fault affects service instances, and not only Consul.
    var affectsInstances = false
    /// True if all instances of a service are replaced.
    var isDeployment = false
    /// True if Consul has lost its data, so that the program is right to report a different state.
    var losesData = false
    /// When the program sent its first request.
    var start: Instant
    var end: Instant
    /// The period from the start of the first fault to the end of the last one; nil if there was none.
    var faultWindow: ClosedRange<Instant>?
    /// The faults that were injected, in order.
    var faults: [InjectedFault] = []
    /// True if the program's agent refused connections at some time. Those don't appear in the journal.
    var wasAgentDown = false
    /// True if simulated clients take the place of a program.
    var isSimulated = false
    /// True if the program's agent was frozen at some time.
    var wasAgentFrozen = false
    /// True if other sessions held locks before the program started.
    var hasForeignLocks = false
    /// The period in which a rival held the program's lock; nil if none did.
    var rivalPeriod: ClosedRange<Instant>?
    /// The IDs of the program's TTL checks, and whether each has expired. Only recorded in test cases without faults.
    var ttlChecks: [String: Bool] = [:]
    /// The time at which a service gained an instance during the faults; nil if none did.
    var instanceAddedAt: Instant?
    /// The time at which a service permanently lost all its instances; nil if none did.
    var serviceLostAt: Instant?
    /// Each change of the program's locks, services and checks.
    var resources: [(at: Instant, found: Resources)] = []
    /// Each change of the state that the program itself reports.
    var states: [(at: Instant, text: String)] = []
    /// How often the program's state was read.
    var stateSampleCount = 0
    /// For each sample of its state, whether the program reported that it holds a lock.
    var lockClaims: [(at: Instant, isClaimed: Bool)] = []
    /// The exam's change of the values that the program shows; nil if it made none.
    var valueChange: ValueChange?
    /// The program's exit, if it exited by itself.
    var termination: (at: Instant, status: Int32, output: String)?

    /// A program's locks, services and checks in Consul.
    struct Resources: Equatable, Sendable {
        var locks: [ClusterInspector.HeldLock] = []
        /// The names of the services that the program has registered with its agent.
        var services: [String] = []
        var checks: [ClusterInspector.LocalCheck] = []
    }

    /// How long the program's state must have been unchanged before the faults.
    static let minStableTime = Duration.seconds(3)

    func service(of instance: String) -> String {
        serviceOfInstance[instance] ?? instance
    }

    /// The requests before the first fault.
    var baselineRequests: some Collection<JournalEntry> {
        requests.prefix { faultWindow.map { [at = $0.at] faultWindow in at < faultWindow.lowerBound } ?? true }
    }

    /// Returns the seconds between two times.
    func elapsed(from start: Instant, to end: Instant) -> Double {
        Double((end - start).nanoseconds) / 1e9
    }

    var resourcesBeforeFaults: Resources {
        guard let faultWindow else { return Resources() }
        return resources.last { $0.at <= faultWindow.lowerBound }?.found ?? Resources()
    }
}

/// A Consul feature that a program may use.
public enum ConsulFeature: String, Sendable, CaseIterable {
    /// The program sends HTTP requests.
    case http = "HTTP"
    /// The program sends HTTP requests for data that the servers store: keys, sessions, the catalog or queries.
    case serverRequests = "requests to servers"
    /// The program sends blocking queries.
    case blockingQueries = "blocking queries"
    /// The program looks up services over HTTP.
    case services
    /// The program looks up more than one service over HTTP.
    case severalServices = "several services"
    /// The program looks up a service that has several healthy instances, over HTTP or DNS.
    case instances = "service instances"
    /// The program uses sessions.
    case locks
    /// The program registers services, or updates their checks.
    case registrations
    /// The program sends DNS queries.
    case dns = "DNS"
    /// The program calls the instances that it discovers.
    case calls = "calls to services"
    /// The program reports its state to the exam.
    case state = "-state"

    /// Returns the reason to skip a test case that requires this feature; nil if the program uses it.
    func skipReason(for usage: FeatureUsage) -> String? {
        let requests = usage.requests
        let dependencies = usage.services.filter(\.isDependency)
        let looksUpOverHTTP = requests.contains { $0.method == "GET" && $0.lookup != nil }

        func require(_ isUsed: Bool, else reason: String) -> String? {
            isUsed ? nil : reason
        }

        let onlyItself = require(
            !dependencies.isEmpty || usage.services.isEmpty,
            else: "the program looks up only its own service"
        )

        switch self {
        case .http:
            return require(requests.contains { $0.method != "DNS" }, else: "the program sends no HTTP requests")
        case .serverRequests:
            let prefixes = ["kv", "catalog", "health", "session", "txn", "query"].map { "/v1/" + $0 }
            let isUsed = requests.contains { request in prefixes.contains { request.path.hasPrefix($0) } }
            return Self.http.skipReason(for: usage)
                ?? require(isUsed, else: "the program sends no requests that need a server")
        case .instances:
            if dependencies.contains(where: \.isCalled) {
                return Self.calls.skipReason(for: usage)
            }

            let isUsed = dependencies.contains { $0.healthyCount > 1 }
            return require(isUsed, else: "the program looks up no service that has several healthy instances")
        case .blockingQueries:
            let isUsed = requests.contains { $0.options.index != nil && $0.method == "GET" }
            return require(isUsed, else: "the program sends no blocking queries")
        case .services:
            return require(looksUpOverHTTP, else: "the program looks up no services over HTTP") ?? onlyItself
        case .severalServices:
            let isUsed = looksUpOverHTTP && dependencies.count > 1
            return require(isUsed, else: "the program does not look up several services")
        case .locks:
            return require(requests.contains { $0.path.hasPrefix("/v1/session/") }, else: "the program uses no locks")
        case .registrations:
            let isUsed = requests.contains {
                $0.path.hasPrefix("/v1/agent/service/register") || $0.path.hasPrefix("/v1/agent/check/")
            }
            return require(isUsed, else: "the program registers no services")
        case .dns:
            return require(requests.contains { $0.method == "DNS" }, else: "the program sends no DNS queries")
        case .calls:
            let called = dependencies.filter(\.isCalled)
            return require(!called.isEmpty, else: "the program does not call the services that it looks up")
                ?? require(
                    called.contains { $0.healthyCount > 1 },
                    else: "the program calls no service that has several healthy instances"
                )
        case .state:
            return require(usage.showsState, else: "requires -state") ?? onlyItself
                ?? require(
                    dependencies.contains { $0.healthyCount > 0 },
                    else: "the program looks up no service that has simulated instances"
                )
        }
    }
}

/// A program's use of Consul before the faults. It determines which test cases apply, and to which services.
struct FeatureUsage {
    /// A service that the program looks up.
    struct Service {
        let name: String
        let isCalled: Bool
        /// True if the program has registered an instance of it.
        let isRegistered: Bool
        /// The number of healthy simulated instances.
        let healthyCount: Int

        /// False if the program only checks its own registration, as Vault does.
        var isDependency: Bool { isCalled || !isRegistered }

        /// The lower the rank, the more a fault of the service reveals about the program.
        fileprivate var rank: Int {
            guard isDependency else { return 5 }
            return isCalled ? (healthyCount > 1 ? 0 : 1) : 4 - min(healthyCount, 2)
        }
    }

    let requests: [JournalEntry]
    let calledInstances: Set<String>
    let services: [Service]
    let showsState: Bool

    /// The names of the services: first those that the program calls, then others with instances.
    var servicesByUse: [String] {
        (0...5).flatMap { rank in services.filter { $0.rank == rank }.map(\.name) }
    }
}

extension JournalEntry {
    /// The time at which the request completed or was abandoned; nil if it is still pending.
    var endedAt: Instant? { duration.map { at + $0 } }
    var lookup: Lookup? { Lookup(method: method, path: path, query: query) }
    /// The key or prefix of a KV request; nil for other requests.
    var key: String? { path.hasPrefix("/v1/kv/") ? Lookup.decode(path.dropFirst("/v1/kv/".count)) : nil }
    /// True for an attempt to acquire a lock.
    var isAcquire: Bool { query.contains("acquire=") }
    var isRead: Bool { method == "GET" || method == "DNS" }
    var isHeartbeat: Bool { ["pass", "warn", "fail", "update"].contains { path.hasPrefix("/v1/agent/check/" + $0) } }

    /// The method, and the path without its numbers and IDs: `GET /v1/kv/orders/*`.
    var shape: String { "\(method) \(PathShape.of(path))" }

    /// The request without the parameters of blocking queries.
    var queryKey: String {
        let own = query.split(separator: "&").filter { part in
            !["index", "wait", "hash", "stale", "consistent", "cached"].contains(part.prefix { $0 != "=" })
        }
        return "\(method) \(path)" + (own.isEmpty ? "" : "?" + own.joined(separator: "&"))
    }

    /// The longest time that Consul may take to respond: a blocking query's wait, plus up to a sixteenth as jitter.
    var longestWait: Duration {
        guard options.index ?? 0 > 0 || options.hash != nil else { return .zero }
        let wait = options.wait.flatMap { try? GoDuration.parse($0) } ?? .seconds(300)
        return wait * 17 / 16
    }

    /// False for DNS queries, which have no connection for the client to close, and for streams.
    fileprivate var canTimeOut: Bool {
        method != "DNS" && path != "/v1/agent/monitor" && path != "/v1/agent/metrics/stream"
    }

    /// True if the request got no successful response. A client that disconnects is assumed to have timed out.
    var hasFailed: Bool { isError || status == nil && dnsStatus == nil && duration != nil }
}

/// The metrics of the exam rules. Each is nil if the test case provides no data for it.
extension Observations {
    typealias Measurement = ExamRule.Measurement

    func time(_ seconds: Double) -> String {
        let tenths = Int((seconds * 10).rounded())
        return seconds < 9.5 && tenths % 10 != 0 ? "\(tenths / 10).\(tenths % 10)s" : "\(Int(seconds.rounded()))s"
    }

    // MARK: Errors

    /// The peak rate of failed requests for the same resource, measured over ten seconds.
    var retries: Measurement? {
        guard let faultWindow else { return nil }

        let failed = requests.filter { $0.hasFailed && $0.at >= faultWindow.lowerBound }
        guard failed.count > 1 else { return nil }

        // A program that watches fifty services may retry each of them.
        let known = Dictionary(grouping: baselineRequests, by: \.shape).mapValues { Set($0.map(\.queryKey)).count }
        var worst = 0.0
        for (shape, requests) in Dictionary(grouping: failed, by: \.shape) {
            let rate = Double(peakCount(requests.map(\.at), within: .seconds(10))) / 10
            worst = max(worst, rate / Double(known[shape] ?? 1))
        }

        let pauses = pauses(after: failed)
        let isStorm = worst > 2 && pauses.allSatisfy { $0 < .milliseconds(200) }
        let total = Double(peakCount(failed.map(\.at), within: .seconds(10))) / 10
        let message = isStorm ? "\(Int(total.rounded())) requests/s, no back-off" : describeRetries(pauses)
        return message.isEmpty ? nil : Measurement(value: worst, message: message)
    }

    /// Returns the largest number of timestamps within any window of this length.
    private func peakCount(_ times: [Instant], within period: Duration) -> Int {
        var first = 0
        var peakCount = 0
        for (index, time) in times.enumerated() {
            while times[first] + period <= time {
                first += 1
            }
            peakCount = max(peakCount, index - first + 1)
        }

        return peakCount
    }

    /// Returns the retry delays of the query that failed most often, in order.
    private func pauses(after failed: [JournalEntry]) -> [Duration] {
        let groups = Dictionary(grouping: failed, by: \.queryKey)
        let worst = groups.max { ($0.value.count, $1.key) < ($1.value.count, $0.key) }
        guard let worst, let first = worst.value.first?.number else { return [] }

        let all = requests.filter { $0.number >= first && $0.queryKey == worst.key }
        return zip(all, all.dropFirst()).compactMap { request, next in
            guard request.hasFailed, let end = request.endedAt, next.at >= end else { return nil }
            return next.at - end
        }
    }

    private func describeRetries(_ pauses: [Duration]) -> String {
        guard !pauses.isEmpty else { return "" }

        let seconds = pauses.prefix(6).map { Double($0.milliseconds) / 1000 }
        let shortest = seconds.min() ?? 0
        let longest = seconds.max() ?? 0
        if seconds.count > 2, longest - shortest < max(0.2, longest / 10) {
            return longest < 0.2 ? "retries immediately" : "retries every \(time(longest))"
        }

        let list = seconds.map(time).joined(separator: ", ")
        return "retries after \(list)" + (pauses.count > 6 ? ", ..." : "")
    }

    /// The longest time for which the program waited for a response that Consul never sent.
    var longestRequestWait: Measurement? {
        let measured = longestRequestWait(in: requests, "request")
        let outlasting = requestsThatOutlastedFreeze
        guard let request = outlasting.first(where: { $0.longestWait == .zero }) ?? outlasting.first else {
            return measured
        }

        var result = measured ?? Measurement()
        let problem = "the freeze ended before \(request.shape) had to time out"
        if request.longestWait == .zero {
            result.gap = "\(problem): use a copy of this test case with a longer fault"
        } else {
            result.warning = "\(problem), so its timeout is not checked: use a wait of 10s to check it"
        }
        return result
    }

    /// The requests that were waiting when the agent's freeze ended, while none of their kind timed out. If others did,
    /// they must have waited for most of the freeze.
    private var requestsThatOutlastedFreeze: [JournalEntry] {
        guard wasAgentFrozen, let faultWindow else { return [] }

        let middle = faultWindow.lowerBound + (faultWindow.upperBound - faultWindow.lowerBound) / 2
        let timedOut = Set(requests.filter { $0.status == nil && faultWindow.contains($0.endedAt ?? end) }.map(\.shape))
        return requests.filter {
            $0.canTimeOut && $0.at < (timedOut.isEmpty ? faultWindow.upperBound : middle)
                && ($0.endedAt ?? end) >= faultWindow.upperBound
                && !timedOut.contains($0.shape)
        }
    }

    func longestRequestWait(in requests: [JournalEntry], _ name: String) -> Measurement? {
        guard let faultWindow else { return nil }

        var worst: (seconds: Double, waited: Double, hasGivenUp: Bool)?
        for request in requests where request.canTimeOut && request.at <= faultWindow.upperBound {
            let end = min(request.endedAt ?? self.end, faultWindow.upperBound)
            let timedOut = end < faultWindow.upperBound

            // A slow response is not a missing one.
            if timedOut, request.status != nil {
                continue
            }

            let due = max(request.at + request.longestWait, faultWindow.lowerBound)
            let seconds = elapsed(from: due, to: end)
            if seconds <= worst?.seconds ?? 2 {
                continue
            }

            worst = (seconds, elapsed(from: max(request.at, faultWindow.lowerBound), to: end), timedOut)
        }

        return worst.map { worst in
            let message = worst.hasGivenUp ? "\(name) timed out after" : "still waiting for a response after"
            return Measurement(value: worst.seconds, message: "\(message) \(time(worst.waited))")
        }
    }

    /// Returns the requests that the program is expected to repeat: blocking queries, polls and periodic writes.
    private func recurringQueries(before faultStart: Instant) -> Set<String> {
        // A program that starts during the faults has no baseline requests.
        if baselineRequests.isEmpty {
            return Set(requests.prefix(1).map(\.queryKey))
        }

        // A program checks its own registration when it changes, and otherwise rarely.
        let own = Set(resourcesBeforeFaults.services).subtracting(calls.map { service(of: $0.agent) })
        var sendTimes: [String: [Instant]] = [:]
        var recurring: Set<String> = []
        let usesLocks = requests.contains { $0.path.hasPrefix("/v1/session/") }
        for request in baselineRequests where request.isHeartbeat || !PathShape.hasID(request.path) {
            // Other writes may depend on a lock. A request that is denied without a fault can't recover.
            guard request.isRead || request.isHeartbeat || !usesLocks, request.status != 403 else { continue }

            if request.longestWait > .zero {
                recurring.insert(request.queryKey)
            }
            if request.lookup?.service.map(own.contains) != true {
                sendTimes[request.queryKey, default: []].append(request.at)
            }
        }

        // Ignore queries that the program only sends at startup. If that is slow, a few of them look like a poll.
        let sentLater = Set(requests.filter { $0.at >= faultStart }.map(\.queryKey))
        var uncertain: Set<String> = []
        for (queryKey, times) in sendTimes where times.count > 1 {
            let interval = (times[times.count - 1] - times[0]) / (times.count - 1)
            let isSteady = faultStart - times[times.count - 1] < interval * 3
            guard isSteady, interval * times.count > .seconds(5) else { continue }

            if times.count(where: { $0 > faultStart - .seconds(15) }) >= 3 || sentLater.contains(queryKey) {
                recurring.insert(queryKey)
            } else {
                uncertain.insert(queryKey)
            }
        }

        return recurring.isEmpty ? uncertain : recurring
    }

    /// Leaves out the queries that a program is right to stop, because it has learned that their subject is gone.
    private func withoutObsoleteQueries(_ queries: Set<String>) -> Set<String> {
        guard affectsInstances else { return queries }

        let recurring = baselineRequests.filter { queries.contains($0.queryKey) }
        let listsServices = recurring.contains { $0.lookup == Lookup(service: nil) }
        let gone = serviceLostAt != nil && listsServices ? unhealthyPeriods.map { service(of: $0.instance) } : []
        let obsolete = recurring.filter { request in
            // Other DNS queries resolve the targets of SRV records.
            guard let lookup = request.lookup else {
                return request.method == "DNS" && (request.path.contains(".addr.") || request.path.contains(".node."))
            }
            return gone.contains { $0 == lookup.service }
        }
        return queries.subtracting(obsolete.map(\.queryKey))
    }

    /// The time from the end of the faults until each of the program's recurring queries has succeeded.
    var recovery: Measurement? {
        guard let faultWindow else { return nil }

        let during = requests.filter { $0.at >= faultWindow.lowerBound && $0.at <= faultWindow.upperBound }
        // Refused connections don't appear in the journal.
        let sawErrors =
            during.isEmpty ? faultWindow.upperBound > faultWindow.lowerBound : during.contains(where: \.hasFailed)

        let recurring = withoutObsoleteQueries(recurringQueries(before: faultWindow.lowerBound))
        var succeededAt: [String: Instant] = [:]
        for request in requests where !request.hasFailed && succeededAt[request.queryKey] == nil {
            // A blocking query that stays parked throughout counts as successful without a response.
            guard request.endedAt.map({ $0 > faultWindow.upperBound }) ?? true else { continue }
            let hasWaited = request.at > faultWindow.upperBound || request.endedAt == nil || request.wakeReason != .none
            succeededAt[request.queryKey] = hasWaited ? max(request.at, faultWindow.upperBound) : request.endedAt
        }

        // Queries for keys may depend on a lock, which no client can reacquire during the lock-delay.
        let lockIsFreeAt = lockIsFreeAt ?? faultWindow.upperBound
        let delays = recurring.sorted().map { queryKey in
            let start = queryKey.hasPrefix("GET /v1/kv/") ? lockIsFreeAt : faultWindow.upperBound
            return (queryKey, succeededAt[queryKey].map { max(0, elapsed(from: start, to: $0)) } ?? .infinity)
        }

        guard let (slowest, late) = delays.max(by: { $0.1 < $1.1 }) else {
            let gap = "no request succeeded after the fault, so recovery is not visible: keep the program using Consul"
            return succeededAt.isEmpty && !affectsInstances ? Measurement(gap: gap) : nil
        }

        if late == .infinity {
            let seconds = elapsed(from: faultWindow.upperBound, to: end)
            return Measurement(value: late, message: "\(slowest) has not succeeded \(time(seconds)) after the fault")
        }

        let last = recurring.compactMap { succeededAt[$0] }.max() ?? faultWindow.upperBound
        let message = "recovered after \(time(elapsed(from: faultWindow.upperBound, to: last)))"
        return Measurement(value: late, message: late > 15 ? "\(message) (\(slowest))" : sawErrors ? message : "")
    }

    /// The time for which blocking queries waited with a stale index after Consul's index went backwards.
    ///
    /// The responses to plain reads count too. For a service without instances, Consul returns a higher index to them
    /// than to blocking queries, so a program that resets its index can get the old one again.
    var lostIndex: Measurement? {
        let watched = Set(requests.filter { $0.options.index != nil }.map(\.queryKey))
        var longest = 0.0
        var hasGoneBack = false
        for (queryKey, requests) in Dictionary(grouping: requests, by: \.queryKey) where watched.contains(queryKey) {
            let responses =
                requests
                .filter { $0.responseIndex != nil && $0.endedAt != nil }
                .sorted { ($0.endedAt ?? $0.at, $0.number) < ($1.endedAt ?? $1.at, $1.number) }

            var next = 0
            var seconds = 0.0
            var newest: UInt64 = 0
            var highest: UInt64 = 0

            for request in requests {
                while next < responses.count, let end = responses[next].endedAt, end <= request.at {
                    newest = responses[next].responseIndex ?? 0
                    if newest < highest {
                        hasGoneBack = true
                    }
                    highest = max(highest, newest)
                    next += 1
                }

                guard let sent = request.options.index, sent > newest, sent <= highest else { continue }
                seconds += elapsed(from: request.at, to: request.endedAt ?? end)
            }

            longest = max(longest, seconds)
        }

        guard hasGoneBack else { return nil }

        let message =
            longest < 1 ? "resets its index" : "blocks on a stale index for \(time(longest))"
        return Measurement(value: longest, message: message)
    }
}
