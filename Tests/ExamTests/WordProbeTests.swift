// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam

struct WordProbeTests {
    @Test(arguments: [("10.0.0.1:80 10.0.0.2:80", "10.0.0.1"), ("10.0.0.1:80 10.0.0.10:80", "10.0.0.1:")])
    func probe_doesNotMatchALongerWord(state: String, text: String) {
        let fields = WordProbe(at: "", in: state, near: []).fields(containing: "10.0.0.1")
        expectEqual(fields.map(\.value.text), [text])
    }
}
