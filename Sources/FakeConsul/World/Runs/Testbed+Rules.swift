// SPDX-License-Identifier: MIT

extension Testbed {
    /// Checks the rules on the requests of programs, for as long as the result is kept.
    package func checkRules(_ options: RuleChecker.Options) -> RuleChecker {
        let rules = RuleChecker(on: driver, commits: CommitTracker(cluster), options: options)
        rules.observeRealPorts()
        return rules
    }
}
