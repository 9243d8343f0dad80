// SPDX-License-Identifier: MIT

import FakeConsul

/// The simulated clients of a run, with their requests and their views of the cluster.
final class ClientPool {
    private(set) var all: [Client] = []
    /// The requests of all clients during the scenario, and their responses, in order.
    private(set) var requests: [RequestEvent] = []
    /// The number of requests that callers have sent to Consul.
    var lookups = 0
    /// The agents of the lockers and the registrars.
    private(set) var agentsWithTTLs: [Int] = []

    private unowned let run: RunningScenario
    private let scenario: Scenario
    private let testbed: Testbed
    private let watchesRequests: Bool
    /// For each load, the number of clients with each view of the cluster.
    private var viewCounts: [Int: [Client.View: Int]] = [:]
    /// For each load, the number of `requests` without a response; nil for loads whose queries are meant to wait.
    private var openCounts: [Int?]
    private var lastList = (body: [UInt8](), ids: [String](), addresses: [String]())
    private lazy var registeredServices = scenario.registeredServices

    /// An upper limit that no reasonable scenario reaches.
    private static let maxEvents = 10_000_000

    init(_ run: RunningScenario) {
        self.run = run
        scenario = run.scenario
        testbed = run.testbed
        watchesRequests = run.resolved.watchesRequests
        openCounts = scenario.loads.map { $0.clients.usesBlockingQueries ? nil : 0 }
    }

    func start(load number: Int) {
        let load = scenario.loads[number]
        let agents = testbed.agents(for: load.via)
        switch load.clients {
        case .lockers, .registrars: agentsWithTTLs += agents.prefix(load.clients.count)
        default: break
        }

        for client in 0..<load.clients.count {
            let client = Client(client, of: number, at: agents[client % agents.count], in: run)
            all.append(client)
            viewCounts[number, default: [:]][client.view, default: 0] += 1
            client.start(load.clients)
        }
    }

    // MARK: Events

    /// Records that a client sent a request or received a response.
    func record(_ client: Client, _ response: RequestEvent.Response?) {
        let event = RequestEvent(at: run.now, load: client.load, client: client.number, response: response)
        let countsAt = event.countsAt
        guard run.hasBegun, run.includes(countsAt) else { return }

        requests.append(event)
        if countsAt >= .zero, response?.isUnsent != true {
            openCounts[client.load]? += response == nil ? 1 : -1
        }
        if requests.count == Self.maxEvents {
            run.abort(because: "more than \(Self.maxEvents / 2) requests")
        }
        if watchesRequests {
            run.changed()
        }
    }

    func viewChanged(_ client: Client, after old: Client.View) {
        let left = (viewCounts[client.load]?[old] ?? 0) - 1
        viewCounts[client.load]?[old] = left > 0 ? left : nil
        viewCounts[client.load]?[client.view, default: 0] += 1
        run.changed()
    }

    func lockChanged(_ client: Client) {
        run.timeline.lockChanged(of: client, scenario.loads[client.load], at: max(run.now, .zero))
        run.changed()
    }

    /// Returns the start of the IDs of a load's instances, if their service has others that they must not replace.
    func instancePrefix(of load: Int, sharing service: String) -> String? {
        let isShared = registeredServices.count { $0 == service } > 1 || testbed.state.hasInstances(of: service)
        return isShared ? "\(service)-\(scenario.loads[load].name)-" : nil
    }

    /// Returns the IDs and addresses of the instances in a response. Thousands of clients get the same response, so the
    /// last result is cached.
    func instances(in response: ConsulResponse) -> (ids: [String], addresses: [String]) {
        if response.body != lastList.body || response.body.isEmpty {
            let instances = response.json.elements
            lastList.ids = instances.compactMap { $0["Service"]?["ID"]?.text }.sorted()
            lastList.body = response.body
            lastList.addresses = instances.map(\.target)
        }

        return (lastList.ids, lastList.addresses)
    }

    // MARK: Measures

    /// The number of the clients' requests to Consul. The `requests` of callers are calls to instances instead.
    var consulRequestCount: Int {
        let areCallers = scenario.loads.map { if case .callers = $0.clients { true } else { false } }
        return lookups + requests.count { $0.response == nil && !areCallers[$0.load] }
    }

    var hasOpenRequests: Bool { openCounts.contains { ($0 ?? 0) > 0 } }

    /// Returns the times of the requests that have no response, for one load or for all.
    func openRequests(of load: Int?) -> [Duration] {
        let loads = openCounts.indices.filter { (openCounts[$0] ?? 0) > 0 && $0 == (load ?? $0) }
        guard !loads.isEmpty else { return [] }

        var counts: [Duration: Int] = [:]
        for event in requests where loads.contains(event.load) && event.response?.isUnsent != true {
            counts[event.countsAt, default: 0] += event.response == nil ? 1 : -1
        }
        return counts.filter { $0.value > 0 }.keys.sorted()
    }

    /// Returns the number of a load's registrars without a passing instance.
    func missing(_ load: Int) -> Int {
        guard case .registrars(let count, let service, _, _) = scenario.loads[load].clients else { return 0 }
        return max(0, count - testbed.datacenters.reduce(0) { $0 + passingCount(service, of: load, in: $1) })
    }

    private func passingCount(_ service: String, of load: Int, in datacenter: String) -> Int {
        guard let prefix = instancePrefix(of: load, sharing: service) else {
            return testbed.state.passingCount(service, in: datacenter)
        }
        return testbed.state.passing(service, in: datacenter).count { $0.hasPrefix(prefix) }
    }

    func holders(_ load: Int) -> Int {
        all.count { $0.load == load && $0.holdsLock && !$0.isStopped }
    }

    func hasResult(_ load: Int) -> Bool {
        viewCounts[load]?.keys.contains { $0.lastResult != .nothing } ?? false
    }

    /// Returns the smallest number of instances that any client knows.
    func backends(_ load: Int) -> Int {
        viewCounts[load]?.keys.map(backendCount).min() ?? 0
    }

    private func backendCount(_ client: Client.View) -> Int {
        switch client.lastResult {
        case .instances(let found): found.count
        case .addresses(let count): count
        case .nothing, .value: 0
        }
    }

    /// Returns the number of clients that have not seen the latest state of what they watch.
    func outdated(_ load: Int) -> Int {
        (viewCounts[load] ?? [:]).reduce(0) { sum, group in
            guard let expectedResult = expectedResult(for: group.key, of: load) else { return sum }
            return sum
                + (expectedResult == (group.key.distrustsList ? .instances([]) : group.key.lastResult)
                    ? 0 : group.value)
        }
    }

    /// Returns the result that a client should see; nil if it watches nothing.
    private func expectedResult(for client: Client.View, of load: Int) -> Client.WatchResult? {
        switch scenario.loads[load].clients {
        case .watchers(_, let service, _):
            .instances(testbed.state.passing(service, in: client.datacenter))
        case .like(_, _, let service):
            // Some well-known clients watch something other than instances.
            if case .instances = client.lastResult {
                .instances(testbed.state.passing(service, in: client.datacenter))
            } else {
                nil
            }
        case .keyWatchers(_, let key, _):
            .value(testbed.state.value(of: key, in: client.datacenter))
        default:
            nil
        }
    }
}
