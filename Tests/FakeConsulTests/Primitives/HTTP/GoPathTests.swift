// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct GoPathTests {
    @Test(arguments: [
        ("/v1/kv/a", "/v1/kv/a"),
        ("/v1/kv/", "/v1/kv/"),
        ("/", "/"),
        ("", "/"),
        ("v1", "/v1"),
        ("/v1//catalog/nodes", "/v1/catalog/nodes"),
        ("/v1/kv//lead", "/v1/kv/lead"),
        ("//", "/"),
        ("/a/./b", "/a/b"),
        ("/a/../b/", "/b/"),
        ("/../..", "/"),
        ("/a/.", "/a"),
        ("/a/./", "/a/"),
        ("/a/..", "/"),
        ("/...", "/..."),
        ("/.a", "/.a"),
        ("/a..", "/a.."),
        ("/..a", "/..a"),
    ])
    func clean_matchesServeMux(_ path: String, _ cleaned: String) {
        expectEqual(String(decoding: GoPath.clean(Array(path.utf8)), as: UTF8.self), cleaned)
    }

    @Test(arguments: [
        ("a/b/", "a/b/"),
        ("a//./b", "a/b"),
        ("a/..", "."),
        ("a/../", "./"),
        ("../a", "../a"),
        ("a/../../b", "../b"),
        ("/../a", "/a"),
        ("./", "./"),
        ("..", ".."),
    ])
    func cleanRelative_matchesPathClean_withTrailingSlash(_ path: String, _ tidied: String) {
        expectEqual(String(decoding: GoPath.cleanRelative(Array(path.utf8)), as: UTF8.self), tidied)
    }
}
