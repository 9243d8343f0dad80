// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct TraceTests {
    private struct Elected: TraceEvent {
        var server: String
        var term: UInt64

        func write(to line: inout TraceLine) {
            line.word("elected")
            line.text(server)
            line.number(term)
        }
    }

    private let start = Instant(nanoseconds: 1_000)

    private func trace(keeping: Int, terms: ClosedRange<UInt64>) -> Trace<Elected> {
        var trace = Trace<Elected>(start: start, keeping: keeping)
        for term in terms {
            trace.record(Elected(server: "s1", term: term), at: start + .nanoseconds(Int64(term)))
        }
        return trace
    }

    @Test func hash_coversTheBytesOfTheLines() {
        let trace = trace(keeping: 10, terms: 1...2)
        expectEqual(trace.lines, ["1 elected s1 1", "2 elected s1 2"])
        expectEqual(trace.hash, hexadecimal(FNV1a.hash("1 elected s1 1\n2 elected s1 2\n")))
    }

    @Test func hash_doesNotDependOnWhatIsKept() {
        expectEqual(trace(keeping: 0, terms: 1...9).hash, trace(keeping: 100, terms: 1...9).hash)
        expect(trace(keeping: 0, terms: 1...9).lines.isEmpty)
    }

    @Test func lines_areTheLastOnes() {
        expectEqual(trace(keeping: 3, terms: 1...3).lines.map { $0.last }, ["1", "2", "3"])
        expectEqual(trace(keeping: 3, terms: 1...8).lines.map { $0.last }, ["6", "7", "8"])
        expectEqual(trace(keeping: 3, terms: 1...8).recorded, 8)
    }

    @Test func hash_differs_whenTheOrderDoes() {
        var trace = Trace<Elected>(start: start, keeping: 0)
        for term: UInt64 in [2, 1] {
            trace.record(Elected(server: "s1", term: term), at: start + .nanoseconds(Int64(term)))
        }
        expectNotEqual(trace.hash, self.trace(keeping: 0, terms: 1...2).hash)
    }
}
