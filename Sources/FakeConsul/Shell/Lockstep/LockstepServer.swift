// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// The simulator's side of one connection of the lockstep protocol, which docs/reference/lockstep.md describes.
package final class LockstepServer {
    /// The latest test that any connection has begun. Each connection can have its own thread.
    package struct SharedTest: Sendable {
        fileprivate let latest = Locked<LockstepTest?>(nil)

        package init() {}
    }

    private enum Operation: String, CaseIterable {
        case step, begin, next, end, process, exit, control, committed, note, host, recovery
        case randomFaults = "random_faults"
    }

    private typealias Origin = (test: LockstepTest, assignment: SeedSearch.Run)

    var variables = SearchVariables()
    var maxLineLength = 64 << 20

    private let configuration: AgentConfiguration
    private let shared: SharedTest
    private var current: (origin: Origin, run: LockstepRun)?
    /// The incomplete line; nil if it has become too long.
    private var line: [UInt8]? = []

    static let version = 2

    package init(_ configuration: AgentConfiguration, sharing shared: SharedTest = SharedTest()) {
        self.shared = shared
        self.configuration = configuration
    }

    deinit {
        current?.run.close()
    }

    /// Takes any part of the input, and returns one response for each line that it completes.
    package func receive(_ bytes: [UInt8]) -> [[UInt8]] {
        var responses: [[UInt8]] = []
        var rest = bytes[...]
        while let length = rest.withUnsafeBytes(Self.lineLength) {
            let end = rest.startIndex + length
            append(bytes[rest.startIndex..<end])
            rest = bytes[end + 1..<bytes.count]
            responses.append(respond(to: line))
            line = []
        }

        append(rest)
        return responses
    }

    /// In a debug build, `firstIndex` would take as long as parsing the line.
    private static func lineLength(_ bytes: UnsafeRawBufferPointer) -> Int? {
        guard let start = bytes.baseAddress, let end = memchr(start, 0x0a, bytes.count) else { return nil }
        return UnsafeRawPointer(end) - start
    }

    private func append(_ bytes: ArraySlice<UInt8>) {
        line? += bytes
        if let count = line?.count, count > maxLineLength {
            line = nil
        }
    }

    private func respond(to line: [UInt8]?) -> [UInt8] {
        let response: JSONMembers
        do throws(FakeConsulError) {
            guard let line else { throw FakeConsulError("the line is longer than \(maxLineLength) bytes") }
            var fields = try StrictObject(line)
            response = try perform(&fields)
        } catch {
            response = ["error": error.description]
        }
        return Array(response.document.orderedJSON.utf8)
    }

    private func perform(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        let operation: Operation? = try fields.choice("op")
        switch (try fields.required("op", operation), current) {
        case (.begin, _):
            return try begin(&fields)
        case (.next, _?):
            throw FakeConsulError("this connection has a run: send end first")
        case (let operation, nil):
            guard operation == .next, let test = shared.latest({ $0 }) else {
                throw FakeConsulError("no test is running: send begin first, or next to get a run")
            }
            try fields.finish()
            return proceed(with: test)
        case (.step, (_, let run)?):
            return try run.step(&fields)
        case (.process, (_, let run)?):
            return try run.addProcess(&fields)
        case (.exit, (_, let run)?):
            return try run.exitProcess(&fields)
        case (.randomFaults, (_, let run)?):
            return try run.playRandomFaults(&fields)
        case (.recovery, (_, let run)?):
            return try run.recovery(&fields)
        case (.control, (_, let run)?):
            return try run.control(&fields)
        case (.host, (_, let run)?):
            return try run.declareHost(&fields)
        case (.note, (_, let run)?):
            return try run.note(&fields)
        case (.committed, (_, let run)?):
            return try run.committed(&fields)
        case (.end, (let origin, let run)?):
            let outcome = try run.end(&fields)
            origin.test.search.record(outcome, of: origin.assignment)
            return proceed(with: origin.test, after: outcome)
        }
    }

    private func begin(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        guard try fields.integer("version", in: 0 ... .max) == Self.version else {
            throw fields.error("version", "this fake-consul supports only version \(Self.version) of the protocol")
        }

        let test = try LockstepTest(reading: &fields, variables)
        try fields.finish()

        current?.run.close()
        shared.latest { $0 = test }
        return proceed(with: test)
    }

    /// Starts the next run, if there is one, and returns the response.
    private func proceed(with test: LockstepTest, after outcome: SimulationOutcome? = nil) -> JSONMembers {
        let assignment = test.search.nextRun()
        let progress = test.search.state { $0.progress }
        let trace = outcome?.report.traceHash
        let rule = outcome?.failure?.rule?.name
        current = nil
        if let result = test.result() {
            return ["trace": trace, "rule": rule, "result": result]
        }

        let found = test.search.takeNotices()
        guard let assignment else { return ["trace": trace, "rule": rule, "progress": progress, "found": found] }

        var configuration = self.configuration
        configuration.isObserved = test.simulatesTelemetry || configuration.telemetry.sendsMetrics
        if test.hasPrivateAddresses {
            configuration.addresses.move(to: .firstPrivateMachine)
        } else {
            configuration.vacateLocalhost()
        }

        let run = LockstepRun(configuration, assignment, of: test)
        current = ((test, assignment), run)
        return ["trace": trace, "rule": rule, "progress": progress, "found": found, "run": run.description]
    }
}
