// SPDX-License-Identifier: MIT

/// The result of a check. Seeing no violation is not enough to pass: the check must also have observed something.
public enum Verdict: Hashable, Sendable, CustomStringConvertible {
    /// The check observed what it needs, and saw no violation.
    case passed(Evidence)
    /// The check saw this violation.
    case failed(String)
    /// The check can't decide, for this reason: it observed nothing, data is missing, or it had to ignore an input.
    case inconclusive(String)

    /// What a check has observed. It is never empty.
    public struct Evidence: Hashable, Sendable {
        /// The number of observations, such as requests or evaluations. At least 1.
        package let count: Int
        /// The observations in a few words, such as `212 requests, 31 during the fault`.
        package var summary: String

        /// Returns nil if there are no observations.
        package init?(_ count: Int, _ noun: String, plural: String? = nil, detail: String = "") {
            guard count > 0 else { return nil }

            self.count = count
            summary = counted(count, noun, plural: plural) + (detail.isEmpty ? "" : ", " + detail)
        }
    }

    /// Decides a check. A violation counts even if data is missing.
    ///
    /// - Parameters:
    ///   - gaps: the reasons why the check could have missed a violation.
    ///   - absence: the reason to give if there is no evidence.
    package init(violation: String?, gaps: [String] = [], evidence: Evidence?, otherwise absence: String) {
        if let violation {
            self = .failed(violation)
        } else if let evidence, gaps.isEmpty {
            self = .passed(evidence)
        } else {
            self = .inconclusive(gaps.isEmpty ? absence : gaps.joined(separator: "; "))
        }
    }

    /// Decides a group of checks: the first failure counts, or else the first inconclusive one.
    ///
    /// - Parameter evidence: what the group has observed. Default: its number of checks.
    package init(combining verdicts: [Verdict], evidence: Evidence? = nil) {
        if let worst = verdicts.first(where: { $0.isFailure }) ?? verdicts.first(where: { !$0.isPass }) {
            self = worst
        } else if let checks = Evidence(verdicts.count, "check") {
            self = .passed(evidence ?? checks)
        } else {
            self = .inconclusive("nothing was checked")
        }
    }

    /// True if the check has passed; false if it has failed or is inconclusive.
    public var isPass: Bool {
        if case .passed = self { true } else { false }
    }

    /// True if the check saw a violation.
    public var isFailure: Bool {
        if case .failed = self { true } else { false }
    }

    /// `passed`, `failed` or `inconclusive`, as in JSON.
    package var name: String {
        switch self {
        case .passed: "passed"
        case .failed: "failed"
        case .inconclusive: "inconclusive"
        }
    }

    /// The evidence, the violation, or the reason why the check can't decide.
    public var reason: String {
        switch self {
        case .passed(let evidence): evidence.summary
        case .failed(let reason), .inconclusive(let reason): reason
        }
    }

    /// The verdict with its reason, such as `PASS: 212 requests`.
    public var description: String { "\(label): \(reason)" }

    /// The word in reports for people.
    package var label: String {
        switch self {
        case .passed: "PASS"
        case .failed: "FAIL"
        case .inconclusive: "INCONCLUSIVE"
        }
    }

    /// Returns the exit status of a command with this verdict. Status 1 means that a command could not run its checks.
    package func exitStatus(allowingInconclusive: Bool) -> Int32 {
        switch self {
        case .passed: 0
        case .failed: 2
        case .inconclusive: allowingInconclusive ? 0 : 3
        }
    }
}
