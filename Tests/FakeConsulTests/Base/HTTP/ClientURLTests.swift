// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct ClientURLTests {
    @Test func parts_matchGo() throws {
        let url = try ClientURL(parsing: "HTTP://user:p%40ss@[::1]:8080/a b/c?q=1&r#frag")
        expectEqual(url.scheme, "http")
        expectEqual(url.userInfo, "user:p@ss")
        expectEqual(url.host, "[::1]:8080")
        expectEqual(url.hostName, "::1")
        expectEqual(url.port, "8080")
        expectEqual(url.requestTarget, "/a%20b/c?q=1&r")
        expectEqual(url.text, "http://user:***@[::1]:8080/a%20b/c?q=1&r")

        let plain = try ClientURL(parsing: "https://web")
        expectEqual(plain.port, "443")
        expectEqual(plain.requestTarget, "/")
        expectEqual(plain.text, "https://web")
    }

    @Test(arguments: [
        (":x", "missing protocol scheme"),
        ("a\u{1}", "net/url: invalid control character in URL"),
        ("1:2/x", "first path segment in URL cannot contain colon"),
        ("http://a:b/", "invalid port \":b\" after host"),
        ("http://h/%4", "invalid URL escape \"%4\""),
    ])
    func failure_matchesGo(_ text: String, _ reason: String) {
        #expect(throws: FormatError(reason)) { try ClientURL(parsing: text) }
    }

    @Test(arguments: [
        ("http://b/x", "http://b/x"),
        ("//b/x", "http://b/x"),
        ("/x?y", "http://a/x?y"),
        ("x", "http://a/p/x"),
        ("../x", "http://a/x"),
        ("?z", "http://a/p/q?z"),
        ("./", "http://a/p/"),
    ])
    func location_isResolved(_ location: String, _ expected: String) throws {
        let base = try ClientURL(parsing: "http://a/p/q?r")
        try expectEqual(base.resolving(location).text, expected)
    }
}
