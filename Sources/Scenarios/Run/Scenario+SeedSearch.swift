// SPDX-License-Identifier: MIT

import FakeConsul

/// Searching for a failing seed, and minimizing a failing scenario.
extension Scenario {
    /// Runs the scenario with many seeds, on all cores, until one fails.
    ///
    /// - Parameter progress: called after each run with the number of completed runs, by one thread at a time.
    /// - Returns: the run with the lowest seed that fails, or else the last one.
    public func run(
        seeds: some Sequence<UInt64>,
        progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) throws(FakeConsulError) -> ScenarioRun {
        var last: Result<ScenarioRun, FakeConsulError>?
        Parallel.run(seeds, bytesEach: minimumMemory, progress: progress) { seed throws(FakeConsulError) in
            try run(seed: seed)
        } consume: { result in
            last = result
            return (try? result.get().passed) ?? false
        }

        guard let last else { return try run(seed: 1) }
        return try last.get()
    }

    /// Returns the smallest scenario found that fails in the same way with this seed.
    ///
    /// It removes steps, clients and expectations, and halves numbers and durations, as long as the first failure stays
    /// the same.
    ///
    /// - Parameter progress: called after each attempt with the number of attempts so far.
    public func minimized(seed: UInt64, progress: (Int) -> Void = { _ in }) -> Scenario {
        guard let goal = try? run(seed: seed).firstFailure else { return self }

        var best = self
        var attempts = 0
        var isBetter = true
        while isBetter {
            isBetter = false
            var edit = 0
            while attempts < Self.maxAttempts, let json = best.simplified(by: edit) {
                edit += 1
                guard json != best.json, let simpler = try? Scenario(json, at: "") else { continue }

                let failure = try? simpler.run(seed: seed).firstFailure
                attempts += 1
                progress(attempts)
                if failure != goal {
                    continue
                }

                best = simpler
                isBetter = true

                // The next part has moved up to this index.
                edit -= 1
            }
        }

        return best
    }

    private static let maxAttempts = 1_000
}

extension ScenarioRun {
    /// The first failure, without the measured value; nil if the run passed.
    fileprivate var firstFailure: String? {
        violations.first?.what ?? (outcome == .notConverged ? outcome.rawValue : nil)
    }
}

extension Scenario {
    /// Returns the file with one part removed, or with one number or duration halved; nil after the last edit.
    ///
    /// It keeps the initial state and never modifies an expectation, because that would be a different scenario.
    private func simplified(by edit: Int) -> JSONValue? {
        let members = json.members
        let edits = Self.edits.flatMap { name, edits -> [() -> JSONValue] in
            guard let index = members.firstIndex(where: { $0.name == name }) else { return [] }
            return edits(members[index].value).map { new in { json.replacing(index, by: new()) } }
        }
        return edit < edits.count ? edits[edit]() : nil
    }

    private static let edits: [(member: String, edits: @Sendable (JSONValue) -> [() -> JSONValue])] = [
        ("expect", { list in list.parts.indices.map(list.removing) }),
        ("step", \.removals),
        ("load", \.removals),
        ("step", \.halvings),
        ("load", \.halvings),
    ]
}

extension JSONValue {
    /// The variants of the value that each lack one removable part, at any depth.
    fileprivate var removals: [() -> JSONValue] {
        parts.enumerated().flatMap { index, part in
            // Without `for`, the fault would never end, which is a different scenario.
            (part.name == "for" ? [] : [removing(index)])
                + part.value.removals.map { new in { replacing(index, by: new()) } }
        }
    }

    /// The variants of the value that each have one number or duration halved.
    fileprivate var halvings: [() -> JSONValue] {
        if let half {
            return [{ half }]
        }
        return parts.enumerated().flatMap { index, part in
            part.value.halvings.map { new in { replacing(index, by: new()) } }
        }
    }

    /// The members, or the elements without names.
    fileprivate var parts: [(name: String, value: JSONValue)] {
        if case .array(let elements) = self {
            elements.map { ("", $0) }
        } else {
            members
        }
    }

    fileprivate func removing(_ index: Int) -> () -> JSONValue {
        { with(Array(parts[..<index] + parts[(index + 1)...])) }
    }

    fileprivate func replacing(_ index: Int, by new: JSONValue) -> JSONValue {
        var parts = parts
        parts[index].value = new
        return with(parts)
    }

    private func with(_ parts: [(name: String, value: JSONValue)]) -> JSONValue {
        if case .array = self {
            .array(parts.map(\.value))
        } else {
            .object(parts)
        }
    }

    /// Half of a number or duration; nil for small values and for other types.
    private var half: JSONValue? {
        switch self {
        case .number(let text):
            Int(text).flatMap { $0 > 1 ? .number($0 / 2) : nil }
        case .string(let text):
            (try? GoDuration.parse(text)).flatMap { time in
                time < .seconds(2) ? nil : .string(GoDuration.format(.seconds(time.milliseconds / 2_000)))
            }
        default:
            nil
        }
    }
}
