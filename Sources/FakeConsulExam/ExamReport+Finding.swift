// SPDX-License-Identifier: MIT

import FakeConsul

extension ExamReport {
    /// The worst result of one rule. Its violations are two findings if both the data and an outage cause some.
    struct Finding: Sendable {
        struct ID: Hashable {
            let rule: ClientRule
            let testCases: [String]
        }

        let rule: ClientRule
        let severity: RuleFinding.Severity
        let message: String
        let testCases: [String]
        let cause: Cause?
        /// The other violated rules that the same bug explains.
        var symptoms: [ClientRule] = []

        private static let ofOutdatedData: [ClientRule] = [
            .missesUpdates, .trustsDeadInstances, .ignoresHealthChecks, .stopsAtOneFailure, .failsInDeployments,
            .callsDeadInstances, .forgetsReturnedInstances, .stopsCalling,
        ]

        /// The rules that a bug can violate besides its own. Causes come before their symptoms.
        private static let knownSymptoms: KeyValuePairs<ClientRule, [ClientRule]> = [
            .twoLeaders: [.keepsLostLock],
            .sendsTooManyRequests: [.noBackOff],
            .doesNotRecover: ofOutdatedData + [.registersOnce],
            .ignoresAnIndexThatGoesBack: ofOutdatedData,
            .forgetsState: [.stopsCalling],
            .trustsDeadInstances: ofOutdatedData,
            .missesUpdates: ofOutdatedData,
            .ignoresHealthChecks: [.callsDeadInstances],
            .failsInDeployments: [.callsDeadInstances, .stopsCalling],
        ]

        var id: ID { ID(rule: rule, testCases: testCases) }

        var explanation: (reason: String, advice: String) { rule.explanation(of: cause) }

        /// Lower is worse. Broken locks and lost data come first, and then the bugs that need no fault.
        var rank: Int {
            switch rule {
            case .twoLeaders, .keepsLostLock, .breaksALock, .losesUpdates: 0
            // A program that repeats the query at once loses nothing.
            case .timesOutTooEarly: 4
            case _ where needsNoFault: 1
            case .noTimeout, .noBackOff: 3
            default: 2
            }
        }

        /// The message as a sentence. A name such as `replica-1` or `.backends` keeps its spelling.
        var sentence: String {
            let startsWithWord = message.prefix { $0 != " " && $0 != "," }.allSatisfy(\.isLetter)
            return (startsWithWord ? message.prefix(1).uppercased() + message.dropFirst() : message) + "."
        }

        /// Names the variations in the cause, because the message only describes their effect. Empty if there are none.
        var variationNote: String {
            let names: [String] = (cause?.schedule.faults ?? []).compactMap {
                if case .untidy(let variation, _) = $0.injection.fault { variation.rawValue } else { nil }
            }
            return names.isEmpty ? "" : " (data variation: \(abbreviated(names.unique, to: 3, name: \.self)))"
        }

        private var needsNoFault: Bool { testCases == [TestCase.noFaultsName] }

        /// Returns the findings with one violation for each bug.
        static func mergingSymptoms(in findings: [Self]) -> [Self] {
            var merged = findings
            for (rule, candidates) in knownSymptoms {
                for bug in merged where bug.rule == rule && bug.severity == .violation {
                    let found = merged.filter { candidates.contains($0.rule) && bug.explains($0) }
                    merged.removeAll { found.map(\.id).contains($0.id) }
                    if let index = merged.firstIndex(where: { $0.id == bug.id }) {
                        merged[index].symptoms = (bug.symptoms + found.flatMap { [$0.rule] + $0.symptoms }).unique
                    }
                }
            }
            return merged
        }

        /// Most bugs explain a symptom only in their own test cases. But tooz keeps its lock after any fault, and nginx
        /// its addresses.
        private func explains(_ symptom: Self) -> Bool {
            guard symptom.rule != rule, symptom.severity == .violation else { return false }

            let isPermanent = needsNoFault || rule == .twoLeaders || rule == .failsInDeployments
            return isPermanent || symptom.testCases.allSatisfy(testCases.contains)
        }
    }
}

extension ClientRule {
    /// Returns the consequences of a violation in production, and its fix. Those of the rule `exits` assume an outage.
    func explanation(of cause: ExamReport.Cause?) -> (reason: String, advice: String) {
        guard self == .exits, cause?.isInData == true else { return (reason, advice) }
        return (
            "A single unusual entry in Consul stops all replicas of the program, and a restart doesn't help.",
            "Accept every valid entry, or skip the entries that the program can't use."
        )
    }
}
