// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct CheckThresholdTests {
    private static func threshold(
        success: Int = 0,
        warning: Int = 0,
        critical: Int = 0
    ) -> CheckThreshold {
        var type = CheckType()
        type.successBeforePassing = success
        type.failuresBeforeWarning = warning
        type.failuresBeforeCritical = critical
        return CheckThreshold(type)
    }

    @Test func firstResult_setsTheStatus_despiteThresholds() {
        var threshold = Self.threshold(success: 3, critical: 3)
        expectEqual(threshold.receive(.passing), .passing)
        threshold = Self.threshold(success: 3, critical: 3)
        expectEqual(threshold.receive(.critical), .critical)
    }

    @Test func failures_warnFirst_thenAreCritical() {
        var threshold = Self.threshold(warning: 2, critical: 4)
        _ = threshold.receive(.passing)
        expectEqual(threshold.receive(.critical), nil)
        expectEqual(threshold.receive(.critical), .warning)
        expectEqual(threshold.receive(.critical), .warning)
        expectEqual(threshold.receive(.critical), .critical)
    }

    @Test func successes_mustBeConsecutive() {
        var threshold = Self.threshold(success: 2)
        _ = threshold.receive(.critical)
        expectEqual(threshold.receive(.passing), nil)
        expectEqual(threshold.receive(.critical), .critical)
        expectEqual(threshold.receive(.warning), nil)
        expectEqual(threshold.receive(.passing), .passing)
    }
}
