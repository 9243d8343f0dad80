// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

@Suite(.live)
struct SignalSourceTests {
    @Test func signal_isDeliveredOnTheLoop() throws {
        let loop = try EventLoop()
        var told: [Int32] = []
        let source = SignalSource([SIGUSR2], on: loop) { number in
            told.append(number)
            loop.stop()
        }

        loop.later { kill(getpid(), SIGUSR2) }
        loop.run()
        source.close()
        expectEqual(told, [SIGUSR2])
    }
}
