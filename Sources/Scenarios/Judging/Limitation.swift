// SPDX-License-Identifier: MIT

import FakeConsul

/// Something that a run leaves out, or does differently from real machines.
///
/// This is the only list of them. `docs/reference/limitations.md` is generated from it.
package struct Limitation: Sendable, Equatable {
    /// The parts of a run that a limitation can falsify. Each series says which of them it depends on.
    struct Inputs: OptionSet {
        let rawValue: Int

        /// Anything that the programs do.
        static let programs = Inputs(rawValue: 1)
        static let healthChecks = Inputs(rawValue: 2)
        static let watches = Inputs(rawValue: 4)
        /// The number of the programs' requests to Consul.
        static let requests = Inputs(rawValue: 8)
        /// The responses of the programs to their own clients.
        static let responses = Inputs(rawValue: 16)
        /// The state of the cluster, on which every series depends.
        static let cluster = Inputs(rawValue: 32)
    }

    enum Handling {
        /// The file is rejected before it runs, with this cure.
        case rejected(cure: String)
        /// The run notices it. These results of the series with these inputs are then inconclusive.
        case noticed(String, Inputs = [], Gap.Results = [])
        /// It can only make a program fail. A failure is inconclusive, unless the series had worked at a later step.
        case obstacle
        /// No run can notice it, although it can make a verdict wrong. This is what a user can do about it.
        case unnoticed(cure: String)
        /// It can't make a verdict wrong, for this reason.
        case harmless(String)
    }

    let name: String
    let difference: String
    let handling: Handling

    private init(_ name: String, _ difference: String, _ handling: Handling) {
        self.name = name
        self.difference = difference
        self.handling = handling
    }

    package static func == (a: Limitation, b: Limitation) -> Bool {
        a.name == b.name
    }

    /// True if a program has met it by trying to change one of the user's files.
    package var isRefusedChange: Bool { self == .readOnlyDisk || self == .readOnlyFiles }

    /// The end of each message about it.
    var mention: String { "(limitation: \(name))" }

    /// Returns the error for a file that would meet the limitation.
    func error(_ problem: String, field: String) -> FakeConsulError {
        guard case .rejected(let cure) = handling else { return FakeConsulError(problem, field: field) }
        return FakeConsulError("\(problem). \(cure)", field: field)
    }
}

/// A limitation that a run has met.
package struct LimitationEncounter: Sendable {
    package let limitation: Limitation
    /// A description of the event, with the cure.
    package let detail: String
    /// The first and the last time; nil if it concerns the whole run.
    package var period: ClosedRange<Instant>?
    /// The CPU time that has taken no virtual time.
    package var lostTime: Duration?

    package init(_ limitation: Limitation, _ detail: String, at time: Instant? = nil) {
        self.limitation = limitation
        self.detail = detail
        period = time.map { $0...$0 }
    }

    package var text: String { "\(detail) \(limitation.mention)" }
}

extension [LimitationEncounter] {
    private static let maxEncounters = 100

    /// Adds an encounter, or prolongs an earlier one with the same description.
    package mutating func record(_ new: LimitationEncounter) {
        if let index = firstIndex(where: { $0.detail == new.detail }) {
            self[index].period = self[index].period.map { $0.lowerBound...(new.period ?? $0).upperBound }
        } else if count < Self.maxEncounters {
            append(new)
        }
    }
}

// MARK: Rejected

extension Limitation {
    static let linksInRealTime = Limitation(
        "network faults in real time",
        "In real time, programs talk to each other over the real loopback interface, which no fault affects.",
        .rejected(
            cure:
                #"Use virtual time, or limit the fault to Consul's traffic, with `only = "consul"` or `to = "servers"`"#
        )
    )
    static let namesInRealTime = Limitation(
        "names and ports in real time",
        "In real time, Consul's names and port 8500 don't lead to the simulation, and all replicas share the ports of "
            + "your machine.",
        .rejected(
            cure: "Use virtual time, or the variables such as `$CONSUL_HTTP_ADDR`, `$CONSUL_DNS_ADDR` and `$PORT`"
        )
    )
    static let dateInRealTime = Limitation(
        "date in real time",
        "In real time, and beside a Swift test's own code, a scenario can't set the date.",
        .rejected(cure: "Remove `start_time`, or run the file in virtual time")
    )
    static let pagesInRealTime = Limitation(
        "outside hosts in real time",
        "In real time, a receiver can't intercept the calls to an outside host, so a test could page a real person. "
            + "A file with a receiver that pages therefore can't start any process. Every file is also checked for a "
            + "receiver's `host`, a watch's outside URL, and a well-known paging service or an outside webhook of "
            + "Alertmanager in a command, its variables or its files.",
        .rejected(
            cure: "Use virtual time. If your code calls only the receiver's own address, such as `$PAGER_ADDR`, "
                + "give that receiver `pages = false` and no `host`"
        )
    )
    static let clocksAndDisks = Limitation(
        "clock rates and slow disks",
        "`slow_disk` and the `rate` of `skew_clock` only affect an agent, and not the programs on its machine.",
        .rejected(cure: "Select only the agent, with `agent:NAME`")
    )
    static let machinesInRealTime = Limitation(
        "clocks and disks in real time",
        "In real time, `fill_disk` and `skew_clock` only affect an agent, and not the programs on its machine.",
        .rejected(cure: "Use virtual time, or select only the agent, with `agent:NAME`")
    )
    static let sharedMachines = Limitation(
        "instances on a program's machine",
        "In a further datacenter, in a copy, and outside a scenario's `instances` blocks, simulated instances get no machines "
            + "of their own. A network fault may then not separate them from a program.",
        .rejected(cure: "Give the program and the instances different client agents, with their field `agent`")
    )
    static let servicesInConfig = Limitation(
        "services in config",
        "A service or a check in `config` is only registered on the first server, and not on a program's agent.",
        .rejected(cure: "Move it into a `service` block of the program")
    )
    static let agentSecurity = Limitation(
        "security between agents",
        "Agents have no TLS, no gossip encryption and no limit on connections between them, so a `config` block can't test "
            + "these settings.",
        .rejected(cure: Scenario.cureOfSecuritySetting)
    )
    static let forwarding = Limitation(
        "forwarded instances",
        "Instances with `forward` lead to a real server, which programs and simulated callers can't reach.",
        .rejected(cure: "Declare that server as a program that registers itself, and call it with a probe")
    )
}

// MARK: Noticed

extension Limitation {
    package static let refusedCall = Limitation(
        "refused system call",
        "In virtual time, a program can't mount, create namespaces, set the clock, trace another process, or use raw "
            + "sockets, Linux AIO and some socket options.",
        .obstacle
    )
    package static let outsideServer = Limitation(
        "server outside the simulation",
        "In virtual time, a program can only reach the simulated machines. Those have no server that the file doesn't "
            + "start, and Consul's gRPC ports are closed.",
        .obstacle
    )
    static let outsideCall = Limitation(
        "outside calls of an agent",
        "In virtual time, an agent can't run commands, fetch the keys of an auth method or query a metrics provider.",
        .obstacle
    )
    static let processesInRealTime = Limitation(
        "processes in real time",
        "In real time, a program ends with its first process, and its other processes are killed.",
        .obstacle
    )
    static let newAddress = Limitation(
        "new address of a program's machine",
        "After `new_address`, `$HOST` is still the old address, also in templates and services.",
        .obstacle
    )
    package static let diskSize = Limitation(
        "size of a disk",
        "A machine keeps its changes in memory, and has 1 GiB for them. Changing one of your files counts with the "
            + "file's whole size.",
        .obstacle
    )
    package static let readOnlyFiles = Limitation(
        "files without an overlay",
        "A folder is read-only if Linux can't put an overlay on it. Unless you are root, that applies to the files "
            + "directly in a folder that has a mount below it, and to those of another user or group.",
        refusal
    )
    package static let readOnlyDisk = Limitation(
        "read-only disk",
        "In virtual time, where the system forbids namespaces, programs can only write to `$TMPDIR`, to "
            + "`shared_folders`, and to new files in `/dev/shm`.",
        refusal
    )
    private static let refusal: Handling = .noticed(
        "A failure after a refused write is inconclusive, and names the file. A pass counts",
        [.programs, .healthChecks, .watches],
        .failure
    )
    package static let renamedFolders = Limitation(
        "renamed folders",
        "Unless you are root, a program can't rename a folder that the machine has started with. It gets the same error "
            + "as for two file systems, which `mv` can handle.",
        .obstacle
    )
    static let slowStartsInRealTime = Limitation(
        "slow starts in real time",
        "In real time, a program takes its real time to start, whatever its `starts_in` says.",
        .noticed(
            "If it starts again during the scenario, no expectation that depends on programs passes",
            .programs,
            .pass
        )
    )
    static let otherUser = Limitation(
        "other users",
        "Only root can start a program as another user.",
        .noticed("A warning says that the program runs as you")
    )
    package static let startWithoutPort = Limitation(
        "slow starts without a port",
        "`starts_in` only delays the moment at which a program listens on a TCP port.",
        .noticed("If it never listens, no expectation that depends on programs passes", .programs, .pass)
    )
    package static let computing = Limitation(
        "computing takes no time",
        "In virtual time, the clock stands still while a program computes. The run notices a second of CPU time or more.",
        .noticed("A time limit that was met with less than that time to spare is inconclusive", .programs, .pass)
    )
    package static let computingInService = Limitation(
        "computing while registered",
        "A program that computes for that long while its service passes would fail the requests of that time.",
        .noticed(
            "An upper limit on the errors or the latency of a probe is inconclusive",
            .responses,
            .passOfUpperLimit
        )
    )
    package static let flood = Limitation(
        "flood of requests",
        "In virtual time, an agent slows its machine down to 25 requests per second, after a burst of 1,000 more.",
        .noticed("An upper limit on the programs' requests is inconclusive", .requests, .passOfUpperLimit)
    )
    static let skippedCheck = Limitation(
        "health checks that don't run",
        "In virtual time, UDP and TLS checks keep their status. So do script checks, unless the scenario starts a "
            + "program or a command. Docker checks always fail.",
        .noticed("Every expectation that depends on health checks is inconclusive", .healthChecks, .all)
    )
    static let unknownTarget = Limitation(
        "targets of health checks",
        "In virtual time, a check fails if its target is outside the simulation.",
        .noticed(
            "Every expectation that depends on health checks is inconclusive. If the file has programs, which could "
                + "have listened there, a failure counts",
            .healthChecks,
            .pass
        )
    )
    static let watchHandlers = Limitation(
        "handlers of watches",
        "In virtual time, a watch's HTTP handler can only call receivers, and programs without HTTPS. Its script only runs "
            + "with the command `fake-consul`.",
        .noticed("A result that more calls of a receiver could have changed is inconclusive", .watches, .tooLow)
    )
    static let largeGossipPool = Limitation(
        "gossip in a large cluster",
        "In a datacenter of more than 128 agents, gossip only notices crashes, pauses and clean partitions. It ignores "
            + "packet loss, long delays, blocked UDP and partial partitions.",
        .noticed("After such a fault, a pass is inconclusive", .cluster, .pass)
    )
    static let uncountedRequests = Limitation(
        "requests in real time",
        "In real time, refused connections can't be counted. DNS queries, and the requests of replicas that share an "
            + "agent, have no known sender.",
        .noticed("An expectation on a program's requests, or on the rule `no back-off`, doesn't pass")
    )
    package static let overload = Limitation(
        "overloaded machine",
        "In real time, a busy machine delays the programs.",
        .noticed("The run is repeated. With a command after `--`, a failure is inconclusive", .programs, .failure)
    )
    static let capacity = Limitation(
        "capacity",
        "A run keeps 200,000 requests in its journal, a million requests of programs, and 64 KiB of a probe's output.",
        .noticed("An expectation that needs the rest doesn't pass. A series with two million samples ends the run")
    )
    static let busyProgram = Limitation(
        "programs that never sleep",
        "In virtual time, the clock can't move beside a thread that spins, 32-bit code, or more than 4,000 threads.",
        .noticed("The run ends without a verdict")
    )
    static let metrics = Limitation(
        "metrics that are not simulated",
        "Some of Consul's metrics have no simulated events, and some scrape targets don't exist. A metric has at most "
            + "two hours of history.",
        .noticed(
            "A result that such an alert could have changed is inconclusive. With a real Prometheus, that applies to "
                + "each count of pages or calls, unless its condition names another alert"
        )
    )
    static let controlRuns = Limitation(
        "control runs",
        "Beside a command after `--`, or a Swift test's own code, a scenario can't be repeated without a step. A control "
            + "run for pages never leaves out a `given` block.",
        .noticed(
            "A warning says that an expected page may have another cause. An expected page is inconclusive if the "
                + "scenario has a `given` block, but no step. With `rules = true`, a loop that falls silent is inconclusive"
        )
    )
    static let latePages = Limitation(
        "late pages",
        "A run doesn't know how late a program pages. The default `duration` allows ten minutes for that, or two in real "
            + "time.",
        .noticed("A warning says if silence was observed for less than ten minutes after the last fault")
    )
    static let longTTLs = Limitation(
        "long TTLs",
        "The default `duration` allows at most five minutes for a session or a check to expire.",
        .noticed("A warning says if one needs longer")
    )
    package static let sharedProcesses = Limitation(
        "shared processes",
        "Where the system forbids namespaces, programs see the processes and the network interfaces of your computer, "
            + "but can only signal their machine's processes. Their process IDs and memory addresses don't follow the seed.",
        .noticed("A warning says that a seed may not repeat")
    )
    package static let keptFiles = Limitation(
        "kept files",
        "In virtual time, where the system forbids namespaces, `wipe_data` doesn't remove the files of a machine's programs.",
        .noticed(
            "If they have written any, every expectation that depends on programs is inconclusive",
            .programs,
            .all
        )
    )
}

// MARK: Unnoticed

extension Limitation {
    private static let unnoticed = [
        Limitation(
            "shared disk in real time",
            "In real time, programs have no simulated machine. They can change your files, and a restart loses none.",
            .unnoticed(cure: "Let them write only to `$TMPDIR`, or use virtual time")
        ),
        Limitation(
            "unsynced writes",
            "A machine that loses power keeps the writes that its programs have not synced. A real machine can lose "
                + "them, so a program that forgets `fsync` passes here.",
            .unnoticed(cure: "Test that with a real power loss, or with a file system that drops such writes")
        ),
        Limitation(
            "lists of sockets and processes",
            "`ss`, `netstat` and `/proc/net` don't show the simulated sockets, and `ps` shows wrong start times.",
            .unnoticed(cure: "Connect to a port to test it, and take a process's age from a file that it writes")
        ),
        Limitation(
            "hard links",
            "If a program changes one of your files that has several hard links, its other names keep the old content.",
            .unnoticed(cure: "Let the program create the links")
        ),
        Limitation(
            "short computations",
            "The run doesn't notice less than a second of CPU time. A faster computer can therefore lose the warning "
                + "that a program has computed, and a result that was inconclusive can pass there.",
            .unnoticed(cure: "Give each program that starts slowly its `starts_in`")
        ),
    ]
}

// MARK: Harmless

extension Limitation {
    static let settings = Limitation(
        "other settings without effect",
        "[Some settings](compatibility.md#settings-without-effect) configure a feature that is not simulated, such as the "
            + "charts of the web UI.",
        .harmless("No condition measures those features. A warning names the settings")
    )

    private static let harmless = [
        Limitation(
            "optional system calls",
            "In virtual time, io_uring, `openat2` and Multipath TCP don't exist, and UDP to the outside is lost.",
            .harmless("An older kernel, a container or a real network does the same, so programs must cope")
        ),
        Limitation(
            "order of threads",
            "In virtual time, a program has one CPU. The kernel orders its threads.",
            .harmless(
                "Each such order is possible on a real machine. A failure is run again, and the report says whether it has repeated"
            )
        ),
        Limitation(
            "random network faults in real time",
            "In real time, the network faults of `random_faults` only affect Consul's traffic.",
            .harmless("A firewall can cause such a fault too, and the file has not asked for a certain one")
        ),
        Limitation(
            "bandwidth",
            "Links have no limit on their bandwidth, and Consul's own work takes no time. A large message between agents only costs [TCP's round trips](cluster-behaviour.md#slow-links).",
            .harmless(
                "The verdict is that of a network and of servers with capacity to spare. `slow` and `slow_disk` add delays"
            )
        ),
        Limitation(
            "timing of the cluster",
            "Elections and failure detection are simulated, and some [timings differ a little](cluster-behaviour.md#timings-that-differ).",
            .harmless("The report shows the measured times, and `-seeds` varies them as real clusters do")
        ),
        Limitation(
            "probes take samples",
            "A probe misses a state that is shorter than its interval.",
            .harmless(
                "The file states the rate, and the evidence is the number of samples. A limit that ends between two is inconclusive"
            )
        ),
        Limitation(
            "certificates of probes",
            "A probe with an `https://` URL accepts any certificate, as those of Kubernetes do.",
            .harmless("It measures whether the server responds. A `command` with `curl` can test the certificate")
        ),
        Limitation(
            "copies",
            "In a copy of a datacenter, checks keep their status, and there are no sessions or peerings.",
            .harmless("That is the setup that the file has asked for, and the run lists it at its start")
        ),
    ]

    private static let others: [Limitation] = [
        linksInRealTime, namesInRealTime, dateInRealTime, pagesInRealTime, clocksAndDisks, machinesInRealTime,
        sharedMachines, servicesInConfig, agentSecurity, forwarding, refusedCall, outsideServer, outsideCall,
        processesInRealTime, newAddress, diskSize, renamedFolders, slowStartsInRealTime, otherUser,
        startWithoutPort, computing, computingInService, flood, skippedCheck, unknownTarget, watchHandlers,
        largeGossipPool,
        uncountedRequests, overload,
        capacity, busyProgram, metrics, controlRuns, latePages, longTTLs, sharedProcesses, readOnlyDisk, readOnlyFiles,
        keptFiles, settings,
    ]

    static let all: [Limitation] = others + unnoticed + harmless
}
