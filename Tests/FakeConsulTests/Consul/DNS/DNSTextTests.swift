// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct DNSTextTests {
    /// consul agent/dns_test.go TestEncodeKVasRFC1464
    @Test(arguments: [
        ("color", "blue", "color=blue"),
        ("equation", "a=4", "equation=a=4"),
        ("a=a", "true", "a`=a=true"),
        ("a\\=a", "false", "a`=a=false"),
        ("=", "\\=", "`==="),
        ("string", "\"Cat\"", "string=\"Cat\""),
        ("string2", "`abc`", "string2=``abc``"),
        ("novalue", "", "novalue="),
        ("a b", "c d", "a b=c d"),
        ("abc ", "123 ", "abc` =123 "),
        ("abc\u{0}", "x", "abc\u{0}=x"),
        (" a b ", " ", "` a b` = "),
    ])
    func metadata_isWrittenAsRFC1464Says(_ key: String, _ value: String, _ text: String) {
        expectEqual(String(decoding: DNSText.meta(key, value), as: UTF8.self), text)
    }

    @Test func metadata_ofPlainKeys_isTheValueAlone() {
        expectEqual(DNSText.meta("rfc1035-note", "a=b"), Array("a=b".utf8))
        expectEqual(DNSText.meta("RFC1035-x", "y"), Array("y".utf8))
    }

    @Test func name_endsWithADot() {
        expectEqual(DNSText.fullyQualified("a.b"), "a.b.")
        expectEqual(DNSText.fullyQualified("a.b."), "a.b.")
        expectEqual(DNSText.fullyQualified(""), ".")
        expectEqual(DNSText.fullyQualified(#"a\."#), #"a\.."#)
    }

    @Test func validHostNames_haveNoDotsOrUnderscores() {
        expect(DNSText.isValidHostName("node-1"))
        expect(!DNSText.isValidHostName("a.b"))
        expect(!DNSText.isValidHostName("a_b"))
        expect(!DNSText.isValidHostName("é"))
    }

    @Test(arguments: [
        ("10.0.0.1", "1.0.0.10.in-addr.arpa."),
        ("2001:db8::567:89ab", "b.a.9.8.7.6.5.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa."),
    ])
    func address_hasAReverseName(_ address: String, _ name: String) throws {
        expectEqual(DNSReverse.name(of: try require(IPAddress(address))), name)
        expectEqual(DNSReverse.address(of: name), address)
    }

    @Test(arguments: [
        "x.0.0.10.in-addr.arpa.", "0.10.in-addr.arpa.", "in-addr.arpa.", "1.2.ip6.arpa.", "a.consul.",
    ])
    func otherNames_haveNoAddress(_ name: String) {
        expectNil(DNSReverse.address(of: name))
    }
}
