// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

/// A new CA for one command, and a certificate for the HTTPS port of each program's own agent.
struct ProgramCertificates {
    private(set) var material = TLSMaterial()

    private let agent: LoopbackCertificates
    private let hasOutsideHosts: Bool

    /// Go, OpenSSL, curl, Python's requests and Node each read one of these.
    private static let trustVariables = [
        "SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS",
    ]

    /// - Parameter hosts: the outside hosts that the simulation stands in for. The certificate is also valid for them.
    init(for cluster: ClusterOptions, hosts: [String] = []) throws {
        let datacenter = cluster.settings["datacenter"]?.text ?? "dc1"
        // They are valid in real time, and for any start of a scenario.
        let now = Scenario.startTimes.lowerBound
        agent = try LoopbackCertificates(datacenters: [datacenter], hosts: hosts, now: now, days: 36_500)
        hasOutsideHosts = !hosts.isEmpty
        material.chain = [PEMBlock.first(in: agent.certificate)?.bytes ?? []]
        material.key = PEMBlock.first(in: agent.key)?.bytes ?? []
    }

    /// Writes the CA's certificate, and returns the variables with which programs trust it.
    @Sendable func installAuthority(on disks: any MachineDisks) throws -> [String] {
        let folder = try disks.makeCommonFolder()
        let authority = folder.path + "/ca.pem"
        try write(agent.authority, to: folder.ourPath + "/ca.pem", mode: 0o644)
        guard hasOutsideHosts else { return ["CONSUL_CACERT=" + authority] }

        // With GnuTLS, wget reads none of the variables.
        try write("ca_certificate = \(authority)\n", to: folder.ourPath + "/wgetrc", mode: 0o644)
        let names = ["CONSUL_CACERT"] + Self.trustVariables
        return names.map { "\($0)=\(authority)" } + ["SYSTEM_WGETRC=\(folder.path)/wgetrc"]
    }

    /// Writes the files that an agent in real time needs, and returns their paths.
    func installForAgent(on disk: UserDisk) throws -> (file: String, key: String) {
        let folder = try disk.makeCommonFolder().path
        try write(agent.certificate, to: folder + "/agent.pem", mode: 0o644)
        try write(agent.key, to: folder + "/agent-key.pem", mode: 0o600)
        return (folder + "/agent.pem", folder + "/agent-key.pem")
    }

    private func write(_ text: String, to path: String, mode: mode_t) throws {
        try Files.replace(path, with: Array(text.utf8), syncs: false, mode: mode)
    }
}
