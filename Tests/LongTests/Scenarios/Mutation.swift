// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Scenarios
import Testing

@testable import ScenariosTests

/// A change of a built-in scenario that breaks the behaviour which it guards. The expectations stay the same.
struct Mutation: Sendable {
    let scenario: String
    /// The replaced text; nil if `text` is added at the end.
    let original: String?
    let text: String

    /// The changed scenario.
    var file: String {
        get throws {
            let file = try Scenario.file(named: scenario)
            guard let original else { return file + text }
            let range = try require(file.firstRange(of: original), "\(scenario) has no \(original)")
            return "\(file[..<range.lowerBound])\(text)\(file[range.upperBound...])"
        }
    }

    private static func replacing(
        _ original: String,
        in scenario: String,
        with text: String
    ) -> Mutation {
        Mutation(scenario: scenario, original: original, text: text)
    }

    private static func adding(_ text: String, to scenario: String) -> Mutation {
        Mutation(scenario: scenario, original: nil, text: text)
    }

    static let all: [Mutation] = [
        .replacing(
            #"watchers = 5  key     = "color""#,
            in: "acl-not-found",
            with: #"watchers = 1  key     = "color"  misbehavior = "no back-off""#
        ),
        // Without `leave_on_terminate`, an agent exits without leaving the cluster.
        .replacing(#"leave = "c1"  for = "5s""#, in: "agent-restart", with: #"pause = "c1"  for = "2s""#),
        .adding("config { leave_on_terminate = false }", to: "agent-restart-with-locks"),
        .adding(#"step { at = "25s"  restart = "clients"  wipe_data = true }"#, to: "anti-entropy"),
        .replacing(#"only = "gossip""#, in: "blocked-gossip-port", with: #"only = "rpc""#),
        .replacing(#"only = "rpc""#, in: "blocked-rpc-port", with: #"only = "gossip""#),
        .replacing(#"drain = "5s""#, in: "careful-deployment", with: "deregister = false"),
        .replacing("deregister = false", in: "careless-deployment", with: "deregister = true"),
        .replacing(#"rate = 1.3"#, in: "clock-skew", with: #"rate = 10"#),
        .replacing(#"async-cache"#, in: "datacenter-cut", with: #"deny"#),
        .replacing(
            #"deregisters_after = "1m" }"#,
            in: "deregister-critical",
            with: #"deregisters_after = "1m"  misbehavior = "registers once" }"#
        ),
        .adding(#"config { dns_config { allow_stale = false } }"#, to: "dns-during-election"),
        .replacing(#"timeout = "200ms""#, in: "eager-check", with: #"timeout = "1s""#),
        .replacing(
            #"service = "web" }"#,
            in: "early-response",
            with: #"service = "web"  misbehavior = "no back-off" }"#
        ),
        .adding(#"step { at = "20s"  crash = "servers"  for = "30s" }"#, to: "expiring-certificates"),
        .adding(
            #"step { at = "0s"  wire = { match = { path = "/v1/health/*" }  action = { delay = { fixed = "3s" } } } }"#,
            to: "flapping-service"
        ),
        .replacing(#"fill_disk = "leader""#, in: "full-disk", with: #"fill_disk = "servers""#),
        .replacing(
            #"service = "web" }"#,
            in: "gossip-storm",
            with: #"service = "web"  misbehavior = "trusts an empty list" }"#
        ),
        .replacing(
            #"keys = "orders/" }"#,
            in: "gray-server",
            with: #"keys = "orders/"  via = "servers" }"#
        ),
        .replacing(
            #"service = "web" }"#,
            in: "instances-vanish",
            with: #"service = "web"  misbehavior = "trusts an empty list" }"#
        ),
        .adding(
            #"step { wire = { match = { method = "PUT" }  "#
                + #"action = { respond = { status = 200  body = "true" } }  count = 9 } }"#,
            to: "isolated-leader"
        ),
        .replacing(#"crash    = "leader""#, in: "large-cluster", with: #"crash    = "servers""#),
        .replacing(
            #"keys  = "orders/" }"#,
            in: "leader-flapping",
            with: #"keys  = "orders/"  misbehavior = "no back-off" }"#
        ),
        .replacing(#"crash    = "leader""#, in: "leader-loss", with: #"crash    = "majority""#),
        .replacing(
            #"ttl = "10s" }"#,
            in: "lock-holder-dies",
            with: #"ttl = "10s"  misbehavior = "keeps a lost lock" }"#
        ),
        .replacing(
            #"ttl = "30s" }"#,
            in: "mass-registration",
            with: #"ttl = "30s"  misbehavior = "registers once" }  duration = "6m""#
        ),
        .replacing(#"for = "30s""#, in: "mass-restart", with: #"for = "3m""#),
        .adding(#"step { at = "5s"  crash = "follower"  for = "40s" }"#, to: "one-way-partition"),
        .adding(#"step { at = "6s"  crash = "s1,s2"  for = "1m" }"#, to: "power-loss"),
        .replacing(#"consistency = "stale""#, in: "quorum-loss", with: #"consistency = "default""#),
        .replacing(
            #"recover = "s1""#,
            in: "quorum-recovery",
            with: #"restart = "s1" }  step { at = "60s"  recover = "s1""#
        ),
        .replacing(
            #"service = "web" }"#,
            in: "replaced-machine",
            with: #"service = "web"  misbehavior = "registers once" }"#
        ),
        .replacing(#"consul_version = "1.16""#, in: "rollback", with: #"consul_version = "1.21""#),
        .replacing(
            #"consul_version = "1.22""#,
            in: "rollback-without-data",
            with: #"consul_version = "1.19""#
        ),
        .replacing("rolling = true", in: "rolling-restart", with: ""),
        .replacing(#"rpc_rate      = 10"#, in: "rpc-limit", with: #"rpc_rate      = 1000"#),
        .replacing(
            #"hold_time = "2m" }"#,
            in: "session-expiry-storm",
            with: #"hold_time = "2m"  misbehavior = "keeps a lost lock" }"#
        ),
        .replacing(#"{ delay = { from = "2s"  to = "4s" } }"#, in: "slow-catalog", with: #""hang""#),
        .replacing(#"latency = "200ms""#, in: "slow-deployment", with: #"latency = "2s""#),
        .replacing(#"latency = "500ms""#, in: "slow-disk", with: #"latency = "5s""#),
        .replacing(
            #"key = "color" }"#,
            in: "snapshot-restore",
            with: #"key = "color"  misbehavior = "ignores an index that goes back" }"#
        ),
        .replacing(#"servers = 5"#, in: "split-brain", with: #"servers = 4"#),
        .replacing(#"time      = "10s""#, in: "stale-follower", with: #"time      = "20s""#),
        .adding(
            #"load "rude" { watchers = 10  key = "color"  misbehavior = "no back-off" }"#,
            to: "thundering-herd"
        ),
        .replacing(
            #"service = "web" }"#,
            in: "unknown-service",
            with: #"service = "web"  misbehavior = "registers once" }"#
        ),
        .replacing(#"upgrade = "all""#, in: "upgrade", with: #"waits = false  upgrade = "all""#),
        .replacing("waits = false", in: "upgrade-in-a-hurry", with: "waits = true"),
        .replacing(
            #"upgrade = "leader"  to = "1.22"  times = 2  every = "5s""#,
            in: "upgrade-leader-first",
            with: #"upgrade = "followers"  to = "1.22""#
        ),
    ]
}
