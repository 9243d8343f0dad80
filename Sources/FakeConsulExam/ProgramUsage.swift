// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// A program's use of Consul without faults. It decides which test cases apply, and how long everything lasts.
struct ProgramUsage: Sendable {
    struct Service {
        let source: DataSource
        /// The names of its healthy simulated instances.
        let instances: [String]
        /// The patterns of the paths at which the program asks for it by name.
        let lookupPaths: [String]
        let isCalled: Bool
        /// True if each instance gets a similar share of the calls.
        let isCalledEvenly: Bool
        /// True if the program only reads the health or the metrics of all instances, as a monitor does.
        let isOnlyProbed: Bool
        /// The longest time between two calls; nil unless the program keeps calling.
        let longestPause: Duration?

        /// Returns true if its usual pauses can't explain this time without a call.
        func isUnusual(pause: Duration) -> Bool {
            longestPause.map { pause > $0 * 2 + .seconds(15) } ?? false
        }
    }

    /// A key that the program reads, and never writes.
    struct Key {
        let source: DataSource
        let value: String?
        let flags: UInt64
        let isReadAgain: Bool
    }

    /// The agent of each replica.
    let agents: [String]
    /// The agent of each simulated instance, unless a replica or a server runs on that machine.
    private(set) var machines: [String: String] = [:]
    let serverCount: Int
    let isVirtual: Bool
    let durations: ExamDurations
    /// The meaning of each different HTTP request.
    let accesses: [RequestAccess]
    let usesDNS: Bool
    /// The services that it looks up, except its own. Those that it calls come first.
    private(set) var services: [Service] = []
    private(set) var keys: [Key] = []
    /// The prefixes that it lists, and below which it never writes.
    private(set) var folders: [DataSource] = []
    private let looksUpItself: Bool
    let activities: Set<ClientActivity>
    /// The requests and calls per second.
    let rate: Double
    /// The longest pause before it repeats a request, because of a timer, a cache or its other watches.
    let round: Duration
    /// True if it has closed a blocking query by itself.
    let leavesWaits: Bool
    /// True if all its requests have ended within the warm-up.
    let sendsOnlyAtStart: Bool
    /// The time from its first request until it has looked up each service.
    private(set) var startupTime = Duration.zero
    private let expiryTime: Duration
    /// The time from its first request to its successful exit; nil unless it is a job.
    var lifetime: Duration?
    /// The number of locks that it holds all the time.
    var lockCount = 0
    /// The patterns of their keys, if it also takes other locks for a while.
    var lockPatterns: Set<String>?
    /// The data that it has started with. After a change, it may read parts that it has not read so far.
    var backup = DataBackup()

    private static let maxKeys = 100
    private static let maxValueSize = 16_384

    init(of replicas: ReplicaSet, values: [String: String]) {
        let (testbed, requests, calls) = (replicas.testbed, replicas.requests, replicas.calls)
        let start = requests.first?.at ?? testbed.now
        agents = testbed.agents(for: nil).prefix(replicas.exam.replicas).map { testbed.agents[$0].name }
        serverCount = testbed.agents.count { $0.isServer && $0.datacenter == replicas.datacenter }
        isVirtual = replicas.exam.isVirtual
        durations = replicas.exam.durations
        accesses = requests.filter { $0.method != "DNS" }.compactMap(\.access).unique
        usesDNS = requests.contains { $0.method == "DNS" && $0.service != nil }
        activities = replicas.log.rules.activities
        rate = Double(requests.count + calls.count) * 1_000 / Double(max(1_000, (testbed.now - start).milliseconds))
        round = Self.round(of: requests, until: testbed.now)
        leavesWaits = requests.contains { $0.wakeReason == .hangUp }
        sendsOnlyAtStart =
            requests.allSatisfy { $0.endedAt.map { $0 - start < replicas.exam.warmUpTime } == true }
            && testbed.now - start > replicas.exam.warmUpTime + replicas.exam.durations.observation / 2
        expiryTime = replicas.log.faults.expiryTime

        let own = replicas.services.registered
        looksUpItself = replicas.services.lookedUp.contains { own.contains($0.name) }
        let hosts = Set(replicas.instanceHosts.map { testbed.agents[$0].name })
        for instance in testbed.state.instances(since: testbed.now) where hosts.contains(instance.agent) {
            machines[instance.name] = instance.agent
        }

        for source in replicas.services.lookedUp {
            let health = testbed.state.health(of: source.name, in: source.datacenter)
            let names = health.filter { $0.isSimulated && $0.isPassing }.map(\.name).sorted()
            let received = calls.filter { names.contains($0.agent) }
            let isEven = !received.isEmpty && received.busiest(among: names).count == names.count
            let times = received.map(\.at)
            let pause = times.longestGap.flatMap {
                times.count > 2 && testbed.now - times[times.count - 1] <= $0.time * 2 + .seconds(5) ? $0.time : nil
            }
            let paths = requests.filter { $0.method != "DNS" && source.isRead(by: $0) }.compactMap {
                $0.path.hasSuffix("/" + source.name) ? $0.path : $0.access?.generalPath
            }
            let service = Service(
                source: source,
                instances: names,
                lookupPaths: paths.unique,
                isCalled: !times.isEmpty,
                isCalledEvenly: isEven,
                isOnlyProbed: isEven && replicas.exam.trafficURL == nil && received.allSatisfy(\.isProbe),
                longestPause: pause
            )
            if service.isCalled || !own.contains(source.name) && source.name != "consul" {
                services.append(service)
                startupTime = max(startupTime, (requests.first(where: source.isRead)?.at ?? start) - start)
            }
        }
        // A program that lists all services, and then asks for some by name, has no use for the others.
        let used = services.filter { $0.isCalled || requests.contains(where: $0.source.isRead) }
        services = used.isEmpty ? services : used
        services = services.filter(\.isCalled) + services.filter { !$0.isCalled }

        for datacenter in accesses.map(\.datacenter).unique {
            addKeys(in: datacenter, readBy: requests, named: values.keys.sorted(), testbed.state)
        }
    }

    private static func round(of requests: [JournalEntry], until end: Instant) -> Duration {
        let pauses = Dictionary(grouping: requests) { $0.access?.series }.values.compactMap { series -> Duration? in
            let pause = zip(series, series.dropFirst()).map { $1.at - ($0.endedAt ?? $1.at) }.max() ?? .zero
            let continues = end - (series.last?.endedAt ?? end) <= pause * 2
            return continues ? pause : nil
        }
        return (pauses.max() ?? .zero).roundedDown(to: .seconds(1)) + .seconds(1)
    }

    private mutating func addKeys(
        in datacenter: String,
        readBy requests: [JournalEntry],
        named: [String],
        _ state: ClusterInspector
    ) {
        let operations = accesses.filter { $0.datacenter == datacenter }.flatMap(\.operations).unique
        let (reads, writes) = (operations.filter(\.readsKeys), operations.filter(\.writesKeys))
        let stored = state.plainKeys(in: datacenter)
        var names = named + stored.map(\.key)
        for case .readKey(let key) in reads {
            names.append(key.text)
        }

        for name in names.unique where keys.count < Self.maxKeys {
            let (key, value) = (KVKey(name), state.value(of: name, in: datacenter))
            let isText = value.map { $0.utf8.count <= Self.maxValueSize && !$0.contains("\u{FFFD}") } ?? true
            guard isText, reads.contains(where: { $0.covers(key) }), !writes.contains(where: { $0.covers(key) })
            else { continue }

            let source = DataSource(name: name, datacenter: datacenter)
            let own = requests.filter(source.isRead)
            let isReadAgain = own.contains { $0.access?.isBlocking == true || $0.at > own[0].at + .seconds(5) }
            let flags = stored.first { $0.key == name }?.flags ?? 0
            keys.append(Key(source: source, value: value, flags: flags, isReadAgain: isReadAgain))
        }

        for read in reads where !writes.compactMap(\.key).contains(where: read.covers) {
            if case .readKeys(let prefix, _) = read {
                folders.append(DataSource(name: prefix.text, datacenter: datacenter))
            }
        }
    }

    func has(_ condition: (DataOperation) -> Bool) -> Bool {
        accesses.contains { $0.has(condition) }
    }

    var registers: Bool { has { $0.registersWithAgent || $0.isHeartbeat } }
    var usesLocks: Bool { has { $0.isOnSessions && $0 != .readSessions } }
    var readsData: Bool { !services.isEmpty || !keys.isEmpty || !folders.isEmpty }

    /// Returns true for a service that it knows only from lists of checks or of names.
    func readsOnlyChecks(of source: DataSource) -> Bool {
        let paths = services.first { $0.source == source }?.lookupPaths
        return !usesDNS && paths?.allSatisfy { $0.hasPrefix("/v1/health/checks/") } == true
    }

    /// True if replicas can affect each other: through locks, keys, or the lookups of their own service.
    var hasSharedData: Bool {
        looksUpItself || accesses.contains { !$0.isRead && !$0.has { $0.registersWithAgent || $0.isHeartbeat } }
    }

    func permanentLocks(of replica: Replica) -> [ClusterInspector.HeldLock] {
        replica.locks.filter { lockPatterns?.contains($0.pattern) ?? true }
    }

    func hasAllLocks(_ replica: Replica) -> Bool {
        permanentLocks(of: replica).count >= lockCount
    }

    // MARK: Durations

    var longestWait: Duration { (accesses.map(\.wait).max() ?? .zero).roundedDown(to: .seconds(1)) }

    /// The length of an outage in which each repeated request fails, and the program's TTLs and waits end.
    var outage: Duration {
        let needed = max(round * 2, expiryTime, min(longestWait, durations.maxExtension)) + .seconds(15)
        return min(max(needed, durations.outage.lowerBound), durations.outage.upperBound)
    }

    /// The time after which a program that has not reacted to new data is assumed never to do so. A busy
    /// program gets less, because its virtual seconds are expensive too.
    var reactionTimeout: Duration { round + (rate < 5 ? durations : .real).reaction }
}

extension ClusterInspector.HeldLock {
    /// False if its key is named after its session.
    var isContended: Bool { !key.contains(session) }

    /// Its key without the parts that can differ between starts, as in `members/*`.
    var pattern: String {
        key.split(separator: "/").map { $0.contains(where: \.isNumber) ? "*" : $0 }.joined(separator: "/")
    }
}

extension [Instant] {
    var longestGap: (start: Instant, time: Duration)? {
        zip(self, dropFirst()).map { ($0, $1 - $0) }.max { $0.1 < $1.1 }
    }
}

extension JournalEntry {
    private static let probeWords: Set<Substring> = [
        "metrics", "prometheus", "federate", "stats", "vars", "status", "ping", "health", "healthz", "healthy",
        "healthcheck", "live", "livez", "liveness", "ready", "readyz", "readiness",
    ]
    /// The other words in the paths of probes. Any further word names a resource, as in `/orders/7/status`.
    private static let probePrefixes: Set<Substring> = [
        "actuator", "admin", "agent", "api", "check", "debug", "internal", "management", "q", "server", "sys", "v",
    ]

    /// True for a call such as `GET /actuator/health`. Its rhythm can't tell, because round-robin calls have the same.
    fileprivate var isProbe: Bool {
        let words = path.lowercased().split { !$0.isLetter }.filter { !Self.probePrefixes.contains($0) }
        guard ["GET", "HEAD"].contains(method), !words.isEmpty else { return false }
        return words.last == "metrics" || words.allSatisfy(Self.probeWords.contains)
    }

    /// The time at which the request completed or was abandoned; nil if it is still pending.
    var endedAt: Instant? { duration.map { at + $0 } }
    /// The service that it looks up.
    var service: String? { access?.operations.last?.service }
    var listsServices: Bool { access?.operations == [.readServices] }
    /// True for a successful read that has found nothing.
    var isEmptyResult: Bool {
        !hasFailed
            && (status == 404 || dnsStatus == "NXDOMAIN"
                || status == 200 && access?.has(\.readsKeys) == false && bytes < 5 && method == "GET")
    }
}
