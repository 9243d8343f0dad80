// SPDX-License-Identifier: MIT

extension ClientRule {
    /// The rules whose violations make a run expensive.
    package static let floods: [Self] = [.noBackOff, .sendsTooManyRequests]
}

extension RuleFinding {
    var isFlood: Bool { severity == .violation && ClientRule.floods.contains(rule) }
}

extension ClientNetwork {
    /// Slows down each flood of requests once it is proven, even if its rule is disabled.
    package func throttleFloods(provenBy rules: RuleChecker) {
        cluster.journal.outcomeObservers.append(throttle.recordEnd)
        rules.reportObservers.append { [throttle] finding in
            if finding.isFlood {
                throttle.isProven = true
            }
        }
    }
}
