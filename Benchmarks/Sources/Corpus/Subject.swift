// SPDX-License-Identifier: MIT

import FakeConsul

/// A client with its bugs, and the test that its author would write. The test is the same for all versions.
protocol Subject: SendableMetatype {
    associatedtype Bug: CaseIterable, Equatable, Sendable

    static var cluster: FakeConsul.Options { get }
    /// The bugs that let two clients hold the same lock or slot. They must be found sooner than others.
    static var bugsWithTwoHolders: [Bug] { get }

    /// Tests the version with this bug, or the correct one. Only invariants and rules count as finding a bug.
    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws
}

extension Subject {
    static var bugsWithTwoHolders: [Bug] { [] }

    static var correctVersion: Version {
        Version(name: "\(Self.self)", cluster: cluster, runs: 1_000) { try await test($0, bug: nil) }
    }

    static var buggyVersions: [Version] {
        Bug.allCases.map { bug in
            Version(name: "\(Self.self).\(bug)", cluster: cluster, runs: bugsWithTwoHolders.contains(bug) ? 20 : 200) {
                try await test($0, bug: bug)
            }
        }
    }
}
