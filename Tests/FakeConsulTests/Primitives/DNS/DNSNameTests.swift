// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct DNSNameTests {
    @Test func text_becomesLabels_andBack() {
        let name = DNSName("web.service.consul")
        expectEqual(name.wire, Array("\u{3}web\u{7}service\u{6}consul\0".utf8))
        expectEqual(name.text, "web.service.consul.")
        expectEqual(name, DNSName("web.service.consul."))
        expectEqual(name.labels, ["web", "service", "consul"])
        expect(name.isValid)
    }

    @Test func root_isALoneDot() {
        for text in ["", "."] {
            expectEqual(DNSName(text), .root)
            expectEqual(DNSName(text).text, ".")
            expect(DNSName(text).labels.isEmpty)
        }
    }

    @Test func specialBytes_areEscaped() {
        let name = DNSName(#"a\.b\032c\255.x"#)
        expectEqual(name.labels, [#"a\.b\ c\255"#, "x"])
        let parts: [[UInt8]] = [[6], Array("a.b c".utf8), [255, 1], Array("x".utf8), [0]]
        expectEqual(name.wire, Array(parts.joined()))
        expectEqual(DNSName(name.text), name)
    }

    @Test func case_isKept_andIgnoredOnRequest() {
        expectEqual(DNSName("WEB.Consul").text, "WEB.Consul.")
        expectEqual(DNSName("WEB.Consul").lowercased, DNSName("web.consul"))
    }

    @Test(arguments: ["a..b", ".a", String(repeating: "x", count: 64) + ".consul"])
    func name_isInvalid_whenALabelIsEmptyOrTooLong(_ text: String) {
        expect(!DNSName(text).isValid)
    }

    @Test func backslashAtTheEnd_isIgnored() {
        expectEqual(DNSName("ab\\").labels, ["ab"])
    }
}
