// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// A host with a data directory, tested with in-process requests.
@Suite(.live)
struct HostPersistenceTests {
    private let folder = TemporaryDirectory()

    private func start(as release: ConsulRelease = .defaultRelease) throws -> Host {
        let directory = try DataDirectory(folder.path)
        let telemetry = #"telemetry { prometheus_retention_time = "1h" }"#
        var plan = try AgentPlan.development(#"simulation { consul_version = "\#(release)" } "# + telemetry)

        // Equivalent to `-data-dir` instead of `-dev`.
        plan.configuration.identity.dataDirectory = folder.path
        plan.configuration.isDevMode = false
        plan.configuration.server.bootstrap = true
        plan.durable = try directory.openRaft()
        plan.registrations = try directory.registrations()
        return Host(
            loop: makeEventLoop(),
            plan: WorldPlan(agents: [plan], seed: 1),
            storage: [0: directory]
        )
    }

    private func send(_ method: String, _ target: String, _ body: String = "", to host: Host) -> String? {
        var text: String?
        guard let request = Request(method: method, target: target, headers: [], body: Array(body.utf8)) else {
            return nil
        }

        host.send(request) {
            text = $0.map { String(decoding: $0.body.filter { $0 != 0x0a }, as: UTF8.self) }
        }
        return text
    }

    @Test func acknowledgedWrite_isOnDisk_whenTheProcessDies() throws {
        let host = try start()
        expectEqual(send("PUT", "/v1/kv/a", "1", to: host), "true")

        // Simulates kill -9, which leaves the files as they are now.
        let log = folder.content("raft/log")
        host.close()
        folder.write(log, to: "raft/log")
        let again = try start()
        expectEqual(send("GET", "/v1/kv/a?raw", to: again), "1")

        again.close()
    }

    /// Only a new data directory gets the newer format of the log, as in Consul. Each format has its own metrics.
    @Test func logOfAnOlderRelease_keepsItsMetrics_afterAnUpgrade() throws {
        func counts(_ host: Host, _ metric: String) -> Bool {
            let text = send("GET", "/v1/agent/metrics?format=prometheus", to: host) ?? ""
            return text.contains("# TYPE consul_raft_" + metric) && !text.contains("consul_raft_" + metric + " 0")
        }

        let old = try start(as: .v1_16)
        expect(counts(old, "boltdb_txstats_write"))

        old.close()
        let upgraded = try start()
        expect(counts(upgraded, "boltdb_txstats_write"))
        expect(!counts(upgraded, "wal_log_appends"))

        try upgraded.directory(of: 0)?.wipe()
        upgraded.close()
        let new = try start()
        expect(!counts(new, "boltdb_txstats_write"))
        expect(counts(new, "wal_log_appends"))

        new.close()
    }

    @Test func responseOverASocket_isSentAfterTheWrite() throws {
        nonisolated(unsafe) let host = try start()
        try host.listen(to: AgentListeners.Addresses(http: [.tcp(ip: "127.0.0.1", port: 0)]), of: 0)
        let address = host.listeners.addresses(of: 0)[0]
        let port = try TestClient.port(of: address)
        try host.loop.startThread()
        let client = try TestClient(port: port)

        for number in 0..<20 {
            let key = "key-\(number)-end"
            try client.send("PUT /v1/kv/\(key) HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\n1")
            expect(client.read(until: "true"), contains: "HTTP/1.1 200 OK")
            expect(String(decoding: folder.content("raft/log"), as: UTF8.self).contains(key))
        }

        host.loop.perform { host.close() }
        host.loop.stop()
    }

    @Test func failedWrite_endsTheWorld_withoutFurtherResponses() throws {
        let host = try start()
        var told: [String] = []
        host.onFailure = { told.append($0) }
        expectEqual(send("PUT", "/v1/kv/a", "1", to: host), "true")

        // The next snapshot fails, because a directory is in place of its file.
        try Files.makeDirectories(folder.path + "/raft/snapshot/x", mode: 0o755)
        host.world.cluster.agents[0].server?.raft.timings.snapshotThreshold = 1
        host.world.cluster.agents[0].server?.raft.timings.snapshotInterval = .zero

        // This write is in the log before the snapshot is tried.
        expectEqual(send("PUT", "/v1/kv/b", "1", to: host), "true")
        expectNil(send("PUT", "/v1/kv/c", "1", to: host))
        expectEqual(told.count, 1)
        expectEqual(told.first, host.failure)

        let path = folder.path + "/raft/snapshot"
        expectEqual(told.first?.hasPrefix("rename \(path).tmp \(path): "), true)
    }

    @Test func registrations_andTTLCheckStates_arePersisted() throws {
        let host = try start()
        let body = #"{"Name":"web","Check":{"TTL":"24h","Status":"critical"}}"#
        expectEqual(send("PUT", "/v1/agent/service/register", body, to: host), "")
        expectEqual(send("PUT", "/v1/agent/check/pass/service:web?note=fine", to: host), "")

        host.close()
        let again = try start()
        let checks = try require(send("GET", "/v1/agent/checks", to: again))
        expect(checks, contains: #""CheckID":"service:web""#)
        expect(checks, contains: #""Status":"passing""#)
        expect(checks, contains: #""Output":"fine""#)
        expectEqual(send("PUT", "/v1/agent/service/deregister/web", to: again), "")

        again.close()
        let third = try start()
        expectEqual(send("GET", "/v1/agent/services", to: third), "{}")

        third.close()
    }

    @Test func damagedRegistration_isLogged_andTheOthersAreThere() throws {
        let host = try start()
        for name in ["web", "db"] {
            _ = send("PUT", "/v1/agent/service/register", #"{"Name":"\#(name)"}"#, to: host)
        }

        host.close()
        let file = "services/" + LocalFile.Folder.services.fileName(of: "web")
        folder.write(folder.content(file).dropLast(9), to: file)
        let again = try start()
        var configuration = again.plan.agents[0].configuration
        configuration.log.file = folder.path + "/agent.log"
        try ProcessLog(of: again, configuration).flush()
        expectEqual(send("GET", "/v1/agent/services", to: again)?.contains("db"), true)

        let log = try require(Files.names(in: folder.path).first { $0.hasPrefix("agent") })
        let line =
            "[ERROR] agent: Failed decoding service file: file=\(folder.path)/\(file) "
            + #"error="unexpected end of JSON input""#
        expect(String(decoding: folder.content(log), as: UTF8.self).contains(line))

        again.close()
    }

    /// With `-dev` there is no data directory: the file is where the agent was started.
    @Test func bootstrapReset_isFoundWithoutADataDirectory() throws {
        let plan = try AgentPlan.development("acl { enabled = true }")
        let host = Host(
            loop: makeEventLoop(),
            plan: WorldPlan(agents: [plan], seed: 1),
            operatorDirectory: folder.path
        )
        expectEqual(send("PUT", "/v1/acl/bootstrap", to: host)?.contains("SecretID"), true)

        let errorMessage = try require(send("PUT", "/v1/acl/bootstrap", to: host))
        let index = errorMessage.split(separator: " ").last?.dropLast() ?? ""
        folder.write(Array(index.utf8), to: "acl-bootstrap-reset")
        expectEqual(send("PUT", "/v1/acl/bootstrap", to: host)?.contains("SecretID"), true)
        try expect(Files.names(in: folder.path).isEmpty)

        host.close()
    }

    /// The agent's services are still there, but its server state has been deleted.
    @Test func leader_existsImmediately_whenOnlyRegistrationsWereStored() throws {
        let host = try start()
        _ = send("PUT", "/v1/agent/service/register", #"{"Name":"web"}"#, to: host)
        host.close()
        try Files.remove(folder.path + "/raft/log")
        let again = try start()
        expectEqual(send("PUT", "/v1/kv/a", "1", to: again), "true")
        expectEqual(send("GET", "/v1/agent/services", to: again)?.contains("web"), true)

        again.close()
    }

    @Test(arguments: [true, false])
    func wipe_keepsTheFilesThatOthersHaveWritten(isReset: Bool) throws {
        let hash = LocalFile.Folder.services.fileName(of: "other")
        let names = [
            "services/README.md", "services/" + hash, "checks/disk.sh", "checks/state/notes", "serf/old.keyring",
            "acl-tokens.json",
        ]
        for name in names {
            try Files.makeDirectories(Files.directory(of: folder.path + "/" + name), mode: 0o700)
            folder.write([1], to: name)
        }

        // The files of an earlier process are ours too.
        let earlier = try start()
        _ = send("PUT", "/v1/agent/service/register", #"{"Name":"web","Check":{"TTL":"1h"}}"#, to: earlier)
        earlier.close()

        let host = try start()
        defer { host.close() }
        if isReset {
            try host.reset()
        } else {
            host.wipe(0)
        }

        expectEqual(names.filter { folder.content($0) != [1] }, [])
        try expectEqual(Files.names(in: folder.path + "/services").sorted(), [hash, "README.md"].sorted())
        try expectEqual(Files.names(in: folder.path + "/checks").sorted(), ["disk.sh", "state"])
    }

    @Test func reset_deletesStoredData() throws {
        let host = try start()
        _ = send("PUT", "/v1/kv/a", "1", to: host)
        _ = send("PUT", "/v1/agent/service/register", #"{"Name":"web"}"#, to: host)
        try host.reset()
        expectEqual(send("PUT", "/v1/kv/b", "1", to: host), "true")

        host.close()
        let again = try start()
        expectEqual(send("GET", "/v1/kv/a?raw", to: again), "")
        expectEqual(send("GET", "/v1/kv/b?raw", to: again), "1")
        expectEqual(send("GET", "/v1/agent/services", to: again), "{}")

        again.close()
    }
}
