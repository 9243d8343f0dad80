// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct ClusterShapeTests {
    private func shape(
        _ flags: [String] = [],
        json: [String] = [],
        hcl: [String] = []
    ) throws -> [String]? {
        try load(["-dev"] + flags, json: json, hcl: hcl).configuration.simulation.shape?.datacenters.map {
            "\($0.name) \($0.servers) \($0.clients)"
        }
    }

    @Test func flags_setTheNumberOfAgents() throws {
        try expectNil(shape())
        try expectEqual(shape(["-sim-servers=3"]), ["dc1 3 0"])
        try expectEqual(shape(["-sim-clients=2"]), ["dc1 1 2"])
        try expectEqual(
            shape(["-sim-servers", "3", "-sim-clients", "2", "-datacenter=East"]),
            ["east 3 2"]
        )
        try expectEqual(shape(["-sim-datacenters=dc1=3,dc2=3"]), ["dc1 3 0", "dc2 3 0"])
        try expectEqual(shape(["-sim-datacenters=dc1=3+2,dc2=1+1"]), ["dc1 3 2", "dc2 1 1"])
        try expectEqual(shape(["-sim-datacenters=dc1=3,dc2=3", "-sim-clients=4"]), ["dc1 3 4", "dc2 3 0"])
    }

    @Test func stanza_takesEveryForm_inOrder() throws {
        try expectEqual(shape(hcl: ["simulation { servers = 3 clients = 1 }"]), ["dc1 3 1"])
        try expectEqual(
            shape(hcl: ["simulation { datacenters { zeta = 3 alpha = \"1+2\" } }"]),
            ["zeta 3 0", "alpha 1 2"]
        )
        try expectEqual(
            shape(hcl: [#"simulation { datacenters = ["a=1", "b=2+1"] }"#]),
            ["a 1 0", "b 2 1"]
        )
        try expectEqual(
            shape(json: [#"{"simulation": {"datacenters": {"b": 2, "a": "3+1"}}}"#]),
            ["b 2 0", "a 3 1"]
        )
        try expectEqual(shape(json: [#"{"simulation": {"datacenters": "b=2,a=3"}}"#]), ["b 2 0", "a 3 0"])
        try expectEqual(
            shape(["-sim-datacenters=x=1"], json: [#"{"simulation": {"datacenters": {"b": 2}}}"#]),
            ["x 1 0"]
        )
    }

    @Test func otherSettings_areRead() throws {
        let text = #"{"simulation": {"cold_start": true, "paused": true, "token": "t", "seed": 7, "ready_file": "/r"}}"#
        let simulation = try load(["-dev"], json: [text]).configuration.simulation
        expect(simulation.startsCold)
        expect(simulation.startsPaused)
        expectEqual(simulation.token, "t")
        expectEqual(simulation.seed, 7)
        expectEqual(simulation.readyFile, "/r")
        expect(!simulation.isCluster)

        let flags = ["-dev", "-sim-cold-start", "-sim-paused", "-sim-token=u"]
        let other = try load(flags).configuration.simulation
        expect(other.startsCold)
        expect(other.startsPaused)
        expectEqual(other.token, "u")
    }

    @Test(arguments: [
        (["-sim-servers=0"], #"simulation: datacenter "dc1" must have at least 1 server, not 0"#),
        (["-sim-servers=-3"], #"simulation: datacenter "dc1" must have at least 1 server, not -3"#),
        (["-sim-clients=-1"], #"simulation: datacenter "dc1" must have at least 0 clients, not -1"#),
        (["-sim-datacenters=dc1=3,dc2=0+4"], #"simulation: datacenter "dc2" must have at least 1 server, not 0"#),
        (["-sim-servers=51"], #"simulation: datacenter "dc1" must have at most 50 servers, not 51"#),
        (["-sim-datacenters=" + sizes(3_000, servers: 1)], "simulation: must have at most 100 datacenters, not 3000"),
        (
            ["-sim-datacenters=" + sizes(11, servers: 50)],
            "simulation: must have at most 500 servers in all datacenters"
        ),
        (["-sim-servers=900", "-sim-clients=19101"], "simulation: must have at most 20000 agents"),
        (
            [
                "-sim-datacenters=a=9223372036854775807+9223372036854775807"
            ],
            "simulation: must have at most 20000 agents"
        ),
        (
            ["-sim-servers=3", "-sim-datacenters=dc1=3"],
            "simulation.servers cannot be combined with simulation.datacenters, which sets the number of servers of "
                + "each datacenter"
        ),
        (
            ["-sim-clients=3", "-sim-datacenters=dc1=3+1"],
            "simulation.clients cannot be combined with clients in simulation.datacenters"
        ),
        (["-sim-datacenters=a=1,b=1,A=2"], #"simulation.datacenters names "a" twice"#),
        (["-sim-datacenters="], "simulation.datacenters must name at least one datacenter"),
        (
            ["-sim-datacenters=a.b=1"],
            #"datacenter can only contain lowercase alphanumeric, - or _ characters. received: "a.b""#
        ),
        (["-sim-datacenters==1"], "datacenter cannot be empty"),
        (
            ["-sim-datacenters=a=1", "-datacenter=b"],
            #"simulation.datacenters must start with "b", the value of datacenter"#
        ),
        (["-sim-servers=3", "-server=false"], "simulation: a cluster needs servers, so server cannot be false"),
        (["-sim-servers=3", "-bootstrap"], "simulation: bootstrap mode only works with one server per datacenter"),
        (["-sim-servers=3", "-bootstrap-expect=3"], "'bootstrap_expect > 0' not allowed in dev mode"),
    ])
    func invalidTopology_isRejected(_ flags: [String], _ message: String) {
        expectEqual(errorMessage(["-dev"] + flags), message)
    }

    @Test(arguments: [
        "dc1",
        "dc1=",
        "dc1=x",
        "dc1=3+",
        "dc1=1+2+3",
        "dc1=1=2",
        "dc1=99999999999999999999",
    ])
    func malformedDatacenters_areRejected(_ text: String) {
        let message =
            "simulation.datacenters must list each datacenter with its server count and an optional client count, "
            + #"such as "dc1=3,dc2=3+2""#
        expectEqual(errorMessage(["-dev", "-sim-datacenters", text]), message)
        expectEqual(
            errorMessage(["-dev"], json: [#"{"simulation": {"datacenters": [["a=1"], ["b=1"]]}}"#]),
            message
        )
        expectEqual(errorMessage(["-dev"], json: [#"{"simulation": {"datacenters": {"a": 1.5}}}"#]), message)
        expectEqual(errorMessage(["-dev"], json: [#"{"simulation": {"datacenters": 3}}"#]), message)
        expectEqual(
            errorMessage(["-dev"], json: [#"{"simulation": {"datacenters": {"a": {"servers": 1}}}}"#]),
            message
        )
    }

    @Test func cluster_hasServers_withProductionTimings() throws {
        let (configuration, warnings) = try load(["-data-dir=/d", "-sim-servers=3"])
        expect(configuration.server.isEnabled)
        expectEqual(warnings, [])

        let dev = try load(["-dev", "-sim-servers=3"]).configuration
        expectEqual(dev.raft.heartbeatTimeout, .seconds(1))
        expectEqual(dev.performance.raftMultiplier, 5)
        expectEqual(dev.gossipLAN.probeInterval, .seconds(1))
        expectEqual(dev.autopilot.serverHealthInterval, .seconds(2))

        let alone = try load(["-dev", "-sim-servers=1"]).configuration
        expectEqual(alone.raft.heartbeatTimeout, .milliseconds(35))
    }

    @Test func port_belongsOnlyToTheAgentOfApplications() throws {
        func ports(_ flags: [String]) throws -> [Int] {
            let configuration = try load(["-dev", "-sim-port=8500"] + flags).configuration
            return WorldPlan(configuration, seed: 1).agents.map(\.configuration.ports.http)
        }

        try expectEqual(ports(["-http-port=0"]), [8500])
        try expectEqual(ports(["-http-port=0", "-sim-servers=2", "-sim-clients=2"]), [0, 0, 8500, 0])
        expectEqual(
            errorMessage(["-dev", "-sim-port=9500"]),
            "simulation.port: the other agents need free ports, so also pass -http-port 0"
        )
    }

    @Test func nodeName_causesAWarning_inACluster() throws {
        let message = "node_name has no effect in a simulated cluster. Its agents are named s1, s2 ... and c1, c2 ..."
        try expectEqual(load(["-dev", "-sim-servers=3", "-node=x"]).warnings, [message])
        try expectEqual(load(["-dev", "-sim-servers=1", "-node=x"]).warnings, [])
    }
}

private func sizes(_ count: Int, servers: Int) -> String {
    (0..<count).map { "dc\($0)=\(servers)" }.joined(separator: ",")
}
