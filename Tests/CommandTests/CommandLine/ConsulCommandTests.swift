// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Consul's own commands where `CommandContractTests` has no recording: how they reach an agent, and what they do with
/// files.
@Suite(.liveOverlapping)
struct ConsulCommandTests {
    private let folder = TemporaryDirectory()
    private static let secret = "e95b599e-166e-7d80-08ad-aee76e7ddf19"

    /// Runs a command in the folder, with or without an agent that its environment names.
    private func run(
        _ arguments: [String],
        at consul: FakeConsul? = nil,
        environment: [String: String] = [:]
    ) async throws -> BuiltCommand.Outcome {
        try await BuiltCommand.run(
            arguments,
            environment: ["CONSUL_HTTP_ADDR": consul?.address ?? ""].merging(environment) { $1 },
            in: URL(fileURLWithPath: folder.path)
        )
    }

    private func startWithACLs() async throws -> FakeConsul {
        let tokens = "tokens { initial_management = \"\(Self.secret)\" }"
        return try await .start(.init(configuration: "acl { enabled = true default_policy = \"deny\" \(tokens) }"))
    }

    // MARK: Reaching an agent

    @Test(.enabled(if: TestSystem.hasOpenSSL))
    func certificatesOfTheTLSCommands_serveHTTPS() async throws {
        for command in ["ca create", "cert create -server", "cert create -client"] {
            let outcome = try await run(["tls"] + command.split(separator: " ").map(String.init))
            expectEqual(outcome.status, 0, "\(outcome)")
        }

        expectEqual(folder.permissions(of: "dc1-server-consul-0-key.pem"), 0o600)
        try await expectEqual(
            run(["tls", "ca", "create"]).errors,
            "consul-agent-ca.pem already exists.\n"
        )

        let server = folder.path + "/dc1-server-consul-0"
        let consul = try await FakeConsul.start(
            .init(
                configuration: """
                    ports { https = 0 grpc = -1 }
                    limits { https_handshake_timeout = "1h" }
                    tls { defaults { ca_file = "\(folder.path)/consul-agent-ca.pem" verify_incoming = true
                      cert_file = "\(server).pem" key_file = "\(server)-key.pem" } }
                    """
            )
        )

        let address = try require(consul.agents[0].httpsAddress)
        let client = ["-client-cert=dc1-client-consul-0.pem", "-client-key=dc1-client-consul-0-key.pem"]
        let put = ["kv", "put", "-http-addr=https://" + address] + client
        let written = try await run(put + ["-ca-file=consul-agent-ca.pem", "a", "b"])
        expectEqual(written.output, "Success! Data written to: a\n", "\(written)")
        try await expectEqual(consul.kv.get("a")?.text, "b")
        try await expect(
            run(put + ["a", "c"]).errors,
            hasSuffix: "certificate signed by unknown authority\n"
        )

        let mistakes = [
            (address, "Unexpected response code: 400 (Client sent an HTTP request to an HTTPS server.)\n"),
            ("https://" + consul.address, "http: server gave HTTP response to HTTPS client\n"),
        ]

        for (address, message) in mistakes {
            try await expect(run(["kv", "get", "-http-addr=" + address, "a"]).errors, hasSuffix: message)
        }

        await consul.stop()
    }

    /// All of these commands accept `-stale`, but Consul's send it only for some.
    @Test func withoutALeader_onlyCommandsThatSendStale_succeed() async throws {
        let sendingStale = [
            "kv get a",
            "kv export a",
            "operator raft list-peers",
            "operator autopilot get-config",
            "connect ca get-config",
        ]

        let ignoringStale = [
            "catalog services",
            "catalog nodes",
            "config list -kind=mesh",
            "config read -kind=mesh -name=mesh",
            "intention list",
        ]

        let commands = (sendingStale + ignoringStale).map { command in
            let arguments = command.hasSuffix(" a") ? command.dropLast(2) + " -stale a" : command + " -stale"
            return #"(echo "\#(command): $("$0" \#(arguments) 2>&1 | grep -c 'No cluster leader')") &"#
        }

        let setup = #""$0" kv put a b && "$0" sim fail no-leader && "$0" sim advance 30s || exit 1"#
        let script = ([setup] + commands + ["wait"]).joined(separator: "\n")
        let outcome = try await run([
            "run", "-sim-servers", "3", "-sim-clients", "1", "--", "sh", "-c", script, BuiltCommand.path,
        ])
        let lines = Set(outcome.output.split(separator: "\n").map(String.init))
        let expected = sendingStale.map { $0 + ": 0" } + ignoringStale.map { $0 + ": 1" }
        expectEqual(expected.filter { !lines.contains($0) }, [], "\(outcome)")
    }

    @Test func unixSocket_isAnAddressLikeOthers() async throws {
        // A socket's path must be short.
        let name = "\(UInt32.random(in: 0 ... .max))"
        let socket = FileManager.default.temporaryDirectory.appendingPathComponent(name).path
        defer { unlink(socket) }
        let script = #"echo "$CONSUL_HTTP_ADDR" && "$0" kv put a b && "$0" kv get a"#
        let outcome = try await run([
            "run",
            "-hcl",
            "addresses { http = \"unix://\(socket)\" }",
            "--",
            "sh",
            "-c",
            script,
            BuiltCommand.path,
        ])
        expectEqual(outcome.output, "unix://\(socket)\nSuccess! Data written to: a\nb\n", "\(outcome)")
    }

    @Test func wrongAddress_isNamed() async throws {
        let cases = [
            ("127.0.0.1:1", #"Get "http://127.0.0.1:1/v1/kv/a": dial tcp 127.0.0.1:1: connect: connection refused"#),
            ("unix:///none", #"Get "http://localhost/v1/kv/a": dial unix /none: connect: no such file or directory"#),
        ]

        for (address, message) in cases {
            let outcome = try await run(["kv", "get", "-http-addr", address, "a"])
            expectEqual(outcome.status, 1)
            expectEqual(outcome.errors, "Error querying Consul agent: \(message)\n")
        }

        let outcome = try await run(["members"], environment: ["CONSUL_HTTP_ADDR": "ftp://localhost"])
        expectEqual(outcome.errors, "Error connecting to Consul agent: Unknown protocol scheme: ftp\n")
    }

    @Test func environment_isRejectedAsConsulDoes() async throws {
        let consul = try await FakeConsul.start()
        folder.write(Array("no certificate".utf8), to: "text")
        let address = consul.address
        let missing = ": open none: no such file or directory\n"
        let port = address.split(separator: ":")[1]
        let warning =
            #" [WARN]  consul-api: could not parse CONSUL_HTTP_SSL: error="strconv.ParseBool: parsing "#
            + #"\"maybe\": invalid syntax"\#n"#
        let cases: [(environment: [String: String], errors: String)] = [
            (["CONSUL_HTTP_ADDR": address + "/"], "dial tcp: lookup tcp/\(port)/: unknown port\n"),
            (["CONSUL_HTTP_ADDR": address + "/consul"], "dial tcp: lookup tcp/\(port)/consul: unknown port\n"),
            (["CONSUL_HTTP_ADDR": "http://\(address)/consul"], "not a recognized HTTP API endpoint)\n"),
            (["CONSUL_CACERT": "none"], "Error connecting to Consul agent: Error loading CA File" + missing),
            (["CONSUL_CACERT": "text"], "Error loading CA File: Couldn't parse PEM in: text\n"),
            (["CONSUL_CAPATH": "none"], "Error connecting to Consul agent: lstat none: no such file or directory\n"),
            (["CONSUL_CLIENT_CERT": "none"], "both client cert and client key must be provided\n"),
            (["CONSUL_CLIENT_CERT": "none", "CONSUL_CLIENT_KEY": "none"], "Consul agent" + missing),
            (["CONSUL_HTTP_TOKEN_FILE": "none"], "Error loading token file none " + missing),
            (["CONSUL_HTTP_SSL": "maybe"], warning),
        ]

        for (environment, errors) in cases {
            let outcome = try await run(["catalog", "nodes"], at: consul, environment: environment)
            expect(outcome.errors, hasSuffix: errors, "\(environment): \(outcome)")
            expectEqual(outcome.status, environment["CONSUL_HTTP_SSL"] == nil ? 1 : 0, "\(environment)")
        }

        // The agent redirects from `//v1/...`, and a client repeats a write as a read.
        let write = try await run(
            ["kv", "put", "a", "b"],
            environment: ["CONSUL_HTTP_ADDR": "http://\(address)/"]
        )
        expect(
            write.errors,
            hasPrefix: "Error! Failed writing data: Unexpected response code: 404",
            "\(write)"
        )

        await consul.stop()
    }

    @Test func groupWithoutSubcommand_isAMistake() async throws {
        let outcome = try await run(["kv"])
        expectEqual(outcome.status, 1)
        expect(outcome.output.isEmpty)
        expect(outcome.errors, hasPrefix: "Usage: consul kv <subcommand>", "\(outcome)")
    }

    @Test func token_isTheClosestOne() async throws {
        let consul = try await startWithACLs()
        folder.write(Array(" \(Self.secret)\n".utf8), to: "good")
        folder.write(Array("none".utf8), to: "bad")
        let file = "CONSUL_HTTP_TOKEN_FILE"
        let token = "CONSUL_HTTP_TOKEN"
        let cases: [(flags: [String], environment: [String: String], isGood: Bool)] = [
            (["-token-file=good", "-token=none"], [file: "bad", token: "none"], true),
            (["-token=\(Self.secret)"], [file: "bad", token: "none"], true),
            ([], [file: "good", token: "none"], true),
            (["-token=none"], [file: "good", token: Self.secret], false),
            (["-token-file=bad"], [token: Self.secret], false),
        ]

        for (flags, environment, isGood) in cases {
            let outcome = try await run(
                ["kv", "put"] + flags + ["a", "b"],
                at: consul,
                environment: environment
            )

            let errorMessage = "Error! Failed writing data: Unexpected response code: 403 (ACL not found)\n"
            expectEqual(outcome.errors, isGood ? "" : errorMessage, "\(flags) \(environment)")
        }

        await consul.stop()
    }

    /// The agent redirects from a path with a double slash, and the client repeats a write as a read.
    @Test func writeWithADoubleSlash_isRedirectedToARead() async throws {
        let consul = try await FakeConsul.start()
        _ = try await run(["kv", "put", "a/b", "1"], at: consul)
        try await expectEqual(run(["kv", "get", "a//b"], at: consul).output, "1\n")
        try await expectEqual(
            run(["kv", "put", "a//b", "2"], at: consul).output,
            "Success! Data written to: a//b\n"
        )
        try await expectEqual(consul.kv.get("a/b")?.text, "1")

        await consul.stop()
    }

    @Test func import_takesTheResponsesOfTheAPI_andCleansKeys() async throws {
        let consul = try await FakeConsul.start()
        let pairs = #"[{"Key":"b//c/","Value":"MQ==","Flags":7},{"key":"/d","value":""}]"#
        let imported = try await run(["kv", "import", "-prefix=a/", pairs], at: consul)
        expectEqual(imported.output, "Imported: a/b/c/\nImported: a/d\n", "\(imported)")
        try await expectEqual(consul.kv.get("a/b/c/")?.text, "1")
        try await expect(
            run(["kv", "import", "{}"], at: consul).errors,
            hasPrefix: "Cannot unmarshal data: json: "
        )

        let refused = try await run(
            ["kv", "import", "-prefix=/a", #"[{"key":"b","value":""}]"#],
            at: consul
        )
        expect(refused.errors, hasSuffix: "Invalid key. Key must not begin with a '/': /a/b\n")

        await consul.stop()
    }

    // MARK: Flags

    @Test func flagsAfterArguments_areArguments() async throws {
        let consul = try await FakeConsul.start()
        let late = try await run(["kv", "put", "a", "b", "-flags=3"], at: consul)
        expectEqual(late.status, 1)
        expectEqual(late.errors, "Error! Too many arguments (expected 1 or 2, got 3)\n")
        try await expectEqual(run(["kv", "put", "a", "-5"], at: consul).status, 0)
        try await expectEqual(consul.kv.list().map(\.text), ["-5"])
        try await expectEqual(
            run(["kv", "put", "/a", "b"], at: consul).errors,
            "Error! Failed writing data: Invalid key. Key must not begin with a '/': /a\n"
        )

        await consul.stop()
    }

    @Test(arguments: [
        (["members", "-wan=maybe"], #"invalid boolean value "maybe" for -wan: parse error"#),
        (["kv", "put", "-flags=x", "a", "b"], #"invalid value "x" for flag -flags: parse error"#),
        (["kv", "get", "-recursive", "a"], "flag provided but not defined: -recursive"),
        (["kv", "get", "-separator"], "flag needs an argument: -separator"),
        (["services", "register", "-meta=a"], #"invalid value "a" for flag -meta: Missing "=" value in argument: a"#),
        (
            ["kv", "get", "-stale=maybe", "a"],
            #"invalid boolean value "maybe" for -stale: strconv.ParseBool: parsing "maybe": invalid syntax"#
        ),
        (
            ["connect", "proxy", "-service=a", "-upstream=x"],
            #"invalid value "x" for flag -upstream: Upstream value should be name:addr in "x""#
        ),
    ])
    func brokenFlags_areRejectedWithGosMessage(_ arguments: [String], _ message: String) async throws {
        let outcome = try await run(arguments)
        expectEqual(outcome.status, 1, "\(outcome)")
        expect(outcome.errors, hasPrefix: message + "\nUsage:\n", "\(outcome)")
    }

    @Test(arguments: [
        (
            ["tls", "ca", "create", "-days=x"],
            "Failed to parse args: ",
            #"invalid value "x" for flag -days: parse error"#
        ),
        (["tls", "cert", "create", "-bogus"], "Failed to parse args: ", "flag provided but not defined: -bogus"),
        (["validate", "-bogus"], "", "flag provided but not defined: -bogus"),
        (
            ["operator", "autopilot", "set-config", "-cleanup-dead-servers=x"],
            "Failed to parse args: ",
            #"invalid boolean value "x" for -cleanup-dead-servers: strconv.ParseBool: parsing "x": invalid syntax"#
        ),
    ])
    func someCommands_repeatWhyTheyRejectFlags(
        _ arguments: [String],
        _ prefix: String,
        _ message: String
    ) async throws {
        let outcome = try await run(arguments)
        expectEqual(outcome.status, 1, "\(outcome)")
        expect(outcome.errors, hasPrefix: message + "\nUsage:\n", "\(outcome)")
        expect(outcome.errors, hasSuffix: "\n\(prefix)\(message)\n", "\(outcome)")
    }

    // MARK: Files

    @Test func snapshot_restoresBinaryValues() async throws {
        let consul = try await FakeConsul.start()
        let bytes = (0..<100_000).map { UInt8(truncatingIfNeeded: $0 &* $0 >> 3) }
        try await consul.kv.put("bytes", bytes: bytes, flags: 7)

        let saved = try await run(["snapshot", "save", "s.snap"], at: consul)
        expect(saved.output, hasPrefix: "Saved and verified snapshot to index ", "\(saved)")

        try await consul.kv.put("bytes", "others")
        try await consul.kv.put("new", "value")
        try await expectEqual(
            run(["snapshot", "restore", "s.snap"], at: consul).output,
            "Restored snapshot\n"
        )

        let pairs = try await consul.kv.list()
        expectEqual(pairs.map(\.key), ["bytes"])
        expectEqual(pairs.first?.value, bytes)
        expectEqual(pairs.first?.flags, 7)

        await consul.stop()
    }

    @Test func servicesOfAFile_areAllRegistered() async throws {
        let consul = try await FakeConsul.start()
        let text = """
            services { name = "web" port = 80 tags = ["a"] check { id = "up" ttl = "1h" status = "passing" } }
            services { id = "db-1" name = "db" port = 5432 meta { some_key = "x" } }
            """

        folder.write(Array(text.utf8), to: "services.hcl")
        let registered = try await run(["services", "register", "services.hcl"], at: consul)
        expectEqual(
            registered.output,
            "Registered service: web\nRegistered service: db\n",
            "\(registered)"
        )

        let services = try JSONValue(parsing: await consul.send("GET", "/v1/agent/services").body)
        expectEqual(services["web"]?["Port"], .number("80"))
        expectEqual(services["web"]?["Tags"], .array([.string("a")]))
        expectEqual(services["db-1"]?["Meta"]?["some_key"], .string("x"))

        try await consul.wait(for: .healthy("web"), within: .unlimited)
        try await expect(consul.send("GET", "/v1/health/checks/web").text, contains: #""CheckID": "up""#)

        let removed = try await run(["services", "deregister", "services.hcl"], at: consul)
        expectEqual(
            removed.output,
            "Deregistered service: web\nDeregistered service: db-1\n",
            "\(removed)"
        )
        try await expectEqual(consul.send("GET", "/v1/agent/services").text, "{}")

        await consul.stop()
    }

    @Test func newToken_isReadAsItWasPrinted() async throws {
        let consul = try await startWithACLs()
        let environment = ["CONSUL_HTTP_TOKEN": Self.secret]
        let create = [
            "acl",
            "token",
            "create",
            "-format=json",
            "-policy-name=global-management",
            "-description=Ours",
        ]

        let created = try await run(create, at: consul, environment: environment).output
        let token = try JSONValue(parsing: Array(created.utf8))
        let id = token["AccessorID"]?.text ?? ""
        let secret = try require(token["SecretID"]?.text)
        let read = ["acl", "token", "read", "-format=json", "-accessor-id=" + id]
        try await expectEqual(run(read, at: consul, environment: environment).output, created)
        expectEqual(token["Description"], .string("Ours"))
        try await consul.withToken(secret).kv.put("a", "b")

        await consul.stop()
    }

    /// The rules of identities follow from their names, whatever release the agent and the command have.
    @Test(arguments: ["1.16", "1.22"])
    func expandedToken_hasTheRulesOfItsIdentities(_ release: String) async throws {
        let consul = try await startWithACLs()
        let environment = ["CONSUL_HTTP_TOKEN": Self.secret, ConsulRelease.environmentVariable: release]
        let identities = ["-service-identity=web", "-node-identity=n1:dc1"]
        let created = try await run(
            ["acl", "token", "create", "-format=json"] + identities,
            at: consul,
            environment: environment
        )

        let id = try require(JSONValue.reading(Array(created.output.utf8))?.text("AccessorID"))
        let read = try await run(
            ["acl", "token", "read", "-expanded", "-id=" + id],
            at: consul,
            environment: environment
        )
        expect(read.output, contains: "service \"web-sidecar-proxy\" {", "\(read)")
        expect(read.output, contains: "node \"n1\" {", "\(read)")

        await consul.stop()
    }
}
