// SPDX-License-Identifier: MIT

/// The simulator's side of the lockstep protocol, which docs/lockstep.md describes.
package final class LockstepServer {
    private enum Operation: String, CaseIterable {
        case step, begin, end, process, exit, control, committed, note
        case randomFaults = "random_faults"
    }

    var variables = RepeatVariables()
    var maxLineLength = 64 << 20

    private var configuration: AgentConfiguration
    private var allowsRetryStorms = false
    private var current: (test: LockstepTest, run: LockstepRun)?
    /// The incomplete line; nil if it has become too long.
    private var line: [UInt8]? = []

    static let version = 1
    /// The address of the first agent. 127.0.0.1 must be free, because it is each process's own machine.
    private static let firstAddress = IPAddress(v4: 0x7f00_ff01)

    package init(_ configuration: AgentConfiguration) {
        self.configuration = configuration
        if configuration.addresses.advertiseLAN == .loopbackV4 {
            self.configuration.addresses.move(to: Self.firstAddress)
        }
    }

    deinit {
        current?.run.close()
    }

    /// Takes any part of the input, and returns one response for each line that it completes.
    package func receive(_ bytes: [UInt8]) -> [[UInt8]] {
        var responses: [[UInt8]] = []
        var rest = bytes
        while let end = rest.firstIndex(where: { $0 == UInt8(ascii: "\n") }) {
            append(rest[..<end])
            rest.removeFirst(end + 1)
            responses.append(respond(to: line))
            line = []
        }

        append(rest[...])
        return responses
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
        case (_, nil):
            throw FakeConsulError("no test is running: send begin first")
        case (.step, (_, let run)?):
            return try run.step(&fields)
        case (.process, (_, let run)?):
            return try run.addProcess(&fields)
        case (.exit, (_, let run)?):
            return try run.exitProcess(&fields)
        case (.randomFaults, (_, let run)?):
            return try run.playRandomFaults(&fields)
        case (.control, (_, let run)?):
            return try run.control(&fields)
        case (.note, (_, let run)?):
            return try run.note(&fields)
        case (.committed, (_, let run)?):
            return try run.committed(&fields)
        case (.end, (var test, let run)?):
            let outcome = try run.end(&fields)
            let next = test.record(outcome)
            let (name, value) = proceed(to: next, of: test)
            return ["trace": outcome.report.traceHash, name: value]
        }
    }

    private func begin(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        guard try fields.integer("version", in: 0 ... .max) == Self.version else {
            throw fields.error("version", "this fake-consul supports only version \(Self.version) of the protocol")
        }

        let test = try LockstepTest(reading: &fields, variables)
        let simulatesTelemetry = try fields.bool("simulates_telemetry") ?? false
        let allowsRetryStorms = try fields.bool("allow_retry_storms") ?? false
        try fields.finish()

        current?.run.close()
        configuration.isObserved = simulatesTelemetry
        self.allowsRetryStorms = allowsRetryStorms
        let (name, value) = proceed(to: test.nextSeed, of: test)
        return [name: value]
    }

    /// Starts the next run or ends the test, and returns the member of the response that says so.
    private func proceed(to next: LockstepTest.Next, of test: LockstepTest) -> (name: String, value: JSONValue) {
        current = nil
        switch next {
        case .run(let seed, let settings):
            let run = LockstepRun(configuration, seed: seed, settings)
            if !allowsRetryStorms {
                run.detectRetryStorms()
            }
            current = (test, run)
            return ("run", run.description)
        case .result(let verdict, let message, let failure):
            let repeats = failure["failed_reruns"].map { $0.text != "0" } ?? false
            let fields: JSONMembers = [
                "verdict": verdict.name, "message": message, "repeats": repeats, "failure": failure,
            ]
            return ("result", fields.document)
        }
    }
}
