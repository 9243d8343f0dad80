// SPDX-License-Identifier: MIT

/// The definition of every kind of fault. Its JSON coding, its schema and its command are derived from its `Codec`.
extension Fault: CodecRepresentable {
    package static let codecs: [Codec<Fault>] =
        processCodecs + networkCodecs + serverCodecs + instanceCodecs + clientCodecs + [
            untidyCodec, triggerCodec, randomFaultsCodec,
        ]

    private static let agents = Field.selector("selector", "")
    private static let to = Field.optional(.selector("to", "Affect only the links to these agents."))
    private static let only = Field<BlockedTraffic?>.optional(
        Field<BlockedTraffic>.choice(
            "only",
            "Block only rpc (port 8300), gossip (8301 and 8302), consul (both) or udp."
        )
    )
    private static let reject = Field<Bool>.flag("reject", "Refuse and reset connections instead of dropping packets.")

    private static let processCodecs: [Codec<Fault>] = [
        Codec("crash", "Kills agents, like kill -9", agents, make: { .crash($0) }) {
            if case .crash(let agents) = $0 {
                agents
            } else {
                nil
            }
        },
        Codec(
            "restart",
            "Restarts agents: with kill -9, or gracefully with SIGTERM",
            agents,
            .flag("wipe_data", "Start with an empty data directory."),
            .flag("new_address", "Give agents a new address, as if their machines were replaced."),
            .flag(
                "graceful",
                "Stop with SIGTERM, like systemctl restart, instead of kill -9. Agents with leave_on_terminate leave "
                    + "the cluster first: by default client agents, but not servers."
            ),
            Field.optional(
                .duration(
                    "down",
                    "How long each agent is down. Default: 1s if graceful, else 0s."
                )
            ),
            Field.optional(
                .duration(
                    "replay",
                    in: Field<Duration>.positive,
                    "How long servers serve old data while they replay their log. Default: 0.35ms per entry."
                )
            ),
            make: { agents, wipes, moves, graceful, down, replay in
                if wipes, replay != nil {
                    throw FakeConsulError("cannot be used with wipe_data, which leaves no log", field: "replay")
                }
                return .restart(
                    agents,
                    wipingData: wipes,
                    atNewAddress: moves,
                    graceful: graceful,
                    down: down,
                    replay: replay
                )
            }
        ) {
            if case .restart(let agents, let wipesData, let moves, let graceful, let down, let replay) = $0 {
                (agents, wipesData, moves, graceful, down, replay)
            } else {
                nil
            }
        },
        Codec("pause", "Freezes agents, like kill -STOP", agents, make: { .pause($0) }) {
            if case .pause(let agents) = $0 {
                agents
            } else {
                nil
            }
        },
        Codec("resume", "Resumes paused agents", agents, make: { .resume($0) }) {
            if case .resume(let agents) = $0 {
                agents
            } else {
                nil
            }
        },
        Codec("leave", "Makes agents leave their cluster gracefully", agents, make: { .leave($0) }) {
            if case .leave(let agents) = $0 {
                agents
            } else {
                nil
            }
        },
        Codec(
            "upgrade",
            "Restarts agents one by one with a different Consul release",
            agents,
            .stringEncoded(
                "to",
                as: ConsulRelease.expectedFormat,
                "The target release, such as 2.0. Use an older one to roll back."
            ),
            .flag("waits", else: true, "Wait until each server is a healthy voter again. Default: true."),
            Field.optional(
                .duration(
                    "down",
                    "How long each agent is down. Default: 20s per server if there are several, else 1s."
                )
            ),
            make: { .upgrade($0, to: $1, waits: $2, down: $3) }
        ) {
            if case .upgrade(let agents, let to, let waits, let down) = $0 {
                (agents, to, waits, down)
            } else {
                nil
            }
        },
    ]

    private static let networkCodecs: [Codec<Fault>] = [
        Codec(
            "partition",
            "Cuts the network between groups of agents",
            .groups("groups", "The groups to separate. Unlisted agents form an additional group."),
            only,
            reject,
            make: { .partition($0, only: $1, reject: $2) }
        ) {
            if case .partition(let groups, let only, let reject) = $0 {
                (groups, only, reject)
            } else {
                nil
            }
        },
        Codec(
            "partition",
            "Cuts the network between groups of agents",
            .selectors("from", "The senders whose messages are dropped."),
            .selectors("to", "The recipients of the dropped messages."),
            only,
            reject,
            make: { .oneWay(from: $0, to: $1, only: $2, reject: $3) }
        ) {
            if case .oneWay(let from, let to, let only, let reject) = $0 {
                (from, to, only, reject)
            } else {
                nil
            }
        },
        Codec(
            "slow",
            "Adds latency to the links of agents",
            agents,
            to,
            .duration("latency", else: .zero, "The latency to add to each message."),
            .duration("jitter", else: .zero, "The maximum additional random latency."),
            make: { agents, to, latency, jitter in
                guard latency > .zero || jitter > .zero else {
                    throw FakeConsulError("requires a latency or jitter greater than zero", field: "slow")
                }
                return .slow(agents, to: to, latency: latency, jitter: jitter)
            }
        ) {
            if case .slow(let agents, let to, let latency, let jitter) = $0 {
                (agents, to, latency, jitter)
            } else {
                nil
            }
        },
        Codec(
            "lose",
            "Drops messages on the links of agents",
            agents,
            to,
            .ratio("ratio", "The fraction of messages to drop, such as 0.1 or 1/10."),
            make: { agents, to, ratio in
                if ratio.numerator == 0 {
                    throw FakeConsulError("must be greater than zero", field: "ratio")
                }
                return .lose(agents, to: to, ratio)
            }
        ) {
            if case .lose(let agents, let to, let ratio) = $0 {
                (agents, to, ratio)
            } else {
                nil
            }
        },
    ]

    private static let serverCodecs: [Codec<Fault>] = [
        Codec(
            "lag",
            "Makes servers apply committed entries late",
            agents,
            .duration("time", in: Field<Duration>.positive, "The delay of each entry."),
            make: { .lag($0, by: .time($1)) }
        ) {
            if case .lag(let agents, .time(let time)) = $0 {
                (agents, time)
            } else {
                nil
            }
        },
        Codec(
            "lag",
            "Makes servers apply committed entries late",
            agents,
            .integer("entries", in: 1...1_000_000_000, "The number of latest entries to hold back."),
            make: { .lag($0, by: .entries($1)) }
        ) {
            if case .lag(let agents, .entries(let count)) = $0 {
                (agents, count)
            } else {
                nil
            }
        },
        Codec(
            "transfer_leadership",
            "Transfers leadership to another server",
            Field.optional(
                .selector(
                    "to",
                    "The next leader. Default: the server with the most complete log."
                )
            ),
            make: { .transferLeadership(to: $0) }
        ) {
            if case .transferLeadership(let to) = $0 {
                .some(to)
            } else {
                nil
            }
        },
        Codec(
            "skew_clock",
            "Skews the clocks of agents",
            agents,
            .duration(
                "offset",
                in: Field<Duration>.offsets,
                else: .zero,
                "How far the clock is ahead. A negative offset sets it back."
            ),
            .number("rate", in: rates, else: 1, "The clock's speed; 1 is normal, 2 is twice as fast."),
            make: { agents, offset, rate in
                if offset == .zero && rate == 1 {
                    throw FakeConsulError(
                        "requires an offset other than 0s, or a rate other than 1",
                        field: "skew_clock"
                    )
                }

                return .skewClock(agents, offset: offset, rate: rate)
            }
        ) {
            if case .skewClock(let agents, let offset, let rate) = $0 {
                (agents, offset, rate)
            } else {
                nil
            }
        },
        Codec("fill_disk", "Fills the disks of agents", agents, make: { .fillDisk($0) }) {
            if case .fillDisk(let agents) = $0 {
                agents
            } else {
                nil
            }
        },
        Codec(
            "slow_disk",
            "Slows down the disks of servers",
            agents,
            .duration("latency", in: Field<Duration>.positive, "The time that each write takes."),
            make: { .slowDisk($0, latency: $1) }
        ) {
            if case .slowDisk(let agents, let latency) = $0 {
                (agents, latency)
            } else {
                nil
            }
        },
        Codec(
            "gray",
            "Makes agents accept requests, but fail or stall them",
            agents,
            .text("error", "The error to return for every request."),
            make: { .gray($0, .error($1)) }
        ) {
            if case .gray(let agents, .error(let text)) = $0 {
                (agents, text)
            } else {
                nil
            }
        },
        Codec(
            "gray",
            "Makes agents accept requests, but fail or stall them",
            agents,
            .durationOrForever("stall", "How long to stall each request: a duration, or forever."),
            make: { .gray($0, .stall($1)) }
        ) {
            if case .gray(let agents, .stall(let time)) = $0 {
                (agents, time)
            } else {
                nil
            }
        },
        Codec(
            "dns",
            "Makes the DNS servers of agents fail",
            agents,
            .choice("answers", "The response to every DNS query: servfail, nxdomain, empty, truncated or silence."),
            make: { .dns($0, $1) }
        ) {
            if case .dns(let agents, let failureMode) = $0 {
                (agents, failureMode)
            } else {
                nil
            }
        },
        Codec(
            "recover",
            "Restarts servers with a peers.json that lists only them",
            agents,
            make: { .recover($0) }
        ) {
            if case .recover(let agents) = $0 {
                agents
            } else {
                nil
            }
        },
    ]

    private static let instanceCodecs: [Codec<Fault>] = [
        Codec(
            "scale",
            "Starts or removes instances of a service",
            .text("service", upTo: 128, "The service name, optionally with a datacenter: web@dc2."),
            .integer("count", in: 0...AgentDirectory.maxInstances, "The desired number of instances."),
            .flag("create", "Create the service if it is new. Required if other services have instances."),
            make: { .scale($0, to: $1, creates: $2) }
        ) {
            if case .scale(let service, let count, let creates) = $0 {
                (service, count, creates)
            } else {
                nil
            }
        },
        Codec(
            "deploy",
            "Replaces instances in a rolling deploy",
            agents,
            .flag(
                "deregister",
                else: true,
                "Deregister the old instances before they exit. Default: true."
            ),
            .duration(
                "drain",
                else: .seconds(5),
                "How long old instances keep serving after deregistering. Default: 5s."
            ),
            Field.optional(
                .duration(
                    "startup",
                    "How long a new instance takes to start serving. Default: the service's starts_in, or 2s."
                )
            ),
            .integer(
                "parallel",
                in: 1...AgentDirectory.maxInstances,
                else: 1,
                "The number of instances to replace at the same time. Default: 1."
            ),
            .texts("tags", upTo: 64, "The tags of the new instances. Default: the old instances' tags."),
            make: { agents, deregisters, drain, startup, parallel, tags in
                guard deregisters || drain == .zero || drain == Deployment().drain else {
                    throw FakeConsulError("cannot be used with instances that don't deregister", field: "drain")
                }

                let plan = Deployment(
                    deregisters: deregisters,
                    drain: drain,
                    startup: startup,
                    parallel: parallel,
                    tags: tags
                )
                return .deploy(agents, plan)
            }
        ) {
            if case .deploy(let agents, let plan) = $0 {
                (agents, plan.deregisters, plan.drain, plan.startup, plan.parallel, plan.tags)
            } else {
                nil
            }
        },
    ]

    private static let clientCodecs: [Codec<Fault>] = [
        Codec(
            "fail",
            "Reproduces a known failure of Consul by name",
            .failure("name"),
            Field.optional(.text("agent", "Limit the failure agent-replaced or session-gone to this agent.")),
            make: { failure, agent in
                guard agent == nil || failure == .agentReplaced || failure == .sessionGone else {
                    throw FakeConsulError("cannot be used with \(failure.name)", field: "agent")
                }
                return .fail(failure, agent: agent)
            }
        ) {
            if case .fail(let failure, let agent) = $0 {
                (failure, agent)
            } else {
                nil
            }
        },
        Codec("wire", "Adds a rule that breaks client requests", .wireRule("rule", "The rule."), make: { .wire($0) }) {
            if case .wire(let rule) = $0 {
                rule
            } else {
                nil
            }
        },
    ]

    static let rates = 0.001...1_000.0
}
