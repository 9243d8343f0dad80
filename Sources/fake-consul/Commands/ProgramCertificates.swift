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

    /// The variables with which programs trust the CA.
    let variables: [String]

    /// Go, OpenSSL, curl, Python's requests and Node each read one of these.
    private static let trustVariables = [
        "SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS",
    ]

    /// - Parameter hosts: the outside hosts that receivers stand for. The certificate is also valid for them.
    init(for cluster: ClusterOptions, hosts: [String] = []) throws {
        let datacenter = cluster.settings["datacenter"]?.text ?? "dc1"
        // They are valid in real time, and for any start of a scenario.
        let now = Scenario.startTimes.lowerBound
        let agent = try LoopbackCertificates(datacenters: [datacenter], hosts: hosts, now: now, days: 36_500)
        material.chain = [PEMBlock.first(in: agent.certificate)?.bytes ?? []]
        material.key = PEMBlock.first(in: agent.key)?.bytes ?? []

        folder = try TemporaryFolder(modeForRoot: 0o755)
        let (authority, wgetSettings) = (folder.path + "/ca.pem", folder.path + "/wgetrc")
        // With GnuTLS, wget reads none of those variables.
        let ofHosts = Self.trustVariables.map { "\($0)=\(authority)" } + ["SYSTEM_WGETRC=" + wgetSettings]
        variables = ["CONSUL_CACERT=" + authority] + (hosts.isEmpty ? [] : ofHosts)
        try Files.replace(wgetSettings, with: Array("ca_certificate = \(authority)\n".utf8), syncs: false, mode: 0o644)
        try Files.replace(files.authority, with: Array(agent.authority.utf8), syncs: false, mode: 0o644)
        try Files.replace(files.certificate, with: Array(agent.certificate.utf8), syncs: false, mode: 0o644)
        try Files.replace(files.key, with: Array(agent.key.utf8), syncs: false, mode: 0o600)
    }
}
