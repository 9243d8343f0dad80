// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Scenarios
import Testing

/// Errors in scenario files. Each is reported with its location and with what was expected there.
struct BrokenScenarioTests {
    @Test(arguments: mistakes)
    func mistake_isExplained(_ file: String, _ explanation: String) {
        let error = #expect(throws: FakeConsulError.self) {
            try Scenario(parsing: file, name: "a.hcl").check()
        }
        expectEqual(
            error?.reason.hasPrefix("a.hcl:" + explanation),
            true,
            "\(file): \(error?.reason ?? "")"
        )
    }

    @Test func faultThatOutlastsTheDuration_isAccepted() throws {
        let scenario = try Scenario(parsing: #"duration = "1m"  step { crash = "s1"  for = "9999h" }"#, name: "a.hcl")
        try scenario.check()
        expectEqual(scenario.steps.count, 1)
    }

    @Test func severalMistakes_areReported_inFileOrder() {
        let file = """
            servers = 3
            load "shop" { watchers = "ten"  service = "web" }
            step { crash = "leader"  at = "soon" }
            step { pause = "s1" }
            expect { alwys = "leader elected" }
            clients = 100000
            expects = 3
            """

        let error = #expect(throws: FakeConsulError.self) { try Scenario(parsing: file, name: "a.hcl") }
        let places = (error?.reason ?? "").split(separator: "\n").map { line in
            line.split(separator: " ").prefix(2).joined(separator: " ")
        }
        let expected = ["2:15: watchers:", "3:26: at:", "5:10: alwys:", "6:1: clients:", "7:1: expects:"]
        expectEqual(places, expected.map { "a.hcl:" + $0 })
    }

    @Test func longUnknownName_isReportedOnce() {
        let name = String(repeating: "n", count: 100)
        let error = #expect(throws: FakeConsulError.self) {
            try Scenario(parsing: "\(name) = 1", name: "a.hcl")
        }
        expectEqual(error?.reason.split(separator: "\n").count, 1, "\(error?.reason ?? "")")
    }

    private static let mistakes = table.split(separator: "\n").map { line in
        let parts = line.split(separator: " ⇒ ", maxSplits: 1).map(String.init)
        return (parts[0], parts[1])
    }

    /// The files, and the prefixes of their error messages.
    private static let table = #"""
        server = 3 ⇒ 1:1: server: unknown field; did you mean servers?
        servers = 0 ⇒ 1:1: servers: must be an integer from 1 to 9, not 0
        servers = 99 ⇒ 1:1: servers: must be an integer from 1 to 9, not 99
        servers = "three" ⇒ 1:1: servers: must be an integer from 1 to 9, not "three"
        servers = 3.5 ⇒ 1:1: servers: must be an integer from 1 to 9, not 3.5
        servers = -1 ⇒ 1:1: servers: must be an integer from 1 to 9, not -1
        servers = [3] ⇒ 1:1: servers: must be an integer from 1 to 9, not a list
        servers = ⇒ 1:10: expected a value, not the end of the file
        servers 3 ⇒ 1:9: expected = or {, not 3
        = 3 ⇒ 1:1: expected a name, not =
        summary = 3 ⇒ 1:1: summary: must be a string, not 3
        summary = "x ⇒ 1:11: literal not terminated
        summary = "a" summary = "b" ⇒ 1:15: duplicate key summary
        clients = 10001 ⇒ 1:1: clients: must be an integer from 0 to 10000, not 10001
        datacenters = "dc1=3+" ⇒ 1:1: datacenters: simulation.datacenters must list each datacenter with its
        datacenters = "dc1" ⇒ 1:1: datacenters: simulation.datacenters must list each datacenter with its
        datacenters = "dc1=3,dc1=3" ⇒ 1:1: datacenters: simulation.datacenters names "dc1" twice
        datacenters = "dc1=3,DC 2=3" ⇒ 1:1: datacenters: datacenter can only contain lowercase alphanumeric, -
        config = "ports {" ⇒ 1:1: config: failed to parse configuration: At 1:9: object expected closing
        config { ports { http = "x" } } ⇒ 1:1: config: failed to parse configuration: decoding failed due to the following error(s):
        config { no_such = 1 } ⇒ 1:1: config: failed to parse configuration: 1 error occurred:
        config = 3 ⇒ 1:1: config: failed to parse configuration: At 1:1: expected: IDENT | STRING | ASSIGN |
        duration = "soon" ⇒ 1:1: duration: must be a duration such as "30s", not "soon"
        duration = 5 ⇒ 1:1: duration: must be a duration such as "30s", not 5
        duration = "0s" ⇒ 1:1: duration: must be from 1s to 168h0m0s, not 0s
        duration = "-1s" ⇒ 1:1: duration: must be from 1s to 168h0m0s, not -1s
        duration = "99999h" ⇒ 1:1: duration: must be from 1s to 168h0m0s, not 99999h0m0s
        convergence_timeout = "1ms" ⇒ 1:1: convergence_timeout: must be from 1s to 168h0m0s, not 1ms
        step {} ⇒ 1:1: step: needs one of crash, restart, pause, resume, leave, upgrade, partition, slow,
        step { crash = "leader" crash = "s1" } ⇒ 1:25: duplicate key crash
        step { crash = "leader" slow = "s1" } ⇒ 1:1: step: has both crash and slow
        step { krash = "leader" } ⇒ 1:8: krash: unknown field; did you mean crash?
        step { crash = "s9" } ⇒ 1:8: crash: no agent matches "s9"; the agents are s1 (leader), s2, s3
        step { crash = "lead" } ⇒ 1:8: crash: no agent matches "lead"; the agents are s1 (leader), s2, s3
        step { crash = 3 } ⇒ 1:8: crash: must be a string, not 3
        step { crash = "" } ⇒ 1:8: crash: a selector must not be empty
        step { crash = "leader" at = "5" } ⇒ 1:25: at: must be a duration such as "30s", not "5"
        step { crash = "leader" at = "5s" after = "leader elected" } ⇒ 1:35: after: cannot be combined with at
        step { crash = "leader" after = "leader electd" } ⇒ 1:25: after: unknown condition; did you mean
        step { crash = "leader" after = "the end" } ⇒ 1:25: after: unknown condition; conditions start with
        step { crash = "leader" after = "errors of web < 5%" } ⇒ 1:25: after: unknown load "web"
        step "a" { crash = "leader" } step { heal = "b" } ⇒ 1:38: heal: unknown step "b"
        step { heal = "later" } step "later" { crash = "leader" } ⇒ 1:8: heal: unknown step "later"
        step { crash = "leader" times = 3 } ⇒ 1:25: times: times and every must be used together
        step { crash = "leader" every = "3s" } ⇒ 1:25: every: times and every must be used together
        step { crash = "leader" times = 0 every = "3s" } ⇒ 1:25: times: must be an integer from 1 to
        step { restart = "leader" for = "3s" } ⇒ 1:27: for: restart is instantaneous and cannot be reverted
        step { put = "a" for = "3s" } ⇒ 1:18: for: put is instantaneous and cannot be reverted
        step { crash = "leader" four = "3s" } ⇒ 1:25: four: unknown field
        step { crash = "leader" for = "3 s" } ⇒ 1:25: for: must be a duration such as "30s", not "3 s"
        step { slow = "followers" } ⇒ 1:8: slow: requires a latency or jitter greater than zero
        step { slow = "followers" latency = "fast" } ⇒ 1:27: latency: must be a duration such as "30s", not
        step { slow = "followers" latency = "200ms" bandwith = 3 } ⇒ 1:45: bandwith: unknown field
        step { fail = "no-leder" } ⇒ 1:8: fail: unknown failure "no-leder"; did you mean no-leader, no-servers?
        step { fail = "session-lost" } ⇒ 1:8: fail: unknown failure "session-lost"; did you mean session-gone, leadership-lost?
        step { wire { action = "explode" } } ⇒ 1:15: action: unknown action "explode"; valid actions are delay,
        step { wire = { match = { path = "v1/kv/a" } action = "hang" } } ⇒ 1:17: match: the path "v1/kv/a" must start with /
        step { wire = { match = { agent = "s9" } action = "hang" } } ⇒ 1:8: wire: unknown agent "s9"; the agents are s1,
        expect { journal = { match = { agent = "s9" } at_most = 1 } } ⇒ 1:10: journal: unknown agent "s9"; the agents are
        step { wire {} } ⇒ 1:8: actions: must have at least one action
        step { wire = "reset" } ⇒ 1:8: wire: must be an object, not "reset"
        step { stop = "orders" } ⇒ 1:8: stop: unknown load "orders"
        given { register = "web" } step { mark = "wbe" status = "critical" } ⇒ 1:35: mark: no given or step registers "wbe"; did you mean web?
        step { deregister = "web" } ⇒ 1:8: deregister: no given or step registers "web"
        step "a" { crash = "leader" } step "a" { heal = "a" } ⇒ 1:36: name: duplicate step name
        step "a" { crash = "leader" after = "b" } step "b" { crash = "s1" after = "a" } ⇒ 1:29: after: circular dependency between steps
        step { mark = "web" } ⇒ 1:1: status: is required
        step { mark = "web" status = "bad" } ⇒ 1:21: status: must be one of passing, warning, critical, not
        step { register = "web" instances = 0 } ⇒ 1:25: instances: must be an integer from 1 to 100000, not
        step { request = "GET" } ⇒ 1:8: request: must be a method and a path, such as PUT /v1/session/create
        step { request = "" } ⇒ 1:8: request: must be a method and a path, such as PUT /v1/session/create
        step { request = "GET /v1/kv/a" to = "nobody" } ⇒ 1:33: to: no agent matches "nobody"; the agents are
        step { restore = "mine" } ⇒ 1:8: restore: unknown snapshot "mine"
        step { advance = "-3s" } ⇒ 1:8: advance: must be from 1ns to 87600h0m0s, not -3s
        step { partition = 1 } ⇒ 1:8: partition: must be a selector, or a list of groups, not 1
        step { lose = "s1" ratio = 2 } ⇒ 1:20: ratio: must be from 0 to 1, as a number or as a string such as
        step [ crash ] ⇒ 1:6: expected = or {, not [
        step = "crash leader" ⇒ 1:1: step: must be a list, not "crash leader"
        steps { crash = "leader" } ⇒ 1:1: steps: unknown field; did you mean step?
        load "a" { writers = 5 } ⇒ 1:1: keys: is required
        load "a" { writers = 0 keys = "a/" } ⇒ 1:12: writers: must be an integer from 1 to 100000, not 0
        load "a" { writers = 5 keys = "a/" rate = "2" } ⇒ 1:36: rate: must be a rate such as "2/s" or "10/m",
        load "a" { writers = 5 keys = "a/" rate = "2/day" } ⇒ 1:36: rate: must be a rate such as "2/s" or
        load "a" { writers = 5 keys = "a/" rate = 2 } ⇒ 1:36: rate: must be a rate such as "2/s" or "10/m",
        load "a" { writers = 5 keys = "a/" watchers = 3 } ⇒ 1:1: load: has both writers and watchers
        load "a" { keys = "a/" } ⇒ 1:1: load: needs one of writers, readers, watchers, lockers, registrars,
        load { writers = 5 keys = "a/" } ⇒ 1:1: name: is required
        load "a" { writers = 5 keys = "a/" } load "a" { writers = 5 keys = "b/" } ⇒ 1:43: name: duplicate load name
        load "a" { watchers = 5 } ⇒ 1:1: load: pass either key or service
        load "a" { watchers = 5 service = "web" key = "b" } ⇒ 1:1: load: pass either key or service
        load "a" { lockers = 5 lock = "a" ttl = "1s" } ⇒ 1:35: ttl: must be from 10s to 24h0m0s, not 1s
        load "a" { readers = 5 keys = "a/" consistency = "strong" } ⇒ 1:36: consistency: must be one of
        load "a" { writers = 5 keys = "a/" misbehavior = "no backoff" } ⇒ 1:36: misbehavior: must be one of no back-off,
        load "a" { writers = 5 keys = "a/" via = "c1" } ⇒ 1:36: via: no agent matches "c1"; the agents are s1
        load "a" "b" { writers = 5 keys = "a/" } ⇒ 1:10: expected = or {, not "b"
        expect {} ⇒ 1:1: expect: needs one of that, always, never, journal
        expect { that = "" } ⇒ 1:10: that: unknown condition; conditions start with leader elected, no leader,
        expect { that = "leader" } ⇒ 1:10: that: unknown condition; did you mean leader elected?
        expect { that = "leader elected" always = "no leader" } ⇒ 1:1: expect: has both that and always
        expect { that = "error < 5" } ⇒ 1:10: that: unknown condition; did you mean errors?
        expect { that = "errors == 0" } ⇒ 1:10: that: unknown operator ==; use one of <, <=, =, !=, >=, >
        expect { that = "orders errors < 5%" } ⇒ 1:10: that: unknown condition; did you mean errors of orders?
        load "a" { writers = 5 keys = "a/" } expect { never = "holders of a > 1" } ⇒ 1:47: never: holders needs lockers or like, but a has writers
        expect { that = "errors < 5s" } ⇒ 1:10: that: errors must be compared with a number or a percentage
        expect { that = "outage < 2562047h" } load "a" { writers = 1 keys = "a/" } ⇒ 1:1: expect: a scenario can last at most 168h
        expect { that = "leader elected" within = "200h" } ⇒ 1:1: expect: a scenario can last at most 168h
        step { advance = "80000h" } ⇒ 1:1: step: a scenario can last at most 168h
        step { put = "a" times = 1000 every = "1h" } ⇒ 1:1: step: a scenario can last at most 168h
        step { crash = "s1" for = "100h" } step { put = "a" wait = "100h" } ⇒ 1:36: step: a scenario can last at most 168h
        given { crash = "s1" for = "200h" } ⇒ 1:22: for: a scenario can last at most 168h
        given { advance = "200h" } duration = "1m" ⇒ 1:9: advance: a scenario can last at most 168h
        expect { that = "errors of" } ⇒ 1:10: that: expected a name after "of"
        expect { that = "errors < " } ⇒ 1:10: that: expected a value after <
        expect { that = "errors of orders" } ⇒ 1:10: that: expected a comparison such as errors of orders < 5
        expect { that = "errors of orders < 5%" } ⇒ 1:10: that: unknown load "orders"
        expect { that = "instances >= 2" } ⇒ 1:10: that: instances needs a service: instances of NAME
        expect { that = "instances of web > many" } ⇒ 1:10: that: instances must be compared with a number,
        expect { that = "value of a < " } ⇒ 1:10: that: expected a value after <
        expect { that = "requests of /v1/kv/* < 5/s" } ⇒ 1:10: that: a rate needs a load, not a path; for paths, use
        expect { that = "leader elected in dc7" } ⇒ 1:1: expect: unknown datacenter "dc7"
        expect { that = "leader elected" within = 10 } ⇒ 1:34: within: must be a duration such as "30s", not
        expect { never = "errors > 5" within = "10s" } ⇒ 1:31: within: unknown field
        expect { journal { method = "GET" } } ⇒ 1:20: method: unknown field
        expect { journal { match { method = "GET" } at_lest = 1 } } ⇒ 1:45: at_lest: unknown field; did you
        expect { journal { match { status = "6xx" } exactly = 1 } } ⇒ 1:28: status: must be a status such as
        expect { that = "leader elected" at = "5s" } ⇒ 1:34: at: has no effect on a final check; add within,
        step { partition = [1] } ⇒ 1:8: partition: must be a selector or a list of them, not 1
        expect "a" { that = "leader elected" } ⇒ 1:8: name: unknown field
        given { at = "3s" put = "a" } ⇒ 1:9: at: unknown field
        given { put = "a" for = "3s" } ⇒ 1:19: for: put is instantaneous
        given { put = "a" value = { b = 1 } } ⇒ 1:19: value: must be a string, not an object
        {"servers": 3 ⇒ 1:1: missing closing }
        {"steps": []} ⇒ 1:2: steps: unknown field; did you mean step?
        {"step": [{"crash": "nobody"}]} ⇒ 1:12: crash: no agent matches "nobody"; the agents are s1 (leader),
        {"step": [3]} ⇒ 1:11: step: must be an object, not 3
        {"step": 3} ⇒ 1:2: step: must be a list, not 3
        [] ⇒ 1:1: body: must be an object, not a list
        {}{} ⇒ 1:3: expected the end of the file, not {
        "servers" ⇒ 1:10: expected = or {, not the end of the file
        servers = ${n} ⇒ 1:11: illegal char
        servers = 3 } ⇒ 1:13: expected a name, not }
        step { crash = "leader" ⇒ 1:6: missing closing }
        step { wire { match { path = "/" } ⇒ 1:13: missing closing }
        step { partition = [["s1"] ⇒ 1:20: missing closing ]
        step { transfer = "s2" } ⇒ 1:8: transfer: unknown field; did you mean transfer_leadership?
        step { crash = "s1" colour = "red" } ⇒ 1:21: colour: unknown field; valid fields are name, at, after, wait, times, every, for, optional, rolling, ramp, crash
        load "a" { watchers = 3 service = "wbe" } given { register = "web" } ⇒ 1:25: service: nothing registers "wbe"; did you mean web?
        load "a" { registrars = 3 service = "web" } expect { that = "instances of wbe >= 1" } ⇒ 1:45: expect: nothing registers "wbe"; did you mean web?
        load "a" { writers = 3 keys = "a/" at = "3s" after = "leader elected" } ⇒ 1:46: after: cannot be combined with at
        load "a" { writers = 3 keys = "a/" after = "loss" } ⇒ 1:36: after: unknown step "loss"
        clients = 1 step { transfer_leadership = "c1" } ⇒ 1:20: transfer_leadership: c1 is not a server
        clients = 1 step { slow_disk = "c1" latency = "1s" } ⇒ 1:20: slow_disk: only works on servers, not on c1
        step { partition = [["s1"],["s1"]] } ⇒ 1:8: partition: s1 is in two groups
        /* servers = 3 ⇒ 1:16: comment not terminated
        servers = 0x ⇒ 1:11: illegal hexadecimal number
        step { crash = "\q" } ⇒ 1:16: illegal char escape
        """#
}
