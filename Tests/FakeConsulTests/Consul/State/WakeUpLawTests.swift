// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Each write lists the watch keys that it touches by hand. These tests compare those lists with what the write has
/// changed for each read.
struct WakeUpLawTests {
    @Test func randomWrites_wakeTheReadsThatTheyAffect() throws {
        let reads = WatchedRead.all
        var affected: Set<String> = []
        for seed in UInt64(1)...6 {
            var writes = try RandomWrites(seed: seed)
            var outcomes = reads.map { $0.run(on: writes.store) }

            for _ in 0..<150 {
                let write = writes.applyNext()
                let woken = Self.woken(outcomes, by: writes.store.takeTouched())
                for (number, read) in reads.enumerated() {
                    let before = outcomes[number]
                    outcomes[number] = read.run(on: writes.store)
                    guard read.mustWake(from: before, to: outcomes[number], in: writes) else { continue }

                    affected.insert(read.name)
                    expect(woken.contains(number), "seed \(seed): \(read.name) sleeps through \(write)")
                }
            }
        }

        expectAtLeast(affected.count, reads.count * 3 / 4)
    }

    /// Returns the positions of the reads that watch any of the keys.
    private static func woken(_ outcomes: [WatchedRead.Outcome], by touched: [WatchKey]) -> Set<Int> {
        var index = WatchIndex()
        for (number, outcome) in outcomes.enumerated() {
            index.insert(ParkedQueryID(number), watching: outcome.keys)
        }

        return Set(index.queries(watching: touched).map { Int($0) })
    }
}

private struct WatchedRead {
    /// The data that a read watches in Consul. It decides which writes must wake the read.
    enum Subject {
        /// Its index. It wakes whenever a write raises that index.
        case index
        /// Its records. It sleeps if only other records raise its index, which may be that of a whole table.
        case records
        /// Like `records`, but for terminating gateways only the index of their name, which a rename doesn't raise.
        case recordsAndGatewayIndexes
        /// The events of a stream. It wakes whenever its result changes, even if its index doesn't.
        case events
    }

    struct Outcome {
        let index: UInt64
        /// The versions of the records in the result.
        let versions: [UInt64]
        let keys: [WatchKey]
    }

    typealias Body = (StateStore, inout WatchSet) -> (index: UInt64, versions: [UInt64])

    let name: String
    let subject: Subject
    let body: Body

    init(_ name: String, _ subject: Subject, _ body: @escaping Body) {
        self.name = name
        self.subject = subject
        self.body = body
    }

    func run(on store: StateStore) -> Outcome {
        var watch = WatchSet(isSubscription: subject == .events)
        let (index, versions) = body(store, &watch)
        return Outcome(index: index, versions: versions, keys: watch.keys)
    }

    func mustWake(from before: Outcome, to after: Outcome, in writes: RandomWrites) -> Bool {
        let store = writes.store
        let isChanged = before.versions != after.versions
        let isRaised = after.index == store.appliedIndex
        switch subject {
        case .index:
            // A service without instances has the index of the last removal of any service, which no read watches.
            return isRaised && (isChanged || after.index != store.catalog.indexes.serviceExtinction)
        case .records:
            return isRaised && isChanged
        case .recordsAndGatewayIndexes:
            return isRaised && isChanged && !writes.hasRenamedGateway
        case .events:
            return isChanged
        }
    }

    static var all: [WatchedRead] {
        ["web", "db"].flatMap(reads(ofService:)) + reads(ofNode: "n1") + lists + others
    }

    private static func reads(ofService name: String) -> [WatchedRead] {
        let health = [ServiceLookup.Kind.instances, .connect, .ingress].flatMap { kind in
            [Subject.index, .events].map { subject in
                WatchedRead("health of \(name), \(kind), \(subject)", subject) {
                    summary($0.instances(kind, of: name, ofPeer: "", watch: &$1))
                }
            }
        }

        return health + [
            WatchedRead("health of \(name) with a tag", .records) {
                summary($0.checkServiceNodes(name, tags: ["a"], watch: &$1))
            },
            WatchedRead("instances of \(name)", .records) {
                summary($0.catalog.serviceNodes(name, watch: &$1), withNodesOf: $0)
            },
            WatchedRead("Connect instances of \(name)", .recordsAndGatewayIndexes) {
                summary($0.catalog.connectServiceNodes(name, watch: &$1), withNodesOf: $0)
            },
            WatchedRead("checks of \(name)", .records) { summary($0.catalog.serviceChecks(name, watch: &$1)) },
        ]
    }

    private static func reads(ofNode name: String) -> [WatchedRead] {
        [
            WatchedRead("services of a node", .records) {
                let found = $0.catalog.nodeServices(name, watch: &$1)
                guard let (node, services) = found.value else { return (found.index, []) }
                return (found.index, [node.value.indexes.modify] + services.map(\.value.service.indexes.modify))
            },
            WatchedRead("checks of a node", .records) { summary($0.catalog.nodeChecks(name, watch: &$1)) },
            WatchedRead("sessions of a node", .records) {
                ($0.sessions.index, $0.sessions.list(onNode: name, watch: &$1).map(\.modifyIndex))
            },
            WatchedRead("coordinates of a node", .records) {
                ($0.coordinates.index, $0.coordinates.get(name, watch: &$1).map { $0.coordinate.height.bitPattern })
            },
        ]
    }

    private static var lists: [WatchedRead] {
        let rack = [(key: "rack", value: "a")]
        return [
            WatchedRead("nodes", .records) { summary($0.catalog.listNodes(watch: &$1)) },
            WatchedRead("nodes of a rack", .records) { summary($0.catalog.listNodes(meta: rack, watch: &$1)) },
            WatchedRead("services", .records) { summary($0.catalog.listServices(watch: &$1)) },
            WatchedRead("services of a rack", .records) { summary($0.catalog.listServices(meta: rack, watch: &$1)) },
            WatchedRead("checks", .records) { summary($0.catalog.checks(inState: "any", watch: &$1)) },
            WatchedRead("critical checks", .records) { summary($0.catalog.checks(inState: "critical", watch: &$1)) },
            WatchedRead("passing checks of a rack", .records) {
                summary($0.catalog.checks(inState: "passing", meta: rack, watch: &$1))
            },
            WatchedRead("all instances", .index) { summary($0.catalog.allInstances(watch: &$1)) },
        ]
    }

    private static var others: [WatchedRead] {
        [
            WatchedRead("a key", .records) {
                ($0.kv.maxIndex, [$0.kv.get(KVKey("a/b"), watch: &$1)?.modifyIndex ?? 0])
            },
            WatchedRead("all keys", .records) { store, watch in
                (store.kv.listIndex(.empty, watch: &watch), store.kv.pairs.map(\.value.modifyIndex))
            },
            WatchedRead("a prefix", .records) { store, watch in
                let pairs = store.kv.pairs.entries(withPrefix: KVKey("a/"))
                return (store.kv.listIndex(KVKey("a/"), watch: &watch), pairs.map(\.value.modifyIndex))
            },
            WatchedRead("sessions", .index) { ($0.sessions.index, $0.sessions.list(watch: &$1).map(\.modifyIndex)) },
            WatchedRead("a session", .records) {
                ($0.sessions.index, [$0.sessions.get("s1", watch: &$1)?.modifyIndex ?? 0])
            },
            WatchedRead("coordinates", .index) {
                ($0.coordinates.index, $0.coordinates.list(watch: &$1).map { $0.coordinate.height.bitPattern })
            },
            WatchedRead("config entries", .index) {
                ($0.configEntries.index, $0.configEntries.list(nil, watch: &$1).map(\.indexes.modify))
            },
            WatchedRead("a config entry", .records) {
                let entry = $0.configEntries.get(.serviceDefaults, "web", watch: &$1)
                return ($0.configEntries.index, [entry?.indexes.modify ?? 0])
            },
            WatchedRead("services of an ingress gateway", .records) {
                summary($0.gatewayServices(of: "in", watch: &$1))
            },
            WatchedRead("services of all gateways", .records) { summary($0.allGatewayServices(watch: &$1)) },
        ]
    }

    private static func summary(_ found: Catalog.Health) -> (UInt64, [UInt64]) {
        var versions: [UInt64] = []
        for instance in found.value {
            versions += [instance.node.value.indexes.modify, instance.service.indexes.modify]
            versions += instance.checks.map(version)
        }
        return (found.index, versions)
    }

    private static func summary(_ found: Catalog.Instances, withNodesOf store: StateStore? = nil) -> (UInt64, [UInt64])
    {
        let nodes = found.value.compactMap { store?.catalog.node(named: $0.value.node)?.value.indexes.modify }
        return (found.index, nodes + found.value.map(\.value.service.indexes.modify))
    }

    private static func summary(_ found: Catalog.Checks) -> (UInt64, [UInt64]) {
        (found.index, found.value.map(version))
    }

    private static func summary(_ found: Catalog.Nodes) -> (UInt64, [UInt64]) {
        (found.index, found.value.map(\.value.indexes.modify))
    }

    private static func summary(_ found: CatalogResult<[GatewayService]>) -> (UInt64, [UInt64]) {
        (found.index, found.value.map(\.indexes.modify))
    }

    /// A check that tracks a session changes its status without a new index.
    private static func version(of check: Stored<HealthCheck>) -> UInt64 {
        check.value.indexes.modify * 2 + (check.value.status == .critical ? 1 : 0)
    }
}

/// Random writes to a store. They use few names, so that they often replace, rename and move records.
private struct RandomWrites {
    let store = StateStore()
    /// True if the last write has replaced an instance of a terminating gateway with another service.
    private(set) var hasRenamedGateway = false
    private var random: SeededRandom
    private let entries: [ConfigEntry]

    private static let entries = [
        #"{"Kind":"service-defaults","Name":"web","Protocol":"http"}"#,
        #"{"Kind":"service-defaults","Name":"db","Destination":{"Addresses":["db.example.com"],"Port":443}}"#,
        #"{"Kind":"terminating-gateway","Name":"out","Services":[{"Name":"*"}]}"#,
        #"{"Kind":"terminating-gateway","Name":"out","Services":[{"Name":"db"}]}"#,
        #"{"Kind":"ingress-gateway","Name":"in","Listeners":[{"Port":1,"Protocol":"http","Services":[{"Name":"*"}]}]}"#,
        #"{"Kind":"ingress-gateway","Name":"in","Listeners":[{"Port":1,"Protocol":"tcp","Services":[{"Name":"db"}]}]}"#,
    ]

    init(seed: UInt64) throws {
        random = SeededRandom(seed: seed)
        entries = try Self.entries.map { json in
            var entry = try ConfigEntry.decode(try JSONParser.parse(Array(json.utf8)))
            try entry.normalize()
            return entry
        }

        // Until a service has been removed, one without instances has the index of the whole catalog.
        apply(.register(RegisterCommand(node: Node(name: "n1"), service: NodeService(id: "gone", name: "gone"))))
        apply(.deregister(DeregisterCommand(node: "n1", serviceID: "gone")))
        _ = store.takeTouched()
    }

    /// Applies a random write, and returns its description.
    mutating func applyNext() -> String {
        hasRenamedGateway = false
        let (command, description) = next()
        apply(command)
        return "\(description) at index \(store.appliedIndex)"
    }

    private func apply(_ command: Command) {
        _ = store.apply(command, index: store.appliedIndex + 1, at: Instant(nanoseconds: 0))
    }

    private mutating func pick<Value>(_ values: Value...) -> Value {
        values[Int(random.below(UInt64(values.count)))]
    }

    private mutating func next() -> (Command, String) {
        var node = Node(name: pick("n1", "n1", "n2"))
        let serviceID = pick("i1", "i2", "i3")
        let checkID = pick("c1", "c2")

        switch random.below(24) {
        case 0, 1:
            node.id = pick("", "", "40e4a748-2192-161a-0510-9bf59fe950b5")
            node.meta = ["rack": pick("a", "b")]
            return (.register(RegisterCommand(node: node)), "registering the node \(node.name)")
        case 2...8:
            let service = service(serviceID)
            let old = store.catalog.service(serviceID, onNode: node.name)?.value.service
            hasRenamedGateway = old?.kind == .terminatingGateway && service.kind != .terminatingGateway
            let command = RegisterCommand(node: node, skipNodeUpdate: true, service: service)
            return (.register(command), "registering \(node.name)/\(serviceID) as \(service.name)")
        case 9...12:
            var check = HealthCheck(node: node.name, id: checkID)
            check.serviceID = pick("", serviceID, serviceID, serviceID)
            check.status = pick(.passing, .critical)
            check.type = pick("", "session")
            let command = RegisterCommand(node: node, skipNodeUpdate: true, checks: [check])
            return (.register(command), "setting the check \(node.name)/\(checkID) of '\(check.serviceID)'")
        case 13, 14:
            let command = DeregisterCommand(node: node.name, checkID: checkID)
            return (.deregister(command), "removing the check \(node.name)/\(checkID)")
        case 15:
            let command = DeregisterCommand(node: node.name, serviceID: pick("", serviceID, serviceID, serviceID))
            return (.deregister(command), "deregistering \(node.name)/\(command.serviceID)")
        case 16, 17:
            let session = Session(id: pick("s1", "s2"), node: node.name, nodeChecks: pick([], [checkID]))
            // Consul never creates a session with the ID of another.
            guard store.sessions[session.id] == nil else {
                return (.session(.delete(id: session.id)), "destroying the session \(session.id)")
            }
            return (.session(.set(session)), "creating the session \(session.id)")
        case 18, 19:
            var pair = KVPair(key: KVKey(pick("a/", "a/b", "a/b", "c")), flags: store.appliedIndex)
            pair.session = pick("s1", "s2")
            let verb: KVVerb = pick(.set, .set, .lock, .lock, .unlock, .delete, .deleteTree)
            return (.kv(verb, pair), "\(verb) of the key \(pair.key.text)")
        case 20:
            var coordinate = Coordinate.origin
            coordinate.height = Double(store.appliedIndex)
            let update = NodeCoordinate(node: node.name, coordinate: coordinate)
            return (.coordinates([update]), "a coordinate of \(node.name)")
        default:
            let entry = entries[Int(random.below(UInt64(entries.count)))]
            let operation: ConfigEntryCommand.Operation = pick(.upsert, .upsert, .upsert, .delete)
            return (.configEntry(ConfigEntryCommand(operation, entry)), "\(operation) of the entry \(entry.name)")
        }
    }

    private mutating func service(_ id: String) -> NodeService {
        let name = pick("web", "web", "Web", "db", "db", "proxy", "in", "out")
        var service = NodeService(id: id, name: name, tags: pick(nil, ["a"]))
        switch name {
        case "proxy":
            service.kind = .connectProxy
            service.proxy.destinationServiceName = pick("web", "db")
        case "in":
            service.kind = .ingressGateway
        case "out":
            service.kind = .terminatingGateway
        default:
            service.connect.native = pick(false, false, true)
        }

        return service
    }
}
