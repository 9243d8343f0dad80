// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// A named schedule of the exam. Its targets and durations come from the program.
package struct TestCase: Sendable {
    /// The reason why a test case doesn't apply to a program.
    struct Skip: Error {
        let reason: String
    }

    enum Need {
        /// The program starts again, because its first connection can lack the timeout that later ones have.
        case freshStart
        /// A further replica matters even if it shares no data: it must start, and it keeps its service listed.
        case allReplicas
        /// A standby gets the same fault beforehand. Patroni lacks a back-off only as a standby.
        case standby
    }

    package let name: String
    package let summary: String
    let need: Need?
    /// The only rule that it is about; nil if it is about several.
    let rule: ClientRule?
    /// The test case is about the first of these. The others prepare or repeat that.
    let faults: @Sendable (Planner) throws -> [ScheduledFault]
    /// The changes that it is about; nil for the usual ones.
    let changes: (@Sendable (Planner) throws -> [ScheduledChange])?

    static let noFaultsName = "no-faults"
    package static let searchName = "search"
    package static let searchSummary = "The exam aims faults at the program's requests, and then tries random faults."

    private init(
        _ name: String,
        _ summary: String,
        needs need: Need? = nil,
        about rule: ClientRule? = nil,
        _ faults: @escaping @Sendable (Planner) throws -> [ScheduledFault],
        changes: (@Sendable (Planner) throws -> [ScheduledChange])? = nil
    ) {
        self.name = name
        self.summary = summary
        self.need = need
        self.rule = rule
        self.faults = faults
        self.changes = changes
    }

    /// - Parameter seed: that of the exam.
    /// - Throws: `Skip` if the test case doesn't apply.
    func schedule(_ plan: Planner, seed: UInt64) throws -> RunSchedule {
        var all = try faults(plan)
        if need == .standby, plan.usage.usesLocks, plan.usage.agents.count > 1 {
            let fault = try faults(Planner(usage: plan.usage, model: plan.model, target: 1))[0].injection.fault
            let length = min(plan.usage.outage, plan.usage.round * 2 + .seconds(30))
            for index in all.indices {
                all[index].at += length * 2
            }
            all.append(ScheduledFault(fault, for: length))
        }

        // With an odd seed, the first replica leads.
        var schedule = RunSchedule(all, seed: (seed &+ FNV1a.hash(name) % 1_000) &* 2 &- 1)
        schedule.changes = try changes?(plan)
        return schedule
    }

    package static let all = ofRequests + ofAgents + ofData + ofInstances

    /// These run first, because each shows a common bug. After the last two, later outages also reveal old
    /// addresses and old deadlines.
    static let mostPromising = [
        noFaultsName, "no-leader", "dead-node", "agent-replaced", "frozen", "session-gone", "index-goes-back",
        "dns-silence", "deployment", "long-outage",
    ]

    static func named(_ name: String) -> Self? {
        all.first { $0.name == name }
    }

    private static let ofRequests: [Self] = [
        Self(noFaultsName, "There are no faults. Each key and service changes.", needs: .allReplicas) { _ in
            []
        } changes: {
            $0.followedChanges.map { $0.scheduled() }
        },
        Self("key-lifecycle", "Each key is emptied, deleted and created again.") { _ in
            []
        } changes: { plan in
            let unusual = plan.unusualChanges.prefix(plan.usage.isVirtual ? 24 : 4)
            try plan.require(!unusual.isEmpty && plan.usage.lifetime == nil, "watches and polls no keys")
            return (unusual + plan.followedChanges.filter { !$0.source.isService }).map { $0.scheduled() }
        },
        Self("no-leader", "Each request that needs a server fails at once with 500 No cluster leader.") {
            [ScheduledFault(try $0.noLeader(), for: $0.outage(atLeast: 330))]
        },
        Self("rpc-limit", "Consul rate-limits the program with 429.", needs: .standby) {
            try $0.outage($0.wire(.rateLimit(perSecond: 0, .rpc)))
        },
        Self("one-rejection", "A single request is rejected with 429.") {
            [ScheduledFault(try $0.wire(.rateLimit(perSecond: 0, .rpc), count: 1), for: $0.usage.round + .seconds(5))]
        },
        Self("one-reset", "A single connection is reset.") {
            [ScheduledFault(try $0.wire(.reset(), count: 1), for: $0.usage.round + .seconds(5))]
        },
        Self("acl-not-found", "Consul returns 403, as if the program's token had been deleted.") {
            try $0.outage($0.wire(.aclNotFound))
        },
        Self("slow-responses", "Every response takes about three seconds.") {
            try $0.outage($0.wire(.delay(.normal(mean: .seconds(3), deviation: .seconds(1)))))
        },
        Self("reset-in-body", "The connection is reset in the middle of each response.") {
            try $0.outage($0.wire(.reset(afterBytes: 2)))
        },
        Self("one-service", "The lookups of one service fail, while the instances of another service change.") {
            try $0.require(
                $0.usage.services.count > 1 && $0.looksUpOverHTTP,
                "does not look up several services over HTTP"
            )
            try $0.requireInstances()
            // With a count, the rule is no outage that would excuse the program.
            let error = try $0.lookupFailure(of: $0.failingService, count: 1_000_000)
            return [ScheduledFault(error, for: $0.reactionTime + $0.usage.round)]
        } changes: { plan in
            let others = plan.followedChanges.filter { $0.source.isService && $0.source != plan.failingService.source }
            let failing = plan.followedChanges.filter { $0.source == plan.failingService.source }
            return others.prefix(2).map { $0.scheduled(at: Planner.faultOnset) }
                + failing.prefix(1).map { $0.scheduled() }
        },
        Self("start-with-errors", "The program starts while Consul responds with 500.") {
            try $0.start(during: $0.noLeader())
        },
        Self("dns-fails", "Consul answers DNS queries with SERVFAIL.") { try $0.dns(.serverFailure) },
        Self("dns-silence", "Consul drops DNS queries.") { try $0.dns(.silence) },
        Self("dns-nxdomain", "Consul returns NXDOMAIN, as if no service existed.") { try $0.dns(.nameError) },
        Self("dns-cut", "Consul truncates its DNS responses over UDP.") { try $0.dns(.truncated) },
    ]

    private static let ofAgents: [Self] = [
        Self("quorum-loss", "All servers but one are down. Requests wait for a leader, then fail.") {
            try $0.require($0.usage.serverCount > 1, "runs in a cluster with only one server")
            return $0.outage(.crash(.followers))
        },
        Self("connection-refused", "The agent crashes, and refuses connections until it restarts.", needs: .standby) {
            $0.outage(.crash($0.agent))
        },
        Self(
            "long-outage",
            "The agent is down for ten minutes, or for an hour if the program sends few requests.",
            needs: .standby
        ) {
            try $0.require($0.usage.isVirtual, "runs in real time")
            return [ScheduledFault(.crash($0.agent), for: $0.outage(atLeast: $0.usage.rate < 0.15 ? 3_600 : 600))]
        },
        Self("agent-restart", "The agent restarts gracefully. It leaves the cluster, which ends its sessions.") {
            [ScheduledFault(.restart($0.agent, graceful: true, down: $0.usage.round))]
        },
        Self("frozen", "The agent accepts connections, but does not respond.", needs: .freshStart) {
            let time = $0.usage.round + $0.usage.durations.freeze
            // flask-consulate lacks a timeout, but needs Consul only to start.
            guard !$0.usage.sendsOnlyAtStart else { return $0.start(during: .pause($0.agent), for: time) }
            return [ScheduledFault(.pause($0.agent), for: time)]
        },
        Self("isolated-agent", "The network cuts the agent off from the cluster.") {
            $0.outage(.partition([[$0.agent]], only: .consul))
        },
        Self("agent-replaced", "The first replica's agent comes back without its services and checks.") {
            try $0.require($0.usage.registers, "registers no services")
            return [$0.replacement]
        },
        Self("late-agent", "The program starts while its agent is down.") {
            $0.start(during: $0.usage.registers ? .fail(.agentReplaced, agent: $0.agentName) : .crash($0.agent))
        },
    ]

    private static let ofData: [Self] = [
        Self("index-goes-back", "Blocking queries get a lower index, as after a restore, but no data is lost.") {
            try $0.lowerIndex(.indexGoesBack)
        },
        Self("starts-empty", "The servers restart without their data, and with lower indexes.") {
            let usesQueries = $0.usage.has { if case .executeQuery = $0 { true } else { false } }
            try $0.require(!usesQueries, "uses prepared queries, which the exam can't restore")
            return try $0.lowerIndex(.startsEmpty)
        },
        Self("empty-list", "Consul returns empty lists of services and instances, although nothing has changed.") {
            try $0.require($0.looksUpOverHTTP && !$0.pathsOfLists.isEmpty, "looks up no other services over HTTP")
            let time = $0.usage.round + .seconds(30)
            let lists = ScheduledFault(try $0.wire(.emptyList, at: $0.pathsOfLists), for: time)
            return [lists, $0.endOfWaits(at: .seconds(1)), $0.endOfWaits(at: time + .seconds(1))]
        },
        Self("session-gone", "The program's session is invalidated, and a rival takes its lock for a while.") {
            try $0.require($0.usage.usesLocks, "uses no locks")
            // A program may step down only in its first term.
            let fault = Fault.fail(.sessionGone, agent: $0.agentName)
            let starts = $0.usage.isVirtual ? [.zero, $0.usage.outage + .seconds(30)] : [Duration.zero]
            return starts.map { ScheduledFault(fault, at: $0, for: .seconds(30)) }
        },
        Self("handover", "A standby is restarted with SIGTERM, and then the holder of the lock is.") {
            try $0.require($0.usage.lockCount > 0 && $0.usage.lifetime == nil, "holds no lock all the time")
            let replicas = ($0.usage.agents.count > 1 ? [.named("replica-2")] : []) + [$0.replica]
            return replicas.enumerated().map { turn, replica in
                ScheduledFault(.restart(replica, graceful: true, down: .seconds(30)), at: .seconds(75 * turn))
            }
        },
        Self(
            "unknown-service",
            "The agent loses the program's registration, as after a restart without its data.",
            needs: .allReplicas
        ) {
            try $0.require($0.usage.registers, "registers no services")
            return [ScheduledFault(.fail(.unknownService), for: .seconds(15))]
        },
        Self("untidy-data", "The data is valid but untidy, with odd tags, keys for folders and large indexes.") {
            plan in
            try plan.require(plan.usesServers, "sends no HTTP requests that need a server")
            let variations: [DataVariation] = [
                .folderKeys, .keyFlags, .otherServices, .externalNode, .oddTags, .oddMeta, .weights, .severalChecks,
                .longOutput,
            ]
            return [ScheduledFault(.untidy(.largeIndexes), for: plan.reactionTime)]
                + variations.map { ScheduledFault(.untidy($0), at: .seconds(2), for: plan.reactionTime) }
        },
    ]

    private static let ofInstances: [Self] = [
        Self("dead-instance", "An instance of a service crashes.") { try $0.onInstance(Fault.crash) },
        Self("dead-node", "An instance's machine loses power. Only the node's serfHealth check becomes critical.") {
            [ScheduledFault(.crash(try $0.machine()), for: $0.reactionTime)]
        },
        Self("dead-esm-node", "An instance is on an external node, which consul-esm reports as failed.") {
            try $0.onInstance { .untidy(.failedNode, of: $0) }
        },
        Self("drained-instance", "An instance is in maintenance mode, but still responds.") {
            try $0.onInstance { .untidy(.serviceMaintenance, of: $0) }
        },
        Self("error-at-change", "An instance is removed, and the next lookup fails.") {
            try $0.requireInstances()
            let error = try $0.lookupFailure(of: $0.service(), count: 1)
            let time = $0.reactionTime + $0.usage.longestWait
            return [error, .leave(.named(try $0.instance(of: $0.service())))].map { ScheduledFault($0, for: time) }
        },
        Self("no-address", "An instance has no address of its own, so clients must use its node's address.") {
            try $0.require($0.usage.isVirtual, "runs in real time")
            // A caller's retries would hide a single instance that it can't reach.
            let service = try $0.service()
            return try $0.onInstance { .untidy(.noAddress, of: service.isCalled ? service.selector : $0) }
        },
        Self("no-port", "An instance is registered without a port.") {
            // Without an end, it lasts through the recovery, so a restart doesn't save a program that crashes at it.
            [ScheduledFault(.untidy(.noPort, of: .named(try $0.targetInstance ?? $0.service().instances[1])))]
        },
        Self("shared-id", "Two instances on different nodes have the same service ID.") {
            try $0.require($0.looksUpOverHTTP && !$0.pathsOfLists.isEmpty, "looks up no other services over HTTP")
            let names = try $0.service().instances
            let instance = AgentSelector.named(names[1])
            guard $0.usage.machines[names[0]] == $0.usage.machines[names[1]] else {
                return [ScheduledFault(.untidy(.sharedID, of: instance), for: $0.reactionTime)]
            }

            // An agent can't have an ID twice, so the instance first moves to a node of its own.
            return [
                ScheduledFault(.untidy(.sharedID, of: instance), at: .seconds(2), for: $0.reactionTime),
                ScheduledFault(.untidy(.externalNode, of: instance), for: $0.reactionTime + .seconds(2)),
            ]
        },
        Self("gone", "All instances of a service are removed.") {
            try $0.requireInstances()
            return [ScheduledFault(.leave(try $0.service().selector), for: $0.reactionTime)]
        },
        Self("late-service", "The program starts before a service has any instances.") {
            try $0.requireInstances()
            return $0.start(during: .leave(try $0.service().selector))
        },
        Self("returned-instance", "An instance crashes, and recovers after 15 seconds.") {
            // Consul may detect the crash immediately, so make sure that some calls fail first.
            let crash = Fault.crash(.named(try $0.instance(of: $0.calledService())))
            return [
                ScheduledFault(crash, at: .seconds(5), for: .seconds(15)),
                ScheduledFault(try $0.refusal(), for: .seconds(5)),
            ]
        },
        Self(
            "silent-instance",
            "An instance accepts connections, but does not respond.",
            about: .waitsForSilentInstance
        ) {
            [ScheduledFault(.pause(.named(try $0.instance(of: $0.calledService()))), for: $0.outage(atLeast: 360))]
        },
        Self(
            "refusing-instance",
            "An instance refuses connections, and Consul does not notice.",
            about: .triesNoOtherInstance
        ) {
            [ScheduledFault(try $0.refusal(), for: .seconds(40))]
        },
        Self("deployment", "A rolling deploy replaces all instances of a service, with new addresses.") {
            let service = try $0.model.showsInstances ? $0.service() : $0.calledService()
            return [
                ScheduledFault(
                    .deploy(service.selector, .init(parallel: (service.instances.count + 2) / 3)),
                    for: .seconds(80)
                )
            ]
        },
    ]
}

extension TestCase {
    /// The parts of the test cases, for one program. Each throws `Skip` if it doesn't apply.
    struct Planner {
        let usage: ProgramUsage
        let model: StateModel
        /// The index of the replica at whose agent the faults aim.
        var target = 0
        /// The instance that the program is known to use.
        var targetInstance: String?

        var agentName: String { usage.agents[target] }
        var agent: AgentSelector { .named(agentName) }
        var replica: AgentSelector { .named("replica-1") }
        var replacement: ScheduledFault { ScheduledFault(.fail(.agentReplaced, agent: agentName), for: .seconds(5)) }
        var usesServers: Bool { usage.accesses.contains { $0.usesServers && !$0.operations.isEmpty } }
        var looksUpOverHTTP: Bool { !usage.services.isEmpty && usage.has { $0.service != nil || $0 == .readServices } }

        /// Those of the program's lookups whose response is a list, unlike that of a prepared query.
        var pathsOfLists: [String] {
            let lists = usage.accesses.filter { access in
                access.operations == [.readServices] || access.operations.first?.service != nil
            }
            return lists.map(\.generalPath).unique
        }

        /// The service to fail in `one-service`. If possible, the state shows a different one.
        var failingService: ProgramUsage.Service {
            let shown = followedChanges.map(\.source).filter(\.isService)
            return usage.services.first { service in shown.contains { $0 != service.source } } ?? usage.services[0]
        }

        /// The length of a fault to which the state or the calls must react. Checks need some time to notice it.
        var reactionTime: Duration {
            guard !model.indicators.isEmpty || usage.services.contains(where: \.isCalled) else {
                return usage.round + .seconds(30)
            }
            return usage.reactionTimeout + model.settlingTime + usage.durations.detection
        }

        func require(_ applies: Bool, _ otherwise: String) throws {
            guard applies else { throw Skip(reason: "the program " + otherwise) }
        }

        func requireInstances() throws {
            try require(model.showsInstances, "does not show its instances with -state")
        }

        func outage(_ fault: Fault) -> [ScheduledFault] {
            [ScheduledFault(fault, for: usage.outage)]
        }

        /// - Parameter seconds: the minimum in virtual time.
        func outage(atLeast seconds: Int) -> Duration {
            max(usage.outage, min(.seconds(seconds), usage.durations.maxExtension))
        }

        func start(during fault: Fault, for time: Duration? = nil) -> [ScheduledFault] {
            let restart = Fault.restart(replica, down: .seconds(2))
            return [
                ScheduledFault(fault, at: .seconds(1), for: (time ?? usage.outage) + usage.startupTime),
                ScheduledFault(restart),
            ]
        }

        func wire(_ action: WireAction, at paths: [String]? = nil, count: Int? = nil) throws -> Fault {
            try require(!usage.accesses.isEmpty, "sends no HTTP requests")
            let match = RequestMatch(path: paths.map { .anyOf($0.map { PathPattern($0) }) }, agent: agentName)
            return .wire(WireRule(match, action, count: count, includesInFlight: true))
        }

        func lookupFailure(of service: ProgramUsage.Service, count: Int) throws -> Fault {
            let paths = service.lookupPaths
            try require(!paths.isEmpty, "does not ask for \(service.source.name) by name over HTTP")
            return try wire(.respond(status: 500, body: "rpc error making call: EOF"), at: paths, count: count)
        }

        func noLeader() throws -> Fault {
            try require(usesServers, "sends no HTTP requests that need a server")
            let paths = usage.accesses.filter(\.usesServers).map(\.generalPath).unique
            return try wire(.respond(status: 500, body: "No cluster leader"), at: paths)
        }

        func dns(_ failure: Fault.DNSFailureMode) throws -> [ScheduledFault] {
            try require(usage.usesDNS, "sends no DNS queries")
            return outage(.dns(.all, failure))
        }

        func endOfWaits(at time: Duration) -> ScheduledFault {
            ScheduledFault(.fail(.watchesAbandoned), at: time, for: .seconds(1))
        }

        /// A query with the old index gets the lower one only when its wait is over. Real time shortens a long wait,
        /// unless the program would not have stayed for it.
        func lowerIndex(_ failure: FailureMode) throws -> [ScheduledFault] {
            // A poll can compare the indexes of its data, too.
            let mayCompare = failure == .startsEmpty && usesServers && !model.indicators.isEmpty
            try require(usage.longestWait > .zero || mayCompare, "sends no blocking queries when it runs alone")
            let electionTime = Duration.seconds(45)
            guard usage.isVirtual || usage.leavesWaits || usage.longestWait < .seconds(65) else {
                return [ScheduledFault(.fail(failure), for: electionTime), endOfWaits(at: electionTime)]
            }
            return [ScheduledFault(.fail(failure), for: electionTime + usage.longestWait + usage.round)]
        }

        /// Returns one of the services whose faults reveal something about the program, or else the first one.
        func service() throws -> ProgramUsage.Service {
            let all = usage.services.filter { $0.instances.count > 1 }
            try require(!all.isEmpty, "looks up no service that has several simulated instances")
            let shown = model.indicators.map(\.change.source)
            let observed = all.filter { $0.isCalled || shown.contains($0.source) }
            return observed.first ?? all[0]
        }

        func calledService() throws -> ProgramUsage.Service {
            try require(
                service().isCalled,
                "does not call the services that it looks up. For a proxy, pass -traffic URL"
                    + (usage.usesDNS && !usage.isVirtual ? ". For a fixed port, pass -instances web=3:8080" : "")
            )
            return try service()
        }

        func instance(of service: ProgramUsage.Service) -> String {
            targetInstance ?? service.instances[0]
        }

        func onInstance(_ fault: (AgentSelector) -> Fault) throws -> [ScheduledFault] {
            [ScheduledFault(fault(.named(try instance(of: service()))), for: reactionTime)]
        }

        /// Returns the machine of an instance. The selector names the instance, so it also fits a scenario's cluster.
        func machine() throws -> AgentSelector {
            let candidates = try [instance(of: service())] + service().instances
            guard let name = candidates.first(where: { usage.machines[$0] != nil }) else {
                throw Skip(reason: "each instance shares its machine with a replica or a server: add client agents")
            }
            return .machine(name)
        }

        func refusal() throws -> Fault {
            .wire(WireRule(RequestMatch(agent: try instance(of: calledService())), .refuse))
        }
    }
}

extension ProgramUsage.Service {
    /// Without the slash, the name could select a node of a copy.
    var selector: AgentSelector { .named(source.name + "/") }
}
