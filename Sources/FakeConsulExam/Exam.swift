// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The settings of `fake-consul exam`, which checks how a program behaves when Consul fails. `ExamSearch` runs it.
package struct Exam: Sendable {
    package let command: [String]
    /// The names of the test cases to run.
    package var testCases = TestCase.all.map(\.name)
    /// The schedules to run besides the test cases, such as that of `FAKE_CONSUL_SCHEDULE`.
    package var schedules: [(name: String, schedule: RunSchedule)] = []
    /// The seeds of the search; nil to run only the named schedules.
    package var searchSeeds: ClosedRange<UInt64>?
    /// The real time after the calibration within which the search may start runs; nil for no limit.
    package var timeBudget: Duration?
    /// The seed from which those of the calibration and the test cases follow.
    package var seed: UInt64 = 1
    package var replicas = 1
    package var isVirtual = true
    /// The maximum number of concurrent runs.
    package var jobs = 1
    /// Each rerun starts the program again, so shrinking gets fewer than in a simulation test.
    var shrinkBudget = 30
    package var disabledRules: Set<ClientRule> = []
    /// The measurements from which these rules are violated.
    package var limits: [ClientRule: Duration] = [:]
    /// A second valid value for each of these keys. The exam makes one up for other keys, which the program may reject.
    package var secondValues: [String: String] = [:]
    /// The text that the state contains while the program leads; nil to learn that.
    package var claim: String?
    /// The least time for which the program runs before the first fault.
    package var warmUpTime = Duration.seconds(15)
    /// A shell command that runs before the program, to load the data that it needs into Consul.
    package var setupCommand = ""
    package var state: Replica.StateSource?
    /// A URL of the program that gets a request every second.
    package var trafficURL: String?
    /// The ACL rules of the program's `CONSUL_HTTP_TOKEN`, in HCL or JSON. Nil for the management token.
    package var tokenRules: String?
    /// Further environment variables of all commands, as `NAME=value`.
    package var variables: [String] = []

    package static let replicaRange = 1...10
    package static let defaultRuns: UInt64 = 100
    package static let defaultTimeBudget = Duration.seconds(300)
    /// Further instances share machines, because each agent makes every run slower.
    private static let maxConfiguredMachines = 12
    /// The rules that can have a limit.
    package static let measuredRules: [ClientRule] = [
        .exits, .noTimeout, .doesNotReacquireItsLock, .forgetsState, .missesUpdates, .callsDeadInstances,
        .forgetsReturnedInstances, .waitsForSilentInstance, .stopsCalling, .failsInDeployments, .failsWithConsul,
    ]

    package init(command: [String]) {
        self.command = command
    }

    var durations: ExamDurations { isVirtual ? .virtual : .real }

    /// The program's name in reports.
    package var name: String { ShellCommand.line(command, hiding: .ofEnvironment) }

    /// The default cluster, which has a client agent for each replica.
    package var cluster: Scenario { Scenario("", servers: 3, clients: replicas) {} }

    /// Returns a cluster with client agents for the user's instances, and for those that the exam starts.
    package func addingMachines(to cluster: Scenario) -> Scenario {
        let count = min(cluster.configuredInstanceCount, Self.maxConfiguredMachines)
        var cluster = cluster
        cluster.reserveMachines(count + ServiceTracker.instancesPerService, besideReplicas: replicas)
        return cluster
    }
}
