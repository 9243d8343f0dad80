// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import fake_consul

struct ProgressTests {
    private func seeds(_ completed: Int, of total: Int?, after seconds: Int) -> Progress {
        var progress = Progress(total: total, unit: "seed", concurrency: 2)
        progress.record(completed: completed, at: .seconds(seconds))
        return progress
    }

    private func output(_ progress: Progress, at seconds: Int, _ style: Progress.Style = .lines) -> [Progress.Output] {
        var progress = progress
        return progress.tick(at: .seconds(seconds), style: style)
    }

    @Test func progress_showsNothing_inTheFirstTwoSeconds() {
        let progress = seeds(10, of: 100, after: 1)
        expectEqual(output(progress, at: 1), [])
        expectEqual(output(progress, at: 1, .bar(width: 79)), [])
    }

    @Test func lines_appearEveryTenSeconds_evenIfNothingCompletes() {
        var progress = seeds(0, of: 5, after: 0)
        let times = (0...30).filter { !progress.tick(at: .seconds($0), style: .lines).isEmpty }
        expectEqual(times, [2, 12, 22])
    }

    @Test func timeLeft_isExtrapolated_andCountsDown() {
        let progress = seeds(10, of: 100, after: 10)
        expectEqual(output(progress, at: 10), [.line("10 of 100 seeds, about 1m 30s left")])
        expectEqual(output(progress, at: 55), [.line("10 of 100 seeds, about 45s left")])
        expectEqual(output(seeds(2, of: 5_000, after: 3), at: 3), [.line("2 of 5000 seeds, about 2h 4m left")])
    }

    @Test func elapsedTime_isShown_whenThereIsNoEstimate() {
        expectEqual(output(seeds(1, of: 100, after: 3), at: 3), [.line("1 of 100 seeds, 3s elapsed")])
        expectEqual(output(seeds(9, of: 10, after: 9), at: 20), [.line("9 of 10 seeds, 20s elapsed")])
        expectEqual(output(seeds(7, of: nil, after: 3), at: 3), [.line("7 seeds, 3s elapsed")])
        expectEqual(output(seeds(2, of: .max, after: 3), at: 3), [.line("2 of \(Int.max) seeds, 3s elapsed")])
    }

    @Test func detail_isShown_andDoesNotChangeTheEstimate() {
        var progress = seeds(10, of: 100, after: 10)
        progress.record(completed: 10, at: .seconds(55))
        progress.detail = "frozen at 5s"
        expectEqual(output(progress, at: 55), [.line("10 of 100 seeds, about 45s left: frozen at 5s")])
    }

    @Test func bar_isOmitted_whenItDoesNotFit() {
        let progress = seeds(25, of: 100, after: 5)
        let text = "25 of 100 seeds, about 15s left"
        expectEqual(output(progress, at: 5, .bar(width: 58)), [.bar("[######------------------] " + text)])
        expectEqual(output(progress, at: 5, .bar(width: 57)), [.bar(text)])
    }

    @Test(arguments: [(total: 100, count: 0), (total: 1_000, count: 1)])
    func hint_appearsOnce_whenMinutesAreLeft(total: Int, count: Int) {
        var progress = seeds(10, of: total, after: 2)
        progress.hint = "hint"
        let outputs = (2...30).flatMap { progress.tick(at: .seconds($0), style: .lines) }
        expectEqual(outputs.count { $0 == .line("hint") }, count)
    }
}
