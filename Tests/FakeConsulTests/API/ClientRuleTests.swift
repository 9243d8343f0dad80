// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

/// This file doesn't use `@testable`, so it doesn't compile if a member is internal.
struct ClientRuleTests {
    @Test func rule_isAMember_withTheNameThatReportsShow() {
        let members: [String: ClientRule] = [
            "neverStarts": .neverStarts,
            "losesUpdates": .losesUpdates,
            "breaksALock": .breaksALock,
            "neverBecomesHealthy": .neverBecomesHealthy,
            "failsWithConsul": .failsWithConsul,
            "lacksAPermission": .lacksAPermission,
            "leaksConnections": .leaksConnections,
            "exits": .exits,
            "noBackOff": .noBackOff,
            "noTimeout": .noTimeout,
            "timesOutTooEarly": .timesOutTooEarly,
            "ignoresAnIndexThatGoesBack": .ignoresAnIndexThatGoesBack,
            "missesRenewals": .missesRenewals,
            "doesNotReacquireItsLock": .doesNotReacquireItsLock,
            "leaksSessions": .leaksSessions,
            "registersOnce": .registersOnce,
            "leaksRegistrations": .leaksRegistrations,
            "doesNotRestoreItsChecks": .doesNotRestoreItsChecks,
            "missesHeartbeats": .missesHeartbeats,
            "doesNotRecover": .doesNotRecover,
            "sendsFailingRequests": .sendsFailingRequests,
            "sendsTooManyRequests": .sendsTooManyRequests,
        ]

        expectEqual(Set(members.values), Set(ClientRule.ofEveryRun))
        for (name, rule) in members {
            expectEqual(rule.memberName, name)
        }
    }
}
