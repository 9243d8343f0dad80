// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// One copy of a program on its own machine, with its supervisor and its probes.
package final class Replica {
    /// The way to read the program's current state. A URL or a path may contain variables, such as `$TMPDIR`.
    package enum StateSource: Sendable {
        case url(String)
        case file(String)
        case command(String)
    }

    /// The result of reading a `StateSource`.
    struct Reading {
        /// Nil if there was no response, or no file.
        var text: String?
        /// The HTTP status, or the exit status.
        var status = 0
        /// A description of the result, for the case that it is a failure.
        var error = ""
    }

    /// The name in faults and timelines.
    package let name: String
    package let agent: Int
    /// Its environment variables, as `NAME=value`.
    let variables: [String]
    package private(set) var process: ApplicationProcess?
    /// The latest start, or the end of the latest freeze; nil while the program doesn't run.
    package private(set) var runningSince: Instant?
    /// The latest start; nil before the first.
    private(set) var startedAt: Instant?
    package private(set) var lastExit: (at: Instant, status: Int32, summary: String)?
    package private(set) var hasLeftChildren = false
    /// The number of exits in a row that came soon after a start.
    package private(set) var quickExits = 0
    /// The latest state; nil if reading it has failed, or the program doesn't run.
    package private(set) var state: String?
    package private(set) var stateError = ""
    /// The latest response of the state's URL, if its status was an error.
    package private(set) var errorPage: String?
    /// The best result of `sendTraffic`: a success, or else an error status.
    package private(set) var traffic: ProbeResult?
    package private(set) var firstRequest: Instant?
    /// The first successful request since its latest start.
    package private(set) var firstSuccess: Instant?
    package var lastFailure: Instant?
    package var locks: [ClusterInspector.HeldLock] = []
    /// False to restart it without a back-off.
    var delaysRestarts = true
    /// If set, it gets the lines of the output in place of the timeline.
    var onLine: (((text: String, isError: Bool)) -> Void)?
    /// False to read standard error and standard output as one stream. See `ProgramLaunch.onErrorLine`.
    var separatesErrors = true
    /// The time after each start during which it can't listen yet.
    var startsIn = Duration.zero
    /// See `ProgramLaunch.isMonitor`.
    var isMonitor = false
    /// Decides whether it goes on, if its main process has exited with this status and others are left.
    var outlivesMainProcess: ((_ status: Int32, _ hasNewDaemon: Bool) -> Bool)?
    /// Called when the program has exited, unless a fault has killed it.
    var onExit: ((_ wasTerminated: Bool) -> Void)?

    private let command: [String]
    private let tokenRules: String?
    private unowned let host: any ProgramHost
    private let testbed: Testbed
    private var handle: (any ProgramHandle)?
    /// The time at which a step has last sent each signal to this process; `.latest` while a freeze holds it.
    private var signalTimes: [Action.Signal: Instant] = [:]
    private var hasPatientRequest = false
    private var lastTrafficFailure: Instant?
    private var awaitsTrafficSuccess = false
    private var expansions: [String: String] = [:]
    /// The first and the last lines since its latest start.
    private var lines: [String] = []
    /// The last line on standard error since its latest start, except for those of a stack trace.
    private var lastError: (at: Instant, text: String)?

    /// A process that lasts this long has started successfully.
    package static let minUptime = Duration.seconds(30)
    /// The limit for a file or a response.
    static let maxTextSize = 1 << 20
    private static let maxLines = 16
    /// The time after a signal within which an exit counts as its result. It is also the grace period of `leave`.
    private static let maxStopTime = Duration.seconds(30)
    /// An older line on standard error is not taken for the reason of an exit.
    private static let maxErrorAge = Duration.seconds(1)
    private static let stateTimeout = Duration.seconds(5)

    /// - Parameters:
    ///   - variables: additional environment variables of the program and its probes, as `NAME=value`.
    ///   - tokenRules: the ACL rules of a token that the cluster has; nil for the management token.
    package init(
        _ name: String,
        command: [String],
        variables: [String],
        tokenRules: String?,
        agent: Int,
        on host: any ProgramHost
    ) {
        self.name = name
        self.command = command
        self.variables = variables
        self.tokenRules = tokenRules
        self.agent = agent
        self.host = host
        testbed = host.testbed
    }

    package var hasFinished: Bool { lastExit?.status == 0 && runningSince == nil }

    /// The output for a report.
    package var output: [String] { lines.map { testbed.hidingSecrets(in: $0).shortenedInTheMiddle(to: 300) } }

    /// Does with the program what the cluster has done with its process.
    package func follow(_ new: ApplicationProcess) {
        let old = process
        process = new
        state = nil

        if new.state == .dead {
            handle.take()?.kill()
            runningSince = nil
        } else if handle == nil {
            // Supervisors back off too, and a start can be expensive.
            let delay = quickExits < 3 || !delaysRestarts ? 0 : min(120, 5 * quickExits * quickExits)
            testbed.after(.seconds(delay)) { [weak self] in self?.launch(new) }
        } else if new.state != old?.state {
            signalTimes = signalTimes.mapValues { min($0, testbed.now) }
            handle?.setFrozen(new.state == .frozen)
            runningSince = new.state == .frozen ? nil : testbed.now
        } else if new.isTerminating {
            handle?.signalMainProcess(SIGTERM)
        }
    }

    /// Ignores all further events of its process.
    package func detach() {
        process = nil
        onExit = nil
    }

    /// Sends SIGTERM, without telling the cluster.
    func terminate() {
        handle?.setFrozen(false)
        handle?.signalMainProcess(SIGTERM)
    }

    /// True while it runs or is frozen.
    var hasProcess: Bool { handle != nil }
    /// True if a step has just sent a signal that ends programs.
    var isStoppingAfterSignal: Bool { recentSignals.contains(where: \.endsProgram) }
    /// The signals that an exit at this time can be the result of.
    var recentSignals: Set<Action.Signal> { Set(signalTimes.filter { $1 >= testbed.now - Self.maxStopTime }.keys) }

    func send(_ signal: Action.Signal) {
        signalTimes[signal] = process?.state == .frozen ? .latest : testbed.now
        testbed.note("gets " + signal.rawValue, from: name, isEvidence: true)
        handle?.signalMainProcess(signal.number)
    }

    /// Starts it without a process in the cluster, so that no fault hits it.
    func startUnsupervised() {
        launch(as: nil)
    }

    /// True once it has been started for the first time.
    var hasStarted: Bool { process != nil || handle != nil }

    private func launch(_ new: ApplicationProcess) {
        if process == new, new.state == .running, handle == nil {
            launch(as: new.sender)
        }
    }

    private func launch(as sender: Request.Sender?) {
        var launch = ProgramLaunch(command, as: .program, agent: agent) { [weak self] status, _ in
            if self?.process?.sender == sender {
                self?.exited(with: status)
            }
        }
        launch.variables =
            variables + (tokenRules.map { ["CONSUL_HTTP_TOKEN=" + testbed.state.token(for: $0)] } ?? [])
        launch.sender = sender
        launch.startsIn = startsIn
        launch.isMonitor = isMonitor
        launch.outlivesMainProcess = outlivesMainProcess
        signalTimes = [:]
        launch.onLine = { [weak self] in self?.record(line: $0, isError: false) }
        if separatesErrors {
            launch.onErrorLine = { [weak self] in self?.record(line: $0, isError: true) }
        }
        lines = []
        lastError = nil
        firstSuccess = nil
        startedAt = testbed.now
        runningSince = testbed.now
        handle = host.start(launch)
    }

    private func record(line: String, isError: Bool) {
        guard !line.allSatisfy(\.isWhitespace) else { return }

        onLine?((line, isError))
        if isError, line.first != " " {
            lastError = (testbed.now, line)
        }
        guard line != lines.last else { return }

        lines.append(line)
        if lines.count > Self.maxLines {
            lines[(Self.maxLines / 2 - 1)...(Self.maxLines / 2)] = ["..."]
        }
        // Indented lines are usually those of a stack trace.
        if line.first != " ", onLine == nil {
            testbed.noteOutput(line, from: name)
        }
    }

    /// The two lines that best explain an exit at this time. Other output can't displace an error.
    private var reasonForExit: String {
        // Runtimes print their error before or after its stack trace.
        var last = Array(lines.filter { $0.first != " " && $0 != "..." }.suffix(2))
        if let lastError, testbed.now - lastError.at <= Self.maxErrorAge, !last.contains(lastError.text) {
            last = [lastError.text] + last.suffix(1)
        }
        return last.joined(separator: " / ").shortenedInTheMiddle(to: 200)
    }

    private func exited(with status: Int32) {
        guard handle != nil else { return }

        let reason = reasonForExit
        let details = reason.isEmpty ? "" : " (\(testbed.hidingSecrets(in: reason)))"
        lastExit = (testbed.now, status, "exits with status \(status)" + details)
        quickExits = testbed.now - (runningSince ?? testbed.now) < Self.minUptime ? quickExits + 1 : 0
        hasLeftChildren = handle?.hasChildren == true
        // SIGUSR1 stops HAProxy gracefully, and SIGWINCH does that for Apache.
        let hasStoppedGracefully = status == 0 && recentSignals.contains { $0 != .hangUp }
        let wasTerminated = process?.isTerminating == true || isStoppingAfterSignal || hasStoppedGracefully
        if process == nil {
            runningSince = nil
        } else {
            _ = try? testbed.perform(
                .exitApplication(name, status: Int(status), reason: wasTerminated && status == 0 ? "" : reason)
            )
        }
        onExit?(wasTerminated)
    }

    /// Records one of its requests to Consul, which has ended.
    package func record(_ request: JournalEntry) {
        firstRequest = firstRequest ?? testbed.now
        if !request.hasFailed {
            firstSuccess = firstSuccess ?? testbed.now
        }
    }

    /// Forgets the events of an earlier schedule.
    package func forgetFailures() {
        lastExit = nil
        lastFailure = nil
        lastTrafficFailure = nil
        quickExits = 0
    }

    // MARK: The state and the traffic

    package func queryState(from source: StateSource, completion: @escaping () -> Void) {
        read(source, within: Self.stateTimeout) { [self, asked = process] reading in
            var text = reading.text
            if case .url = source {
                errorPage = text != nil && !(200...299).contains(reading.status) ? reading.error : nil
            } else if reading.status != 0 {
                text = nil
            }

            state = process == asked ? text : nil
            stateError = text == nil ? reading.error : stateError
            completion()
        }
    }

    /// Reads a source from the replica's own machine.
    func read(_ source: StateSource, within limit: Duration, completion: @escaping (Reading) -> Void) {
        switch source {
        case .url(let url):
            fetch(ProbeRequest(page: expanding(url), timeout: limit), completion: completion)
        case .file(let path):
            completion(
                Reading(
                    text: ourPath(of: expanding(path)).flatMap(Self.read),
                    error: "a missing or special file, " + path
                )
            )
        case .command(let script):
            let deadline = testbed.now + limit
            run(script, as: .state, within: limit) { [testbed] status, output in
                let isInTime = testbed.now < deadline
                let end = isInTime ? "status \(status)" : "a timeout after \(GoDuration.format(limit))"
                let error = "\(end) and the output \(GoQuote.quote(String(output.suffix(200))))"
                completion(Reading(text: isInTime ? output : nil, status: Int(status), error: error))
            }
        }
    }

    /// Sends a request from the replica's own machine.
    func fetch(_ request: ProbeRequest, completion: @escaping (Reading) -> Void) {
        host.fetch(request, at: agent) {
            completion(Reading(text: $0.page, status: $0.statusCode ?? 0, error: $0.summary))
        }
    }

    /// Returns the path at which we can read a file of its machine.
    func ourPath(of path: String) -> String? {
        host.disks.ourPath(of: path, at: agent)
    }

    private static func read(_ path: String) -> String? {
        guard Files.isRegular(path) else { return nil }
        return (try? Files.read(path, limit: maxTextSize)).map { String(decoding: $0, as: UTF8.self) }
    }

    /// A client that gives up can hide a proxy's missing timeout, so one request at a time has none to speak of.
    package func sendTraffic(to url: String) {
        guard runningSince != nil else { return }

        let isPatient = !hasPatientRequest
        hasPatientRequest = true
        host.fetch(ProbeRequest(page: expanding(url), timeout: .seconds(isPatient ? 900 : 10)), at: agent) {
            [weak self] result in
            guard let self else { return }
            hasPatientRequest = hasPatientRequest && !isPatient
            noteTraffic(result)
            if traffic?.page == nil || result.status == .passing {
                traffic = result
            }
        }
    }

    /// Adds the first failure after a minute without any to the timeline, and the next success.
    private func noteTraffic(_ result: ProbeResult) {
        // Until the first success, the program is still starting.
        guard traffic?.status == .passing else { return }

        let hasFailed = result.status != .passing
        let wasHealthy = lastTrafficFailure.map { testbed.now - $0 > .seconds(60) } ?? true
        if hasFailed ? wasHealthy : awaitsTrafficSuccess {
            let event = hasFailed ? "fails: " + result.summary : "succeeds again"
            testbed.note("a request to \(name) \(event)", from: "traffic", isEvidence: true)
            awaitsTrafficSuccess = hasFailed
        }
        lastTrafficFailure = hasFailed ? testbed.now : lastTrafficFailure
    }

    func expanding(_ text: String) -> String {
        if let known = expansions[text] {
            return known
        }

        let expanded = ShellCommand.expand(text, with: variables + host.environment(at: agent))
        expansions[text] = expanded
        return expanded
    }

    /// Runs a script with its variables. A state command runs on its machine, and a setup command without one.
    package func run(
        _ script: String,
        as role: ProgramLaunch.Role,
        within limit: Duration,
        onExit: @escaping (Int32, String) -> Void
    ) {
        var launch = ProgramLaunch(["/bin/sh", "-c", script], as: role, agent: agent, onExit: onExit)
        launch.variables = variables
        launch.hasMachine = role != .setup
        launch.limit = limit
        host.start(launch)
    }
}

extension ProbeResult {
    /// The output without the body of the response.
    package var summary: String { output.cut(at: " Output: ")?.0 ?? output }
}
