// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// One copy of the program on its own machine, with its supervisor and the exam's commands.
final class Replica {
    /// The name in faults and timelines.
    let name: String
    let agent: Int
    private(set) var process: ApplicationProcess?
    /// The latest start, or the end of the latest freeze; nil while the program doesn't run.
    private(set) var runningSince: Instant?
    private(set) var lastExit: (at: Instant, status: Int32, summary: String)?
    private(set) var hasLeftChildren = false
    /// The number of exits in a row that came soon after a start.
    private(set) var quickExits = 0
    /// The latest state; nil if reading it has failed, or the program doesn't run.
    private(set) var state: String?
    private(set) var stateError = ""
    /// The latest response of a `-state` URL, if its status was an error.
    private(set) var errorPage: String?
    /// The best result of a request of `-traffic`: a success, or else an error status.
    private(set) var traffic: ProbeResult?
    var firstRequest: Instant?
    /// The first successful request since its latest start.
    var firstSuccess: Instant?
    var lastFailure: Instant?
    var locks: [ClusterInspector.HeldLock] = []

    private let exam: Exam
    private unowned let host: any ProgramHost
    private let testbed: Testbed
    private let variables: [String]
    private var handle: (any ProgramHandle)?
    private var hasPatientRequest = false
    private var expansions: [String: String] = [:]
    /// The first and the last lines since its latest start.
    private var lines: [String] = []

    /// A process that lasts this long has started successfully.
    static let minUptime = Duration.seconds(30)
    private static let maxLines = 16
    private static let stateTimeout = Duration.seconds(5)

    /// - Parameter number: counts from 1.
    init(_ number: Int, of exam: Exam, on host: any ProgramHost, variables: [String]) {
        self.exam = exam
        self.host = host
        testbed = host.testbed
        name = "replica-\(number)"
        agent = testbed.agents(for: nil)[number - 1]
        self.variables = variables + ["EXAM_PORT=\(ProgramLauncher.freePorts(10))", "EXAM_REPLICA=\(number)"]
    }

    var hasFinished: Bool { lastExit?.status == 0 && runningSince == nil }

    /// The output for a report.
    var output: [String] { lines.map { $0.shortenedInTheMiddle(to: 300) } }

    /// Does with the program what the cluster has done with its process.
    func follow(_ new: ApplicationProcess) {
        let old = process
        process = new
        state = nil

        if new.state == .dead {
            handle.take()?.kill()
            runningSince = nil
        } else if handle == nil {
            // Supervisors back off too, and a start can be expensive.
            testbed.after(.seconds(quickExits < 3 ? 0 : min(120, 5 * quickExits * quickExits))) { [weak self] in
                self?.launch(new)
            }
        } else if new.state != old?.state {
            handle?.setFrozen(new.state == .frozen)
            runningSince = new.state == .frozen ? nil : testbed.now
        } else if new.isTerminating {
            handle?.terminate()
        }
    }

    /// Ignores all further events of its process.
    func detach() {
        process = nil
    }

    private func launch(_ new: ApplicationProcess) {
        guard process == new, new.state == .running, handle == nil else { return }

        var launch = ProgramLaunch(exam.command, as: .program, agent: agent) { [weak self] status, _ in
            if self?.process?.sender == new.sender {
                self?.exited(with: status)
            }
        }
        launch.variables =
            variables + (exam.tokenRules.map { ["CONSUL_HTTP_TOKEN=" + testbed.state.token(for: $0)] } ?? [])
        launch.sender = new.sender
        launch.onLine = { [weak self] in self?.record(line: $0) }
        lines = []
        firstSuccess = nil
        runningSince = testbed.now
        handle = host.start(launch)
    }

    private func record(line: String) {
        guard !line.allSatisfy(\.isWhitespace), line != lines.last else { return }

        lines.append(line)
        if lines.count > Self.maxLines {
            lines[(Self.maxLines / 2 - 1)...(Self.maxLines / 2)] = ["..."]
        }
        // Indented lines are usually those of a stack trace.
        if line.first != " " {
            testbed.note("prints: " + line, from: name)
        }
    }

    private func exited(with status: Int32) {
        guard handle != nil else { return }

        // Runtimes print their error before or after its stack trace.
        let reason = lines.filter { $0.first != " " && $0 != "..." }.suffix(2).joined(separator: " / ")
            .shortenedInTheMiddle(to: 200)
        lastExit = (testbed.now, status, "exits with status \(status)" + (reason.isEmpty ? "" : " (\(reason))"))
        quickExits = testbed.now - (runningSince ?? testbed.now) < Self.minUptime ? quickExits + 1 : 0
        hasLeftChildren = handle?.hasChildren == true
        _ = try? testbed.perform(.exitApplication(name, status: Int(status), reason: reason))
    }

    /// Forgets the events of an earlier schedule.
    func forgetFailures() {
        lastExit = nil
        lastFailure = nil
        quickExits = 0
    }

    // MARK: The state and the traffic

    func queryState(from source: Exam.StateSource, completion: @escaping () -> Void) {
        let finish = { [self, asked = process] (text: String?, error: String) in
            state = process == asked ? text : nil
            stateError = text == nil ? error : stateError
            completion()
        }

        switch source {
        case .url(let url):
            host.fetch(ProbeRequest(page: expanding(url), timeout: Self.stateTimeout), at: agent) { [self] in
                errorPage = $0.page != nil && $0.status != .passing ? $0.summary : nil
                finish($0.page, $0.output)
            }
        case .file(let path):
            finish(Self.read(expanding(path)), "a missing or special file, " + path)
        case .command(let script):
            run(script, as: .state, within: Self.stateTimeout) { status, output in
                guard status != 0 else { return finish(output, "") }
                finish(nil, "status \(status) and the output \(GoQuote.quote(String(output.suffix(200))))")
            }
        }
    }

    /// A pipe would block the simulation.
    private static func read(_ path: String) -> String? {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
        return (try? Files.read(path, limit: 1 << 20)).map { String(decoding: $0, as: UTF8.self) }
    }

    /// A client that gives up can hide a proxy's missing timeout, so one request at a time has none to speak of.
    func sendTraffic() {
        guard let url = exam.trafficURL, runningSince != nil else { return }

        let isPatient = !hasPatientRequest
        hasPatientRequest = true
        host.fetch(ProbeRequest(page: expanding(url), timeout: .seconds(isPatient ? 900 : 10)), at: agent) {
            [weak self] result in
            guard let self else { return }
            hasPatientRequest = hasPatientRequest && !isPatient
            if traffic?.page == nil || result.status == .passing {
                traffic = result
            }
        }
    }

    private func expanding(_ text: String) -> String {
        if let known = expansions[text] {
            return known
        }

        let expanded = variables.compactMap { $0.cut(at: "=") }.reduce(text) { text, variable in
            text.replacing("${\(variable.0)}", with: variable.1).replacing("$" + variable.0, with: variable.1)
        }
        expansions[text] = expanded
        return expanded
    }

    func run(
        _ script: String,
        as role: ProgramLaunch.Role,
        within limit: Duration,
        onExit: @escaping (Int32, String) -> Void
    ) {
        var launch = ProgramLaunch(["/bin/sh", "-c", script], as: role, agent: agent, onExit: onExit)
        launch.variables = variables
        launch.limit = limit
        host.start(launch)
    }
}

extension ProbeResult {
    /// The output without the body of the response.
    var summary: String { output.cut(at: " Output: ")?.0 ?? output }
}
