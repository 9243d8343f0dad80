// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

extension Subcommand {
    static let tls = consulGroup(
        "tls",
        consulGroup("tls ca", [createCA.rejectingInvalidFlags()])
            + consulGroup("tls cert", [createCertificate.rejectingInvalidFlags()])
    )

    private static let createCA: Subcommand = consul("tls ca create", apiOptions: .none) { call in
        let domain = call.values["domain"] ?? "consul"
        let file = "\(domain)-agent-ca.pem"
        let keyFile = "\(domain)-agent-ca-key.pem"
        for file in [file, keyFile] where exists(file) {
            throw CommandError("\(file) already exists.")
        }

        let domains = call.list("additional-name-constraint") + [domain, "localhost"]
        let authority = try AgentCertificate.authority(
            name: call.values["common-name"] ?? "",
            days: try call.integer("days") ?? 1825,
            clusterID: call.values["cluster-id"] ?? "",
            domain: domain,
            permittedDomains: call.isOn("name-constraint") ? domains : []
        )

        try save(authority, file, keyFile)
    }

    private static let createCertificate: Subcommand = consul("tls cert create", apiOptions: .none) { call in
        let (files, kind) = try readCertificateRequest(call)
        let datacenter = call.values["dc"] ?? "dc1"
        let domain = call.values["domain"] ?? "consul"
        let free = (0...10_000).lazy.map { "\(datacenter)-\(kind)-\(domain)-\($0)" }
        guard let file = free.first(where: { !exists($0 + ".pem") && !exists($0 + "-key.pem") }) else {
            throw CommandError("Could not find a filename that doesn't already exist")
        }

        let sources = files.map { file in file.cut(at: "#DOMAIN#").map { $0 + domain + $1 } ?? file }
        let pem = try zip(sources, ["CA", "CA key"]).map { file, what in
            String(
                decoding: try call.withErrorPrefix("Error reading \(what)") { try read(file) },
                as: UTF8.self
            )
        }

        if kind == "server" {
            Terminal.print(serverWarning)
        }

        Terminal.print("==> Using \(sources[0]) and \(sources[1])")

        let name = "\(kind).\(datacenter).\(domain)"
        var dnsNames = call.list("additional-dnsname").filter { !$0.isEmpty }.map(\.trimmed)
        var addresses = call.list("additional-ipaddress").filter { !$0.isEmpty }.map(\.trimmed)

        // For CLI certificates, Consul ignores additional DNS names, but not additional addresses.
        if kind == "cli" {
            dnsNames = []
        } else {
            addresses.append("127.0.0.1")
        }

        if let node = call.nonEmptyValue("node") {
            dnsNames.append("\(node).\(name)")
        }

        let certificate = try AgentCertificate(certificate: pem[0], key: pem[1]).sign(
            name: name,
            days: try call.integer("days") ?? 365,
            dnsNames: dnsNames + [name, "localhost"],
            ipAddresses: addresses,
            isForServers: kind == "cli" ? nil : kind == "server"
        )

        try save(certificate, file + ".pem", file + "-key.pem")
    }

    /// Checks the flags in Consul's order.
    ///
    /// - Returns: the CA's certificate and key files, and the kind of certificate: `server`, `client` or `cli`.
    private static func readCertificateRequest(_ call: CommandCall) throws -> (files: [String], kind: String) {
        let files = ["ca", "key"].map {
            call.values[$0] ?? "#DOMAIN#-agent-\($0 == "ca" ? "ca" : "ca-key").pem"
        }
        if files[0].isEmpty {
            throw CommandError("Please provide the ca")
        }
        if files[1].isEmpty {
            throw CommandError("Please provide the key")
        }

        let kinds = ["server", "client", "cli"].filter(call.isOn)
        guard kinds.count == 1 else {
            throw CommandError("Please provide either -server, -client, or -cli")
        }

        if kinds != ["server"], call.nonEmptyValue("node") != nil {
            throw CommandError("-node requires -server")
        }

        return (files, kinds[0])
    }

    private static let serverWarning = """
        ==> WARNING: Server Certificates grants authority to become a
            server and access all state in the cluster including root keys
            and all ACL tokens. Do not distribute them to production hosts
            that are not server nodes. Store them as securely as CA keys.
        """

    private static func exists(_ file: String) -> Bool {
        access(file, F_OK) == 0 || errno != ENOENT
    }

    private static func save(
        _ pair: AgentCertificate,
        _ file: String,
        _ keyFile: String
    ) throws(CommandError) {
        let files: [(String, String, mode: mode_t)] = [
            (file, pair.certificate, 0o666),
            (keyFile, pair.key, 0o600),
        ]

        for (file, text, mode) in files {
            do throws(IOError) {
                try Files.replace(file, with: Array(text.utf8), syncs: true, mode: mode)
            } catch {
                throw CommandError(error.message)
            }
            Terminal.print("==> Saved \(file)")
        }
    }
}
