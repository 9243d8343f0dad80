// SPDX-License-Identifier: MIT

@testable import FakeConsul

/// Writes valid scenario files with random loads, steps and expectations.
struct RandomScenario {
    private var random: SeededRandom

    private static let loads = [
        "writers = 1  keys = \"k/\"  rate = \"1/s\"": [
            "errors of a = 0", "outage of a < 9s", "slowest of a < 3s", "requests of a <= 40",
        ],
        "readers = 2  keys = \"k/\"  rate = \"30/m\"": [
            "errors of a < 3", "outage of a > 2s", "requests of /v1/kv/* >= 9", "requests of a < 3/s",
        ],
        "watchers = 2  service = \"web\"": ["outdated of a = 0", "backends of a >= 2", "errors of a = 0"],
        "lockers = 2  lock = \"jobs\"": ["holders of a <= 1", "holders of a = 1"],
        "registrars = 2  service = \"api\"": ["missing of a = 0", "instances of api = 2"],
        "callers = 1  service = \"web\"  rate = \"1/s\"": ["errors of a = 0", "outage of a < 4s"],
    ].sorted { $0.key < $1.key }

    private static let conditions = [
        "leader elected", "no leader", "elections = 0", "elections >= 1", "instances of web = 2",
        "instances of web < 2",
        "value of color = blue", "index >= 60",
    ]
    private static let faults = [
        #"crash = "leader""#, #"crash = "servers""#, #"crash = "majority""#, #"crash = "c1""#, #"crash = "web-1""#,
        #"pause = "leader""#, #"pause = "c2""#, #"partition = "leader""#, #"partition = "c1""#, #"fail = "no-leader""#,
        #"slow = "servers"  latency = "300ms""#, #"pause = "machine:c2""#, #"fail = "slow-responses""#,
    ]
    private static let actions = [
        #"put = "color"  value = "blue""#, #"delete = "color""#, #"restart = "s1""#, #"deploy = "web""#,
        #"advance = "7s""#,
        #"restart = "servers"  graceful = true  rolling = "12s""#,
        #"restart = "c1"  down = "8s"  times = 2  every = "20s""#,
        #"register = "db"  instances = 2"#,
    ]

    init(seed: UInt64) {
        random = SeededRandom(seed: seed, name: "scenario")
    }

    private mutating func pick<Value>(_ values: [Value]) -> Value {
        values[Int(random.next() % UInt64(values.count))]
    }

    private mutating func time(_ field: String) -> String {
        #"\#(field) = "\#(pick([1, 3, 5, 10, 15, 20, 30, 45]))s""#
    }

    mutating func file() -> String {
        let (load, ofLoad) = pick(Self.loads)
        var conditions = Self.conditions + ofLoad + ofLoad
        var lines = ["servers = 3", "clients = 2", pick(["", "", "", time("duration")])]
        lines.append(#"instances "web" { count = 2  \#(pick(["", time("starts_in")])) }"#)
        lines.append(#"load "a" { \#(load)  \#(pick(["", "", time("at")])) }"#)
        lines.append(pick(["", "", "", #"given { crash = "s3"  \#(time("for")) }"#]))
        if pick([true, false, false, false]) {
            let watch = #"type = "checks"  handler_type = "http"  http_handler_config { path = "http://chat/" }"#
            lines += [#"receiver "chat" { pages = \#(pick([true, false])) }"#, "config { watches = [{ \(watch) }] }"]
            conditions += ["calls of chat >= 1", "calls of chat < 3"]
        }

        var periods = ["", "", time("at"), #"after = "\#(pick(Self.conditions))""#]
        for number in 1...pick([1, 2, 3]) {
            let isFault = pick([true, true, false])
            let action = isFault ? pick(Self.faults) + "  " + pick(["", time("for"), time("for")]) : pick(Self.actions)
            let start = pick([time("wait"), time("wait"), time("at"), #"after = "\#(pick(Self.conditions))""#])
            lines.append(#"step "step\#(number)" { \#(start)  \#(action) }"#)
            periods += (isFault ? ["after", "during"] : ["after"]).map { #"\#($0) = "step\#(number)""# }
        }

        for _ in 1...3 {
            let period = pick(periods)
            // The state at the end doesn't depend on `at`, so such a file would be rejected.
            let modes = [("that", ""), ("that", time("within")), ("always", ""), ("never", "")]
            let (mode, limit) = pick(period.hasPrefix("at") ? Array(modes[1...]) : modes)
            lines.append(#"expect { \#(period)  \#(mode) = "\#(pick(conditions))"  \#(limit) }"#)
        }
        return lines.joined(separator: "\n")
    }
}
