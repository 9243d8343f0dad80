// SPDX-License-Identifier: MIT

/// A kind of fault that a random schedule can contain.
public struct RandomFault: Hashable, Sendable {
    /// The kinds whose agents and settings are drawn, too.
    enum Drawn: String, CaseIterable {
        case crash, restart, pause, machine, election, partition, firewall, slow, gray, dns, isolation, overload, error,
            instance
        case packetLoss = "packet_loss"
        case fillDisk = "fill_disk"
        case slowDisk = "slow_disk"
        case logReplay = "log_replay"
        case processPause = "process_pause"
        case processCrash = "process_crash"
        case sessionLoss = "session_loss"
        case lostResponse = "lost_response"
        case slowResponse = "slow_response"
        case lateWrite = "late_write"
        case staleRead = "stale_read"
        case earlyResponse = "early_response"
        case halfOpen = "half_open"
        case replacement, reload
    }

    enum Kind: Hashable {
        case drawn(Drawn)
        case fixed(Fault)
        case variation(DataVariation)
        case quiet
    }

    let kind: Kind

    // MARK: Agents and their network

    /// Kills an agent or all servers, and later starts them again with their data.
    public static let crash = RandomFault(kind: .drawn(.crash))
    /// Stops an agent with SIGTERM, and later starts it again. A client agent leaves the cluster in the meantime.
    public static let restart = RandomFault(kind: .drawn(.restart))
    /// Kills a client agent, which comes back without the registrations of the code under test, like a new container.
    public static let replacement = RandomFault(kind: .drawn(.replacement))
    /// Freezes an agent, so that requests to it get no response.
    public static let pause = RandomFault(kind: .drawn(.pause))
    /// Freezes an agent's machine or cuts its power, with the processes and service instances on it.
    public static let machine = RandomFault(kind: .drawn(.machine))
    /// Transfers the leadership, kills the leader, or takes away the quorum.
    public static let election = RandomFault(kind: .drawn(.election))
    /// Cuts one or several agents, or a datacenter, off from the others. Their own clients can still reach them.
    public static let partition = RandomFault(kind: .drawn(.partition))
    /// Blocks RPCs, gossip or UDP between an agent and all others, or rejects all of its packets.
    public static let firewall = RandomFault(kind: .drawn(.firewall))
    /// Drops 10 to 50% of an agent's packets, or all packets in one direction.
    public static let packetLoss = RandomFault(kind: .drawn(.packetLoss))
    /// Adds 50 ms to 3 s of latency between an agent and all others.
    public static let slow = RandomFault(kind: .drawn(.slow))
    /// Makes an agent fail or stall requests, while it still takes part in Raft and gossip.
    public static let gray = RandomFault(kind: .drawn(.gray))
    /// Fills the disk of a server or a client agent.
    public static let fillDisk = RandomFault(kind: .drawn(.fillDisk))
    /// Adds 50 ms to 1 s to each disk write of the leader or of all servers.
    public static let slowDisk = RandomFault(kind: .drawn(.slowDisk))
    /// Restarts the leader or all servers, which then serve old data for 2 to 10 s while they replay their log.
    public static let logReplay = RandomFault(kind: .drawn(.logReplay))
    /// Makes DNS queries fail with SERVFAIL, or get no response.
    public static let dns = RandomFault(kind: .drawn(.dns))

    // MARK: Clients

    /// Freezes a declared process, at any time or between two of its requests. Other clients get a late response.
    public static let processPause = RandomFault(kind: .drawn(.processPause))
    /// Kills a declared process, at any time or between two of its requests, and later starts it again.
    public static let processCrash = RandomFault(kind: .drawn(.processCrash))
    /// Cuts a client's agent off just after a request has succeeded, such as the one that acquires a lock.
    public static let isolation = RandomFault(kind: .drawn(.isolation))
    /// Destroys all sessions, or puts a node into maintenance mode. Lock-delays still apply.
    public static let sessionLoss = RandomFault(kind: .drawn(.sessionLoss))
    /// Fails, delays or stalls all requests of some kind for a while, at one agent or at all of them.
    public static let overload = RandomFault(kind: .drawn(.overload))

    // MARK: Single requests

    /// Fails a few requests with 429, 500, 502, 503 or a broken connection, and with 403 if ACLs are enabled.
    public static let error = RandomFault(kind: .drawn(.error))
    /// Lets a write take effect, and then resets its connection or responds with 500.
    public static let lostResponse = RandomFault(kind: .drawn(.lostResponse))
    /// Delays one response, so that it is outdated or the client times out.
    public static let slowResponse = RandomFault(kind: .drawn(.slowResponse))
    /// Fails a KV write or a transaction with 500, and lets it take effect later.
    public static let lateWrite = RandomFault(kind: .drawn(.lateWrite))
    /// Makes followers lag, at any time or from a write on, so that stale reads return old data.
    public static let staleRead = RandomFault(kind: .drawn(.staleRead))
    /// Ends blocking queries although nothing has changed, sometimes with a lower index.
    public static let earlyResponse = RandomFault(kind: .drawn(.earlyResponse))
    /// Silently breaks the connection of a blocking query, so that the client needs a timeout.
    public static let halfOpen = RandomFault(kind: .drawn(.halfOpen))
    /// Reloads an agent just as a request arrives, so that a heartbeat or a deregistration gets 404.
    public static let reload = RandomFault(kind: .drawn(.reload))

    // MARK: Service instances

    /// Kills, freezes, restarts, partitions or replaces a service instance, or makes it return errors.
    public static let instance = RandomFault(kind: .drawn(.instance))

    // MARK: Data and quiet seeds

    /// A variation of the data that the test has left unspecified. It only applies in a simulation test.
    public static func variation(_ variation: DataVariation) -> RandomFault {
        RandomFault(kind: .variation(variation))
    }

    /// All variations of the data, except ``DataVariation/noPort``.
    public static let variations = DataVariation.allCases.filter { $0 != .noPort }.map(variation)

    /// Gives one seed in eight only a single short fault of the other kinds. Some bugs need silence afterwards.
    public static let quiet = RandomFault(kind: .quiet)

    // MARK: Sets and specific faults

    /// All kinds of faults that a correct client must survive in production. Those that don't apply to the cluster are
    /// skipped.
    ///
    /// Any request can fail, a failed write can still take effect, and a session can end at any time. Any read without
    /// `?consistent` can return the past, and so can the renewal of a session. An agent can briefly deny that it has a
    /// service or a check, and reject a valid token. But:
    ///
    /// - A `?consistent` read never has old data, and no write is applied twice.
    /// - No acknowledged write or registration is lost, except by Consul's own rules, such as those of sessions.
    /// - A replaced client agent loses only what the code under test has registered with it.
    /// - The body of a successful response is Consul's own.
    /// - No agent or server stays in a state that only an operator can repair.
    /// - Clocks are correct, and no fault shortens a lock-delay on purpose.
    /// - All faults end with their schedule. The cluster then needs time to recover, and a half-open connection stays
    ///   silent until its client gives up.
    public static let defaults = Drawn.allCases.map { RandomFault(kind: .drawn($0)) } + [quiet] + variations

    /// Faults that destroy acknowledged data: the servers start empty, agents lose their registrations, or a restore
    /// lowers all indexes. No lock is safe under them, but watches and registrations should recover.
    public static let dataLoss: [RandomFault] = [
        .fault(.fail(.startsEmpty)), .fault(.fail(.unknownService)), .fault(.fail(.indexGoesBack)),
    ]

    /// A specific fault, such as `.crash("web-1")` or `.fail(.rateLimit)`, at random times and for random durations.
    public static func fault(_ fault: Fault) -> RandomFault {
        RandomFault(kind: .fixed(fault))
    }

    /// Returns the kinds that are not excluded. Throws if none is left, or if an exclusion would have no effect.
    package static func select(_ kinds: [Self], without excluded: [Self]) throws(FakeConsulError) -> [Self] {
        if let stray = excluded.first(where: { !kinds.contains($0) }) {
            let hint = SpellingSuggestion.hint(for: stray.json.text, among: kinds.map { $0.json.text }) ?? ""
            throw FakeConsulError("\(stray.json.orderedJSON) is not one of the kinds\(hint)", field: "without")
        }

        let rest = kinds.filter { !excluded.contains($0) }
        guard !rest.isEmpty || excluded.isEmpty else { throw FakeConsulError("leaves no kind", field: "without") }
        return rest
    }
}

/// The JSON form: the name of a kind or of a named failure, or a fault without a lifetime.
extension RandomFault {
    fileprivate static let maxKinds = 1_000
    private static let named = defaults + [variation(.noPort)]
    private static let byName = Dictionary(uniqueKeysWithValues: named.map { ($0.json.text, $0) })
    /// The names of the kinds and of their groups.
    package static let names: [String] = ["defaults", "data_loss", "variations"] + named.map { $0.json.text }

    /// The name, or the JSON of a specific fault.
    var name: String {
        if case .string(let name) = json { name } else { json.orderedJSON }
    }

    fileprivate var json: JSONValue {
        switch kind {
        case .drawn(let kind): .string(kind.rawValue)
        case .variation(let variation): .string(variation.rawValue)
        case .quiet: .string("quiet")
        case .fixed(.fail(let failure, nil)): .string(failure.name)
        case .fixed(let fault): Injection(fault).json
        }
    }

    /// Reads one element of a list. The names `defaults`, `variations` and `data_loss` stand for several kinds.
    package static func read(_ json: JSONValue, at path: String) throws(FakeConsulError) -> [RandomFault] {
        guard case .string(let name) = json else {
            var object = try StrictObject(json, at: path)
            // This also rules out nested schedules, which require a lifetime, before they are parsed recursively.
            guard !object.has("for"), !object.has("kinds") else {
                throw FakeConsulError("must be a single fault without a lifetime", field: path)
            }
            return [.fault(try Injection(reading: &object).fault)]
        }

        // The failure early-response is not the kind early_response. All other names can have either separator.
        if let failure = FailureMode.named(name) {
            return [.fault(.fail(failure))]
        }

        let words = name.split(omittingEmptySubsequences: false) { $0 == "-" || $0 == "_" }
        if words == ["defaults"] {
            return defaults
        }
        if words == ["data", "loss"] {
            return dataLoss
        }
        if words == ["variations"] {
            return variations
        }
        if let kind = byName[words.joined(separator: "_")] {
            return [kind]
        }
        if let failure = FailureMode.named(words.joined(separator: "-")) {
            return [.fault(.fail(failure))]
        }

        let hint = SpellingSuggestion.hint(for: name, among: names + FailureMode.all.map { $0.name })
        let list = "; use \(names.joined(separator: ", ")) or the name of a failure"
        throw FakeConsulError("unknown kind \(GoQuote.quote(name))\(hint ?? list)", field: path)
    }
}

extension Fault {
    static let randomFaultsCodec = Codec<Fault>(
        "random_faults",
        "Injects faults that a seed picks",
        kindsField,
        Field.optional(.seed("The seed of the schedule. Default: derived from the simulation's seed.")),
        Field.optional(withoutField),
        make: { .randomFaults(try RandomFault.select($0, without: $2 ?? []), seed: $1) }
    ) {
        if case .randomFaults(let kinds, let seed) = $0 {
            (kinds, seed, nil)
        } else {
            nil
        }
    }

    private static let kindsField = Field<[RandomFault]>(
        "kinds",
        .list(.any),
        "The kinds to pick from: defaults, data_loss, variations, single kinds such as crash or lost_response, "
            + "names of failures, or whole faults.",
        else: RandomFault.defaults,
        write: { kinds, json in json.document(.array(kinds.map { $0.json })) }
    ) { object in
        let kinds = try readKinds("kinds", from: &object)
        guard kinds != [] else { throw object.error("kinds", "must not be empty") }
        return kinds
    }

    /// Never written, because a fault only has the kinds that are left.
    private static let withoutField = Field<[RandomFault]>(
        "without",
        .list(.any),
        "The kinds to leave out, such as session_loss.",
        else: nil,
        write: { _, _ in }
    ) { object in
        try readKinds("without", from: &object)
    }

    private static func readKinds(_ name: String, from object: inout StrictObject) throws -> [RandomFault]? {
        guard let elements = try object.list(name, upTo: RandomFault.maxKinds) else { return nil }

        var kinds: [RandomFault] = []
        for (path, value) in elements {
            kinds += try RandomFault.read(value, at: path)
        }
        guard kinds.count <= RandomFault.maxKinds else {
            throw object.error(name, "must stand for at most \(RandomFault.maxKinds) kinds")
        }
        return kinds
    }
}

extension Field<UInt64> {
    package static func seed(_ summary: String) -> Self {
        Self("seed", .integer, summary, else: nil, write: { $1.document($0.document) }) { object in
            guard let value = object.take("seed") else { return nil }
            guard let seed = UInt64(value.text) else { throw object.mismatch("seed", "a non-negative integer", value) }
            return seed
        }
    }
}
