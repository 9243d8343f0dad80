// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import Scenarios

struct MonitorPauseTests {
    /// Returns the requests of half an hour, each of which takes `length` seconds.
    private func loop(
        _ subject: String,
        every period: Int,
        from first: Int,
        length: Int = 1
    ) -> [MonitorPause.Request] {
        stride(from: first, to: 1_800, by: period).map {
            (subject, Duration.seconds($0)..<Duration.seconds($0 + length))
        }
    }

    private func check(_ requests: [MonitorPause.Request], worstMoment: Int, pause: Int) {
        let found = MonitorPause(requests.sorted { $0.time.lowerBound < $1.time.lowerBound }, from: .seconds(900))
        expectEqual(found.worstMoment, .seconds(worstMoment))
        expectEqual(found.longest, .seconds(pause))
    }

    @Test func loop_isSlowest_afterItsLastRequest() {
        check(loop("a", every: 180, from: 50), worstMoment: 951, pause: 179)
        check(loop("a", every: 180, from: 50) + loop("b", every: 180, from: 52), worstMoment: 953, pause: 179)
    }

    @Test func fastLoop_doesNotHideASlowOne() {
        check(loop("slow", every: 180, from: 50) + loop("fast", every: 5, from: 0), worstMoment: 951, pause: 179)
    }

    @Test func requestsThatNeverRepeat_havePausesTogether() {
        let requests = loop("", every: 60, from: 10).map { (subject: "\($0.time)", time: $0.time) }
        check(requests, worstMoment: 911, pause: 59)
    }

    @Test func pauseDuringTheWarmUp_doesNotCount() {
        check(loop("a", every: 1_800, from: 0) + loop("a", every: 30, from: 245), worstMoment: 906, pause: 29)
    }

    @Test func blockingQuery_andNoRequest_haveNoPause() {
        check(loop("watch", every: 300, from: 0, length: 300), worstMoment: 900, pause: 0)
        check([], worstMoment: 900, pause: 0)
    }
}
