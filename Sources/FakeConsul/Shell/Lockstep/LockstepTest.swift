// SPDX-License-Identifier: MIT

/// Decides which runs a test in another process needs.
struct LockstepTest {
    enum Next {
        case run(seed: UInt64, RunSettings)
        case result(Verdict, message: String, failure: JSONValue = .null)
    }

    private let test: Diagnosis.Test
    private let allowsInconclusive: Bool
    private let settings: RunSettings
    /// The current seed, and those after it.
    private var seeds: ArraySlice<UInt64>
    private var search: SeedSearch
    private var diagnosis: Diagnosis?

    private static let maxSeeds = 1_000_000

    init(reading fields: inout StrictObject, _ variables: RepeatVariables) throws(FakeConsulError) {
        var all: [UInt64] = []
        for (path, value) in try fields.list("seeds", upTo: Self.maxSeeds) ?? [] {
            guard let seed = UInt64(value.text) else {
                throw FakeConsulError("must be a non-negative integer", field: path)
            }
            all.append(seed)
        }
        guard !all.isEmpty else { throw fields.error("seeds", "must not be empty") }

        let selected = try variables.seed().map { [$0] } ?? all
        seeds = selected[...]
        search = SeedSearch(hasAllSeeds: selected == all)
        settings = RunSettings(faults: try variables.faults(of: selected[0]))
        allowsInconclusive = try fields.bool("allow_inconclusive") ?? false
        test = Diagnosis.Test(
            name: try fields.requiredText("name"),
            command: try fields.requiredText("command"),
            advice: try fields.text("advice") ?? "",
            reportDirectory: variables.environment("FAKE_CONSUL_REPORTS")
        )
    }

    /// The first run of the current seed, or the result if all seeds have passed.
    var nextSeed: Next {
        if let seed = seeds.first {
            return .run(seed: seed, settings)
        }

        let verdict = search.verdict
        switch verdict {
        case .passed: return .result(verdict, message: search.text)
        case .failed(let reason): return .result(verdict, message: reason)
        case .inconclusive(let reason): return .result(verdict, message: "The test is inconclusive: \(reason).")
        }
    }

    mutating func record(_ outcome: SimulationOutcome) -> Next {
        diagnosis?.record(outcome)
        if diagnosis == nil, outcome.failure != nil {
            diagnosis = Diagnosis(of: outcome, settings)
        }

        let seed = outcome.report.seed
        if let diagnosis {
            if let settings = diagnosis.nextRun {
                return .run(seed: seed, settings)
            }

            let (message, failure) = diagnosis.result(for: test)
            return .result(.failed(message), message: message, failure: failure)
        }

        // The remaining seeds could not make the test pass.
        guard outcome.gaps.isEmpty || allowsInconclusive else {
            let reason = outcome.gaps.joined(separator: "; ")
            return .result(.inconclusive(reason), message: "Seed \(seed) is inconclusive: \(reason).")
        }

        search.record(outcome)
        seeds.removeFirst()
        return nextSeed
    }
}
