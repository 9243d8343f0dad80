// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

extension ExamStateTests {
    /// Returns an exam of a program that filters the instances of `web` itself.
    private func balancer(in testCase: String, using isUsable: @escaping (JSONValue) -> Bool) -> ScriptedExam {
        ScriptedExam([testCase], showsState: true) { program in
            program.poll("GET /v1/health/service/web", every: 30) { response in
                let ids = response.json.elements.filter(isUsable).compactMap { $0["Service"]?.text("ID") }
                program.show(ids.joined(separator: " "))
            }
        }
    }

    @Test(arguments: [true, false])
    func failingService_mustNotBlockOthers(stops: Bool) throws {
        let report = try examine("one-service", showsState: true) { program in
            program.poll("GET /v1/health/service/web?passing", every: 10) { response in
                if response.status == 200 || !stops {
                    program.send("GET /v1/health/service/api?passing", then: program.showInstances)
                }
            }
        }
        expectOutcome(report, stops ? "stops at one failure" : "passed")
    }

    @Test(arguments: [true, false])
    func checkOfANode_mustNotBeIgnored(isIgnored: Bool) throws {
        let script = balancer(in: "dead-node") { entry in
            entry.list("Checks").allSatisfy {
                $0.text("Status") == "passing" || isIgnored && $0.text("ServiceID").isEmpty
            }
        }
        try expectOutcome(script.run(), isIgnored ? "ignores health checks" : "passed")
    }

    @Test(arguments: [("dead-node", "passed"), ("dead-esm-node", "ignores health checks")])
    func serfHealth_isEnough_exceptOnAnExternalNode(testCase: String, outcome: String) throws {
        let script = balancer(in: testCase) { entry in
            let known = entry.list("Checks").filter { $0.text("CheckID") == "serfHealth" || $0.text("ServiceID") != "" }
            return known.allSatisfy { $0.text("Status") == "passing" }
        }
        try expectOutcome(script.run(), outcome)
    }

    @Test func untidyData_namesEachVariationThatMatters() throws {
        var script = balancer(in: "untidy-data") { entry in
            let service = entry["Service"] ?? .null
            let tags = service.list("Tags").map(\.text)
            return tags.unique == tags && !service.text("Address").isEmpty
        }
        script.exam.shrinkBudget = 1
        try expectOutcome(script.run(), "misses updates", saying: "variations is enough: external_node, odd_tags")
    }

    @Test(arguments: [200, 404])
    func watch_mustSurviveAnEmptyAndADeletedKey(status: Int) throws {
        let report = try examine("key-lifecycle", showsState: true) { program in
            var isBroken = false
            program.watch("/v1/kv/color?raw") { response in
                isBroken = isBroken || response.status == status && response.body.isEmpty
                if !isBroken {
                    program.show(response.text)
                }
            }
        }
        expectOutcome(report, "misses updates")
    }

    @Test(arguments: [(#"{"limit": 30}"#, #"{"limit": 29}"#), ("true", "false"), ("wait: 30s", "wait: 31s")])
    func madeUpValue_keepsItsFormat(value: String, other: String) throws {
        var script = ScriptedExam(["one-rejection"], showsState: true) {
            $0.watchKey(accepting: [value, other].contains)
        }
        script.keys = ["color": value]
        try expectOutcome(script.run(), "passed", saying: "follows the value of color")
    }

    @Test(arguments: [(120, nil, false), (420, nil, true), (420, 600, false), (120, 60, true)])
    func droppedData_isAMeasurement_onlyLateInAnOutage(retention: Int, limit: Int?, passes: Bool) throws {
        var script = ScriptedExam(["long-outage"], showsState: true) { program in
            program.poll("GET /v1/kv/color?raw") { response in
                if response.status == 200 {
                    program.state = { [end = program.now + .seconds(retention)] in
                        program.now < end ? response.text : ""
                    }
                }
            }
        }
        script.exam.limits[.forgetsState] = limit.map { .seconds($0) }
        try expectOutcome(script.run(), passes ? "passed" : "forgets its state", saying: "drops the value of color")
    }

    @Test func slowState_failsOnlyWithALimit() throws {
        var script = ScriptedExam(["no-faults"], showsState: true) { program in
            program.watch("/v1/kv/color?raw") { response in program.after(65) { program.show(response.text) } }
        }
        let report = try script.run()
        expectOutcome(report, "passed")
        try expect(report.measurement(of: .missesUpdates), isIn: Duration.seconds(60)...Duration.seconds(75))

        script.exam.limits[.missesUpdates] = .seconds(30)
        try expectOutcome(script.run(), "misses updates", saying: "but the limit is 30s")
    }

    @Test(arguments: [(290, "forgets its state"), (300, "passed")])
    func dataThatExpiresNearTheLimit_isJudgedByItsAge(seconds: Int, outcome: String) throws {
        let report = try examine("no-leader", showsState: true) { program in
            program.poll("GET /v1/kv/color?raw") { response in
                if response.status == 200 {
                    let expiry = program.now + .seconds(seconds)
                    program.state = { "color=" + (program.now < expiry ? response.text : "") }
                }
            }
        }
        expectOutcome(report, outcome)
    }

    @Test func lastInstance_needsNoSpare() throws {
        var script = ScriptedExam([], showsState: true) { program in
            program.watch("/v1/health/service/web?passing") { response in
                let ids = response.instanceIDs
                program.show("upstream: \(ids.last ?? "")\nspares: \(ids.dropLast().joined(separator: " "))")
            }
        }
        let faults = ["web-1", "web-2"].map { ScheduledFault(.crash(.named($0)), for: .seconds(500)) }
        script.exam.schedules = [("crashes", RunSchedule(faults, seed: 1))]
        try expectOutcome(script.run(), "passed")
    }

    @Test func settingOfEachInstance_mayVanishWithThem() throws {
        let report = try examine("gone", "empty-list", "dead-instance", showsState: true) { program in
            var (color, ids) = ("", [String]())
            program.state = { ids.map { "server=\($0) color=\(color)" }.joined(separator: "\n") }
            program.watch("/v1/kv/color?raw") { color = $0.text }
            program.watch("/v1/health/service/web?passing") { response in
                ids = response.instanceIDs
            }
        }
        expectOutcome(report, "passed")
    }

    @Test func maintenance_mayBeListedApartFromFailures() throws {
        let report = try examine("dead-instance", showsState: true) { program in
            program.watch("/v1/health/service/web?stale") { response in
                let lines = response.json.elements.flatMap { entry in
                    let reasons = entry.list("Checks").filter { $0.text("Status") == "critical" }
                        .map { $0.text("CheckID").hasPrefix("_") ? "maintenance" : "down" }
                    return (["registered"] + reasons).map { "\($0)=\(entry["Service"]?.text("ID") ?? "")" }
                }
                program.show(lines.joined(separator: "\n"))
            }
        }
        expectOutcome(report, "passed")
    }

    @Test(arguments: [true, false])
    func serviceThatIsMissingAtTheStart_mustBeUsedLater(isIgnored: Bool) throws {
        let report = try examine("late-service", showsState: true) { program in
            var wasMissing: Bool?
            program.watch("/v1/health/service/web?passing") { response in
                wasMissing = wasMissing ?? response.json.elements.isEmpty
                if wasMissing == false || !isIgnored {
                    program.showInstances(in: response)
                }
            }
        }
        expectOutcome(report, isIgnored ? "misses updates" : "passed")
    }

    @Test(arguments: [
        (["web"], true, "trusts dead instances", "web has 0 instances"), (["web"], false, "passed", ""),
        (["web", "api"], true, "passed", "not checked: misses updates"),
    ])
    func count_mustFallToZero(services: [String], ignoresEmptyList: Bool, outcome: String, text: String) throws {
        let report = try examine("gone", showsState: true) { program in
            var counts: [String: Int] = [:]
            for name in services {
                program.watch("/v1/health/service/\(name)?passing") { response in
                    counts[name] = max(ignoresEmptyList ? 1 : 0, response.instanceIDs.count)
                    program.show(services.map { "\($0)=\(counts[$0] ?? 0)" }.joined(separator: "\n"))
                }
            }
        }
        expectOutcome(report, outcome, saying: text)
    }

    @Test(arguments: [true, false])
    func state_mustBeReadableAgain(hangs: Bool) throws {
        let report = try examine("rpc-limit", showsState: true) { program in
            var isBlocked = false
            program.watch("/v1/kv/color?raw") { response in
                isBlocked = response.status == 429 || isBlocked && hangs
                program.state = { isBlocked ? nil : "color=" + response.text }
            }
        }
        expectOutcome(report, hangs ? "does not recover" : "passed, warning: fails with Consul")
    }
}
