// SPDX-License-Identifier: MIT

import FakeConsul

/// Starts a cluster, and runs programs beside it until the work is done, in real or in virtual time. It blocks.
package typealias ProgramDriver =
    @Sendable (_ job: Int, _ seed: UInt64, _ begin: @escaping ProgramWork) throws -> RunRemarks

/// Starts work on the simulation's thread, which calls `done` once. Returns the closure that makes it end early.
package typealias ProgramWork = (any ProgramHost, _ done: @escaping () -> Void) -> (_ reason: String?) -> Void

extension RunningScenario {
    /// The reason with which a cancelled run is aborted.
    static let interruption: String = "the run was interrupted"
}

/// The limitations of one run of programs.
package struct RunRemarks: Sendable {
    /// The reasons why the run says nothing about the program, each with its advice.
    package var gaps: [String]
    /// The rules whose violations the gaps can have caused.
    package var voidedRules: Set<ClientRule>
    /// The circumstances that rarely matter.
    package var notes: [String] = []
    /// The notes about refused connections, which are gaps only if the program stays unhealthy.
    package var closedPorts: [String] = []
    /// The description of the writes that were refused, which is a gap only if the program fails.
    package var refusedChange: String?
    /// True if another attempt may have no gap.
    package var needsRepetition = false
    /// The description of a thread that ended the run by never sleeping.
    package var busyThread: String?
    /// The gap that has ended the run early, if any.
    package var abortReason: String?

    package init(gaps: [String] = []) {
        self.gaps = gaps
        voidedRules = gaps.isEmpty ? [] : Set(ClientRule.all)
    }
}

extension ClientRule {
    /// A missing server can make a program stop, exit or start over. It doesn't change the requests themselves.
    package static let needingOtherServers = all.filter {
        ![.noTimeout, .ignoresAnIndexThatGoesBack, .losesUpdates, .breaksALock, .waitsForSilentInstance].contains($0)
    }
    /// A check with a wrong status can keep a service unhealthy, and end sessions.
    package static let needingHealthChecks: [Self] = [
        .neverBecomesHealthy, .doesNotRestoreItsChecks, .doesNotReacquireItsLock, .missesRenewals,
        .sendsFailingRequests, .exits,
    ]
}

extension Scenario {
    /// Returns its cluster, for programs in virtual time.
    package func makeTestbedForPrograms(seed: UInt64) throws(FakeConsulError) -> EmbeddedTestbed {
        let configuration = try withErrorLocations { () throws(FakeConsulError) in
            try EmbeddedTestbed.configuration(
                settings,
                simulation: simulationSettings,
                readDatacenter: DatacenterSource.read
            )
        }
        return .forPrograms(configuration, seed: seed, startTime: startTime)
    }
}

/// The number of runs that may be performed at a time. It falls while the machine is overloaded.
struct JobLimit {
    private(set) var jobs: Int
    private var runningCount = 0
    /// The number of consecutive runs that found the machine overloaded although they ran alone.
    private var failuresAlone = 0

    init(jobs: Int) {
        self.jobs = jobs
    }

    /// True if the machine is too busy for any run.
    var isExhausted: Bool { failuresAlone >= 3 }

    /// Returns the current limit, or nil if the run has to wait.
    mutating func start() -> Int? {
        guard runningCount < jobs else { return nil }

        runningCount += 1
        return jobs
    }

    /// - Parameter limit: the result of `start`.
    mutating func end(startedAt limit: Int, wasOverloaded: Bool) {
        failuresAlone = wasOverloaded && runningCount == 1 ? failuresAlone + 1 : 0
        // An overload affects all runs, but only the first of them lowers the limit.
        if wasOverloaded, limit == jobs, runningCount > 1 {
            jobs = max(1, min(jobs, runningCount) / 2)
        }
        runningCount -= 1
    }
}

/// A `ProgramDriver` for real time. On an overloaded machine, it asks for repetitions, and runs fewer at a time.
package final class RealTimeDriver: Sendable {
    /// The caller blocks while the simulation's thread uses the closure.
    private struct Handover: @unchecked Sendable {
        let begin: ProgramWork
    }

    private let cluster: Scenario
    private let jobs: Int
    private let certificate: (file: String, key: String)?
    private let detectsOverload: Bool
    private let isCancelled: @Sendable () -> Bool
    private let limit: Locked<JobLimit>
    private let changed = ConditionVariable()

    private static let overload = "the machine was overloaded: repeat the run when it is less busy"

    /// - Parameter certificate: for HTTPS. With it, the first client agent gets Consul's usual ports.
    package init(
        _ cluster: Scenario,
        jobs: Int,
        certificate: (file: String, key: String)?,
        detectsOverload: Bool,
        isCancelled: @escaping @Sendable () -> Bool
    ) {
        self.cluster = cluster
        self.jobs = jobs
        self.certificate = certificate
        self.detectsOverload = detectsOverload
        self.isCancelled = isCancelled
        limit = Locked(JobLimit(jobs: jobs))
    }

    package func perform(seed: UInt64, begin: @escaping ProgramWork) throws -> RunRemarks {
        var startLimit: Int?
        limit.wait(on: changed) {
            startLimit = $0.start()
            return startLimit != nil
        }

        let result = Locked<Result<Bool, any Error>?>(nil)
        let ended = ConditionVariable()
        Task { [work = Handover(begin: begin)] in
            do {
                let wasOverloaded = try await run(work, seed: seed)
                result { $0 = .success(wasOverloaded) }
            } catch {
                result { $0 = .failure(error) }
            }
            ended.broadcast()
        }
        result.wait(on: ended) { $0 != nil }

        let wasOverloaded = (try? result { $0 }?.get()) == true
        limit { $0.end(startedAt: startLimit ?? jobs, wasOverloaded: wasOverloaded) }
        changed.broadcast()
        _ = try result { $0 }?.get()

        var remarks = RunRemarks(gaps: wasOverloaded ? [Self.overload] : [])
        remarks.needsRepetition = wasOverloaded && !limit { $0.isExhausted }
        if limit({ $0.jobs }) < jobs {
            remarks.notes = ["because of an overload, test cases were repeated, and fewer ran at a time"]
        }
        return remarks
    }

    /// Returns true if an overload has ended the run.
    private func run(_ work: Handover, seed: UInt64) async throws -> Bool {
        let consul = try await startCluster(seed: seed)
        let wasOverloaded: Bool? = await consul.withTestbed { [self] testbed, loop, variables, done in
            let host = RealTimeHost(on: testbed, loop, environment: variables)
            // Many programs start at once, which is no problem until the faults begin.
            let watchdog = OverloadWatchdog(of: host.launcher, on: loop) { [self] in
                detectsOverload && testbed.state.injectionCount > 0
            }
            var isOverloaded = false
            let abort = work.begin(host) { done(isOverloaded) }

            func watch() {
                isOverloaded = watchdog.wasOverloaded || limit { $0.isExhausted }
                guard !isOverloaded, !isCancelled() else { return abort(Self.overload) }
                loop.schedule(after: .milliseconds(250), owner: testbed) { _ in watch() }
            }
            watch()
        }
        await consul.stop()
        return wasOverloaded ?? false
    }

    private func startCluster(seed: UInt64) async throws -> FakeConsul {
        var options = cluster.options
        options.seed = seed
        guard let certificate else { return try await FakeConsul.startForPrograms(options) }
        guard options.copyOf == nil, cluster.datacenters.isEmpty, cluster.servers < 8 else {
            ConfigurationLoader.printOnce(
                "in this cluster, the agent is not at localhost:8500, so the program must use CONSUL_HTTP_ADDR"
            )
            return try await FakeConsul.startForPrograms(options)
        }

        // Each agent's ports are 1,000 above those of the one before, and the program uses the first client agent.
        let port = 8_500 - 1_000 * (cluster.clients > 0 ? cluster.servers : 0)
        let settings: JSONValue = [
            "ports": ["https": .number(port + 1)],
            "tls": ["https": ["cert_file": .string(certificate.file), "key_file": .string(certificate.key)]],
        ]
        options.configuration = (try? TLSContext.client(nil, verifies: false)) == nil ? "" : settings.compact

        do {
            return try await FakeConsul.startForPrograms(
                options,
                defaults: cluster.options.configuration,
                firstPort: port
            )
        } catch {
            // The program might reach a real agent.
            throw FakeConsulError(
                "with -jobs 1, the agents need fixed ports: \(error). If the program uses CONSUL_HTTP_ADDR, omit that flag"
            )
        }
    }
}
