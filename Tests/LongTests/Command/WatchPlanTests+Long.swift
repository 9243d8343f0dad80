// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Scenarios
import Testing

@testable import CommandTests
@testable import fake_consul

extension WatchPlanTests {
    @Test(arguments: Effort.seeds(2))
    func watch_endsWithTheLatestState(_ seed: UInt64) throws {
        let scenario = try WatchScenario([Self.key(), Self.service()], seed: seed)
        scenario.run()
        for watch in scenario.watches {
            expectEqual(watch.versions.last, scenario.version(of: watch.subject))
        }
    }
}

/// A key and a flapping check that keep changing while servers fail. Every agent serves a `consul watch` of each.
private final class WatchScenario {
    struct Watch {
        let subject: WatchSubject
        /// The `ModifyIndex` of each reported state.
        var versions: [Int] = []
    }

    private(set) var watches: [Watch] = []
    private let testbed: EmbeddedTestbed
    private var random: SeededRandom
    private var counter = 0
    private var isOver = false

    init(_ subjects: [WatchSubject], seed: UInt64) throws {
        testbed = try EmbeddedTestbed(
            simulation: ["servers": .number(3), "clients": .number(1)],
            configuration: "",
            seed: seed
        )

        random = SeededRandom(seed: seed, name: "watches")
        for agent in testbed.agents.indices {
            for subject in subjects {
                watch(subject, at: agent)
            }
        }
    }

    private func watch(_ subject: WatchSubject, at agent: Int) {
        let number = watches.count
        let actor = SimulatedPlanRunner(WatchPlan(subject: subject, hasHandler: true), on: testbed, agent: agent)
        actor.onStart = { [unowned self] input, _ in
            let state = JSONValue.reading(Array((input ?? "").utf8)) ?? .null
            watches[number].versions.append(Self.version(of: state))
            return .init(lifetime: random.duration(upTo: .seconds(3)))
        }

        watches.append(Watch(subject: subject))
        actor.handle(.started)
    }

    private static func version(of state: JSONValue) -> Int {
        let item = state.elements.first?["Checks"]?.elements.first ?? state.elements.first ?? state
        return Int(item["ModifyIndex"]?.text ?? "") ?? 0
    }

    /// Returns the leader's version.
    func version(of subject: WatchSubject) -> Int {
        Self.version(of: testbed.request("GET", subject.path + "?consistent")?.json ?? .null)
    }

    func run() {
        // Old data: a client agent may switch from a failed server to this follower.
        testbed.inject(Injection(.lag(.follower, by: .time(.seconds(3)))))
        write()

        let start = testbed.now
        for entry in FaultSchedule.shortServerFaults(seed: testbed.seed).entries {
            testbed.advance(by: start + entry.at - testbed.now)
            testbed.inject(entry.injection)
        }

        testbed.advance(by: .seconds(10))
        isOver = true
        testbed.advance(by: .seconds(330))
    }

    /// Writes the next number, and repeats until the scenario ends.
    private func write() {
        counter += 1
        let check: JSONValue = [
            "Name": "web",
            "ServiceID": "web",
            "Status": counter % 2 == 0 ? "passing" : "critical",
            "Output": .string("\(counter)"),
        ]

        let node: JSONValue = [
            "Node": "outside",
            "Address": "10.0.0.9",
            "Service": ["Service": "web"],
            "Check": check,
        ]

        let agent = testbed.runningAgent
        testbed.send("PUT", "/v1/catalog/register", node.json, to: agent, within: .seconds(10)) { _ in }
        testbed.send(
            "PUT",
            "/v1/kv/counter",
            Array("\(counter)".utf8),
            to: agent,
            within: .seconds(10)
        ) { _ in }

        testbed.after(random.duration(upTo: .seconds(2))) { [unowned self] in
            if !isOver {
                write()
            }
        }
    }
}
