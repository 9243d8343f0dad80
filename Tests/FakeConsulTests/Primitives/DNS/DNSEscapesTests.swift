// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct DNSEscapesTests {
    @Test func backslash_takesTheNextByteOrThreeDigits() {
        expectEqual(DNSEscapes.bytes(of: #"a\.b"#).map(\.byte), Array("a.b".utf8))
        expectEqual(DNSEscapes.bytes(of: #"\046"#).map(\.byte), [46])
        expectEqual(DNSEscapes.bytes(of: #"\04x"#).map(\.byte), Array("04x".utf8))
        expectEqual(DNSEscapes.bytes(of: #"\."#).first?.isEscaped, true)
        expectEqual(DNSEscapes.bytes(of: ".").first?.isEscaped, false)
    }

    @Test func digitsBeyondAByte_wrapAround() {
        expectEqual(DNSEscapes.bytes(of: #"\999"#).map(\.byte), [231])
    }
}
