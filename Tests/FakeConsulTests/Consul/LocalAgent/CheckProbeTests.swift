// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct CheckProbeTests {
    private static func request(_ json: String) throws -> ProbeRequest? {
        let type = try CheckTypeTests.decode(json)
        return ProbeRequest(type, kind: try require(type.kind), outputMaxSize: 10)
    }

    @Test func probeRequest_hasTheSettingsOfTheDefinition() throws {
        let http = try require(
            Self.request(#"{"HTTP":"http://h/","Interval":"1s","Header":{"B":["2"],"A":["1"]},"Timeout":"3s"}"#)
        )
        expectEqual(http.timeout, .seconds(3))
        expectEqual(http.outputMaxSize, 10)

        guard case .http(let probe) = http.kind else { throw Mismatch("no HTTP probe") }

        expectEqual(probe.url, "http://h/")
        expectEqual(probe.headers.map(\.name), ["A", "B"])
        try expectEqual(Self.request(#"{"TCP":"h:1","Interval":"1s"}"#)?.kind, .tcp(address: "h:1"))
        try expectEqual(Self.request(#"{"UDP":"h:1","Interval":"1s"}"#)?.kind, .udp(address: "h:1"))
        try expectEqual(Self.request(#"{"GRPC":"h:1/s","Interval":"1s"}"#)?.kind, .grpc(target: "h:1/s"))
        try expectEqual(
            Self.request(#"{"H2PING":"h:1","Interval":"1s"}"#)?.kind,
            .h2Ping(address: "h:1", tls: ProbeTLS())
        )
        try expectEqual(Self.request(#"{"Args":["x"],"Interval":"1s"}"#)?.kind, .script(arguments: ["x"]))
    }

    @Test func ttlAliasAndDockerChecks_haveNoProbe() throws {
        try expectNil(Self.request(#"{"TTL":"1s"}"#))
        try expectNil(Self.request(#"{"AliasService":"x"}"#))
        try expectNil(Self.request(#"{"Args":["x"],"DockerContainerID":"d","Interval":"1s"}"#))
    }

    @Test func probes_areFoundByTheirCheckAndByTheirNumber() {
        let probes = Probes()
        let purpose = Probes.Purpose(agent: 0, run: CheckRun(checkID: "c", number: 1))
        let first = probes.begin(for: purpose)
        let found = probes.end(first)
        expectEqual(found, purpose)

        let second = probes.begin(for: purpose)
        expectNotEqual(second, first)

        let cancelled = probes.cancel(for: purpose)
        expectEqual(cancelled, second)

        let late = probes.end(second)
        expectNil(late)
        expectEqual(probes.count, 0)
    }

    @Test(arguments: [("1.16.2", "agent"), ("1.16.3", "")])
    func agentTLS_verifiesTheAgentsName_onlyInOldReleases(release: String, name: String) throws {
        let settings = #""enable_agent_tls_for_checks":true,"server_name":"agent""#
        let consul = try TestWorld(json: #"{\#(settings),"simulation":{"consul_version":"\#(release)"}}"#)
        var probe: ProbeRequest?
        consul.onEffect = {
            if case .probe(_, let request) = $0 {
                probe = request
            }
        }

        let check = #"{"Name":"c","H2PING":"h:1","Interval":"1s"}"#
        _ = consul.send("PUT", "/v1/agent/check/register", body: Array(check.utf8))
        consul.advance(by: .seconds(1))
        expectEqual(probe?.kind, .h2Ping(address: "h:1", tls: ProbeTLS(serverName: name, usesAgentTLS: true)))
    }

    @Test(arguments: [true, false])
    func scriptWithoutAnExitStatus_bypassesTheThresholds(timesOut: Bool) throws {
        let world = try TestWorld(json: #"{"enable_script_checks":true}"#)
        world.holdsProbes = true
        let check = #"{"Name":"c","Args":["x"],"Interval":"1s","FailuresBeforeCritical":2,"SuccessBeforePassing":3}"#
        world.write("/v1/agent/check/register", check)
        func status(after result: ProbeResult) throws -> String? {
            world.finishProbe(result)
            return try world.json("/v1/agent/checks")["c"]?.text("Status")
        }

        var failure = ProbeResult(status: .critical, output: "no")
        failure.interruption = timesOut ? .scriptTimedOut : .scriptNotStarted
        let recorded = try Input(binaryEncoding: Input.probe(ProbeID(1), failure).binaryEncoding)
        guard case .probe(_, let replayed) = recorded else { throw Mismatch("no probe") }

        try expectEqual(status(after: ProbeResult(status: .passing, output: "")), "passing")
        try expectEqual(status(after: replayed), "critical")
        try expectEqual(status(after: ProbeResult(status: .passing, output: "")), "passing")
        try expectEqual(status(after: ProbeResult(status: .critical, output: "")), "passing")

        let log = world.cluster.agents[0].log.entries(from: 0).map(\.text).joined()
        expect(log, contains: timesOut ? "Timed out running check: check=c timeout=30s" : "Check failed to invoke")
    }
}
