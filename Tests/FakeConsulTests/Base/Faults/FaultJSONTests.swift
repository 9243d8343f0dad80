// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct FaultJSONTests {
    static let forms: [(String, Injection)] = [
        (#"{"kind":"crash","selector":"leader","for":"30s"}"#, Injection(.crash(.leader), lifetime: .seconds(30))),
        (#"{"kind":"restart","selector":"s1"}"#, Injection(.restart("s1"))),
        (#"{"kind":"restart","selector":"s1","wipe_data":true}"#, Injection(.restart("s1", wipingData: true))),
        (#"{"kind":"restart","selector":"c1","new_address":true}"#, Injection(.restart("c1", atNewAddress: true))),
        (
            #"{"kind":"restart","selector":"c1","graceful":true,"down":"5s"}"#,
            Injection(.restart("c1", graceful: true, down: .seconds(5)))
        ),
        (#"{"kind":"pause","selector":"followers@dc2"}"#, Injection(.pause(.followers.in("dc2")))),
        (#"{"kind":"resume","selector":"all"}"#, Injection(.resume(.all))),
        (#"{"kind":"recover","selector":"s1"}"#, Injection(.recover("s1"))),
        (#"{"kind":"leave","selector":"c1"}"#, Injection(.leave("c1"))),
        (
            #"{"kind":"partition","groups":[["leader"],["followers","clients"]],"for":"1m0s"}"#,
            Injection(.partition([[.leader], [.followers, .clients]]), lifetime: .seconds(60))
        ),
        (
            #"{"kind":"partition","from":["leader"],"to":["s2","s3"]}"#,
            Injection(.oneWay(from: [.leader], to: ["s2", "s3"]))
        ),
        (
            #"{"kind":"slow","selector":"leader","latency":"200ms","jitter":"20ms"}"#,
            Injection(.slow(.leader, latency: .milliseconds(200), jitter: .milliseconds(20)))
        ),
        (
            #"{"kind":"slow","selector":"s1","to":"s2","latency":"1s"}"#,
            Injection(.slow("s1", to: "s2", latency: .seconds(1)))
        ),
        (#"{"kind":"lose","selector":"s1","ratio":"1/50"}"#, Injection(.lose("s1", Ratio(1, in: 50)))),
        (#"{"kind":"lag","selector":"followers","time":"5s"}"#, Injection(.lag(.followers, by: .time(.seconds(5))))),
        (#"{"kind":"lag","selector":"s2","entries":100}"#, Injection(.lag("s2", by: .entries(100)))),
        (#"{"kind":"scale","service":"web","count":8}"#, Injection(.scale("web", to: 8))),
        (
            #"{"kind":"deploy","selector":"web","deregister":false,"drain":"0s","startup":"8s","parallel":2,"tags":["v2"]}"#,
            Injection(
                .deploy(
                    "web",
                    .init(
                        deregisters: false,
                        drain: .zero,
                        startup: .seconds(8),
                        parallel: 2,
                        tags: ["v2"]
                    )
                )
            )
        ),
        (#"{"kind":"transfer_leadership"}"#, Injection(.transferLeadership())),
        (#"{"kind":"transfer_leadership","to":"s2"}"#, Injection(.transferLeadership(to: "s2"))),
        (
            #"{"kind":"skew_clock","selector":"s1","offset":"-1h0m0s","rate":1.5}"#,
            Injection(.skewClock("s1", offset: .seconds(-3600), rate: 1.5))
        ),
        (#"{"kind":"untidy","variation":"other_services"}"#, Injection(.untidy(.otherServices))),
        (#"{"kind":"fill_disk","selector":"leader"}"#, Injection(.fillDisk(.leader))),
        (#"{"kind":"slow_disk","selector":"s1","latency":"1s"}"#, Injection(.slowDisk("s1", latency: .seconds(1)))),
        (#"{"kind":"dns","selector":"all","answers":"servfail"}"#, Injection(.dns(.all, .serverFailure))),
        (#"{"kind":"gray","selector":"s1","error":"boom"}"#, Injection(.gray("s1", .error("boom")))),
        (#"{"kind":"gray","selector":"s1","stall":"3s"}"#, Injection(.gray("s1", .stall(.seconds(3))))),
        (#"{"kind":"gray","selector":"s1","stall":"forever"}"#, Injection(.gray("s1", .stall(nil)))),
    ]

    @Test(arguments: forms)
    func form_isReadAndWritten(_ text: String, _ injection: Injection) throws {
        try expectEqual(Injection(body: Array(text.utf8)), injection)
        var json = JSONWriter()
        injection.write(to: &json)
        expectEqual(String(decoding: json.bytes, as: UTF8.self), text)
    }

    /// The examples in `docs/reference/faults.md`, which has every kind.
    static let examples = SourceFile.text(at: "docs/reference/faults.md")
        .split(separator: "`")
        .filter { $0.hasPrefix(#"{"kind":"#) }
        .map(String.init)

    @Test(arguments: examples)
    func example_isReadAndWritten(_ text: String) throws {
        let injection = try Injection(body: Array(text.utf8))
        var json = JSONWriter()
        injection.write(to: &json)
        try expectEqual(Injection(body: json.bytes), injection)
        expect(!(injection.fault.isInstantaneous && injection.fault.takesLifetime))
    }

    @Test(arguments: [
        ("0.02", Ratio(2, in: 100)),
        ("1", Ratio(1, in: 1)),
        ("0.5", Ratio(5, in: 10)),
        ("1.000", Ratio(1, in: 1)),
    ])
    func ratio_isReadFromANumber(_ text: String, _ ratio: Ratio) throws {
        let body = #"{"kind":"lose","selector":"s1","ratio":\#(text)}"#
        try expectEqual(Injection(body: Array(body.utf8)), Injection(.lose("s1", ratio)))
    }

    @Test(arguments: [
        (#"{"kind":"crash","selector":"s1","lifetme":"3s"}"#, "lifetme: unknown field"),
        (#"{"kind":"krash","selector":"s1"}"#, #"unknown kind "krash"; valid kinds are crash, restart, "#),
        (#"{"selector":"s1"}"#, "kind: is required"),
        (#"{"kind":"crash"}"#, "selector: is required"),
        (#"{"kind":"crash","selector":7}"#, "selector: must be a string, not 7"),
        (#"{"kind":"crash","selector":""}"#, "selector: a selector must not be empty"),
        (#"{"kind":"crash","selector":"s1","selector":"s2"}"#, "selector: is specified more than once"),
        (#"{"kind":"crash","selector":"s1","for":"-3s"}"#, "for: must be greater than zero, not -3s"),
        (#"{"kind":"crash","selector":"s1","for":"soon"}"#, #"for: must be a duration such as "30s", not "soon""#),
        (#"{"kind":"crash","selector":"s1","for":30}"#, #"for: must be a duration such as "30s", not 30"#),
        (#"{"kind":"restart","selector":"s1","for":"3s"}"#, "for: cannot be used with restart, which is instantaneous"),
        (#"{"kind":"partition"}"#, "partition: pass either groups, or from and to"),
        (#"{"kind":"partition","groups":[]}"#, "groups: must have at least one group"),
        (#"{"kind":"partition","groups":[["s1"],[]]}"#, "groups: must name at least one agent"),
        (#"{"kind":"partition","groups":[1]}"#, "groups: must be a selector or a list of them, not"),
        (#"{"kind":"partition","groups":[["s1"]],"from":["s1"],"to":["s2"]}"#, "partition: pass either groups, or"),
        (#"{"kind":"partition","from":["s1"]}"#, "to: is required"),
        (#"{"kind":"slow","selector":"s1"}"#, "slow: requires a latency or jitter greater than zero"),
        (#"{"kind":"slow","selector":"s1","latency":"-1s"}"#, "latency: must be from 0s to 87600h0m0s, not -1s"),
        (#"{"kind":"lose","selector":"s1","ratio":1.5}"#, "ratio: must be from 0 to 1"),
        (#"{"kind":"lose","selector":"s1","ratio":-0.5}"#, "ratio: must be from 0 to 1"),
        (#"{"kind":"lose","selector":"s1","ratio":"3/2"}"#, "ratio: must be from 0 to 1"),
        (#"{"kind":"lose","selector":"s1","ratio":"1/0"}"#, "ratio: must be from 0 to 1"),
        (#"{"kind":"lose","selector":"s1","ratio":0}"#, "ratio: must be greater than zero"),
        (#"{"kind":"lag","selector":"s1"}"#, "lag: pass either time or entries"),
        (#"{"kind":"lag","selector":"s1","time":"1s","entries":3}"#, "lag: pass either time or entries"),
        (#"{"kind":"lag","selector":"s1","entries":0}"#, "entries: must be an integer from 1 to 1000000000, not 0"),
        (
            #"{"kind":"lag","selector":"s1","entries":1.5}"#,
            "entries: must be an integer from 1 to 1000000000, not 1.5"
        ),
        (#"{"kind":"skew_clock","selector":"s1","rate":0}"#, "rate: must be from 0.001 to 1000, not 0"),
        (#"{"kind":"skew_clock","selector":"s1"}"#, "skew_clock: requires an offset other than 0s, or"),
        (#"{"kind":"gray","selector":"s1"}"#, "gray: pass either error or stall"),
        (#"{"kind":"gray","selector":"s1","error":"x","stall":"1s"}"#, "gray: pass either error or stall"),
        (#"{"kind":"restart","selector":"s1","wipe_data":true,"replay":"1s"}"#, "replay: cannot be used with wipe_"),
        (#"{"kind":"deploy","selector":"web","deregister":false,"drain":"9s"}"#, "drain: cannot be used with inst"),
        (#"{"kind":"trigger","action":"reject","on":"read","lasting":"9s"}"#, "lasting: cannot be used with reject"),
        ("[]", "body: must be an object, not a list"),
        ("{", "invalid JSON: unexpected end of JSON input"),
    ])
    func form_isRejected(_ text: String, _ message: String) {
        #expect { try Injection(body: Array(text.utf8)) } throws: { "\($0)".hasPrefix(message) }
    }
}
