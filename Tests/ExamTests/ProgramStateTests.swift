// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

struct ProgramStateTests {
    private func signature(off: [String], on: [String]) -> Signature {
        Signature(off: off.map { ProgramState($0) }, on: on.map { ProgramState($0) })
    }

    @Test(arguments: [
        (#"{"pools": [{"hosts": ["web-1:80"]}]}"#, ".pools.hosts"), (#"{"pool-7": {"host": "web-1"}}"#, ".*.host"),
        ("uptime=3 backend=web-1", "backend"), ("backends:\n  web-1", "backends"), ("pool,web-1,UP", "pool"),
        (#"up{instance="web-1"} 1"#, "up instance"), ("web-1", ""),
    ])
    func word_hasAPlace(text: String, place: String) {
        expectEqual(ProgramState(text).features(of: ["web-1"]).map(\.place), [place])
    }

    @Test func order_mattersForNumbers_butNotForIdentifiers() {
        expectEqual(ProgramState("pool,web-1,web-2").counts, ProgramState("pool,web-2,web-1").counts)
        expectNotEqual(ProgramState("pool,1,2").counts, ProgramState("pool,2,1").counts)
    }

    @Test func alias_replacesOnlyAWholeWord() {
        let state = ProgramState("10.0.0.1:80 10.0.0.10:80", aliases: ["10.0.0.1": "first"])
        expectEqual(Set(state.counts.keys.map(\.word)), ["first", "10.0.0.10", "80"])
    }

    @Test func signature_ignoresClocksAndCounters() {
        let found = signature(
            off: ["size=3 time=1 loads=1", "size=3 time=3 loads=3"],
            on: ["size=2 time=2 loads=2", "size=2 time=4 loads=4"]
        )
        expectEqual(found.places, ["size"])
        expect(found.isUnchanged(in: ProgramState("size=3 time=2 loads=2")))
        expect(!found.isUnchanged(in: ProgramState("size=0 time=3 loads=3")))
    }

    @Test func signature_isEmpty_whenTheStateFollowsOnlyOnce() {
        expectEqual(signature(off: ["size=3", "size=3"], on: ["size=2", "size=3"]).places, [])
    }

    @Test(arguments: [("fresh: web-1", false), ("fresh: web-2", true), ("", true), ("cached: web-1", false)])
    func word_isLost_unlessItHasMovedToANewPlace(text: String, isLost: Bool) {
        let found = signature(off: ["fresh: web-1 web-2"], on: ["fresh: web-2"])
        expectEqual(found.isLost(in: ProgramState(text), knownPlaces: ["", "fresh"]), isLost)
    }
}
