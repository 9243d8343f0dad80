// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The user's files that the programs of a run have tried to change, although no overlay covers them.
struct RefusedChanges {
    private var paths: [String] = []
    private var firstTime: Instant = .latest

    private static let maxPaths: Int = 5

    mutating func record(_ path: String, at time: Instant) {
        // Python works the same if it can't write its cache of bytecode (PEP 3147).
        guard !path.split(separator: "/").contains("__pycache__") else { return }

        firstTime = min(firstTime, time)
        if paths.count <= Self.maxPaths, !paths.contains(path) {
            paths.append(path)
        }
    }

    /// Returns nil if nothing was refused.
    func encounter(hasNamespaces: Bool) -> LimitationEncounter? {
        guard !paths.isEmpty else { return nil }

        let others = paths.count > Self.maxPaths ? " and other files" : ""
        let files = paths.prefix(Self.maxPaths).joined(separator: ", ") + others
        let problem = "a program could not change \(files), because "
        let cures = "let it write to $TMPDIR, or name the folder in a scenario's shared_folders"
        guard !hasNamespaces else {
            return LimitationEncounter(.readOnlyFiles, problem + "Linux has no overlay there: " + cures, at: firstTime)
        }

        let sysctl = "`sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0`"
        let text = "your disk is read-only without namespaces: \(cures), or permit namespaces, on Ubuntu 24.04 with "
        return LimitationEncounter(.readOnlyDisk, problem + text + sysctl, at: firstTime)
    }
}
