// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension CachedResponsesTests {
    @Test(arguments: Effort.seeds(2))
    func responsesAndWatchers_areUpToDate_afterRandomChanges(seed: UInt64) throws {
        let watches = try RandomCatalog(seed: seed)
        for round in 1...60 {
            watches.change()
            if let mistake = watches.findMistake() {
                return expect(false, "seed \(seed), round \(round): \(mistake)")
            }
        }
    }
}

/// A catalog under random changes, with clients that watch everything in it.
private final class RandomCatalog {
    private struct Watcher {
        let target: String
        var request: RequestID?
        var index: UInt64 = 1
        /// The last response to the watcher, and the last one to all other clients.
        var told = "", latest = ""
    }

    private let world: TestWorld
    private var random: SeededRandom
    private var watchers: [Watcher]
    private var changes: [String] = []
    private var reads: UInt64 = 0

    private static let nodes = ["n1", "n2", "N1"]
    private static let services = ["a", "b", "c"]

    private static let targets =
        ["health/service/a", "health/service/b?passing", "health/service/c?tag=t", "health/connect/a"] + [
            "health/connect/b",
            "health/checks/a",
            "health/state/passing",
            "health/node/n1",
            "catalog/service/a",
            "health/service/b?cached",
        ] + [
            "catalog/connect/a", "catalog/node/n1", "catalog/services", "catalog/nodes", "internal/ui/services",
        ] + ["session/node/n1", "kv/?recurse"]

    init(seed: UInt64) throws {
        world = try TestWorld(seed: seed)
        random = SeededRandom(seed: seed, name: "catalog")
        watchers = Self.targets.map { Watcher(target: "/v1/\($0)\($0.contains("?") ? "&" : "?")") }
        // Two clients with the same question share its evaluation.
        watchers.append(watchers[0])
        follow()
    }

    // MARK: Changes

    func change() {
        let node = pick(Self.nodes)
        let service = pick(Self.services)
        switch random.below(10) {
        case 0...3:
            put("catalog/register", registration(of: node))
        case 4:
            put(
                "catalog/deregister",
                #"{"Node":"\#(node)"\#(pick(["", #","ServiceID":"1""#, #","CheckID":"1""#]))}"#
            )
        case 5:
            put("agent/service/register", instance("Name"))
        case 6:
            put("agent/service/deregister/\(pick(["1", "2"]))")
        case 7:
            put("session/create", #"{"Node":"\#(node)","Checks":[],"Behavior":"delete"}"#)
        case 8:
            // A transaction that fails is rolled back.
            let last = pick(["", #",{"KV":{"Verb":"check-index","Key":"none","Index":9}}"#])
            let node = #"{"Node":{"Verb":"set","Node":{"Node":"\#(node)","Address":"\#(service)"}}}"#
            let instance = #"{"Service":{"Verb":"set","Node":"n1","Service":\#(instance("Service"))}}"#
            put("txn", "[\(node),\(instance)\(last)]")
        default:
            put("kv/\(pick(["k", "l"]))", service)
            world.advance(by: .seconds(Int64(random.below(3))))
        }

        follow()
    }

    private func registration(of node: String) -> String {
        var parts = [#""Node":"\#(node)","Address":"\#(pick(["x", "y"]))""#]
        // A node that takes another one's ID replaces it.
        if random.below(4) == 0 {
            parts.append(#""ID":"00000000-0000-0000-0000-00000000000\#(pick(["1", "2"]))""#)
        }
        if random.below(3) > 0 {
            parts.append(#""Service":\#(instance("Service"))"#)
        }

        if random.below(3) > 0 {
            let status = pick(["passing", "warning", "critical"])
            parts.append(#""Check":{"CheckID":"1","Status":"\#(status)","ServiceID":"\#(pick(["", "1", "2"]))"}"#)
        }

        return "{\(parts.joined(separator: ","))}"
    }

    private func instance(_ name: String) -> String {
        let kind = pick([
            "",
            "",
            #","Tags":["t"]"#,
            #","Connect":{"Native":true}"#,
            #","Kind":"connect-proxy","Port":1,"Proxy":{"DestinationServiceName":"\#(pick(Self.services))"}"#,
        ])

        return #"{"ID":"\#(pick(["1", "2"]))","\#(name)":"\#(pick(Self.services))"\#(kind)}"#
    }

    private func pick(_ texts: [String]) -> String {
        random.pick(from: texts) ?? ""
    }

    private func put(_ path: String, _ body: String = "") {
        let response = world.text("PUT", "/v1/" + path, body)
        changes.append("\(path) \(body): \(response.status)")
    }

    // MARK: Watchers

    /// Collects the watchers' responses. Each watcher then sends its next query.
    private func follow() {
        for number in watchers.indices {
            while true {
                if let request = watchers[number].request {
                    guard let response = world.responses.removeValue(forKey: request)?.response else { break }
                    watchers[number].index = response.headers[.consulIndex].flatMap(UInt64.init) ?? 1
                    watchers[number].told = response.text
                }

                let watcher = watchers[number]
                watchers[number].request = world.submit(
                    "GET",
                    "\(watcher.target)index=\(watcher.index)&wait=9m"
                )
            }
        }
    }

    /// The passing instances of each service, and their number.
    private var passing: [String] {
        guard let store = world.cluster.agents[0].server?.store else { return [] }
        return Self.services.map {
            "\(store.passingIDs(ofService: $0)) \(store.healthCache.passingCount(of: $0, in: store.catalog))"
        }
    }

    /// The first response that differs from a fresh one.
    func findMistake() -> String? {
        let kept = watchers.map { world.text("GET", $0.target).text }
        let keptPassing = passing

        // From here on, nothing is known.
        world.cluster.agents[0].server?.store.healthCache.removeAll()
        if keptPassing != passing {
            return "kept \(keptPassing), not \(passing), after \(changes)"
        }

        for (number, kept) in kept.enumerated() {
            let watcher = watchers[number]
            let isStreamed = Self.isStreamed(watcher.target)
            reads += 1
            let target = "\(watcher.target)new=\(reads)"
            let new = world.text("GET", target).text

            if new != kept {
                return report(watcher, "answers", kept, new)
            }

            let response = isStreamed ? world.send("GET", target + "&index=1") : world.send("GET", target)
            let isNew = response.text != watcher.latest
            watchers[number].latest = response.text

            // The index of some changes is that of an earlier one, so Consul's watchers do not learn of them. Those of
            // a stream do.
            let index = response.headers[.consulIndex].flatMap(UInt64.init) ?? 1
            if response.text != watcher.told, isStreamed || isNew && index > watcher.index {
                return report(watcher, "told its watcher at \(watcher.index)", watcher.told, response.text)
            }
        }

        return nil
    }

    private static func isStreamed(_ target: String) -> Bool {
        ["/v1/health/service", "/v1/health/connect"].contains { target.hasPrefix($0) }
    }

    private func report(_ watcher: Watcher, _ what: String, _ known: String, _ new: String) -> String {
        let lines = [known, new].map { $0.split(separator: "\n") }
        let place = zip(lines[0], lines[1]).prefix { $0 == $1 }.count
        let parts = lines.map { $0[max(0, place - 3)...].prefix(8).joined(separator: "\n") }
        return "\(watcher.target) \(what), from line \(place):\n\(parts[0])\nand not:\n\(parts[1])\n"
            + "after \(changes.suffix(4).joined(separator: "\n"))"
    }
}
