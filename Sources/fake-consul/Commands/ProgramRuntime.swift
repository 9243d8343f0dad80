// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTracer
import Scenarios

/// The parts with which both `exam` and `scenario run` run programs: the choice of a clock, a driver, and Ctrl-C.
final class ProgramRuntime: Sendable {
    private let signal = Locked<Int32?>(nil)

    /// The signal that has interrupted the work.
    var interruption: Int32? { signal { $0 } }

    @Sendable func isCancelled() -> Bool {
        interruption != nil
    }

    /// Throws unless programs can run safely: in virtual time, or in real time if the user has asked for that.
    ///
    /// - Parameter cure: the sentence that says how to run without virtual time.
    static func prepare(isVirtual: Bool, cure: String = realTimeCure) throws {
        guard isVirtual else { return try DefaultPort.requireFree(or: "run without -real-time") }
        try requireVirtualTime(because: cure)
    }

    static let realTimeCure: String = "To run the programs on your real disk and network instead, pass -real-time."

    /// Prepares virtual time, or throws. Call it on the main thread, before any other one starts.
    static func requireVirtualTime(because reason: String) throws {
        do throws(TracingError) {
            try TracedRun.selfTest()
        } catch {
            throw CommandError("Virtual time \(error). \(reason)")
        }
        TracedRun.prepareProcess()
    }

    /// The next full minute. A new certificate is valid then, and timers have the same phase in each run.
    private static let present = Instant(nanoseconds: 0) + .seconds((WallClock().now.seconds / 60 + 1) * 60)

    /// Returns a scenario with the time of `-start-time`. By default, programs in virtual time get the present.
    static func settingStartTime(of scenario: Scenario, for call: CommandCall, isVirtual: Bool) throws -> Scenario {
        var time = isVirtual && scenario.startsProcesses && scenario.startTime == nil ? present : nil
        do {
            time = try call.values["start-time"].map(Scenario.parseStartTime) ?? time
        } catch let error as FakeConsulError {
            throw CommandError("-start-time: " + error.reason)
        }
        if time != nil || scenario.startTime != nil, scenario.hasRuleFiles, !scenario.startsProcesses {
            throw CommandError("A start time has no effect on rule files. To test their dates, run a real Prometheus")
        }
        guard let time else { return scenario }

        var scenario = scenario
        scenario.startTime = time
        scenario.source.flags.append("-start-time=" + Timestamp.rfc3339(nanoseconds: time.nanoseconds))
        return scenario
    }

    /// Returns the way in which the programs of scenarios run.
    ///
    /// - Parameter certificates: nil for real time.
    func scenarioEngine(inVirtualTimeWith certificates: ProgramCertificates?) -> ScenarioRunner.Engine {
        guard let certificates else {
            // The runs share the machine's ports.
            return .init(isVirtual: false, jobs: 1) { self.realTimeDriver(for: $0, jobs: 1, certificate: nil) }
        }
        return .init(isVirtual: true, jobs: TracedRun.processors) {
            self.virtualTimeDriver(for: $0, certificates: certificates)
        }
    }

    func realTimeDriver(for cluster: Scenario, jobs: Int, certificate: (file: String, key: String)?) -> ProgramDriver {
        let driver = RealTimeDriver(
            cluster,
            jobs: jobs,
            certificate: certificate,
            detectsOverload: Environment["FAKE_CONSUL_IGNORE_OVERLOAD"] == nil,
            isCancelled: isCancelled
        )
        return { try driver.perform(seed: $1, begin: $2) }
    }

    /// - Parameter maxBusyTime: nil for the default of `TracedRun`.
    func virtualTimeDriver(
        for cluster: Scenario,
        certificates: ProgramCertificates?,
        maxBusyTime: Duration? = nil
    ) -> ProgramDriver {
        { [self] job, seed, begin in
            var run = TracedRun()
            run.processor = job
            run.directory = cluster.directory
            run.maxBusyTime = maxBusyTime ?? run.maxBusyTime
            if let certificates {
                run.tls = certificates.material
                run.installFiles = certificates.installAuthority
            }
            run.logPath = Environment["FAKE_CONSUL_TRACER_LOG"]
            run.isCancelled = isCancelled

            var abort: ((String?) -> Void)?
            let remarks = run.perform(on: try cluster.makeTestbedForPrograms(seed: seed)) { abort = begin($0, $1) }
            abort?(remarks.abortReason ?? remarks.gaps.first)
            return remarks
        }
    }

    /// Does work on another thread while this one handles signals. Otherwise Ctrl-C would orphan the programs.
    func handlingSignals<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) throws -> Value {
        let loop = try EventLoop()
        let signals = SignalSource(ProgramLauncher.interrupts, on: loop) { [self] number in
            signal { $0 = $0 ?? number }
        }

        let result = Locked<Result<Value, any Error>>(.failure(CancellationError()))
        Threads.start {
            let value = Result(catching: work)
            result { $0 = value }
            loop.stop()
        }
        loop.run()
        signals.close()
        return try result { $0 }.get()
    }
}
