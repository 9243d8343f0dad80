// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// The instances that a program gets, its exits, and its recovery.
struct ExamTests {
    // MARK: Lookups

    @Test(arguments: ["/v1/health/service/db?passing&stale", "/v1/catalog/service/db?tag=v2"])
    func firstLookup_findsInstances(target: String) throws {
        var counts: Set<Int> = []
        _ = try examine("no-faults") { program in
            program.timeout = .milliseconds(300)
            program.send("GET " + target) { counts.insert($0.json.elements.count) }
        }
        expectEqual(counts, [3])
    }

    @Test(arguments: ["db.service.consul", "primary.DB.service.consul"])
    func firstDNSQuery_waitsForInstances_andIsJournaledOnce(name: String) throws {
        var counts: Set<Int?> = []
        var statuses: Set<[String?]> = []
        _ = try examine("no-faults") { program in
            program.lookUp(name) { addresses in
                counts.insert(addresses?.count)
                statuses.insert(program.testbed.journal.requests(after: 0).map(\.dnsStatus))
            }
        }
        expectEqual(counts, [3])
        expectEqual(statuses, [["NOERROR"]])
    }

    @Test func addedInstance_reachesTheCatalogAtOnce() throws {
        let testbed = try EmbeddedTestbed(simulation: ["servers": .number(3)], configuration: "", seed: 1)
        testbed.advance(by: .seconds(20))
        try testbed.perform(.edit(.newInstance(service: "web", datacenter: "dc1")))
        testbed.advance(by: .seconds(1))
        expectEqual(testbed.state.passingCount("web", in: "dc1"), 1)
    }

    @Test func serviceWithOnlyCriticalInstances_getsNoNewOnes() throws {
        var counts: Set<Int> = []
        var script = ScriptedExam(["no-faults"]) { program in
            program.send("GET /v1/health/service/db") { _ in counts.insert(program.testbed.state.instanceCount) }
        }
        script.configuration = #"service { name = "db"  check { ttl = "1h" } }"#
        script.prepare = { $0.advance(by: .seconds(5)) }
        _ = try script.run()
        expectEqual(counts, [0])
    }

    @Test func lookupOfTheOwnService_isNoDiscovery() throws {
        let report = try examine("empty-list") { program in
            program.send("GET /v1/catalog/service/own") { _ in program.register() }
        }
        expectOutcome(report, "inconclusive", saying: "looks up no other services")
    }

    @Test func emptyList_hidesNoKeys() throws {
        var values: Set<String> = []
        let report = try examine("empty-list") { program in
            program.watch("/v1/health/service/db?passing")
            program.poll("GET /v1/kv/color?raw") { values.insert($0.text) }
        }
        expectOutcome(report, "passed")
        expectEqual(values, ["blue"])
    }

    // MARK: Recovery

    @Test func transactionThatFindsNoKey_mayDropItsValue() throws {
        let report = try examine("rpc-limit", "starts-empty", showsState: true) { program in
            program.every(5) {
                program.send("PUT /v1/txn", #"[{"KV": {"Verb": "get", "Key": "color"}}]"#) { response in
                    if [200, 409].contains(response.status) {
                        program.show(response.json.list("Results").first?["KV"]?.text("Value") ?? "none")
                    }
                }
            }
        }
        expectOutcome(report, "passed")
    }

    @Test func writerThatStopsAtAnError_fails() throws {
        let report = try examine("one-rejection") { program in
            program.poll("PUT /v1/kv/a") { program.setFrozen($0.status != 200) }
        }
        expectOutcome(report, "does not recover", saying: "has not repeated PUT /v1/kv/a since an error")
    }

    /// Each deregistration raises the index of plain reads for an empty service, but not that of blocking queries.
    @Test func indexFromAPlainRead_isNotStale() throws {
        let report = try examine("starts-empty") { program in
            program.watch("/v1/health/service/web?passing")
            program.every(20) {
                program.send("PUT /v1/agent/service/register", #"{"Name": "job"}"#) { _ in
                    program.send("PUT /v1/agent/service/deregister/job")
                }
            }
        }
        expectOutcome(report, "passed")
    }

    // MARK: Exits

    @Test func exitThatARestartRepairs_isMeasured() throws {
        let report = try examine("one-rejection") { program in
            program.poll("GET /v1/kv/color") { response in
                if response.status != 200 {
                    program.exit(1, printing: "no color")
                }
            }
        }
        expectOutcome(report, "passed", saying: "exits with status 1 (no color), and works")
    }

    @Test func exitOfAProgramThatOnlyRegisters_getsAWarning() throws {
        let report = try examine("one-rejection") { program in
            program.poll("PUT /v1/agent/service/register", #"{"Name": "own"}"#) { response in
                if response.status != 200 {
                    program.exit(1)
                }
            }
        }
        expectOutcome(report, "passed, warning: exits")
    }

    @Test func jobThatFinishes_passes() throws {
        let report = try examine("no-faults", "start-with-errors") { program in
            program.send("PUT /v1/kv/a") { program.exit($0.status == 200 ? 0 : 1) }
        }
        expectOutcome(report, "passed")
    }

    @Test(arguments: [
        ("program", "the program exits with status 3 (no such port)"),
        ("setup", "the setup command exited with status 3: no such port"),
        ("state", "reading the state fails with status 7"),
    ])
    func exam_cannotRun_whenACommandFailsWithoutFaults(role: String, reason: String) throws {
        var script = ScriptedExam(["no-faults"], showsState: true) { program in
            program.state = { nil }
            role == "program" ? program.exit(3, printing: "no such port") : program.register()
        }
        script.exam.setupCommand = role == "setup" ? "setup" : ""
        script.setup = { $0.exit(3, printing: "no such port") }

        let report = try script.run()
        expectOutcome(report, "inconclusive", saying: reason)
        expect(report.couldNotRun)
    }

    @Test func unknownDatacenter_namesItsFlag() throws {
        let report = try examine("no-faults") { $0.poll("GET /v1/kv/color?dc=east") }
        expectOutcome(report, "inconclusive", saying: "-datacenters east=3+1")
    }

    @Test func exam_endsAfterTheCalibration_whenTheStateFollowsNothing() throws {
        let report = try examine("connection-refused", showsState: true) { program in
            program.state = {
                program.send("GET /v1/health/service/web")
                return "none"
            }
        }
        expectOutcome(report, "inconclusive", saying: "the state follows nothing")
        expectEqual(report.testCases.count, 0)
    }
}
