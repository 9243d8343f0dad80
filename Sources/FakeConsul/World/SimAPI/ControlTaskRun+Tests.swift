// SPDX-License-Identifier: MIT

/// The tasks that give a test a cluster in a known state.
extension ControlTaskRun {
    private static let recoveryStep = Duration.seconds(2)
    private static let maxRecoveryTime = Duration.seconds(600)
    /// An agent that has just found a server delays its sync by up to three seconds.
    private static let syncTimeout = Duration.seconds(5)
    /// Enough for a join, and less than the time for which Python's fixtures may block an event loop.
    private static let joinTimeout: Duration = .milliseconds(400)

    func settle(_ settling: Settling, respondingWith response: Response) {
        if settling.awaitsJoins {
            // Nothing was written, so no follower needs to catch up.
            return wait(atMost: Self.joinTimeout) {
                $0.hasSettled(settling)
            } then: { _ in
                self.finish(response)
            }
        }

        wait(atMost: settling.awaitsSync ? Self.syncTimeout : Self.electionTimeout) {
            $0.hasSettled(settling)
        } then: { world in
            let cluster = world.cluster
            guard cluster.hasLaggingFollower, let leader = cluster.datacenterNames.compactMap(cluster.readyLeader).first
            else { return self.finish(response) }

            // After any write of a helper, the followers catch up. An empty transaction changes nothing else.
            let barrier = Request(method: "PUT", target: "/v1/txn", headers: [], body: Array("[]".utf8))
            try barrier.map { try self.send($0, to: leader.number, in: world) { _, _ in self.finish(response) } }
        }
    }

    func beginTest(clearingJournal: Bool) {
        recover { world in
            if clearingJournal {
                try self.perform(.clearJournal, in: world)
            }
            world.beginTest()
            world.test.clockRate = self.clockRate
            self.finish(.object([]))
        }
    }

    func endTest(in world: World) throws {
        let faults = world.cluster.faults.active.map(\.id).filter { !$0.hasOwner }
        let own = faults.filter { $0.path[0] > world.test.earlierFaultCount }
        for operation in own.count == faults.count ? [ControlOperation.heal] : own.reversed().map({ .undo($0) }) {
            try perform(operation, in: world)
        }

        if clockRate != world.test.clockRate {
            clockRate = world.test.clockRate
        }
        world.endTest()
        recover { _ in self.settle(Settling(), respondingWith: SimAPI.response { .json(JSONValue.object([])) }) }
    }

    /// Advances the clock until the cluster has recovered. Sessions and checks that get heartbeats don't expire.
    func recover(within limit: Duration = maxRecoveryTime, then next: @escaping Step) {
        perform { world in
            // An active fault outlives the tests, and may keep the cluster from working.
            let faults = world.cluster.faults
            guard faults.active.isEmpty, faults.lastNumber != world.test.recoveredFaultCount else {
                return try next(world)
            }
            guard !world.cluster.hasRecovered else {
                world.test.recoveredFaultCount = faults.lastNumber
                return try next(world)
            }
            guard limit > .zero else {
                return abort(
                    "the shared cluster has not recovered from a test's faults: give that test its own cluster"
                )
            }

            pause(for: Self.recoveryStep, advancing: .keep) { _ in
                self.recover(within: limit - Self.recoveryStep, then: next)
            }
        }
    }
}
