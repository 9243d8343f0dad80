// SPDX-License-Identifier: MIT

import TestSupport
import Testing

@testable import FakeConsul

struct EpisodesTests {
    private let start = Instant(nanoseconds: 0)

    @Test func after_hasWhatBeganOrEndedSince() {
        var episodes = Episodes()
        episodes.began("a", "crash", ["s1"], at: start)
        let seen = episodes.changes
        expect(episodes.after(seen).isEmpty)

        episodes.began("b", "crash", [], at: start)
        episodes.ended("a", at: start + .seconds(1))
        episodes.ended("unknown", at: start)
        expectEqual(episodes.after(seen).map(\.id), ["a", "b"])
        expectEqual(episodes.after(0).count, 2)
    }

    @Test func repeatedName_startsANewEpisode() {
        var episodes = Episodes()
        for second in [0, 10] {
            episodes.began("lock", "jobs", ["w"], at: start + .seconds(second))
            episodes.ended("lock", at: start + .seconds(second + 1))
        }
        expectEqual(episodes.all.map(\.to), [start + .seconds(1), start + .seconds(11)])
    }

    @Test func oldestEpisodes_areRemoved() {
        var episodes = Episodes()
        for number in 0..<2_000 {
            episodes.began("\(number)", "lock", [], at: start)
        }
        expect(episodes.all.count, isIn: 750...1_000)
        expectEqual(episodes.all.last?.id, "1999")
    }
}
