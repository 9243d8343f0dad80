// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulTracer
@testable import Scenarios

/// Runs the probes of `Tests/TracerProbe`, and shell scripts, in virtual time.
@Suite(.enabled(if: TestSystem.permitsTracing, "needs Linux on x86-64, with ptrace and seccomp"))
struct TracerTests {
    let folder = TemporaryDirectory()
    let probe = ShellCommand.quoted(Bundle.main.bundlePath + "/TracerProbe")

    #if os(Linux) && arch(x86_64)
    @Test(arguments: SystemCall.all.map(\.name))
    func systemCall_passesItsProbe(name: String) {
        var expected = "ok"
        if case .unsupported? = SystemCall.all.first(where: { $0.name == name })?.handling {
            expected +=
                "\nTracerProbe uses the system call \(name), which virtual time doesn't support: turn that off, or pass -real-time"
        } else if case .privileged? = SystemCall.all.first(where: { $0.name == name })?.handling {
            expected +=
                "\nTracerProbe was denied the system call \(name), which virtual time doesn't permit: if it needs that, pass -real-time"
        }
        expectEqual(TracedRun.runScript("cd $TMPDIR; \(probe) \(name)"), expected)
    }

    @Test func everySystemCall_isClassifiedOnce() {
        let others = SeccompFilter.harmless + SeccompFilter.privileged + SeccompFilter.missing
        let numbers = SystemCall.all.map(\.number) + others.map(Int.init)
        expectEqual(numbers.sorted(), Array(0...336) + Array(424...469))
    }

    /// On a busy machine, the tracer can poll for a minute while a program waits for the CPU. That is no computation.
    @Test func pollingTime_coversRepeatedWaits_butNoActivity() throws {
        // A detector changes the affinity and the signal mask of its thread.
        let results = Threads.map([0]) { processor -> (waited: Duration, counted: Duration, afterActivity: Duration)? in
            guard var detector = try? IdleDetector(processor: processor) else { return nil }

            detector.wait()
            let start = IdleDetector.time(of: CLOCK_THREAD_CPUTIME_ID)
            detector.wait()
            let waited = IdleDetector.time(of: CLOCK_THREAD_CPUTIME_ID) - start
            detector.wait()
            let counted = detector.pollingTime

            detector.recordActivity(of: nil)
            detector.wait()
            return (waited, counted, detector.pollingTime)
        }

        let times = try require(results[0])
        expect(times.counted >= times.waited)
        expectEqual(times.afterActivity, times.counted)
    }
    #endif

    @Test(arguments: [
        "ignored_signal", "stop_and_continue", "polling_the_clock", "spinning_for_a_clock_reader", "half_close",
        "large_transfer", "denied_calls", "wake", "requeue",
        "signals_during_injection", "control_messages", "look_up consul.service.consul", "look_up $HOSTNAME",
    ])
    func program_behavesAsOnLinux(name: String) {
        expectEqual(TracedRun.runScript("\(probe) \(name)"), "ok")
    }

    /// A new child has copies of all our descriptors, including the one whose closing tells the program of a refusal.
    @Test func refusal_arrivesAtOnce_whileAnotherThreadStartsCommands() {
        let isRunning = Locked(true)
        defer { isRunning { $0 = false } }
        Threads.start {
            while isRunning({ $0 }), let child = try? ChildProcess(inForeground: ["/bin/true"], environment: []) {
                while waitpid(child.id, nil, 0) < 0, errno == EINTR {}
            }
        }

        expectEqual(TracedRun.runScript("\(probe) many_refusals"), "ok")
    }

    @Test func loopThatChecksASocket_letsTheClockMove() {
        expect(TracedRun.runScript("\(probe) busy_wait"), contains: "ok\nthe program checks a socket in a loop")
    }

    @Test(arguments: ["raw_socket", "packet_socket", "unknown_option"])
    func deniedFeature_getsANote(name: String) {
        expect(TracedRun.runScript("\(probe) \(name)"), contains: "ok\nTracerProbe was denied")
    }

    @Test func jvm_getsTheTemporaryFolder_beforeItsOwnOptions() {
        let output = TracedRun.runScript("echo $JAVA_TOOL_OPTIONS", variables: ["TMPDIR=/a", "JAVA_TOOL_OPTIONS=-Dx"])
        expectEqual(output, #"-Djava.io.tmpdir="/a" -XX:-UsePerfData -Dx"#)
    }

    @Test func log_hasCallsAndMovesOfTheClock() throws {
        var run = TracedRun()
        run.logPath = folder.path + "/log"
        _ = TracedRun.runScript("sleep 5", with: run)

        let log = String(decoding: try Files.read(folder.path + "/log") ?? [], as: UTF8.self)
        expect(log, contains: "nanosleep")
        expect(log, contains: "the clock moves by")
    }

    @Test func selfTest_passes() throws {
        try TracedRun.selfTest()
    }

    @Test func procFolder_hasTheIDsThatAProgramSees() {
        expectEqual(TracedRun.runScript("sleep 9 & sleep 1; cat /proc/$!/comm"), "sleep")
    }

    @Test func randomness_followsTheSeed() {
        let script = "\(probe) getrandom print; cat /proc/sys/kernel/random/uuid"
        expectEqual(TracedRun.runScript(script), TracedRun.runScript(script))
    }

    #if os(Linux) && arch(x86_64)
    @Test func run_releasesItsClock_alsoIfAThreadIsKilledInAWait() throws {
        let configuration = try EmbeddedTestbed.configuration("", simulation: .null)
        let isReleased = Threads.map([configuration]) { configuration in
            weak var clock: SharedClock?
            var hasHadClock = false
            _ = TracedRun().perform(on: .forPrograms(configuration, seed: 1)) { host, done in
                let program = host.start(ProgramLaunch(["sleep", "99"], as: .program, agent: 0) { _, _ in done() })
                host.testbed.after(.seconds(1)) {
                    clock = (program as? TracedProgram)?.kernel?.clock
                    hasHadClock = clock != nil
                    program.kill()
                }
            }
            return hasHadClock && clock == nil
        }
        expectEqual(isReleased, [true])
    }
    #endif

    // MARK: Gaps

    @Test func realServer_isNamed_andGetsNoConnection() throws {
        for (address, name) in [
            (SocketAddress(ip: "127.0.0.1", port: 0), "refused"),
            (SocketAddress(unixPath: folder.path + "/s"), "refused_unix"),
        ] {
            let address = try require(address)
            let server = try Sockets.open(address.family, .stream)
            defer { closeDescriptor(server) }
            try Sockets.bind(server, to: address)
            listen(server, 1)

            let place = address.isIP ? "\(try require(SocketAddress(boundTo: server)).port)" : folder.path + "/s"
            let output = TracedRun.runScript("\(probe) \(name) \(place)")
            expect(output.hasPrefix("ok\n"), output)
            let isUnreachable = address.isIP || TestSystem.permitsNamespaces
            expect(output, contains: place + (isUnreachable ? " has refused a connection" : " is not on"))
            if address.isIP {
                expectEqual(accept(server, nil, nil), -1)
            }
        }
    }

    @Test func outsideHost_isNamed() {
        expect(TracedRun.runScript("\(probe) look_up db.example"), contains: "needs db.example, which is outside")
    }

    // MARK: Files

    @Test(.enabled(if: TestSystem.permitsNamespaces, "needs namespaces"))
    func files_ofTheUser_stayAsTheyAre() {
        folder.write(Array("old".utf8), to: "changed")
        folder.write([], to: "removed")

        let script = "cd \(folder.path); cat changed; echo new > changed; rm removed; mkdir added; cat changed; ls"
        for _ in 1...2 {
            expectEqual(TracedRun.runScript(script), "oldnew\nadded\nchanged")
        }
        expectEqual(try? Files.names(in: folder.path), ["changed", "removed"])
        expectEqual(folder.content("changed"), Array("old".utf8))
    }

    @Test(.enabled(if: TestSystem.permitsNamespaces, "needs namespaces"))
    func files_getVirtualTimes_withoutAnEvent() {
        expectEqual(TracedRun.runScript("cd \(folder.path); \(probe) watched_folder"), "ok")
    }

    @Test(.enabled(if: TestSystem.permitsNamespaces, "needs namespaces"))
    func files_ofTheKernel_areReadOnly() {
        let script = "for path in /dev /sys/kernel /proc/sys/kernel/panic; do test -w $path && echo $path; done"
        expectEqual(TracedRun.runScript(script), "")
    }

    // MARK: Faults

    /// Runs a script on the machine of the client agent, and returns its exit status and its output.
    private func run(
        _ script: String,
        at seconds: Int,
        usesNamespaces: Bool = true,
        _ action: @escaping @Sendable (Testbed, any ProgramHandle) -> Void
    ) throws -> String {
        let configuration = try EmbeddedTestbed.configuration(
            "",
            simulation: ["servers": .number(1), "clients": .number(1)]
        )
        return Threads.map([script]) { script in
            var result = ""
            var run = TracedRun()
            run.usesNamespaces = usesNamespaces
            let remarks = run.perform(on: .forPrograms(configuration, seed: 1)) { host, done in
                var launch = ProgramLaunch(["/bin/sh", "-c", script], as: .program, agent: 1) {
                    result = "\($0) \($1)"
                    done()
                }
                launch.variables = (try? host.disks.makeFolder()).map { ["TMPDIR=" + $0.path] } ?? []
                launch.limit = .seconds(600)
                let program = host.start(launch)
                host.testbed.after(.seconds(seconds)) { action(host.testbed, program) }
            }
            return result + remarks.gaps.joined()
        }[0]
    }

    @Test func connectAndKeepAlive_timeOut_whenTheNetworkIsCut() throws {
        let output = try run("\(probe) network_timeouts 10.127.0.1", at: 10) { testbed, _ in
            _ = try? testbed.perform(.inject(Injection(.partition([["s1"]]))))
        }
        expectEqual(output, "0 ok\n")
    }

    @Test(arguments: [true, false])
    func fullDisk_failsTheCallsThatNeedSpace(usesNamespaces: Bool) throws {
        let script = "cd $TMPDIR; \(probe) full_disk"
        let output = try run(script, at: 10, usesNamespaces: usesNamespaces) { testbed, _ in
            _ = try? testbed.perform(.inject(Injection(.fillDisk("machine:c1"))))
        }
        expectEqual(output, "0 ok\n")
    }

    @Test(arguments: [true, false])
    func clockOffset_movesTheWaitsForADate(usesNamespaces: Bool) throws {
        let output = try run("\(probe) clock_jump", at: 10, usesNamespaces: usesNamespaces) { testbed, _ in
            _ = try? testbed.perform(.inject(Injection(.skewClock("machine:c1", offset: .seconds(60)))))
        }
        expectEqual(output, "0 ok\n")
    }

    @Test func freeze_delaysTheTimersOfChildren() throws {
        let output = try run("a=$(date +%s); sleep 10; echo $(($(date +%s) - a))", at: 5) { testbed, program in
            program.setFrozen(true)
            testbed.after(.seconds(60)) { program.setFrozen(false) }
        }
        expectEqual(output, "0 65\n")
    }

    @Test func terminate_reachesTheHandler() throws {
        expectEqual(
            try run("trap 'sleep 3; exit 7' TERM; sleep 99 & wait", at: 5) { $1.signalMainProcess(SIGTERM) },
            "7 "
        )
    }

    @Test func kill_includesDetachedChildren() throws {
        let output = try run("(setsid sleep 9999 & echo $!); sleep 99", at: 5, usesNamespaces: false) {
            $1.kill()
        }
        let words = output.split(whereSeparator: \.isWhitespace)
        expectEqual(words.first, "137")
        expectEqual((try? Files.read("/proc/\(try require(words.last))/cmdline")) ?? [], [])
    }
}
