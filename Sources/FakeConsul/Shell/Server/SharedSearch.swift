// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// A `SeedSearch` for several threads, with its environment variables, its time budget and its remembered failure.
package final class SharedSearch: Sendable {
    let state: Locked<SeedSearch>
    /// The number of the seeds' runs; nil if only the time budget limits it.
    package let runCount: Int?

    private let changed = ConditionVariable()
    private let deadline: ContinuousClock.Instant?
    private let file: String?
    private let hasRememberedFailure: Bool
    /// The lines that say how environment variables have changed the search.
    package let notes: [String]

    private static let maxFileSize = 16 << 20

    /// - Parameter key: identifies the test within the working directory; nil to keep its failure in no file.
    package init(
        _ options: SeedSearch.Options,
        rememberedAs key: String?,
        _ variables: SearchVariables
    ) throws(FakeConsulError) {
        let ownSeeds = options.seeds
        let selection = try variables.seeds(replacing: ownSeeds)
        let budget = try variables.timeBudget()

        var options = options
        let requested = try variables.reproduction()
        options.reproduction = options.reproduction ?? requested
        options.seeds = selection.map { $0.areNew ? $0.seeds : options.shard.share(of: $0.seeds) } ?? ownSeeds
        guard !options.seeds.isEmpty else {
            throw FakeConsulError("has no seed for this shard", field: "FAKE_CONSUL_SEEDS")
        }

        options.isPartial = options.seeds.count < ownSeeds.count
        options.isOpenEnded = budget != nil && selection?.areNew != false && options.reproduction == nil

        file = options.reproduction == nil ? key.flatMap { Self.file(for: $0, variables) } : nil
        // A file that is damaged, or from another release, must not fail the test.
        if let file, let bytes = try? Files.read(file, limit: Self.maxFileSize), let json = JSONValue.reading(bytes) {
            options.remembered = try? RememberedFailure(json)
        }
        // A user who asks for a range of seeds wants the result of those.
        if let seed = options.remembered?.schedule.seed, selection?.areNew == false, !options.seeds.contains(seed) {
            options.remembered = nil
        }

        hasRememberedFailure = options.remembered != nil
        var changes: [String] = []
        if selection?.areNew == true {
            changes.append("The first seed was \(options.seeds[0])")
        } else if options.isPartial {
            let share = "\(counted(options.seeds.count, "seed")) instead of \(ownSeeds.count)"
            changes.append("FAKE_CONSUL_SEEDS is set, so the search had \(share)")
        }
        if let budget {
            changes.append("FAKE_CONSUL_TIME is set, so the search had \(GoDuration.format(budget)) to start runs")
        }

        notes = variables.reproductionNote.map { [$0] } ?? changes
        let seedCount = options.reproduction == nil ? options.seeds.count : 1
        runCount = options.isOpenEnded ? nil : seedCount
        deadline = (budget ?? options.timeBudget).map { .now + $0 }
        state = Locked(SeedSearch(options))
    }

    private static func file(for key: String, _ variables: SearchVariables) -> String? {
        guard let directory = variables.cacheDirectory, let current = getcwd(nil, 0) else { return nil }

        defer { free(current) }
        return "\(directory)/\(hexadecimal(FNV1a.hash(String(cString: current) + "\n" + key))).json"
    }

    /// Returns the next run or rerun; nil if none can start before another one has ended, or if none is left.
    package func nextRun(includingReruns: Bool = true) -> SeedSearch.Run? {
        state { nextRun(of: &$0, includingReruns: includingReruns) }
    }

    private func nextRun(of search: inout SeedSearch, includingReruns: Bool) -> SeedSearch.Run? {
        if let deadline, .now >= deadline {
            search.stop()
        }
        if includingReruns, let rerun = search.nextRerun() {
            return rerun
        }
        return search.nextRun()
    }

    package func record(_ outcome: SimulationOutcome, of run: SeedSearch.Run) {
        state { $0.record(outcome, of: run) }
        changed.broadcast()
    }

    /// Performs runs until the search has ended. Several threads can call this at once. An error ends it for all.
    package func work<Failure>(_ perform: (SeedSearch.Run) throws(Failure) -> SimulationOutcome) throws(Failure) {
        defer { changed.broadcast() }
        while let run = awaitRun() {
            do throws(Failure) {
                record(try perform(run), of: run)
            } catch {
                state { $0.abort() }
                throw error
            }
        }
    }

    private func awaitRun() -> SeedSearch.Run? {
        var run: SeedSearch.Run?
        state.wait(on: changed) { search in
            run = nextRun(of: &search, includingReruns: true)
            return run != nil || search.hasEnded
        }
        return run
    }

    /// Returns a line for each failure that has been found since the last call, unless the report is ready.
    package func takeNotices() -> [String] {
        state { $0.takeNotices() }
    }

    /// Returns a result's first line, followed by the notes.
    func addingNotes(to summary: String) -> String {
        ([summary] + notes).joined(separator: "\n  ")
    }

    package var hasEnded: Bool { state { $0.hasEnded } }
    package var snapshot: SeedSearch { state { $0 } }

    /// Stores the failure for the next search, or removes it once it is fixed. Ignores file errors.
    package func rememberResult() {
        guard let file else { return }

        if let failure = state({ $0.diagnosis?.remembered }) {
            try? Files.makeDirectories(Files.directory(of: file), mode: 0o700)
            try? Files.replace(file, with: Array(failure.document.orderedJSON.utf8), syncs: false)
        } else if hasRememberedFailure, hasEnded {
            try? Files.remove(file)
        }
    }
}
