// SPDX-License-Identifier: MIT

/// A kind of fault that a random schedule can contain.
public struct RandomFault: Hashable, Sendable {
    /// The kinds whose agents and settings are drawn, too.
    enum Drawn: String, CaseIterable {
        case crash, restart, partition, pause, slow, firewall
        case fillDisk = "fill_disk"
    }

    enum Kind: Hashable {
        case drawn(Drawn)
        case fixed(Fault)
    }

    let kind: Kind

    /// Kills agents, and later starts them again with their data.
    public static let crash = RandomFault(kind: .drawn(.crash))
    /// Stops an agent with SIGTERM, and later starts it again. A client agent leaves the cluster in the meantime.
    public static let restart = RandomFault(kind: .drawn(.restart))
    /// Cuts one or several agents off from the others. Their own clients can still reach them.
    public static let partition = RandomFault(kind: .drawn(.partition))
    /// Freezes agents, so that requests to them get no response.
    public static let pause = RandomFault(kind: .drawn(.pause))
    /// Adds 50 ms to 3 s of latency between an agent and all others.
    public static let slow = RandomFault(kind: .drawn(.slow))
    /// Blocks RPCs, gossip or UDP between an agent and all others, or rejects all of its packets.
    public static let firewall = RandomFault(kind: .drawn(.firewall))
    /// Fills the disk of a server or a client agent.
    public static let fillDisk = RandomFault(kind: .drawn(.fillDisk))

    /// Crashes, graceful restarts, partitions, pauses and latency.
    public static let defaults: [RandomFault] = [.crash, .restart, .partition, .pause, .slow]

    /// A specific fault, such as `.crash("web-1")` or `.fail(.rateLimit)`, at random times and for random durations.
    public static func fault(_ fault: Fault) -> RandomFault {
        RandomFault(kind: .fixed(fault))
    }
}

/// The JSON form: the name of a kind or of a named failure, or a fault without a lifetime.
extension RandomFault {
    fileprivate static let maxKinds = 1_000

    fileprivate var json: JSONValue {
        switch kind {
        case .drawn(let kind): .string(kind.rawValue)
        case .fixed(.fail(let failure)): .string(failure.name)
        case .fixed(let fault): Injection(fault).json
        }
    }

    /// Reads one element of a list. The name `defaults` stands for several kinds.
    fileprivate static func read(_ json: JSONValue, at path: String) throws(FakeConsulError) -> [RandomFault] {
        guard case .string(let name) = json else {
            var object = try StrictObject(json, at: path)
            // This also rules out nested schedules, which require a lifetime, before they are parsed recursively.
            guard !object.has("for"), !object.has("kinds") else {
                throw FakeConsulError("must be a single fault without a lifetime", field: path)
            }
            return [.fault(try Injection(reading: &object).fault)]
        }

        if name == "defaults" {
            return defaults
        }
        if let kind = Drawn(rawValue: name) {
            return [RandomFault(kind: .drawn(kind))]
        }
        if let failure = FailureMode.named(name) {
            return [.fault(.fail(failure))]
        }

        let names = ["defaults"] + Drawn.allCases.map { $0.rawValue }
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
        make: { .randomFaults($0, seed: $1) }
    ) {
        if case .randomFaults(let kinds, let seed) = $0 {
            (kinds, seed)
        } else {
            nil
        }
    }

    private static let kindsField = Field<[RandomFault]>(
        "kinds",
        .list(.any),
        "The kinds to pick from: defaults, crash, restart, partition, pause, slow, firewall, fill_disk, "
            + "names of failures, or whole faults.",
        else: RandomFault.defaults,
        write: { kinds, json in json.document(.array(kinds.map { $0.json })) }
    ) { object in
        guard let elements = try object.list("kinds", upTo: RandomFault.maxKinds) else { return nil }
        guard !elements.isEmpty else { throw object.error("kinds", "must not be empty") }

        var kinds: [RandomFault] = []
        for (path, value) in elements {
            kinds += try RandomFault.read(value, at: path)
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
