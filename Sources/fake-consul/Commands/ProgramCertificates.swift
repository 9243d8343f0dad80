// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

/// A new CA for one command, and a certificate for the HTTPS port of each program's own agent.
struct ProgramCertificates {
    let folder: TemporaryFolder
    private(set) var material = TLSMaterial()

    var files: (authority: String, certificate: String, key: String) {
        (folder.path + "/ca.pem", folder.path + "/agent.pem", folder.path + "/agent-key.pem")
    }

    var variables: [String] { ["CONSUL_CACERT=" + files.authority] }

    init(for cluster: ClusterOptions) throws {
        let datacenter = cluster.settings["datacenter"]?.text ?? "dc1"
        // They are valid in virtual and in real time.
        let start = min(.simulationStart, WallClock().now) - .seconds(86_400)
        let days = 36_500
        let authority = try AgentCertificate.authority(
            name: "",
            days: days,
            clusterID: "",
            domain: "consul",
            permittedDomains: [],
            now: start
        )
        let names = ["client", "server"].map { "\($0).\(datacenter).consul" }
        let agent = try authority.sign(
            name: names[0],
            days: days,
            dnsNames: names + ["localhost", "consul.service.consul"],
            ipAddresses: ["127.0.0.1", "::1"],
            isForServers: true,
            now: start
        )
        material.chain = [PEMBlock.first(in: agent.certificate)?.bytes ?? []]
        material.key = PEMBlock.first(in: agent.key)?.bytes ?? []

        folder = try TemporaryFolder(modeForRoot: 0o755)
        try Files.replace(files.authority, with: Array(authority.certificate.utf8), syncs: false, mode: 0o644)
        try Files.replace(files.certificate, with: Array(agent.certificate.utf8), syncs: false, mode: 0o644)
        try Files.replace(files.key, with: Array(agent.key.utf8), syncs: false, mode: 0o600)
    }
}
