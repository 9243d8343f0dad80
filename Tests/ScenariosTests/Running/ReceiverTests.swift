// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

struct ReceiverTests {
    private static let watch = """
        config {
          watches = [{ type = "key"  key = "k"  handler_type = "http"  http_handler_config { path = "http://pager/a" } }]
        }
        """
    private static let steps = """
        servers = 1
        receiver "pager" {}
        step "quiet" { advance = "30s" }
        step "write" { wait = "1s"  put = "k"  value = "v" }
        """

    private func run(_ expectation: String, watch: String = watch) throws -> ScenarioRun {
        try Scenario(parsing: [watch, Self.steps, "expect { \(expectation) }"].joined(separator: "\n")).run()
    }

    @Test(arguments: [
        (#"that = "calls of pager = 1""#, "passed"),
        (#"never = "calls of pager > 0""#, "failed"),
        (#"during = "quiet"  never = "calls of pager > 0""#, "passed"),
        (#"during = "quiet"  that = "calls of pager > 0"  within = "10s""#, "failed"),
        (#"during = "quiet"  that = "calls of pager > 0"  within = "1m""#, "passed"),
        (#"after = "write"  that = "calls of pager > 0"  within = "1s""#, "passed"),
        (#"after = "calls of pager > 0"  never = "calls of pager > 0""#, "passed"),
        (#"that = "calls of pager containing 'POST /a' and \"Key\":\"k\" = 1""#, "passed"),
        (#"that = "calls of pager containing Key and 'a = b' = 1""#, "failed"),
        (#"that = "calls of pager >= 0""#, "inconclusive"),
        (#"that = "calls of pager{Key='k', Flags=~'[0-9]'} containing POST = 1""#, "passed"),
        (#"that = "calls of pager {Key != 'k'} = 0""#, "passed"),
        (#"that = "calls of pager{Key='Flags'} = 1""#, "failed"),
        (#"never = "calls of pager{Kye='k'} > 0""#, "inconclusive"),
        (#"that = "pages = 1""#, "passed"),
    ])
    func callsOfAWatch_areCounted(_ expectation: String, _ verdict: String) throws {
        let run = try run(expectation)
        expectEqual(run.verdict.name, verdict, "\(run)")
    }

    @Test(arguments: [("calls of pager", "passed"), ("pages", "inconclusive")])
    func callOfAnotherStep_isACall_butNoCertainPage(measure: String, verdict: String) throws {
        let text = """
            servers = 1
            receiver "pager" {}
            step "write" { at = "1s"  put = "other" }
            step { at = "5s"  put = "k" }
            expect { after = "write"  that = "\(measure) >= 1"  within = "10s" }
            """
        let run = try Scenario(parsing: Self.watch + "\n" + text).run()
        expectEqual(run.verdict.name, verdict, "\(run)")
    }

    @Test(arguments: [("web", "passed"), ("idle", "failed")])
    func pageOfAWatch_onlyCounts_ifItsStepAddsAFailingCheck(service: String, verdict: String) throws {
        let text = """
            config {
              watches = [{
                type = "checks"  state = "critical"  handler_type = "http"  filter = "ServiceName != idle"
                http_handler_config { path = "http://pager/" }
              }]
            }
            receiver "pager" {}
            instances "web" { count = 1 }
            instances "api" { count = 1 }
            instances "idle" { count = 1 }
            step "loss" { at = "1s"  crash = "\(service)"  for = "1m" }
            step { at = "1s"  crash = "api"  for = "1m" }
            expect { during = "loss"  that = "pages >= 1" }
            """
        let run = try Scenario(parsing: text).run()
        expectEqual(run.verdict.name, verdict, "\(run)")
        expect(run.description, contains: #"in a control run without the step "loss""#)
    }

    @Test(arguments: [
        (message("firing"), true), (#"{"attachments":[{"title":"[FIRING:1] A (c2)"}]}"#, true),
        (#"{"payload":{"custom_details":{"firing":"Labels:\n - alertname = A\nSource: a"}}}"#, true),
        (#"{"description":"x","details":{"firing":"Labels:\n - alertname = A\nSource: a"}}"#, true),
        (#"[{"Node":"c2","CheckID":"serfHealth","Status":"critical"}]"#, true),
        (#"[{"Key":"a"}]"#, false), (#"{"text":"c2 is down"}"#, false), ("c2 is down", false),
    ])
    func call_hasLabels_onlyInAKnownFormat(body: String, hasLabels: Bool) throws {
        let request = try require(Request(method: "POST", target: "/", headers: [], body: Array(body.utf8)))
        let call = Page(request, body: JSONValue.reading(request.body), to: "pager", at: .simulationStart)
        expectEqual(!call.subjects.isEmpty, hasLabels)
    }

    @Test func watch_losesItsCall_whileTheReceiverIsDown() throws {
        let text = Self.watch + "\n" + Self.steps + #" step { at = "1s"  crash = "pager"  for = "1m" }"#
        let run = try Scenario(parsing: text + #" expect { that = "calls of pager = 1" }"#).run()
        expectEqual(run.verdict.name, "failed")
        expect(run.description, contains: "pager is down, and rejects POST /a")
    }

    @Test func receiver_standsForAnOutsideHost() throws {
        let watch = Self.watch.replacing("http://pager", with: "https://pager.example")
        let steps = Self.steps.replacing("{}", with: #"{ host = "pager.example" }"#)
        let run = try Scenario(parsing: watch + "\n" + steps + #" expect { that = "calls of pager = 1" }"#).run()
        expect(run.passed, "\(run)")
    }

    @Test func failure_listsTheCallsOfOtherReceivers_onlyIfItsOwnHasNone() throws {
        let other = #"receiver "switch" {} expect { that = "calls of switch = 5" }"#
        let second =
            #"{ type = "key"  key = "k"  handler_type = "http"  http_handler_config { path = "http://switch/" } }"#
        for (watch, listsPager) in [(Self.watch, true), (Self.watch.replacing("}]", with: "}, \(second)]"), false)] {
            let run = try Scenario(parsing: [watch, Self.steps, other].joined(separator: "\n")).run()
            expectEqual(run.description.contains("pager got POST /a"), listsPager, "\(run)")
        }
    }

    private func run(withReceivers receivers: String, expecting expectation: String) throws -> ScenarioRun {
        let watch = Self.watch.replacing("http://pager", with: "https://chat.example")
        let blocks = receivers.replacing("HOST", with: #"host = "chat.example""#)
        let steps = Self.steps.replacing(#"receiver "pager" {}"#, with: blocks)
        return try Scenario(parsing: watch + "\n" + steps + " expect { \(expectation) }").run()
    }

    @Test(arguments: [
        (#"receiver "a" { HOST containing = ["/a"] } receiver "b" { HOST pages = false }"#, "passed", "failed"),
        (#"receiver "a" { HOST containing = ["/a", "null"] } receiver "b" { HOST pages = false }"#, "failed", "passed"),
        (#"receiver "a" { HOST fields = "Key='k'" pages = false } receiver "b" { HOST }"#, "failed", "passed"),
        (#"receiver "a" { HOST fields = "Key='x'" pages = false } receiver "b" { HOST }"#, "passed", "failed"),
        (#"receiver "a" { HOST fields = "Key='x'" }"#, "inconclusive", "inconclusive"),
        (#"receiver "a" { HOST fields = "Key='x'" pages = false } receiver "b" {}"#, "inconclusive", "inconclusive"),
    ])
    func call_goesToTheFirstReceiverThatSelectsIt(receivers: String, ofPage: String, ofSilence: String) throws {
        let page = try run(withReceivers: receivers, expecting: #"that = "pages >= 1""#)
        expectEqual(page.verdict.name, ofPage, "\(page)")
        let silence = try run(withReceivers: receivers, expecting: #"never = "pages > 0""#)
        expectEqual(silence.verdict.name, ofSilence, "\(silence)")
    }

    @Test(arguments: [
        (#"receiver "a" { HOST } receiver "b" { HOST containing = ["/a"] }"#, "a takes all calls to this host"),
        (#"receiver "a" { containing = ["/a"] }"#, "set host"),
        (#"receiver "a" { HOST fields = "{Key='k'}" }"#, "expected fields such as"),
    ])
    func invalidSelection_isAnError(receivers: String, message: String) {
        let error = #expect(throws: FakeConsulError.self) {
            try run(withReceivers: receivers, expecting: #"never = "pages > 0""#)
        }
        expect(error?.description ?? "", contains: message)
    }

    @Test(arguments: [
        (
            #"{"status":"firing","alerts":[{"status":"firing","labels":{"alertname":"A","node":"c2","job":"x"}}]}"#,
            #"A{node="c2"}"#, true
        ),
        (#"{"status":"resolved","alerts":[{"status":"resolved","labels":{"alertname":"A"}}]}"#, "A", false),
        (
            #"{"payload":{"summary":"x","custom_details":{"firing":"Labels:\n - alertname = A\n - node = c2\nSource: a"}}}"#,
            #"A{node="c2"}"#, true
        ),
        (#"{"event_action":"acknowledge","payload":{"summary":"x"}}"#, "x", false),
        (#"{"message_type":"ACKNOWLEDGEMENT","title":"A"}"#, "A", false),
        (#"{"event_action":"resolve","payload":{"summary":"x"}}"#, "x", false),
        (#"{"attachments":[{"title":"[FIRING:1] A (c2)"}]}"#, "A (c2)", true),
        (#"{"attachments":[{"title":"[RESOLVED] A"}]}"#, "[RESOLVED] A", false),
        (#"[{"Node":"c2","CheckID":"serfHealth","Status":"critical"}]"#, "serfHealth on c2", true),
        (#"[{"Status":"passing"}]"#, #"[{"Status":"passing"}]"#, false),
        (#"{"attachments":[{"title":"Consul","fallback":"[RESOLVED] A"}]}"#, "Consul", false),
        (#"{"message_type":"RECOVERY","title":"A"}"#, "A", false),
        ("[]", "[]", false),
        (#"{"text":"\nAlerts Firing:\nLabels:\n - alertname = A\n - node = c2\nSource: a"}"#, #"A{node="c2"}"#, true),
        (#"{"text":"\nAlerts Resolved:\nLabels:\n - alertname = A\nSource: a"}"#, "A", false),
    ])
    func call_isNamed_andOnlyAProblemIsAPage(body: String, name: String, isPage: Bool) throws {
        let request = try require(Request(method: "POST", target: "/", headers: [], body: Array(body.utf8)))
        let call = Page(request, body: JSONValue.reading(request.body), to: "pager", at: .simulationStart)
        expectEqual(call.name, name)
        expectEqual(call.reportsProblem, isPage)
    }

    @Test func missingPage_isExplained_ifCallsHaveReportedNoProblem() throws {
        let text = """
            servers = 1
            given { put = "k"  value = "v" }
            receiver "pager" {}
            step { at = "1s"  delete = "k" }
            expect { that = "pages >= 1" }
            """
        let run = try Scenario(
            parsing: Self.watch.replacing(#""key"  key"#, with: #""keyprefix"  prefix"#) + "\n" + text
        ).run()
        expect(run.verdict.reason, contains: "pager got 1 call, but none reported a problem")
    }

    @Test func silence_isInconclusive_whenNothingCanCall() throws {
        let run = try run(#"never = "calls of pager > 0""#, watch: "")
        expectEqual(run.verdict.name, "inconclusive")
        expect(run.verdict.reason, contains: "nothing has ever called http://pager/")
    }

    @Test func missingCall_isInconclusive_whenAHandlerCannotRun() throws {
        let script = #"config { watches = [{ type = "nodes"  args = ["./page"] }] }"#
        let run = try run(#"that = "calls of pager > 0""#, watch: script)
        expectEqual(run.verdict.name, "inconclusive")
        expect(run.verdict.reason, contains: "handler did not run")
    }

    @Test func failure_listsTheCalls_andShrinksWithItsCause() throws {
        let run = try run(#"that = "calls of pager containing other = 1""#)
        expect(run.description, contains: #"31.0s  pager got POST /a {"Key":"k""#)

        let smallest = try Scenario(parsing: run.scenario.minimized(from: run).text)
        expectEqual(smallest.receivers.map(\.name), ["pager"])
        expectEqual(smallest.steps.last?.name, "write")
    }

    @Test(arguments: [
        ("calls of pagre > 0", "did you mean"),
        ("calls > 0", "calls needs a receiver"),
        ("calls of pager with c2 > 0", "calls of pager containing"),
        ("calls of pager containing 'c2 > 0", "the closing ' is missing"),
        ("calls of pager{Key=k} > 0", "expected fields such as"),
        ("calls of pager{Key=~'('} > 0", "invalid regular expression"),
        ("calls of pager in dc1 > 0", "no datacenter"),
        ("alerts > 0", "fake-consul scenario run"),
    ])
    func mistake_isAnError(_ condition: String, _ message: String) {
        let error = #expect(throws: FakeConsulError.self) { try run("never = \"\(condition)\"") }
        expect(error?.description ?? "", contains: message)
    }

    private static func message(_ statuses: String...) -> String {
        let alerts = statuses.enumerated().map { #"{"status": "\#($1)", "labels": {"node": "s\#($0)"}}"# }
        return #"{"status": "firing", "alerts": [\#(alerts.joined(separator: ","))]}"#
    }

    @Test(arguments: [
        ([message("firing", "firing"), message("firing", "resolved")], 1),
        ([message("firing"), message("resolved", "firing"), message("firing", "resolved")], 3),
        ([#"{"title": "[FIRING:2] A (x)"}"#, #"{"title": "[FIRING:1] A (c2 x)"}"#], 1),
        ([#"{"title": "[FIRING:2] A"}"#, #"{"title": "[FIRING:1] B"}"#, #"{"title": "[FIRING:3] A"}"#], 3),
        ([#"{"title": "[FIRING:2] A"}"#, #"{"title": "[RESOLVED] A"}"#, #"{"title": "[FIRING:1] A"}"#], 2),
        ([#"[{"Checks": [{"Status": "passing"}]}]"#], 0),
        ([#"[{"Checks": [{"Status": "passing"}, {"Status": "critical"}]}]"#], 1),
    ])
    func call_isAPage_onlyIfItReportsAProblem(bodies: [String], count: Int) throws {
        let calls = try bodies.map { text in
            let request = try require(Request(method: "POST", target: "/", headers: [], body: Array(text.utf8)))
            return Page(request, body: JSONValue.reading(request.body), to: "pager", at: .simulationStart)
        }
        expectEqual(calls.reportingProblems.certain.count, count)
    }
}
