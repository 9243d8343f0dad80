// SPDX-License-Identifier: MIT

extension AgentIdentity.NameClaim: BinaryCodable {}

/// An agent that a process adds to a shared world, with the data from its previous run.
package struct AgentRecord: BinaryRecord {
    var configuration = ConfigurationRecord()
    private(set) var nodeID = ""
    private var httpAddress = ""
    private var listeners = ListenerAddresses()
    /// Records whether the agent owns its node name, or is in a name conflict with another agent.
    private var nameClaim = AgentIdentity.NameClaim.holds
    var data = AgentData()
    /// The tokens that were set through the API, encoded as in their file.
    var tokens: [UInt8] = []
    private var watchStates: [WatchState] = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&configuration, &nodeID, &httpAddress)
        io(&listeners, &nameClaim, &data)
        io(&tokens, &watchStates)
    }

    /// Returns the settings and data to start the agent with, as on the first start of its process.
    func plan() throws(FormatError) -> AgentPlan {
        let configuration = try configuration.load()
        var plan = AgentPlan(configuration, generatedNodeID: nodeID)
        plan.name = plan.identity.nodeName
        plan.identity.httpAddress = httpAddress
        plan.identity.listeners = listeners
        plan.identity.nameClaim = nameClaim
        plan.registrations = data.files
        plan.watchStates = watchStates

        if plan.identity.isServer {
            plan.durable = try data.durable()
        }

        return plan
    }
}

extension AgentRecord {
    package init(withoutDataOf agent: Agent) {
        configuration = ConfigurationRecord(agent.configuration)
        nodeID = agent.identity.nodeID
        httpAddress = agent.identity.httpAddress
        listeners = agent.identity.listeners
        nameClaim = agent.identity.nameClaim
    }

    /// Captures the state that the agent would find after a restart, and its tokens.
    package init(_ agent: Agent) {
        self.init(withoutDataOf: agent)
        data = AgentData(agent)
        watchStates = agent.watchStates
        tokens = agent.tokens.file
    }
}
