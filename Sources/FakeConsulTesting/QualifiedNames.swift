// SPDX-License-Identifier: MIT

import FakeConsul

// If another library has a type of the same name, a test writes `FakeConsul.Fault`. Swift takes that `FakeConsul` for
// the actor, and not for the module, so the actor needs a member for each of the module's types. Inside the actor, the
// plain name would mean that member itself, so each type also needs a second name.

@_documentation(visibility: internal) public typealias _FakeConsulAgentSelecting = AgentSelecting
@_documentation(visibility: internal) public typealias _FakeConsulAgentSelector = AgentSelector
@_documentation(visibility: internal) public typealias _FakeConsulBlockedTraffic = BlockedTraffic
@_documentation(visibility: internal) public typealias _FakeConsulClientRule = ClientRule
@_documentation(visibility: internal) public typealias _FakeConsulConsulAPI = ConsulAPI
@_documentation(visibility: internal) public typealias _FakeConsulConsulRelease = ConsulRelease
@_documentation(visibility: internal) public typealias _FakeConsulConsulResponse = ConsulResponse
@_documentation(visibility: internal) public typealias _FakeConsulDataVariation = DataVariation
@_documentation(visibility: internal) public typealias _FakeConsulFailureMode = FailureMode
@_documentation(visibility: internal) public typealias _FakeConsulFault = Fault
@_documentation(visibility: internal) public typealias _FakeConsulFaultHandle = FaultHandle
@_documentation(visibility: internal) public typealias _FakeConsulHeartbeats = Heartbeats
@_documentation(visibility: internal) public typealias _FakeConsulInstanceState = InstanceState
@_documentation(visibility: internal) public typealias _FakeConsulJournalEntry = JournalEntry
@_documentation(visibility: internal) public typealias _FakeConsulJournalExpectation = JournalExpectation
@_documentation(visibility: internal) public typealias _FakeConsulPathPattern = PathPattern
@_documentation(visibility: internal) public typealias _FakeConsulQueryCondition = QueryCondition
@_documentation(visibility: internal) public typealias _FakeConsulRandomFault = RandomFault
@_documentation(visibility: internal) public typealias _FakeConsulRatio = Ratio
@_documentation(visibility: internal) public typealias _FakeConsulRequestMatch = RequestMatch
@_documentation(visibility: internal) public typealias _FakeConsulRestartPolicy = RestartPolicy
@_documentation(visibility: internal) public typealias _FakeConsulSimulationReport = SimulationReport
@_documentation(visibility: internal) public typealias _FakeConsulVerdict = Verdict
@_documentation(visibility: internal) public typealias _FakeConsulVirtualInstant = VirtualInstant
@_documentation(visibility: internal) public typealias _FakeConsulWireAction = WireAction
@_documentation(visibility: internal) public typealias _FakeConsulWireDelay = WireDelay
@_documentation(visibility: internal) public typealias _FakeConsulWireHeader = WireHeader
@_documentation(visibility: internal) public typealias _FakeConsulWireInvalidTokenResponse = WireInvalidTokenResponse
@_documentation(visibility: internal) public typealias _FakeConsulWireRateLimit = WireRateLimit
@_documentation(visibility: internal) public typealias _FakeConsulWireRule = WireRule

extension FakeConsul {
    @_documentation(visibility: internal) public typealias AgentSelecting = _FakeConsulAgentSelecting
    @_documentation(visibility: internal) public typealias AgentSelector = _FakeConsulAgentSelector
    @_documentation(visibility: internal) public typealias BlockedTraffic = _FakeConsulBlockedTraffic
    @_documentation(visibility: internal) public typealias ClientRule = _FakeConsulClientRule
    @_documentation(visibility: internal) public typealias ConsulAPI = _FakeConsulConsulAPI
    @_documentation(visibility: internal) public typealias ConsulRelease = _FakeConsulConsulRelease
    @_documentation(visibility: internal) public typealias ConsulResponse = _FakeConsulConsulResponse
    @_documentation(visibility: internal) public typealias DataVariation = _FakeConsulDataVariation
    @_documentation(visibility: internal) public typealias FailureMode = _FakeConsulFailureMode
    @_documentation(visibility: internal) public typealias Fault = _FakeConsulFault
    @_documentation(visibility: internal) public typealias FaultHandle = _FakeConsulFaultHandle
    @_documentation(visibility: internal) public typealias Heartbeats = _FakeConsulHeartbeats
    @_documentation(visibility: internal) public typealias InstanceState = _FakeConsulInstanceState
    @_documentation(visibility: internal) public typealias JournalEntry = _FakeConsulJournalEntry
    @_documentation(visibility: internal) public typealias JournalExpectation = _FakeConsulJournalExpectation
    @_documentation(visibility: internal) public typealias PathPattern = _FakeConsulPathPattern
    @_documentation(visibility: internal) public typealias QueryCondition = _FakeConsulQueryCondition
    @_documentation(visibility: internal) public typealias RandomFault = _FakeConsulRandomFault
    @_documentation(visibility: internal) public typealias Ratio = _FakeConsulRatio
    @_documentation(visibility: internal) public typealias RequestMatch = _FakeConsulRequestMatch
    @_documentation(visibility: internal) public typealias RestartPolicy = _FakeConsulRestartPolicy
    @_documentation(visibility: internal) public typealias SimulationReport = _FakeConsulSimulationReport
    @_documentation(visibility: internal) public typealias Verdict = _FakeConsulVerdict
    @_documentation(visibility: internal) public typealias VirtualInstant = _FakeConsulVirtualInstant
    @_documentation(visibility: internal) public typealias WireAction = _FakeConsulWireAction
    @_documentation(visibility: internal) public typealias WireDelay = _FakeConsulWireDelay
    @_documentation(visibility: internal) public typealias WireHeader = _FakeConsulWireHeader
    @_documentation(visibility: internal) public typealias WireInvalidTokenResponse =
        _FakeConsulWireInvalidTokenResponse
    @_documentation(visibility: internal) public typealias WireRateLimit = _FakeConsulWireRateLimit
    @_documentation(visibility: internal) public typealias WireRule = _FakeConsulWireRule
}
