// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Scenarios
import Testing

struct LinearizabilityCheckerTests {
    /// Checks a history of one key, written in a small DSL: `1 put a` starts client 1's write of a, and `1 ok`
    /// completes it.
    private func verdict(_ lines: String..., limit: Int = 1_000) -> Verdict {
        var history = KVHistory()
        var open: [Int: KVHistory.OperationID] = [:]
        for (time, line) in lines.enumerated() {
            let words = line.split(separator: " ").map(String.init)
            let client = Int(words[0])!
            let now = Duration.seconds(time)
            func end(_ outcome: KVHistory.Outcome) {
                history.complete(open.removeValue(forKey: client)!, outcome, at: now)
            }

            func begin(_ action: KVHistory.Action) {
                open[client] = history.invoke(action, "k", by: client, at: now)
            }

            switch words[1] {
            case "put": begin(.put(words[2]))
            case "get": begin(.get)
            case "delete": begin(.delete)
            case "cas": begin(.cas(words[2], index: UInt64(words[3])!))
            case "ok": end(.done(true))
            case "no": end(.done(false))
            case "nothing": end(.notFound)
            case "lost": end(.unknown)
            case "saw": end(.found(words[2], modifyIndex: UInt64(words[3])!))
            default: Issue.record("no such line: \(line)")
            }
        }

        return LinearizabilityChecker.check(history, limit: limit)
    }

    private func isViolated(_ verdict: Verdict) -> Bool {
        if case .failed = verdict {
            true
        } else {
            false
        }
    }

    @Test func emptyHistory_isValid() {
        expectEqual(LinearizabilityChecker.check(KVHistory()).name, "inconclusive")
    }

    @Test func readAfterWrite_isValid_andAStaleOneIsNot() {
        expectEqual(verdict("1 put a", "1 ok", "2 get", "2 saw a 5").name, "passed")
        expect(isViolated(verdict("1 put a", "1 ok", "2 get", "2 nothing")))
        expect(isViolated(verdict("1 put a", "1 ok", "1 put b", "1 ok", "2 get", "2 saw a 5")))
    }

    @Test func readDuringAWrite_maySeeEither() {
        expectEqual(verdict("1 put a", "2 get", "2 nothing", "1 ok").name, "passed")
        expectEqual(verdict("1 put a", "2 get", "2 saw a 5", "1 ok").name, "passed")
    }

    /// The second read started after the first had completed.
    @Test func valueThatIsSeen_isNotUnseenAgain() {
        expect(isViolated(verdict("1 put a", "2 get", "2 saw a 5", "3 get", "3 nothing", "1 ok")))
        expectEqual(verdict("1 put a", "2 get", "3 get", "2 saw a 5", "3 nothing", "1 ok").name, "passed")
    }

    @Test func lostWrite_mayShowAtAnyLaterTime_orNever() {
        expectEqual(verdict("1 put a", "1 lost", "2 get", "2 nothing").name, "passed")
        expectEqual(verdict("1 put a", "1 lost", "2 get", "2 nothing", "2 get", "2 saw a 5").name, "passed")
        expect(isViolated(verdict("1 put a", "1 lost", "2 get", "2 saw a 5", "2 get", "2 nothing")))
        expectEqual(verdict("1 delete", "1 lost", "2 put a", "2 ok", "3 get", "3 nothing").name, "passed")
    }

    @Test func rejectedWrite_changesNothing() {
        expect(isViolated(verdict("1 put a", "1 no", "2 get", "2 saw a 5")))
        expectEqual(verdict("1 put a", "1 no", "2 get", "2 nothing").name, "passed")
    }

    @Test func checkAndSet_dependsOnTheIndex() {
        expectEqual(verdict("1 cas a 0", "1 ok", "2 cas b 0", "2 no", "2 get", "2 saw a 5").name, "passed")
        expect(isViolated(verdict("1 cas a 0", "1 ok", "2 cas b 0", "2 ok")))
        expectEqual(
            verdict("1 put a", "1 ok", "2 get", "2 saw a 5", "2 cas b 5", "2 ok", "1 get", "1 saw b 6").name,
            "passed"
        )
        expect(isViolated(verdict("1 put a", "1 ok", "2 get", "2 saw a 5", "2 cas b 5", "2 no")))
        expect(isViolated(verdict("1 put a", "1 ok", "2 cas b 5", "2 no", "2 get", "2 saw a 5")))

        // Two writes succeeded against the same index: a lost update.
        expect(
            isViolated(
                verdict(
                    "1 put a",
                    "1 ok",
                    "1 get",
                    "1 saw a 5",
                    "1 cas b 5",
                    "2 cas c 5",
                    "1 ok",
                    "2 ok"
                )
            )
        )
    }

    @Test func indexes_belongToOneWriteEach_andGrow() {
        expect(isViolated(verdict("1 put a", "1 ok", "2 get", "2 saw a 5", "2 get", "2 saw a 6")))
        expect(
            isViolated(
                verdict(
                    "1 put a",
                    "1 ok",
                    "1 get",
                    "1 saw a 5",
                    "1 put b",
                    "1 ok",
                    "1 get",
                    "1 saw b 4"
                )
            )
        )
        expect(
            isViolated(
                verdict(
                    "1 put a",
                    "1 ok",
                    "1 get",
                    "1 saw a 5",
                    "1 delete",
                    "1 ok",
                    "1 put b",
                    "1 ok",
                    "1 get",
                    "1 saw b 6"
                )
            )
        )

        // Setting a key to its current value keeps its index.
        expectEqual(
            verdict("1 put a", "1 ok", "1 get", "1 saw a 5", "1 put a", "1 ok", "1 get", "1 saw a 5").name,
            "passed"
        )
        expect(
            isViolated(
                verdict(
                    "1 put a",
                    "1 ok",
                    "1 get",
                    "1 saw a 5",
                    "1 put a",
                    "1 ok",
                    "1 get",
                    "1 saw a 9"
                )
            )
        )
    }

    @Test func violation_saysWhere() {
        expectEqual(
            verdict("1 put a", "1 ok", "2 get", "2 nothing"),
            .failed("key k, 2 operations; no order explains client 2, 2.0 seconds to 3.0 seconds: get k: not found")
        )
    }

    @Test func keys_areCheckedIndependently() {
        var history = KVHistory()
        for key in ["a", "b", "\u{e9}", "e\u{301}"] {
            let put = history.invoke(.put(key), key, by: 1, at: .zero)
            history.complete(put, .done(true), at: .zero)
        }

        for key in ["a", "b", "\u{e9}", "e\u{301}"] {
            let get = history.invoke(.get, key, by: 1, at: .zero)
            history.complete(get, .found(key, modifyIndex: 5), at: .zero)
        }

        expectEqual(LinearizabilityChecker.check(history).name, "passed")
        let get = history.invoke(.get, "b", by: 1, at: .zero)
        history.complete(get, .notFound, at: .zero)
        expect(isViolated(LinearizabilityChecker.check(history)))
    }

    /// Ten concurrent writers, and a read of a value that none of them wrote: the search would have to try every order.
    @Test func search_isUnknown_atItsLimit() {
        var history = KVHistory()
        let tickets = (0..<10).map { history.invoke(.put("v\($0)"), "k", by: $0, at: .zero) }
        let read = history.invoke(.get, "k", by: 99, at: .zero)
        for ticket in tickets {
            history.complete(ticket, .done(true), at: .zero)
        }

        history.complete(read, .found("else", modifyIndex: 5), at: .zero)
        expectEqual(LinearizabilityChecker.check(history, limit: 500).name, "inconclusive")
        expect(isViolated(LinearizabilityChecker.check(history, limit: 100_000)))
    }

    /// A thousand operations on one key by ten clients, with the responses of a correct store.
    @Test func longHistory_isCheckedWithinTheLimit() {
        var store = SimulatedRegister(seed: 1)
        expectEqual(LinearizabilityChecker.check(store.history(operations: 1_000, clients: 10)).name, "passed")
    }
}
