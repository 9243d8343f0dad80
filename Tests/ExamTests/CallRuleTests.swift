// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// Exams of a program that calls service instances.
struct CallRuleTests {
    func exam(_ testCases: [String], _ misbehavior: ServiceCaller.Misbehavior?) -> ScriptedExam {
        ScriptedExam(testCases) { ServiceCaller(misbehavior, in: $0).begin() }
    }

    @Test func carefulCaller_passes() throws {
        let testCases = [
            "no-faults", "dead-instance", "returned-instance", "silent-instance", "refusing-instance", "deployment",
            "empty-list", "no-address", "drained-instance", "connection-refused",
        ]
        let report = try exam(testCases, nil).run()
        expectOutcome(report, "passed", saying: "10 passed")
        expectEqual(report.notChecked.map(\.message), [])
    }

    @Test func testCase_isSkipped_ifItsOnlyRuleWasNotChecked() throws {
        let report = try examine("no-faults", "refusing-instance") { program in
            program.poll("GET /v1/health/service/web?passing", every: 5) { response in
                let service = response.json.elements.first?["Service"] ?? .null
                program.send("GET /", to: "\(service.text("Address")):\(service.text("Port"))")
            }
        }
        expectEqual(report.testCases.last?.verdict?.name, nil, report.description)
        expect(report.description, contains: #"Skipped refusing-instance: its rule "tries no other instance" was not"#)
    }

    @Test func dataAndAnOutage_causeDifferentBugs() throws {
        let report = try examine("no-leader", "connection-refused", "no-address") { program in
            program.poll("GET /v1/health/service/web?passing", every: 1) { response in
                for service in response.json.elements.compactMap({ $0["Service"] }) where service["Address"] != "" {
                    program.send("GET /", to: "\(service.text("Address")):\(service.text("Port"))")
                }
            }
        }
        let causes = report.bugs.filter { $0.rule == .stopsCalling }.map(\.testCases)
        expectEqual(causes, [["no-leader", "connection-refused"], ["no-address"]], report.description)
        expect(report.verdict.reason, contains: "2 bugs (stops calling healthy instances); 3 test cases")
    }

    @Test func instanceInMaintenance_isAnOutageLikeACrash() throws {
        let report = try exam(["dead-instance", "drained-instance"], .keepsDead(9_999)).run()
        expectEqual(report.bugs.map(\.testCases), [["dead-instance", "drained-instance"]], report.description)
    }

    @Test func callThatNeverEnds_isMarkedInTheTimeline() throws {
        let report = try exam(["silent-instance"], .waits(9_999)).run()
        let timeline = try require(report.bugs.first?.cause, report.description).lines
        expect(timeline.joined(separator: "\n"), contains: "<- waits for a silent instance")
        expect(report.description, contains: "See docs/reference/rules.md#waits-for-a-silent-instance")
    }

    @Test func emptyList_mayBeBelieved_evenByAWatchFromThePreviousSchedule() throws {
        let report = try examine("one-reset", "empty-list") { program in
            program.wait = .seconds(300)
            program.timeout = .seconds(330)
            ServiceCaller(.trustsEmptyList, in: program).begin()
        }
        expectOutcome(report, "passed, warning: stops calling healthy instances")
    }
}

/// A program that watches the service `web`, and calls one of its instances every second.
final class ServiceCaller {
    /// The numbers are durations in seconds.
    enum Misbehavior: Equatable {
        case keepsDead(Double), avoidsFailed(Double), waits(Double), keepsAddresses(Double), pausesAtAnError(Double)
        case callsOne, givesUp, trustsEmptyList, ignoresNodeAddress, probesDead, probesAll, writesToDead
        /// Pauses after every 30 calls.
        case rests(Double)
        case restsAfterAnError(Double)
    }

    private let misbehavior: Misbehavior?
    private let program: ScriptedProgram
    private var random: SeededRandom
    /// The addresses by ID in the latest response.
    private var listed: [String: String] = [:]
    private var lastListed: [String: Instant] = [:]
    private var firstAddresses: [String: String] = [:]
    private var failedAt: [String: Instant] = [:]
    private var lastError: Instant?
    private var callCount = 0
    private var outageStart: Instant?

    init(_ misbehavior: Misbehavior?, in program: ScriptedProgram) {
        self.misbehavior = misbehavior
        self.program = program
        random = SeededRandom(seed: program.testbed.seed, name: "caller")
    }

    func begin() {
        program.watch("/v1/health/service/web?passing", then: update)
        program.after(1, call)
        if misbehavior == .probesAll {
            program.every(5) { [self] in
                for address in lastListed.keys.sorted() {
                    program.send("GET /live", to: address)
                    program.send("GET /ready", to: address)
                }
            }
        } else if misbehavior == .writesToDead {
            program.every(5) { [self] in _ = firstAddresses["web-1"].map { program.send("POST /cart", to: $0) } }
        }
    }

    private func update(_ response: ConsulResponse) {
        outageStart = response.status == 200 ? nil : outageStart ?? program.now
        lastError = response.status == 200 ? lastError : program.now
        guard !response.json.elements.isEmpty || misbehavior == .trustsEmptyList else { return }

        listed = [:]
        for entry in response.json.elements {
            let service = entry["Service"] ?? .null
            let usesNode = service.text("Address").isEmpty && misbehavior != .ignoresNodeAddress
            listed[service.text("ID")] =
                "\((usesNode ? entry["Node"] ?? .null : service).text("Address")):\(service.text("Port"))"
        }
        firstAddresses.merge(listed) { first, _ in first }
    }

    private func isRecent(_ time: Instant?, _ seconds: Double) -> Bool {
        time.map { (program.now - $0) / .seconds(1) < seconds } ?? false
    }

    private var addresses: [String] {
        switch misbehavior {
        case .keepsDead(let time): lastListed.keys.filter { isRecent(lastListed[$0], time) }
        case .probesDead: lastListed.keys.filter { isRecent(lastListed[$0], 1) || !isRecent(failedAt[$0], 60) }
        case .avoidsFailed(let time): listed.values.filter { !isRecent(failedAt[$0], time) }
        case .pausesAtAnError(let time) where isRecent(outageStart, time): []
        case .restsAfterAnError(let time) where isRecent(lastError, time): []
        case .keepsAddresses(let time):
            listed.compactMap { id, address in
                isRecent(firstAddresses[id].flatMap { lastListed[$0] }, time) ? firstAddresses[id] : address
            }
        default: Array(listed.values)
        }
    }

    private func call() {
        callCount += 1
        if case .rests(let time) = misbehavior, callCount % 30 == 0 {
            return program.after(time, call)
        }

        for address in listed.values {
            lastListed[address] = program.now
        }

        var known = addresses.sorted()
        if misbehavior != .callsOne {
            random.shuffle(&known)
        }
        attempt(misbehavior == .givesUp ? known.prefix(1) : known[...])
    }

    private func attempt(_ addresses: ArraySlice<String>) {
        guard let address = addresses.first else { return program.after(0.9, call) }

        let usualTimeout = program.timeout
        defer { program.timeout = usualTimeout }

        program.timeout = if case .waits(let time) = misbehavior { .seconds(time) } else { .seconds(2) }
        program.send("GET /", to: address) { [self] response in
            failedAt[address] = response.status == 0 ? program.now : nil
            attempt(response.status == 0 ? addresses.dropFirst() : [])
        }
    }
}
