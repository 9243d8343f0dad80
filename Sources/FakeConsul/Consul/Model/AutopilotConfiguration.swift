// SPDX-License-Identifier: MIT

/// The settings of autopilot, which manages the servers of a datacenter (`structs.AutopilotConfig`).
struct AutopilotConfiguration: Hashable, Sendable {
    /// True to remove dead servers from the Raft group.
    var cleanupDeadServers = true
    /// The longest time since a healthy server's last contact with the leader.
    var lastContactThreshold = Duration.milliseconds(200)
    /// The largest number of log entries that a healthy server may be behind the leader.
    var maxTrailingLogs: UInt64 = 250
    /// The minimum number of voters to keep when dead servers are removed.
    var minQuorum: UInt64 = 0
    /// The time for which a server must be healthy before it is promoted to voter.
    var serverStabilizationTime = Duration.seconds(10)
    // Used only by Consul Enterprise.
    var redundancyZoneTag = ""
    var disableUpgradeMigration = false
    var upgradeVersionTag = ""
    var createIndex: UInt64 = 0, modifyIndex: UInt64 = 0
}

extension AutopilotConfiguration: GoStruct {
    static let shape = JSONStruct.plain("api.AutopilotConfiguration")

    mutating func members(_ field: inout some FieldVisitor) {
        field("CleanupDeadServers", &cleanupDeadServers)
        field("LastContactThreshold", &lastContactThreshold)
        field("MaxTrailingLogs", &maxTrailingLogs)
        field("MinQuorum", &minQuorum)
        field("ServerStabilizationTime", &serverStabilizationTime)
        field("RedundancyZoneTag", &redundancyZoneTag)
        field("DisableUpgradeMigration", &disableUpgradeMigration)
        field("UpgradeVersionTag", &upgradeVersionTag)
        field("CreateIndex", &createIndex)
        field("ModifyIndex", &modifyIndex)
    }

    /// Reads a client's request. Missing fields get Consul's defaults, not the current values.
    init(_ object: inout JSONObjectReader) {
        cleanupDeadServers = object.bool("CleanupDeadServers", default: cleanupDeadServers)
        lastContactThreshold = duration("LastContactThreshold", &object, default: lastContactThreshold)
        maxTrailingLogs = object.integer("MaxTrailingLogs", as: UInt64.self, type: "uint64") ?? maxTrailingLogs
        minQuorum = object.integer("MinQuorum", as: UInt64.self, type: "uint") ?? minQuorum
        serverStabilizationTime = duration(
            "ServerStabilizationTime",
            &object,
            default: serverStabilizationTime
        )

        redundancyZoneTag = object.string("RedundancyZoneTag")
        disableUpgradeMigration = object.bool("DisableUpgradeMigration")
        upgradeVersionTag = object.string("UpgradeVersionTag")
        _ = object.uint64("CreateIndex")
        _ = object.uint64("ModifyIndex")
    }

    /// Returns the field's duration. A missing field gives the default, but null gives zero.
    private func duration(
        _ name: String,
        _ object: inout JSONObjectReader,
        default fallback: Duration
    ) -> Duration {
        let isPresent = object.has(name)
        return object.readableDuration(name) ?? (isPresent ? .zero : fallback)
    }
}
