// SPDX-License-Identifier: MIT

/// The file `raft/peers.json`, which an operator uses to set the members of a Raft group that has lost its quorum. A
/// server reads it at startup (`consul agent/consul/server.go setupRaft`).
package enum PeersFile {
    /// The outcome of reading the file at startup.
    package enum Outcome {
        /// The server deleted the file unread, because this was its first start.
        case ignored
        case recovered

        /// The lines for the server's log.
        var messages: [String] {
            switch self {
            case .ignored:
                ["deleted peers.json file (see peers.info for details)"]
            case .recovered:
                [
                    "found peers.json file, recovering Raft configuration...",
                    "deleted peers.json file after successful recovery",
                ]
            }
        }
    }

    /// The file's path in the data directory.
    package static let name = "raft/peers.json"
    /// A file that a server writes at its first start. Without it, the server ignores `peers.json`.
    package static let infoName = "raft/peers.info"
    /// A file specific to fake-consul that identifies a server's last recovery. It shows other processes that their
    /// copy of the server is obsolete, even if that copy has a longer log.
    package static let recoveryMarkerName = "raft/recovered"

    package static let info = """
        To recover a cluster that has permanently lost its quorum, stop all remaining servers. Put the same
        peers.json file into this directory on each of them, and restart them. The file lists the remaining servers:

        [{"id": "<the content of the file node-id>", "address": "10.1.0.1:8300", "non_voter": false}]

        A server deletes peers.json after the recovery. Without peers.info, it deletes peers.json unread.

        """

    /// Returns the content of a file that lists these servers as voters.
    static func listing(_ servers: [AgentIdentity]) -> [UInt8] {
        let entries = servers.map {
            JSONValue.object([("id", .string($0.nodeID)), ("address", .string($0.serverAddress))])
        }
        return JSONValue.array(entries).json
    }

    /// Parses the format of Raft protocol 3, the only version that Consul still supports.
    static func configuration(in file: [UInt8]) throws(FormatError) -> RaftConfiguration {
        let shape = JSONStruct.plain("raft.configEntry", unknownFields: .ignored)
        let servers = try JSONObjectReader.readList(
            JSONParser.parse(file),
            type: "[]raft.configEntry",
            of: shape
        ) { entry in
            let id = ServerID(entry.string("id", type: "raft.ServerID"))
            let address = entry.string("address", type: "raft.ServerAddress")
            return RaftServer(
                suffrage: entry.bool("non_voter") ? .nonvoter : .voter,
                id: id,
                address: address
            )
        }

        let configuration = RaftConfiguration(servers: servers)
        do throws(RaftError) {
            try configuration.validate()
        } catch {
            throw FormatError(error.message)
        }

        return configuration
    }
}

extension AgentPlan {
    /// Replaces the server's log with a snapshot whose members come from `peers.json`. All entries are applied,
    /// including those that were never committed (`hashicorp/raft RecoverCluster`).
    ///
    /// - Returns: the changes for the data directory.
    /// - Throws: the error with which Consul fails to start. In that case, the plan is unchanged.
    package mutating func recover(from file: [UInt8]) throws(FormatError) -> (log: DurableChange, mark: LocalFile) {
        let prefix = "Failed to start Consul server: Failed to start Raft: "
        let members: RaftConfiguration
        do throws(FormatError) {
            members = try PeersFile.configuration(in: file)
        } catch {
            throw FormatError(prefix + "recovery failed to parse peers.json: \(error.message)")
        }

        var state = durable ?? DurableState()
        if losesLog {
            state.raft.log.truncate(from: state.raft.log.snapshotIndex + 1)
        }

        guard !state.raft.log.isEmpty else {
            let reason = "refused to recover cluster with no initial state, this is probably an operator error"
            throw FormatError(prefix + "recovery failed: \(reason)")
        }

        let mark = RaftSnapshotMeta(
            index: state.raft.log.lastIndex,
            term: state.raft.log.lastTerm,
            configuration: members,
            configurationIndex: 1
        )

        let snapshot = DurableSnapshot(mark: mark, state: applyingAllEntries(of: state))
        state.raft.log.reset(to: mark)
        state.state = snapshot.state
        let description = "term \(mark.term), index \(mark.index): \(members.servers.map(\.goText).joined())\n"
        let markFile = LocalFile.write(.data, id: PeersFile.recoveryMarkerName, Array(description.utf8))
        durable = state
        registrations.apply(markFile)
        peersFile = .recovered
        return (
            .replace(
                snapshot: snapshot.binaryEncoding,
                records: state.raft.records(after: mark.index)
            ),
            markFile
        )
    }

    private func applyingAllEntries(of state: DurableState) -> StateSnapshot {
        let store = StateStore(identity.release)
        if let range = IPNetwork(configuration.connect.virtualRangeV4) {
            store.virtualRange = range
        }
        if let snapshot = state.state {
            store.restore(snapshot)
        }

        for entry in state.raft.log.heldEntries where entry.index > state.raft.log.snapshotIndex {
            guard case .command(let command) = entry.kind else { continue }
            _ = store.apply(command, index: entry.index, at: entry.proposedAt)
        }

        // Consul's snapshots have no lock delays.
        store.kv.lockDelays.periods = [:]
        return store.snapshot
    }

    /// True if the server starts after a recovery, in which case it waits for its heartbeat timeout even as the only
    /// voter. If the server has since moved into a world shared with other processes, the recovery is detected from its
    /// log.
    var startsFromRecovery: Bool {
        guard let log = durable?.raft.log,
            registrations.file(PeersFile.recoveryMarkerName) != nil
        else {
            return false
        }
        return peersFile == .recovered || !bootstrapsAlone && log.lastIndex == log.snapshotIndex
    }
}
