// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@_spi(Benchmarks) @testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension SingleFaultTests {
    @Test(arguments: [
        (2, "serfHealth", "the machine of the agent c2 is without power"),
        (1, "externalNodeHealth", "web-2 is on a node that has failed (failed_node)"),
        (1, "_service_maintenance", "is in maintenance mode (service_maintenance)"),
    ])
    func ignoredCheck_isFound(clients: Int, ignored: String, cause: String) async {
        await check(.init(servers: 1, clients: clients, instances: ["web": 2]), runs: 7, finds: cause) { sim, isBuggy in
            var wrongPolls = 0
            Self.poll("/v1/health/service/web", in: sim) { result in
                let used = (result?.elements ?? []).count { entry in
                    let checks = entry.list("Checks").filter { !isBuggy || !$0.text("CheckID").hasPrefix(ignored) }
                    return checks.allSatisfy { $0.text("Status") == "passing" }
                }
                let healthy = sim.committed.instances(of: "web").count { $0.status == .passing }
                wrongPolls = used > healthy ? wrongPolls + 1 : 0
            }

            sim.always("only healthy instances are used") { wrongPolls < 3 }
            try await sim.randomFaults(for: .seconds(60))
        }
    }

    @Test(arguments: [0, 10])
    func ignoredErrorAtTheStart_isFound(headStart: Int) async {
        await check(runs: 6, finds: "GET /v1/kv/a at the agent c1 fails with 500") { sim, isBuggy in
            var usesDefaults = false
            sim.process("app", on: sim.clients[0]) { process in
                var isStarting = true
                while true {
                    let status = try? await process.get("/v1/kv/a").status
                    usesDefaults = isBuggy && isStarting && status == 500
                    isStarting = false
                    try await process.clock.sleep(for: .seconds(5))
                }
            }

            sim.always("it has its settings") { !usesDefaults }
            try await sim.clock.sleep(for: .seconds(headStart))
            try await sim.randomFaults(for: .seconds(30))
        }
    }

    /// A holder has many more promising faults than other clients.
    @Test(arguments: [false, true])
    func holdersOutageAtAnotherTime_isTriedSoon(isLate: Bool) async {
        await check(.init(servers: 3, clients: 1), runs: 22, finds: "agent c1 is killed", checksRules: false) {
            sim,
            isBuggy in
            var hasGivenUp = false
            sim.process("app", on: sim.clients[0]) { process in
                let body = Array(#"{"TTL":"30s"}"#.utf8)
                guard let created = try? await process.send("PUT", "/v1/session/create", body: body),
                    created.status == 200
                else { return }

                let id = created.json.text("ID")
                _ = try? await process.send("PUT", "/v1/kv/lock?acquire=" + id)
                for round in 1... {
                    try await process.clock.sleep(for: .seconds(10))
                    let isRenewed = (try? await process.send("PUT", "/v1/session/renew/" + id).status) == 200
                    try await process.clock.sleep(for: .milliseconds(200))
                    if (try? await process.send("GET", "/v1/session/info/" + id)) == nil {
                        hasGivenUp = isBuggy && (isLate ? round > 8 : isRenewed)
                        return
                    }
                }
            }

            sim.always("it keeps working") { !hasGivenUp }
            try await sim.randomFaults(for: .seconds(120))
        }
    }

    @Test func ignoredErrorAfterAChange_isFound() async {
        await check(runs: 8, finds: "GET /v1/kv/data at the agent c1 fails with 500") { sim, isBuggy in
            var loaded = ""
            sim.process("app", on: sim.clients[0]) { process in
                var seen = ""
                while true {
                    let version = try? await process.get("/v1/kv/version?raw")
                    if let version, version.status == 200, version.text != (isBuggy ? seen : loaded) {
                        seen = version.text
                        let status = try? await process.get("/v1/kv/data").status
                        loaded = status == 404 ? seen : loaded
                    }
                    try await process.clock.sleep(for: .seconds(2))
                }
            }
            sim.spawn {
                for version in 1...3 {
                    try await sim.clock.sleep(for: .seconds(7))
                    try await sim.kv.put("version", "\(version)")
                }
            }

            try await sim.randomFaults([.error, .slowResponse], for: .seconds(30))
            try await sim.eventually("it has the last version", within: .seconds(10)) { loaded == "3" }
        }
    }

    @Test(arguments: [
        ("/v1/agent/checks", FakeConsul.ACLMode.disabled, false), ("/v1/agent/checks", .denyByDefault, true),
        ("/v1/kv/a", .disabled, true),
    ])
    func errorOfAServer_needsAnRPC(path: String, acl: FakeConsul.ACLMode, isPossible: Bool) async throws {
        let hasServerError = Locked(false)
        _ = try await FakeConsul.search(
            .init(servers: 1, clients: 1, acl: acl),
            seeds: 1...(isPossible ? 3 : 30),
            parallel: false
        ) {
            try await $0.simulate { sim in
                sim.process("app", on: sim.clients[0]) { process in
                    while true {
                        let text = try? await process.get(path).text
                        if text?.contains(/rpc error|cluster leader|rate limit exceeded/) == true {
                            hasServerError { $0 = true }
                        }
                        try await process.clock.sleep(for: .seconds(2))
                    }
                }
                try await sim.randomFaults([.error, .overload, .gray], for: .seconds(60))
            }
        }
        expectEqual(hasServerError { $0 }, isPossible)
    }

    @Test(arguments: [0, 130])
    func lostDatacenter_isFound(headStart: Int) async {
        await check(.init(datacenters: ["dc1": 3, "dc2": 3]), runs: 7, finds: "datacenter-cut") { sim, isBuggy in
            var hasGivenUp = false
            sim.process("app", on: sim.servers[0]) { process in
                while true {
                    let text = try? await process.get("/v1/kv/a?dc=dc2").text
                    hasGivenUp = isBuggy && text?.contains("Remote DC has no server currently reachable") == true
                    try await process.clock.sleep(for: .seconds(5))
                }
            }

            sim.always("it keeps working") { !hasGivenUp }
            try await sim.clock.sleep(for: .seconds(headStart))
            try await sim.randomFaults(for: .seconds(300))
        }
    }
}
