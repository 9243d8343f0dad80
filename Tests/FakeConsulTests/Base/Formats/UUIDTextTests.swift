// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct UUIDTextTests {
    @Test func text_roundTrips() throws {
        let text = "0123abcd-4567-89ef-fedc-ba9876543210"
        try expectEqual(String(uuid: UUIDText.parse(text)), text)
        try expectEqual(Hex.encode(UUIDText.parse(text)), "0123abcd456789effedcba9876543210")
        expect(UUIDText.isValid("0123ABCD-4567-89EF-FEDC-BA9876543210"))
    }

    @Test(arguments: [
        ("", "uuid string is wrong length"),
        ("0123abcd-4567-89ef-fedc-ba987654321", "uuid string is wrong length"),
        ("0123abcd04567-89ef-fedc-ba9876543210", "uuid is improperly formatted"),
        ("0123abcd-4567-89ef-fedc-ba987654321x", "encoding/hex: invalid byte: U+0078 'x'"),
    ])
    func parse_throwsGoUUIDErrors(_ text: String, _ message: String) {
        #expect(throws: FormatError(message)) { try UUIDText.parse(text) }
        expect(!UUIDText.isValid(text))
    }
}
