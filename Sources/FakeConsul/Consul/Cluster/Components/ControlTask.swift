// SPDX-License-Identifier: MIT

/// Work for the control API that takes several requests, or some time.
package enum ControlTask: Sendable {
    case register(ServiceSetup)
    /// The status is that of a check, or `auto` to let the checks decide again.
    case setHealth(InstanceAddress, status: String, output: String)
    case deregister(InstanceAddress)
    case holdLock(LockSetup)
    case endSession(String)
    /// Sends a request to the leader of its datacenter, with all permissions.
    indirect case askLeader(Request)
    /// Sends the response to a control operation once its effects have settled.
    indirect case settle(Settling, Response)
    /// Advances the clock until the cluster has recovered from its earlier faults.
    case recover
    case beginTest(clearsJournal: Bool)
    case endTest
}

/// Identifies a registered instance of a service.
package struct InstanceAddress: Sendable {
    /// The ID of its registration, or the name of a simulated instance.
    let id: String
    /// The name of its node or its agent; nil for any.
    let node: String?
    /// Nil for any.
    let datacenter: String?

    package init(id: String, node: String? = nil, datacenter: String? = nil) {
        self.id = id
        self.node = node
        self.datacenter = datacenter
    }
}

/// An instance that a test registers.
package struct ServiceSetup: Sendable {
    package var name: String
    /// Empty for the name, the address and the port, such as `web-8000`.
    package var id = ""
    package var address = ""
    package var port = 0
    package var tags: [String] = []
    package var meta: [String: String] = [:]
    package var weights: (passing: Int, warning: Int)?
    /// The status of its check, or `none` for no check.
    package var status = "passing"
    package var output = ""
    package var agent: String?
    package var datacenter: String?

    package init(name: String) {
        self.name = name
    }
}

/// A lock that a new session acquires for a test.
package struct LockSetup: Sendable {
    package var key: String
    /// Nil to keep the key's value.
    package var value: [UInt8]?
    /// The session's name.
    package var name = "rival"
    /// Nil to keep the key's flags.
    package var flags: UInt64?
    package var lockDelay = Duration.zero
    package var datacenter: String?

    package init(key: String) {
        self.key = key
    }
}

/// The conditions that a control operation waits for, besides the requests that it has sent to agents.
package struct Settling: Sendable {
    /// The datacenters that need a leader.
    var datacenters: [String] = []
    /// True if the agents must have synced their services.
    var awaitsSync = false
    /// True if the agents that have just started must have joined.
    var awaitsJoins: Bool = false
}
