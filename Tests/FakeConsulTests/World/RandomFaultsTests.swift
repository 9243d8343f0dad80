// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import Scenarios

struct RandomFaultsTests {
    func start(_ fields: String, at path: String = "faults", in world: TestWorld) throws -> String {
        try require(world.send("POST", "/sim/v1/" + path, #"{"kind":"random_faults",\#(fields)}"#, at: "s1")).text
    }

    private func schedule(_ fields: String, in world: TestWorld) throws -> JSONValue {
        try require(JSONValue.reading(Array(start(fields, at: "schedules", in: world).utf8)))
    }

    /// Collects the faults that schedules inject from now on.
    final class Log {
        var entries: [FaultSchedule.Entry] = []

        init(_ world: TestWorld) {
            world.cluster.addObserver { [self, start = world.now] _, observation in
                if case .fault(let fault, isOver: false) = observation, fault.id.owner != nil, !fault.isPart {
                    entries.append(FaultSchedule.Entry(at: fault.since - start, fault.injection))
                }
            }
        }
    }

    @Test func seed_givesTheSameFaults_inEveryInterface() async throws {
        // These faults are always possible, so none is skipped.
        let kinds: [RandomFault] = [.fault(.pause("c1")), .fault(.fail(.rateLimit))]
        let fields = #""kinds":[{"kind":"pause","selector":"c1"},"rate-limit"],"for":"2m""#
        let world = try TestWorld(servers: 3, clients: 1, seed: 7)
        let printed = try Scenario(schedule: schedule(fields, in: world)).steps
        expectGreaterThan(printed.count, 3)
        expectEqual(world.cluster.faultStates, [])

        let log = Log(world)
        _ = try start(fields, in: world)
        world.advance(by: .seconds(120))
        expectEqual(log.entries.map { Step($0).json }, printed.map(\.json))

        let run = try Scenario("", clients: 1) { Step(.fault(.randomFaults(kinds)), for: .seconds(120)) }.run(seed: 7)
        expectEqual(run.timeline.randomFaults.map(\.entry), log.entries)

        let times = log.entries.map(\.at)
        let report = try await FakeConsul.simulate(.init(servers: 3, clients: 1, seed: 7), allowsInconclusive: true) {
            sim in
            _ = sim.makeRandomNumberGenerator()
            try await sim.randomFaults(kinds, for: .seconds(120))
        }
        expectEqual(report.faults.map(\.time), times)
    }

    @Test func faults_stayTheSame_whenTheTestDrawsRandomNumbers() async throws {
        var reports: [SimulationReport] = []
        for count in [0, 3] {
            let report = try await FakeConsul.simulate(.init(clients: 1, seed: 7), allowsInconclusive: true) { sim in
                for _ in 1...2 {
                    for _ in 0..<count {
                        var random = sim.makeRandomNumberGenerator()
                        _ = random.next()
                    }
                    try await sim.randomFaults(for: .seconds(60))
                }
            }
            reports.append(report)
        }
        expectGreaterThan(reports[0].faults.count, 2)
        expectEqual(reports[0].faults, reports[1].faults)
    }

    @Test func seeds_pickTheirOwnKindsAndRates() throws {
        let directory = try TestWorld().cluster.directory
        let schedules = (1...40).map {
            FaultSchedule(seed: $0, in: directory, kinds: [.crash, .pause, .restart], duration: .seconds(300)).entries
        }
        let kindCounts = schedules.filter { $0.count > 15 }.map { Set($0.map(\.injection.fault.kind)).count }
        expectEqual(Set(kindCounts), [1, 2, 3])
        expect(schedules.contains { $0.count < 5 })
    }

    @Test func nextSchedule_differs_unlessItHasASeed() throws {
        let world = try TestWorld(servers: 3, seed: 7)
        let first = try schedule(#""for":"2m""#, in: world)
        try expect(start(#""for":"2m""#, in: world), contains: "random_faults seed 7")

        try expectNotEqual(schedule(#""for":"2m""#, in: world)["entries"], first["entries"])
        try expectEqual(schedule(#""for":"2m","seed":7"#, in: world), first)
    }

    @Test func faults_areUndoneAlone_orWithTheirSchedule() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let id = try world.inject(.randomFaults([.fault(.pause("c1"))]), for: .seconds(600))
        expect(world.wait(.seconds(20)) { world.cluster.faultStates.count == 2 })
        expectEqual(world.cluster.faultStates.map(\.id.description), ["f1", "f1.1"])

        world.undo(id.child(1))
        expect(world.wait(.seconds(40)) { world.cluster.faultStates.count == 2 })
        expectEqual(world.cluster.faultStates.map(\.id.description), ["f1", "f1.2"])

        let log = Log(world)
        world.undo(id)
        expectEqual(world.cluster.faultStates, [])
        world.advance(by: .seconds(100))
        expectEqual(log.entries, [])
    }

    @Test(arguments: [
        (#""seed":1"#, "for: is required for random faults"),
        (#""for":"25h""#, "at most 24h"),
        (#""for":"1m","seed":-1"#, "seed: must be a non-negative integer"),
        (#""for":"1m","kinds":["instance"]"#, "none applies to this cluster"),
        (#""for":"1m","kinds":[]"#, "kinds: must not be empty"),
        (#""for":"1m","kinds":["crush"]"#, #"kinds[0]: unknown kind "crush""#),
        (#""for":"1m","kinds":["crash",{"kind":"pause","selector":"typo"}]"#, #"no agent matches "typo""#),
        (#""for":"1m","kinds":[{"kind":"random_faults","for":"1m"}]"#, "must be a single fault"),
    ])
    func invalidSchedule_isRejected(_ fields: String, _ message: String) throws {
        let world = try TestWorld(servers: 3)
        try expect(start(fields, in: world), contains: message)
        try expect(start(fields, at: "schedules", in: world), contains: message)
        expectEqual(world.cluster.faultStates, [])
    }

    @Test func schedules_areLimited_butNeedNoLeader() throws {
        let world = try TestWorld(servers: 3)
        try world.inject(.crash(.servers))
        for _ in 0..<16 {
            try world.inject(.randomFaults([.fault(.pause(.leader))]), for: .seconds(60))
        }
        try expect(require(world.errorMessage(.randomFaults(), for: .seconds(60))), contains: "too many schedules")
    }
}
