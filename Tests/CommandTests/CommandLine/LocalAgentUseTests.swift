// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsulHarness

/// A developer's first steps with `fake-consul agent`.
@Suite(.liveOverlapping)
struct LocalAgentUseTests {
    private let folder = TemporaryDirectory()

    /// Runs a script beside an agent, and returns the output of both.
    private func agent(_ flags: String, _ script: String = ":") async throws -> String {
        let text = """
            rm -f ready; "$0" agent -http-port 0 -sim-ready-file ready -bind 127.0.0.1 \(flags) > log 2>&1 &
            while [ ! -e ready ] && kill -0 $!; do sleep 0.05; done
            eval "$(grep ^export log)"
            export CONSUL_HTTP_ADDR=$(tr -d ' \\n' < ready | sed -E 's/.*"http":\\["([^"]*)".*/\\1/')
            agent=$!
            \(script)
            kill $agent; wait; cat log
            """
        let process = try TestProcess(
            ["/bin/bash", "-c", text, BuiltCommand.path],
            in: URL(fileURLWithPath: folder.path)
        )
        let outcome = try await process.wait()
        return outcome.errors + outcome.output
    }

    @Test(arguments: [
        "-sim-servers 3 -sim-clients 1", "-sim-acl deny", "-sim-servers 3 -sim-acl deny -sim-seed-data a.json",
    ])
    func banner_comesBeforeTheLog(flags: String) async throws {
        folder.write(Array(#"{"Name": "web"}"#.utf8), to: "a.json")
        let output = try await agent("-dev " + flags, #""$0" kv put a 1"#)
        let parts = output.components(separatedBy: "==> Log data will now stream in")
        expect(output, contains: "Success!")
        expect(parts[0], contains: "HTTP: ")
        expectEqual(parts.map { $0.contains("[INFO]") }, [false, true], output)
    }

    @Test func usedPort_getsAHint() async throws {
        let output = try await agent("-dev", #""$0" agent -dev -http-port ${CONSUL_HTTP_ADDR#*:}"#)
        expect(output, contains: "pass -http-port 0")
    }

    @Test func usedPortOfAnInstance_getsNoHintAboutTheHTTPPort() async throws {
        let block = #"instances web { count = 1, address = \"127.0.0.1\", port = ${CONSUL_HTTP_ADDR#*:} }"#
        let output = try await agent("-dev", #""$0" agent -dev -http-port 0 -hcl "simulation { \#(block) }""#)
        expect(output, contains: "instance web-1 failed to listen")
        expect(!output.contains("pass -http-port 0"), output)
    }

    @Test(arguments: ["-dev", ""])
    func dataDirectory_getsAHint_whenItKeepsNoClusterData(flag: String) async throws {
        try await expect(agent(flag + " -data-dir d"), contains: "run: fake-consul agent -data-dir d -sim-servers 1")
    }

    @Test func dataDirectory_getsAHint_whenTheClusterHasAnotherSize() async throws {
        try await expect(!agent("-data-dir d -sim-servers 1").contains("fake-consul: "))
        try await expect(agent("-data-dir d -sim-servers 3"), contains: "d also has the data of a single agent")
    }

    @Test(.enabled(if: TestSystem.hasSeveralLoopbackAddresses, "instances need their own addresses"))
    func restart_keepsChangedSeedData_andRemovesScaledInstances() async throws {
        folder.write(Array(#"[{"key": "color", "value": "Ymx1ZQ=="}]"#.utf8), to: "kv.json")
        let flags = "-data-dir d -sim-servers 1 -sim-instances web=2 -sim-seed-data kv.json -sim-paused -log-level err"
        let show = #""$0" sim advance 90s; "$0" kv get color; "$0" watch -type service -service web"#

        let first = try await agent(flags, #""$0" sim scale web 4 > /dev/null; \#(show); "$0" kv put color green"#)
        expectEqual(["blue", "web-2", "web-4"].map { first.contains($0) }, [true, true, true], first)
        let second = try await agent(flags, show)
        expectEqual(["green", "web-2", "web-4"].map { second.contains($0) }, [true, true, false], second)
        expect(second, contains: "skipping 1 key: color (kv.json), because the data directory has data")
    }

    @Test(.enabled(if: TestSystem.hasProgram("curl"), "needs curl"))
    func savedFolder_givesEqualResponses() async throws {
        let functions = #"""
            api() { curl -sS -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" "$CONSUL_HTTP_ADDR/v1/$1" "${@:2}"; }
            put() { api "$1" -f -o /dev/null -X PUT -d "$2"; }
            dump() {
                "$0" sim advance 10s >&2
                for path in 'kv/?recurse' acl/{tokens,policies,roles,policy/name/router} agent/{services,checks} \
                    catalog/nodes health/service/{router,ai-provider,web,sql} config/service-defaults; do
                    api "$path" -f
                done | grep -Ev '"(Create|Modify)Index"'
            }

            """#
        let changes = #"""
            put txn '[{"KV": {"Verb": "set", "Key": "../../a\n", "Value": "/wA=", "Flags": 18446744073709551615}}]'
            put kv/config/ ''
            put kv/config/router 1
            put acl/role '{"Name": "app", "Policies": [{"Name": "router"}]}'
            put acl/token '{"Roles": [{"Name": "app"}]}'
            put agent/service/register '{"Name": "web", "Meta": {"a_b": "c"}, "Check": {"TTL": "1h"}}'
            put agent/check/pass/service:web ''
            put catalog/register '{"Node": "rds", "Address": "192.0.2.1", "Service": {"Service": "sql"},
                "Checks": [{"Name": "up"}, {"Name": "ready", "ServiceID": "sql"}]}'
            put session/create '{}'
            dump > before
            "$0" sim save saved
            echo mine > mine; ln -sf ../mine saved/kv.json; echo Notes > saved/README.md
            "$0" sim save saved
            "$0" sim save saved -force
            """#

        let flags = "-dev -sim-paused -log-level err -sim-seed-data "
        var output = try await agent(
            flags + "'\(SourceFile.root)/Examples/seed-data' -sim-acl deny",
            functions + changes
        )
        output += try await agent(flags + "saved", functions + "dump > after; diff before after && echo Equal")
        for text in ["saved has the data of an earlier save", "Not saved: 1 session", "Equal"] {
            expect(output, contains: text)
        }
        expect(!output.contains("curl:"), output)
        expectEqual(folder.content("mine"), Array("mine\n".utf8))
        expectEqual(folder.permissions(of: "saved/tokens.json"), 0o600)
    }

    @Test(arguments: [
        ("mkdir -p s/kv; echo 1 > s/kv/old", "kv"),
        ("mkdir s; echo '[1]' > s/roles.json", "roles.json"),
        (#""$0" sim save s; echo '[1]' > s/roles.json"#, "roles.json"),
        (#""$0" sim save s; mkdir s/kv; echo 1 > s/kv/old"#, "kv/old"),
    ])
    func save_changesNothing_inAFolderWithOtherFiles(setup: String, name: String) async throws {
        let script = setup + #"; cp -r s copy; "$0" kv put a 1; "$0" sim save s -force; diff -r s copy && echo Equal"#
        let output = try await agent("-dev -log-level err", script)
        expect(output, contains: "s has files that `sim save` didn't write: \"\(name)\"")
        expect(output, contains: "Equal")
    }

    @Test func save_replacesAFolderOfVersion4_butNoFileThatTheUserHasWritten() async throws {
        let script = """
            cp -r '\(SourceFile.root)/fixtures/stored/4/saved' s; cp -r s mine; echo Notes > s/README.md
            printf '[\\n  {\\n    "Name": "web"\\n  }\\n]\\n' > mine/services.json
            "$0" sim save s; "$0" sim save s -force; "$0" sim save mine -force
            """
        let output = try await agent("-dev -log-level err", script)
        expect(output, contains: "s has the data of an earlier save")
        expect(output, contains: "Saved to s: ")
        expectEqual(folder.content("s/kv.json"), Array("[]\n".utf8))
        expect(output, contains: #"mine has files that `sim save` didn't write: "services.json". "#)
    }

    @Test func dataDirectoryOfVersion4_opens_andReportsATornLog() async throws {
        let sample = SourceFile.root + "/fixtures/stored/4/cluster"
        try FileManager.default.copyItem(atPath: sample, toPath: folder.path + "/d")
        folder.write(folder.content("d/s1/raft/log") + [0xfa, 0x6b], to: "d/s1/raft/log")

        let flags = #"-data-dir d -sim-servers 3 -sim-clients 1 -hcl 'server_rejoin_age_max = "876000h"'"#
        let output = try await agent(flags, #""$0" sim advance 1m; "$0" kv get -recurse"#)
        expect(output, contains: "first:1\nsecond:2\n")
        expect(output, contains: "path=d/s1/raft/log dropped_bytes=2")
    }

    @Test func saveIntoTheSeedFolder_loadsAsItWasSaved() async throws {
        _ = try await agent("-dev -log-level err", #""$0" kv put old 1; "$0" sim save s"#)
        let script = #""$0" kv delete old; "$0" sim save s -force; "$0" sim reset; "$0" kv get old"#
        let output = try await agent("-dev -log-level err -sim-seed-data s", script)
        expect(output, contains: "Reset the simulation")
        expect(output, contains: "No key exists at: old")
    }

    @Test func reset_reportsItsFiles_andWakesAWatch() async throws {
        try FileManager.default.createDirectory(atPath: folder.path + "/s/kv", withIntermediateDirectories: true)
        folder.write(Array("blue".utf8), to: "s/kv/color")
        let script = #"""
            for number in $(seq 20); do "$0" kv put color $number > /dev/null; done
            exec 3< <("$0" watch -type key -key color -shell=false sh -c 'tr -d " \n"; echo'); watch=$!
            read first <&3
            printf red > s/kv/color; touch s/kv/.env
            "$0" sim reset
            read -t 120 second <&3; echo "$second"; kill $watch
            """#
        let output = try await agent("-dev -log-level err -sim-seed-data s", script)
        expect(output, contains: "fake-consul: seed data: loaded 1 key: color (kv/color)")
        expect(output, contains: "Seed data: loaded 1 key: color (kv/color)")
        expect(output, contains: #"Seed data: skipping "s/kv/.env", because hidden"#)
        expect(output, contains: #""Value":"cmVk""#)
    }

    /// A simulation whose file is missing in the user's folder looks like that of another user.
    @Test func sim_choosesNoSimulationOfAnotherUser() async throws {
        let script = #"""
            address=$CONSUL_SIM_ADDR; unset CONSUL_SIM_ADDR
            rm $(grep -lF "\"$CONSUL_HTTP_ADDR\"" /tmp/fake-consul-$(id -u)/*)
            "$0" sim reset
            CONSUL_HTTP_ADDR= "$0" sim seed 2>&1 | grep -qF $address || echo Not chosen
            """#
        let output = try await agent("-dev -log-level err -dns-port -1 -http-port \(try freePort())", script)
        expect(output, contains: "but no simulation of yours has an agent there")
        expect(output, contains: "Not chosen")
    }

    @Test(arguments: [
        (#"unset CONSUL_SIM_ADDR; "$0" sim crash leader && "$0" sim reset"#, "Reset the simulation at 127.0.0.1:"),
        (
            #"CONSUL_SIM_ADDR= CONSUL_HTTP_ADDR=http://localhost:${CONSUL_HTTP_ADDR#*:}/ "$0" sim advance 1s"#,
            "Advanced"
        ),
        (#"CONSUL_SIM_ADDR= CONSUL_HTTP_ADDR=192.0.2.1:8500 "$0" sim reset"#, "no simulation of yours has an agent"),
        (#""$0" run -- env CONSUL_SIM_ADDR=$CONSUL_SIM_ADDR "$0" sim reset"#, "belongs to the simulation at"),
        (#""$0" kv put -token anonymous a blue 2> /dev/null; "$0" sim journal"#, "(Permission denied"),
        (#""$0" sim wire '{"action": {"status": 500}}'"#, #"{"respond": "#),
        (#""$0" sim wire '{"action": "respond", "status": 500}'"#, #"{"respond": "#),
        (#"mkdir -p s/kv; echo | tee s/kv/a > s/kv/a~; "$0" run -sim-seed-data s -- true"#, #"a~", because backups"#),
        (#""$0" kv put a 1; "$0" sim journal | sed -E 's/.* (from 127.0.0.1):.* with token .{8}/\1/'"#, #"1 "Initial"#),
        (#"echo '{"domain": "a"}' > a.json; "$0" run -sim-seed-data a.json -- true"#, "sets domain for the agents"),
        (#"echo '{}' > a.json; "$0" scenario run leader-loss -seed-data a.json"#, "a.json has no data"),
        (
            #"""
            echo '{"Name": "a", "Port": 1, "Connect": {"SidecarService": {}}}' > a.json
            "$0" run -sim-seed-data a.json -- "$0" sim save s
            echo $("$0" run -sim-seed-data s -- sh -c \
                '"$0" catalog services; "$0" services deregister -id a >&2; "$0" catalog services' "$0")
            """#,
            "a a-sidecar-proxy consul consul"
        ),
        (
            #"""
            "$0" kv put a 1
            exec 3< <("$0" sim journal -follow -json 2>&1); read first <&3
            "$0" sim reset; read second <&3; echo "$second"
            """#,
            "just before that may be missing"
        ),
        (
            #"""
            "$0" kv put a 1
            exec 3< <("$0" sim journal -follow); read first <&3
            "$0" sim reset; "$0" kv put b 2; read second <&3
            kill $agent; echo "${first##*body:},${second##*body:},$(cat <&3)."
            """#,
            " 1, 2,."
        ),
    ])
    func sim_findsItsSimulation_andExplainsItself(script: String, text: String) async throws {
        try await expect(agent("-dev -sim-acl deny -log-level err", script), contains: text)
    }

    @Test(.enabled(if: TestSystem.hasSeveralLoopbackAddresses, "needs several loopback addresses"))
    func simulation_takesNoFixedPort_andWarnsOfATakenCatalogAddress() async throws {
        let probe =
            "for port in 8301 8302 8503; do (: < /dev/tcp/127.0.9.9/$port) 2> /dev/null || echo -n closed,; done"
        let port = try freePort()
        let script = """
            \(probe)
            "$0" run -bind 127.0.9.9 -client 127.0.0.2 -http-port \(port) -dns-port -1 -sim-addr 127.0.0.1:0 -- \\
                bash -c '\(probe); "$0" run -sim-servers 2 -http-port \(port) -dns-port -1 -- true' "$0"
            """
        let output = try await agent("-dev -bind 127.0.9.9 -client 127.0.9.9 -log-level err", script)
        expect(output, contains: String(repeating: "closed,", count: 6))
        expect(output, contains: "another program listens at 127.0.0.2:\(port)")
    }
}
