// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct SelectorTests {
    @Test(arguments: [
        ("leader", AgentSelector.leader),
        ("followers@dc2", .followers.in("dc2")),
        ("s1", .named("s1")),
        ("s1.dc2", .named("s1.dc2")),
        ("all", .all),
        ("minority", .minority),
        ("majority@dc1", .majority.in("dc1")),
        ("follower", .follower),
        ("servers", .servers),
        ("clients", .clients),
        ("s1@dc2", .named("s1").in("dc2")),
        ("meta:rack=r2", .meta("rack", "r2")),
        ("meta:label=a=b@dc2", .meta("label", "a=b").in("dc2")),
        ("meta:rack=", .meta("rack", "")),
    ])
    func text_isReadAndWritten(_ text: String, _ selector: AgentSelector) throws {
        try expectEqual(AgentSelector(text), selector)
        expectEqual(selector.description, text)
    }

    @Test(arguments: ["", "@dc1", "leader@", "meta:", "meta:rack", "meta:=r2"])
    func text_isRejected_whenTheNameIsEmpty(_ text: String) {
        #expect(throws: FakeConsulError.self) { try AgentSelector(text) }
    }

    @Test func text_isRejected_whenItIsTooLong() {
        let text = String(repeating: "s", count: 1000)
        #expect(throws: FakeConsulError.self) { try AgentSelector(text) }
        let groups = [[AgentSelector](repeating: .all, count: 1001)]
        #expect(throws: FakeConsulError.self) { try Injection(.partition(groups)).validate() }
    }

    @Test func literal_isTheTextForm() {
        let selector: AgentSelector = "leader@dc2"
        expectEqual(selector, .leader.in("dc2"))
    }
}
