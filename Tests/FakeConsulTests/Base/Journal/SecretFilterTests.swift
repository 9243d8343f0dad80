// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct SecretFilterTests {
    @Test(arguments: [
        ("root", "must run as root in /root", "must run as root in /root"),
        ("root", #"token = "root", Bearer root"#, #"token = "<hidden>", Bearer <hidden>"#),
        ("1234", "index 1234, CONSUL_HTTP_TOKEN=1234", "index 1234, CONSUL_HTTP_TOKEN=<hidden>"),
        ("hunter2", "log in with hunter2", "log in with <hidden>"),
        ("", "session 5a3f09c1-1111-2222-3333-444444444444", "session 5a3f09c1"),
    ])
    func secret_isHidden_unlessItCanBeAnOrdinaryWord(secret: String, text: String, expected: String) {
        var filter = SecretFilter()
        filter.add(secret)
        expectEqual(filter.hide(in: text), expected)
    }
}
