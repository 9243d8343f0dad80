// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct AutopilotTrackerTests {
    private let start = Instant(nanoseconds: 0)
    private var autopilot = AutopilotTracker(startedAt: Instant(nanoseconds: 0))

    private func id(_ number: Int) -> ServerID {
        ServerID("s\(number)")
    }

    private func group(_ suffrages: RaftServer.Suffrage...) -> RaftConfiguration {
        RaftConfiguration(
            servers: suffrages.enumerated().map { number, suffrage in
                RaftServer(suffrage: suffrage, id: id(number + 1), address: "127.0.0.\(number + 1):8300")
            }
        )
    }

    private func known(_ statuses: AutopilotState.NodeStatus?...) -> [AutopilotTracker.KnownServer] {
        statuses.enumerated().compactMap { number, status in
            guard let status else { return nil }

            let name = "s\(number + 1)"
            return AutopilotTracker.KnownServer(
                id: id(number + 1),
                name: name,
                status: status,
                version: "1.16.4",
                meta: nil
            )
        }
    }

    private func findings(
        _ raft: RaftConfiguration,
        _ known: [AutopilotTracker.KnownServer],
        leader: Int? = 1,
        indexes: [LogIndex?] = [300, 300, 300]
    ) -> AutopilotTracker.Inputs {
        var statistics: [ServerID: AutopilotState.Statistics] = [:]
        for (number, index) in indexes.enumerated() {
            guard let index else { continue }
            statistics[id(number + 1)] = AutopilotState.Statistics(lastContact: .zero, lastTerm: 2, lastIndex: index)
        }

        return AutopilotTracker.Inputs(
            configuration: AutopilotConfiguration(),
            raft: raft,
            known: known,
            leader: leader.map(id),
            statistics: statistics
        )
    }

    @Test mutating func healthyGroup_toleratesTheLossOfOne() {
        let raft = group(.voter, .voter, .voter)
        autopilot.update(findings(raft, known(.alive, .alive, .alive)), at: start + .seconds(3))
        expect(autopilot.state.isHealthy)
        expectEqual(autopilot.state.failureTolerance, 1)
        expectEqual(autopilot.state.server(id(2))?.stableSince, start + .seconds(2))
    }

    @Test mutating func failedServer_makesTheGroupUnhealthy() {
        let raft = group(.voter, .voter, .voter)
        autopilot.update(findings(raft, known(.alive, .alive, .alive)), at: start)
        autopilot.update(findings(raft, known(.alive, .alive, .failed)), at: start + .seconds(7))
        expect(!autopilot.state.isHealthy)
        expectEqual(autopilot.state.failureTolerance, 0)
        expectEqual(autopilot.state.server(id(3))?.stableSince, start + .seconds(6))
        expectEqual(autopilot.state.server(id(2))?.stableSince, start)
    }

    @Test mutating func silentServer_isJudgedByItsLastReport() {
        let raft = group(.voter, .voter, .voter)
        let all = known(.alive, .alive, .alive)
        autopilot.update(findings(raft, all), at: start)
        autopilot.update(findings(raft, all, indexes: [301, 300, nil]), at: start + .seconds(2))
        expect(autopilot.state.isHealthy)

        autopilot.update(findings(raft, all, indexes: [900, 900, nil]), at: start + .seconds(4))
        expectEqual(autopilot.state.server(id(3))?.isHealthy, false)
    }

    @Test mutating func servers_areUnhealthy_withoutALeader() {
        autopilot.update(
            findings(group(.voter, .voter, .voter), known(.alive, .alive, .alive), leader: nil),
            at: start
        )
        expect(autopilot.state.servers.allSatisfy { !$0.isHealthy })
    }

    @Test mutating func beats_countFromTheStartOfTheProcess() {
        autopilot = AutopilotTracker(startedAt: start + .milliseconds(700))
        let now = start + .seconds(23)
        expectEqual(
            autopilot.nextTick(of: AutopilotTracker.updateInterval, after: now),
            start + .milliseconds(24_700)
        )
        expectEqual(
            autopilot.nextTick(of: AutopilotTracker.reconcileInterval, after: now),
            start + .milliseconds(30_700)
        )
        expect(autopilot.isDue(at: now))

        autopilot.update(findings(group(.voter), known(.alive)), at: now)
        expect(!autopilot.isDue(at: now + .seconds(1)))
        expect(autopilot.isDue(at: now + .seconds(2)))
    }

    @Test mutating func nonvoter_getsAVote_whenItWasHealthyLongEnough() {
        let raft = group(.voter, .voter, .nonvoter)
        let all = known(.alive, .alive, .alive)
        autopilot.update(findings(raft, known(.alive, .alive, .failed)), at: start + .seconds(60))
        autopilot.update(findings(raft, all), at: start + .seconds(64))
        let configuration = AutopilotConfiguration()
        expectEqual(autopilot.promotions(configuration, at: start + .seconds(70)), [])
        expectEqual(autopilot.promotions(configuration, at: start + .seconds(74)), [id(3)])
    }

    @Test mutating func nonvoter_getsAVoteImmediately_whileAutopilotIsNew() {
        autopilot.update(
            findings(group(.voter, .voter, .nonvoter), known(.alive, .alive, .alive)),
            at: start
        )
        expectEqual(autopilot.promotions(AutopilotConfiguration(), at: start + .seconds(3)), [id(3)])
    }

    @Test func deadServers_areRemoved_asFarAsQuorumAllows() {
        let raft = group(.voter, .voter, .voter)
        let configuration = AutopilotConfiguration()
        let removals = { AutopilotTracker.removals(from: $0, known: $1, configuration) }
        expectEqual(removals(raft, known(.alive, .failed, .alive)).failed, [id(2)])
        expectEqual(removals(raft, known(.alive, .failed, .failed)).failed, [id(2)])
        expectEqual(removals(group(.voter, .voter), known(.alive, .failed)), AutopilotTracker.Removals())
    }

    @Test func staleServers_leaveTheGroup_beforeFailedOnes() {
        let raft = group(.voter, .voter, .voter)
        let members = known(.alive, .failed, nil)
        let removals = AutopilotTracker.removals(from: raft, known: members, AutopilotConfiguration())
        expectEqual(removals, AutopilotTracker.Removals(stale: [id(3)], failed: []))
    }

    @Test func deadServer_isKept_atTheMinimumQuorum_orWithCleanupDisabled() {
        let raft = group(.voter, .voter, .voter)
        let dead = known(.alive, .failed, .alive)
        var configuration = AutopilotConfiguration()
        configuration.minQuorum = 3
        expectEqual(
            AutopilotTracker.removals(from: raft, known: dead, configuration),
            AutopilotTracker.Removals()
        )

        configuration.minQuorum = 0
        configuration.cleanupDeadServers = false
        expectEqual(
            AutopilotTracker.removals(from: raft, known: dead, configuration),
            AutopilotTracker.Removals()
        )
    }

    @Test mutating func health_isWrittenAsConsulDoes() {
        autopilot.update(
            findings(group(.voter), known(.alive), indexes: [4]),
            at: start + .milliseconds(2_600)
        )

        var json = JSONWriter(pretty: false)
        autopilot.state.writeHealth(to: &json)
        expectEqual(
            String(decoding: json.bytes, as: UTF8.self),
            """
            {"Healthy":true,"FailureTolerance":0,"Servers":[{"ID":"s1","Name":"s1","Address":"127.0.0.1:8300",\
            "SerfStatus":"alive","Version":"1.16.4","Leader":true,"LastContact":"0s","LastTerm":2,"LastIndex":4,\
            "Healthy":true,"Voter":true,"StableSince":"1970-01-01T00:00:02Z"}]}
            """
        )
    }

    @Test func unknownGroup_hasNoServers() {
        var json = JSONWriter(pretty: false)
        AutopilotState().writeHealth(to: &json)
        let text = String(decoding: json.bytes, as: UTF8.self)
        expectEqual(text, #"{"Healthy":false,"FailureTolerance":0,"Servers":null}"#)
    }
}
