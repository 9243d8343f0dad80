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

    @Test(arguments: [
        (#"{"routing_key":"R0UT1NG","summary":"down"}"#, #"{"routing_key":"<hidden>","summary":"down"}"#),
        (#"body: "{\"service_key\": \"abc\"}""#, #"body: "{\"service_key\": \"<hidden>\"}""#),
        ("PD_KEY=abc LOCK_KEY=jobs/leader", "PD_KEY=<hidden> LOCK_KEY=jobs/leader"),
        ("Authorization: GenieKey abc", "Authorization: GenieKey <hidden>"),
        ("api_key: 0123456789abcdef", "api_key: <hidden>"),
        (#"encrypt = "a+b/c=""#, #"encrypt = "<hidden>""#),
        (#"tokens { agent = "a" } node = "b""#, #"tokens { agent = "<hidden>" } node = "b""#),
        ("https://hooks.slack.com/services/T1/B2/xyz failed", "https://hooks.slack.com/services/T1/B2/<hidden> failed"),
        ("https://api.telegram.org/bot12:AB/sendMessage", "https://api.telegram.org/bot<hidden>/sendMessage"),
        ("smtp://me:pw@mail:25/", "smtp://me:<hidden>@mail:25/"),
        ("consul kv get -token s3cret-one key", "consul kv get -token <hidden> key"),
        ("-vary acl.tokens.agent=abc", "-vary acl.tokens.agent=<hidden>"),
        ("DB_PASS=a CONSUL_HTTP_AUTH=b:c PWD=/d", "DB_PASS=<hidden> CONSUL_HTTP_AUTH=<hidden> PWD=/d"),
        ("curl -u api:abc && run -u 1000:1000", "curl -u api:<hidden> && run -u 1000:1000"),
        (#"token = "a\"b" c"#, #"token = "<hidden>" c"#),
        ("ACL token: not found", "ACL token: not found"),
        (#"TOKEN=$TOKEN token= token="" x"#, #"TOKEN=$TOKEN token= token="" x"#),
        ("value of token = green", "value of token = green"),
    ])
    func credential_isHidden_whenItsNameOrURLShowsIt(text: String, expected: String) {
        expectEqual(SecretFilter().hide(in: text), expected)
        expectEqual(SecretFilter().hide(in: expected), expected)
    }

    @Test func secrets_areHidden_howeverManyAndLongTheyAre() {
        var filter = SecretFilter()
        let secrets = (0..<300).map { "s\($0)-value" } + [String(repeating: "ab1", count: 400)]
        for secret in secrets {
            filter.add(secret)
        }
        expectEqual(Set(secrets.map { filter.hide(in: "got \($0).") }), ["got <hidden>."])
    }

    @Test func standIns_areValid_andEqualForEqualSecrets() throws {
        let (key, id) = ("pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=", "5a3f09c1-1111-2222-3333-444444444444")
        let folder = "/tmp/00000000-1111-2222-3333-444444444444"
        let words = SecretFilter().withStandIns([
            "-token", "root", "A_TOKEN=root", "encrypt=" + key, "token=" + id, id, folder,
        ])
        expectEqual(Array(words[..<3]), ["-token", "hidden-secret-1", "A_TOKEN=hidden-secret-1"])
        expectEqual(try Base64.standard.decode(String(words[3].dropFirst(8))).count, 32)
        expectEqual(Array(words[4...]), ["token=" + words[5], "68696464-656e-4000-8000-000000000003", folder])
        expectEqual(words.filter { $0.contains(key) }, [])
    }

    @Test func anyText_isRead_withoutACrash() {
        var random = SeededRandom(seed: 1)
        let parts = [
            "token", "tokens", "-u ", "=", ":", "://", "\"", "\\", " ", "-", "{", "[", "@", "/", "Bearer ",
            "hc-ping.com/",
            ".",
        ]
        for _ in 0..<2_000 {
            let text = (0..<random.below(7)).compactMap { _ in random.pick(from: parts) }.joined()
            expectEqual(SecretFilter().withStandIns([text, text]).count, 2, text)
        }
    }
}
