// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsul
@testable import FakeConsulHarness

extension VirtualExamTests {
    /// It registers only once, and has no timeout.
    private static let serviceWithTwoBugs = """
        put() { curl -sXPUT localhost:8500/v1/agent/"$@"; }
        until put service/register -fd '{"Name":"web","Check":{"TTL":"120s"}}'; do sleep 5; done
        while :; do put check/pass/service:web -f || echo heartbeat failed; sleep 40; done
        """

    @Test func exam_reportsEachBug_withItsOutputAndACommandThatRepeatsIt() async throws {
        let (verdict, report) = try await exam("-only frozen,search -seeds 12", Self.serviceWithTwoBugs)
        expectEqual(verdict, .failed)
        expectEqual(report.list("findings").map { $0.text("rule") }, ["no timeout", "registers once"])

        let finding = try require(report.list("findings").last)
        expect(finding.compact, contains: "prints: heartbeat failed")

        let path = Files.directory(of: BuiltCommand.path) + ":/usr/bin:/bin"
        let again = try await TestProcess(
            ["/bin/sh", "-c", finding.text("command")],
            environment: ["PATH": path, "no_proxy": "*"]
        ).wait()
        expect(again.output, contains: "FAIL: registers once (schedule)")
        expect(again.output, contains: "1 test case")
    }

    @Test func violationWithoutFaults_hidesNoOtherBug() async throws {
        let script = "while :; do curl -sm5 localhost:8500/v1/kv/a || sleep 9999; sleep 30; done"
        let (_, report) = try await exam(
            "-only no-faults,connection-refused -replicas 2 -claim leader=true",
            state: "echo leader=true",
            script
        )
        expectEqual(report.list("findings").map { $0.text("rule") }, ["does not recover", "two leaders"])
    }

    @Test func flood_endsItsRun() async throws {
        let script = "curl -sm5 'localhost:8500/v1/kv/a#[1-100000]'"
        let outcome = try await BuiltCommand.run(
            ["exam", "--", "sh", "-c", script],
            environment: ["FAKE_CONSUL_SCHEDULE": #"{"seed":1,"faults":[]}"#, "no_proxy": "*"]
        )
        expect(outcome.output, contains: "<- sends too many requests")
    }

    @Test(arguments: ["a", "b"])
    func tokenRules_limitTheProgram(key: String) async throws {
        let flags = #"-only no-faults,late-agent -token-rules key"a"{policy="read"}"#
        let script = """
            get() { curl -sm5 "localhost:8500/v1/kv/$1?token=$CONSUL_HTTP_TOKEN"; }
            get \(key); while :; do get a; sleep 30; done
            """
        let (verdict, report) = try await exam(flags, script)
        expectEqual(verdict, .passed, reasons(in: report))
        expectEqual(report.compact.contains("lacks 'key:read'"), key == "b")
    }

    @Test(
        arguments: [
            ("echo leader=true", .failed),
            ("[ $REPLICA = replica-1 ] && echo leader=true || echo leader=false", .passed),
        ] as [(String, CommandVerdict)]
    )
    func exam_allowsOneLeader(state: String, verdict: CommandVerdict) async throws {
        let result = try await exam("-only no-faults -replicas 2 -claim leader=true", state: state, Self.poller)
        expectEqual(result.verdict, verdict, reasons(in: result.report))
        expectEqual(result.report.list("findings").map { $0.text("rule") }, verdict == .passed ? [] : ["two leaders"])
    }

    @Test func restartedReplica_thatClaimsTheLeadership_isCounted() async throws {
        let script = """
            [ $REPLICA = replica-1 ] || [ -e $TMPDIR/s ] && role=leader
            echo ${role:-standby} > $TMPDIR/s; \(Self.poller)
            """
        let schedule = #"{"seed":1,"faults":[{"at":"5s","kind":"crash","selector":"replica-2","for":"5s"}]}"#
        let outcome = try await BuiltCommand.run(
            [
                "exam", "-json", "-replicas", "2", "-claim", "leader", "-state", "cat $TMPDIR/s", "--",
                "sh", "-c", script,
            ],
            environment: ["FAKE_CONSUL_SCHEDULE": schedule, "no_proxy": "*"]
        )
        expect(outcome.output, contains: "each say that it leads")
    }

    @Test(arguments: [("", .passed), (#","Check":{"TTL":"10m"}"#, .failed)] as [(String, CommandVerdict)])
    func restartedReplica_needNotRegisterAgain_ifItsServiceIsHealthy(
        check: String,
        verdict: CommandVerdict
    ) async throws {
        let script = """
            while :; do
                [ $(curl -sm5 -o /dev/null -w '%{http_code}' localhost:8500/v1/agent/service/web) = 404 ] &&
                    curl -sm5 -XPUT localhost:8500/v1/agent/service/register -d '{"Name":"web"\(check)}'
                sleep 10
            done
            """
        let schedule = """
            {"seed":1,"ongoing":["the process replica-1","service","web"],"faults":[\
            {"at":"5s","kind":"crash","selector":"replica-1","for":"1s"},{"at":"9s","kind":"crash","selector":"c1","for":"15s"}]}
            """
        let outcome = try await BuiltCommand.run(
            ["exam", "--", "sh", "-c", script],
            environment: ["FAKE_CONSUL_SCHEDULE": schedule, "no_proxy": "*"]
        )
        expectEqual(outcome.verdict, verdict, outcome.output)
    }

    @Test(arguments: [("{socket}", "$socket", ["leaks connections"]), ("3", "3", [])])
    func connectionsThatPileUp_getAWarning(new: String, current: String, rules: [String]) async throws {
        let script = """
            bash -c 'while :; do
                exec \(new)<>/dev/tcp/127.0.0.1/8500
                printf "GET /v1/kv/a HTTP/1.1\\r\\nHost: consul\\r\\n\\r\\n" >&\(current)
                sleep 2
            done'
            """
        let (verdict, report) = try await exam("-only no-faults", script)
        expectEqual(verdict, .passed, reasons(in: report))
        expectEqual(report.list("findings").map { $0.text("rule") }, rules)
    }

    @Test func repeatedOnly_selectsAllOfItsTestCases() async throws {
        let (_, report) = try await exam("-only no-faults -only frozen,no-faults", Self.poller)
        expectEqual(report.list("test_cases").map { $0.text("name") }, ["no-faults", "frozen"])
    }

    @Test func leftoverSchedule_isNamedInTheReport() async throws {
        let outcome = try await BuiltCommand.run(
            ["exam", "--", "sh", "-c", Self.poller],
            environment: ["FAKE_CONSUL_SCHEDULE": #"{"seed":1,"faults":[]}"#, "no_proxy": "*"]
        )
        expect(outcome.output, contains: "Note: FAKE_CONSUL_SCHEDULE is set, so only that run was performed.")
    }

    @Test func leaderWhoseStateCommandFails_isNotChecked() async throws {
        let state = "case ${REPLICA#replica-}$(ls $TMPDIR) in 1|2late) echo leader;; 2) echo standby;; *) exit 1; esac"
        let (_, report) = try await exam(
            "-only search -seeds 2 -replicas 2 -claim leader",
            state: state,
            "(sleep 60; [ $EXAM_CASE = calibration ] || touch $TMPDIR/late) & " + Self.poller
        )
        expect(report.compact, contains: "reading the state of the leader replica-1 has failed")
    }

    @Test func emptyState_isNone() async throws {
        let (verdict, report) = try await exam("-only no-faults -state=", Self.poller)
        expectEqual(verdict, .passed, reasons(in: report))
    }

    /// The search starts a second replica only for a program that writes.
    @Test(arguments: [("no-faults", "GET"), ("search -seeds 2", "PUT")])
    func replicaThatFinishesEarly_isNamed(testCase: String, method: String) async throws {
        let script = "[ $REPLICA = replica-2 ] && exit; curl -sX \(method) localhost:8500/v1/kv/own; " + Self.poller
        let (_, report) = try await exam("-only \(testCase) -replicas 2", script)
        expect(report.compact, contains: "replica-2 exits with status 0, but sends no request")
    }

    @Test(.enabled(if: TestSystem.hasOpenSSL))
    func productionSettings_work() async throws {
        let script = """
            while curl -fsS --cacert $CONSUL_CACERT -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" https://localhost:8501/v1/acl/tokens \
            && curl -fsS consul.service.consul:8500/v1/status/leader; do sleep 30; done; exit 1
            """
        let acl =
            #"{"acl":{"enabled":true,"default_policy":"deny","tokens":{"initial_management":"secret","dns":"secret"}}}"#
        folder.write(Array(acl.utf8), to: "acl.json")
        let (verdict, report) = try await exam("-only no-faults -config-file acl.json", script)
        expectEqual(verdict, .passed, reasons(in: report))
    }

    @Test(arguments: ["unknown-service", "search"])
    func outsideServer_turnsAFailureIntoAnInconclusiveResult(testCase: String) async throws {
        let (verdict, report) = try await exam(
            "-only \(testCase)",
            "curl -s 192.0.2.1:5432; " + Self.serviceWithTwoBugs
        )
        expectEqual(verdict, .inconclusive)
        expect(reasons(in: report), contains: "192.0.2.1:5432, which is outside the simulation")
    }

    @Test func closedLocalPort_reachabilityProbe_andGRPCCheck_voidNoFinding() async throws {
        let script =
            "curl -s localhost:5432; curl -s 192.0.2.1:7; "
            + Self.serviceWithTwoBugs.replacing(
                #""Check""#,
                with: #""Checks":[{"CheckID":"g","GRPC":"127.0.0.1:8500/web","Interval":"5s"}],"Check""#
            )
        let (verdict, report) = try await exam(
            "-only unknown-service",
            script.replacing(#"{"TTL""#, with: #"{"CheckID":"service:web","TTL""#)
        )
        expectEqual(verdict, .failed, reasons(in: report))
        expect(report.compact, contains: "127.0.0.1:5432 has refused a connection")
        expect(!report.list("notes").contains { $0.compact.contains("192.0.2.1") })
    }

    @Test(arguments: ["-state", "-traffic"])
    func urlThatNeverResponds_endsTheExam(flag: String) async throws {
        let (verdict, report) = try await exam(flag + " http://localhost:$PORT/", Self.poller)
        expectEqual(verdict, .error)
        expect(report.text("reason"), contains: "connection refused")
    }

    @Test(arguments: [("-state", .inconclusive), ("-traffic", .error)] as [(String, CommandVerdict)])
    func urlWithAWrongPath_isNamed(flag: String, expected: CommandVerdict) async throws {
        let script = "while :; do curl -sm5 localhost:8500/v1/kv/color; sleep 60; done"
        let (verdict, report) = try await exam("-only rpc-limit \(flag) http://localhost:8500/typo", script)
        expectEqual(verdict, expected)
        expect(report.text("reason"), contains: "/typo: 404 Not Found")
    }

    /// The descriptor 3 is the only way out of a machine. Its file has one line, which only the first run can read.
    @Test func failure_isInconclusive_unlessItRepeats() async throws {
        folder.write(Array("once\n".utf8), to: "once")
        let program =
            "while :; do curl -fsm5 localhost:8500/v1/catalog/nodes || { read line <&3 && sleep 9999; }; sleep 20; done"
        let outcome = try await TestProcess(
            ["/bin/sh", "-c", #"exec "$0" exam -only rpc-limit -- sh -c "$1" 3< once"#, BuiltCommand.path, program],
            environment: ["TMPDIR": folder.path, "no_proxy": "*"],
            in: URL(fileURLWithPath: folder.path)
        ).wait()
        expect(outcome.output, contains: "INCONCLUSIVE")
        expect(outcome.output, contains: "did not repeat")
    }

    @Test(.enabled(if: TestSystem.permitsNamespaces, "needs namespaces"), arguments: ["cat state", "/var/tmp/state"])
    func stateFile_isEachReplicasOwn(state: String) async throws {
        let result = try await exam(
            "-only no-faults -replicas 2 -claim number-1",
            state: state,
            "echo number-${REPLICA#replica-} | tee /var/tmp/state > state; " + Self.poller
        )
        expectEqual(result.verdict, .passed, reasons(in: result.report))
    }

    @Test func temporaryFolders_areRemoved_withoutTheTargetsOfTheirLinks() async throws {
        folder.write([1], to: "own")
        _ = try await exam("-only no-faults", "mkdir $TMPDIR/a && ln -s $PWD $TMPDIR/a/link && " + Self.poller)
        expectEqual(try FileManager.default.contentsOfDirectory(atPath: folder.path), ["own"])
    }

    @Test func savedScenario_restoresTheToken_afterALossOfData() async throws {
        let url = "localhost:8500/v1/kv/a?raw&token=$CONSUL_HTTP_TOKEN"
        folder.write(Array("curl -sXPUT -d blue \"\(url)\"".utf8), to: "setup")
        // Until it is fixed, it ignores a value with a lower index.
        let script = """
            old=0; while :; do set -- $(curl -fsm5 -w " %header{x-consul-index}" "\(url)"); \
            if [ $# = 2 ] && [ -e fixed -o $2 -gt $old ]; then old=$2; echo $1 > $TMPDIR/state; fi; sleep 20; done
            """
        let flags = #"-only starts-empty -save saved -setup sh<setup -token-rules key"a"{policy="read"}"#
        _ = try await exam(flags, state: "$TMPDIR/state", script)

        folder.write([], to: "fixed")
        let command = ["scenario", "run", folder.path + "/saved/misses-updates.hcl"]
        let outcome = try await BuiltCommand.run(command, environment: ["no_proxy": "*"])
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }
}
