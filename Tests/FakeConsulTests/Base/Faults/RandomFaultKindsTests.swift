// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct RandomFaultKindsTests {
    private func fault(_ members: String) throws(FakeConsulError) -> Fault {
        try Injection(body: Array(#"{"kind":"random_faults","for":"1m",\#(members)}"#.utf8)).fault
    }

    @Test func without_leavesTheOtherDefaults() throws {
        let rest = RandomFault.defaults.filter { $0 != .sessionLoss && $0 != .fillDisk }
        expectEqual(try fault(#""without":["session_loss","fill-disk"]"#), .randomFaults(rest))
    }

    @Test func names_takeEitherSeparator() throws {
        expectEqual(
            try fault(#""kinds":["fill-disk","rate_limit","data-loss"]"#),
            .randomFaults([.fillDisk, .fault(.fail(.rateLimit))] + RandomFault.dataLoss)
        )
    }

    @Test(arguments: [
        ("defaults", "leaves no kind"), ("session-gone", "is not one of the kinds"), ("crsh", "unknown kind"),
        ("early-response", "early_response"),
    ])
    func without_rejectsAMistake(name: String, message: String) {
        let result = Result { try fault(#""without":["\#(name)"]"#) }
        expect("\(result)", contains: message)
    }
}
