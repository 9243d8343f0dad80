// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

/// Saves a bug as a scenario file. It first runs the file, which must fail for that bug alone, and a control, which
/// must pass.
package struct ScenarioSaver: Sendable {
    /// The folder of the files, and the cluster on which they run.
    package struct Destination: Sendable {
        let folder: String
        let cluster: Scenario
        let flags: [String]
        let prepare: @Sendable (Scenario) throws -> Scenario

        /// - Parameters:
        ///   - folder: an existing folder.
        ///   - cluster: an empty scenario with the user's settings.
        ///   - flags: the flags with which `scenario run` gets those settings; empty to write them into the files.
        ///   - prepare: changes a scenario as `scenario run` does.
        package init(
            folder: String,
            cluster: Scenario,
            flags: [String],
            prepare: @escaping @Sendable (Scenario) throws -> Scenario
        ) {
            self.folder = folder
            self.cluster = cluster
            self.flags = flags
            self.prepare = prepare
        }

        func path(of title: String) -> String {
            folder + (folder.hasSuffix("/") ? "" : "/") + title + ".hcl"
        }

        /// Returns the way from the folder to a path, so that a file works in any checkout; nil if they are the same.
        func relativePath(to path: String) -> String? {
            let absolute = Files.realPath(of: path) ?? path
            let source = (Files.realPath(of: folder) ?? folder).split(separator: "/")
            let target = absolute.split(separator: "/")
            let shared = zip(source, target).prefix { $0 == $1 }.count
            guard source != target else { return nil }
            guard shared > 0 else { return absolute }

            let up = [Substring](repeating: "..", count: source.count - shared)
            return (up + target[shared...]).joined(separator: "/")
        }
    }

    enum Outcome: Sendable {
        case saved(path: String, command: String)
        case notSaved(reason: String)

        var json: JSONValue {
            switch self {
            case .saved(let path, let command): ["file": .string(path), "command": .string(command)]
            case .notSaved(let reason): ["reason": .string(reason)]
            }
        }
    }

    let destination: Destination
    private let runner: ScenarioRunner

    private static let maxDrafts = 10
    private static let maxFilesPerRule = 1_000

    package init(to destination: Destination, runner: ScenarioRunner) {
        self.destination = destination
        self.runner = runner
    }

    func save(_ planner: DraftPlanner) -> Outcome {
        var reasons: [String] = []
        for draft in planner.drafts.prefix(Self.maxDrafts) {
            do {
                let run = try run(draft, planner.writer)
                // The scenario can reveal a bug that the selected test cases have not.
                let own = [planner.violation.rule] + planner.writer.bug.symptoms
                let others = Set(run.violatedRules).subtracting(own).subtracting(planner.excusedRules)
                guard others.isEmpty else {
                    var planner = planner
                    planner.excusedRules.formUnion(others)
                    return save(planner)
                }

                try check(run, of: draft, planner)
                let path = try write(planner.writer.text(of: draft), as: planner.writer.title)
                let words = ["fake-consul", "scenario", "run", path] + destination.flags
                return .saved(path: path, command: ShellCommand.line(words, hiding: .ofEnvironment))
            } catch {
                reasons.append((error as? IOError)?.message ?? "\(error)")
            }
        }
        return .notSaved(reason: reasons.first ?? "a scenario has no condition for what the exam has observed")
    }

    private func run(_ draft: ScenarioDraft, _ writer: ScenarioWriter) throws -> ScenarioRun {
        try runner.run(writer.scenario(for: draft), RunSettings(seed: draft.seed ?? 1))
    }

    /// Throws the reason why a draft must not be offered.
    private func check(_ run: ScenarioRun, of draft: ScenarioDraft, _ planner: DraftPlanner) throws {
        if let problem = run.problemBesidesExpectations {
            throw FakeConsulError("the scenario has another problem than this bug: " + problem)
        }
        guard run.verdict.isFailure || run.passed else {
            throw FakeConsulError("the scenario is inconclusive: " + run.verdict.reason)
        }
        guard run.expectationVerdicts.suffix(draft.preconditions.count).allSatisfy(\.isPass) else {
            throw FakeConsulError("in the scenario, the program doesn't call the instance that the steps hit")
        }
        guard !run.passed, draft.expectations[0]["rules"] == nil || run.violatedRules.contains(planner.violation.rule)
        else {
            throw FakeConsulError("a scenario with the same steps doesn't show the bug")
        }

        var reason: String?
        for control in draft.controls {
            let verdict = try self.run(control, planner.writer).verdict
            guard !verdict.isPass else { return }
            reason = reason ?? verdict.reason
        }
        if let reason {
            throw FakeConsulError("the scenario doesn't even pass with steps that avoid the bug: " + reason)
        }
    }

    /// Returns the file's path. It never replaces a file, because the user may have edited it.
    private func write(_ text: String, as title: String) throws -> String {
        let bytes = Array(text.utf8)
        let names = try Files.names(in: destination.folder)
        for number in 1...Self.maxFilesPerRule {
            let name = number == 1 ? title : "\(title)-\(number)"
            let path = destination.path(of: name)
            if !names.contains(name + ".hcl") {
                let descriptor = try Files.open(path, O_WRONLY | O_CREAT | O_EXCL, mode: 0o644)
                defer { closeDescriptor(descriptor) }

                try Files.write(descriptor, bytes, path)
                return path
            }
            if Files.isRegular(path), (try? Files.read(path, limit: bytes.count + 1)) == bytes {
                return path
            }
        }
        throw FakeConsulError("\(destination.folder) has too many files for this rule")
    }
}
