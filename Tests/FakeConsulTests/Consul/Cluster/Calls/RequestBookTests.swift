// SPDX-License-Identifier: MIT

import TestSupport
import Testing

@testable import FakeConsul

struct RequestBookTests {
    private func id(_ number: UInt64) -> RequestID {
        RequestID(slot: 0, serial: number)
    }

    @Test func request_isOpen_untilItsResponse() {
        var book = RequestBook()
        book.accept(id(1))
        expectEqual(book.open, [id(1)])
        let closed = [book.close(id(1)), book.close(id(1))]
        expectEqual(closed, [true, false])
        expect(book.open.isEmpty)
    }

    @Test func request_isForgotten_whenItsClientHangsUp() {
        var book = RequestBook()
        book.accept(id(1))
        book.await(id(1), at: 3)
        book.stall(id(1))
        expectEqual(book.stuckCount, 1)

        let waited = [book.forget(id(1)), book.forget(id(1))]
        expectEqual(waited, [true, false])
        expect(book.open.isEmpty)
        expectEqual(book.stuckCount, 0)
        expect(!book.isAwaiting(id(1)))
    }

    @Test func response_arrivesOnce() {
        var book = RequestBook()
        book.await(id(1), at: 0)
        let arrived = [book.arrived(id(1)), book.arrived(id(1))]
        expectEqual(arrived, [true, false])
    }

    @Test func endedAgent_endsItsWaits_inTheOrderOfTheRequests() {
        var book = RequestBook()
        for number in [5, 2, 9] as [UInt64] {
            book.await(id(number), at: 1)
        }

        book.await(id(7), at: 2)
        let ended = book.endWaits(at: 1)
        expectEqual(ended, [id(2), id(5), id(9)])
        expect(book.isAwaiting(id(7)))
    }

    @Test func agentsOwnRequests_haveTheirOwnNumbers() {
        var book = RequestBook()
        let ids = [book.takeInternalID(), book.takeInternalID()]
        expectEqual(Set(ids).count, 2)
        expect(ids.allSatisfy { $0.slot == RequestID.internalSlot })
    }
}
