// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct PendingRequestsTests {
    private func id(_ number: UInt64) -> RequestID {
        RequestID(slot: 0, serial: number)
    }

    @Test func request_isOpen_untilItsResponse() {
        var pendingRequests = PendingRequests()
        pendingRequests.accept(id(1))
        expectEqual(pendingRequests.open, [id(1)])
        let closed = [pendingRequests.close(id(1)), pendingRequests.close(id(1))]
        expectEqual(closed, [true, false])
        expect(pendingRequests.open.isEmpty)
    }

    @Test func request_isForgotten_whenItsClientHangsUp() {
        var pendingRequests = PendingRequests()
        pendingRequests.accept(id(1))
        pendingRequests.await(id(1), at: 3)
        pendingRequests.stall(id(1))
        expectEqual(pendingRequests.stuckCount, 1)

        let waited = [pendingRequests.forget(id(1)), pendingRequests.forget(id(1))]
        expectEqual(waited, [true, false])
        expect(pendingRequests.open.isEmpty)
        expectEqual(pendingRequests.stuckCount, 0)
        expect(!pendingRequests.isAwaiting(id(1)))
    }

    @Test func response_arrivesOnce() {
        var pendingRequests = PendingRequests()
        pendingRequests.await(id(1), at: 0)
        let arrived = [pendingRequests.arrived(id(1)), pendingRequests.arrived(id(1))]
        expectEqual(arrived, [true, false])
    }

    @Test func endedAgent_endsItsWaits_inTheOrderOfTheRequests() {
        var pendingRequests = PendingRequests()
        for number in [5, 2, 9] as [UInt64] {
            pendingRequests.await(id(number), at: 1)
        }

        pendingRequests.await(id(7), at: 2)
        let ended = pendingRequests.endWaits(at: 1)
        expectEqual(ended, [id(2), id(5), id(9)])
        expect(pendingRequests.isAwaiting(id(7)))
    }

    @Test func agentsOwnRequests_haveTheirOwnNumbers() {
        var pendingRequests = PendingRequests()
        let ids = [pendingRequests.takeInternalID(), pendingRequests.takeInternalID()]
        expectEqual(Set(ids).count, 2)
        expect(ids.allSatisfy { $0.slot == RequestID.internalSlot })
    }
}
