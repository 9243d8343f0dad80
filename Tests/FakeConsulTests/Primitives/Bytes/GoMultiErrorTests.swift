// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct GoMultiErrorTests {
    @Test func text_listsTheErrors() {
        expectEqual(GoMultiError.text(["a"]), "1 error occurred:\n\t* a\n\n")
        expectEqual(GoMultiError.text(["a", "b"]), "2 errors occurred:\n\t* a\n\t* b\n\n")
    }
}
