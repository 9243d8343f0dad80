// SPDX-License-Identifier: MIT

/// Snapshots that a user saves and restores (`consul agent/consul/snapshot_endpoint.go`).
extension Cluster {
    /// Returns an archive of a server's current state, and the index of the last entry in it.
    func archive(of server: Server) -> (bytes: [UInt8], index: UInt64) {
        let state = server.store.snapshot
        let raft = server.raft
        let index = server.lastApplied
        var metadata = SnapshotMetadata(index: index, term: raft.log.term(at: index) ?? raft.term)
        metadata.id = "\(metadata.term)-\(index)-\(now.nanoseconds / 1_000_000)"
        metadata.configurationIndex = raft.membership.latestIndex
        metadata.servers = raft.membership.latest.servers.map {
            SnapshotMetadata.Server(suffrage: $0.suffrage.number, id: $0.id.name, address: $0.address)
        }
        let archive = SnapshotArchive(metadata: metadata, state: state.records)
        return (archive.bytes(modified: now.nanoseconds / 1_000_000_000), index)
    }

    /// Replaces the whole cluster's state with an archive's. Calls `completion` once a quorum has it. A corrupt archive
    /// is rejected and changes nothing.
    func restore(_ file: [UInt8], on leader: Agent, then completion: @escaping (ConsulError?) -> Void) {
        guard let server = leader.server else { return completion(.noKnownServers) }

        let archive: SnapshotArchive
        let state: StateSnapshot
        do throws(FormatError) {
            archive = try SnapshotArchive.read(file)
        } catch {
            return completion(.internal(error.message))
        }

        do throws(FormatError) {
            state = try StateSnapshot(
                records: archive.state,
                index: archive.metadata.index,
                at: clock(of: leader)
            )
        } catch {
            return completion(
                .internal("Raft error when restoring snapshot: failed to restore snapshot: " + error.message)
            )
        }

        completeReplay(of: leader)
        countRestore(on: leader)
        onMainThread(of: server) { cluster in
            cluster.put(state, takenAt: archive.metadata.index, on: leader, server, then: completion)
        }
    }

    /// Restores a snapshot with the current data but lower indexes. Calls `completion` in the same way as `restore`.
    func restoreLowerIndexes(on leader: Agent, then completion: @escaping (ConsulError?) -> Void) {
        guard let server = leader.server else { return completion(.noKnownServers) }

        completeReplay(of: leader)
        countRestore(on: leader)
        // A write in progress still needs its entry, which the restore removes from the log.
        onMainThread(of: server) { cluster in
            do throws(FormatError) {
                let state = try server.store.snapshot.withHalfIndexes(at: cluster.clock(of: leader))
                cluster.put(state, takenAt: server.lastApplied, on: leader, server, then: completion)
            } catch {
                completion(.internal(error.message))
            }
        }
    }

    /// Restores a snapshot with the current data, so that the log continues after this index.
    func raiseIndex(to index: UInt64, on leader: Agent, _ server: Server) {
        put(server.store.snapshot, takenAt: index, on: leader, server) { _ in }
    }

    /// Makes a datacenter's first leader after a reset continue the earlier indexes. Otherwise, the blocking queries of
    /// running clients would wait for an index that the new cluster doesn't reach.
    ///
    /// - Returns: true if the leader is restoring a snapshot for that, after which it establishes its leadership.
    func continueIndexes(on leader: Agent, _ server: Server) -> Bool {
        guard indexBeforeReset > 0, continuedDatacenters.insert(leader.identity.datacenter).inserted else {
            return false
        }

        var state = server.store.snapshot
        state.minIndex = indexBeforeReset &+ 1
        let before = server.raft.log.lastIndex
        put(state, takenAt: indexBeforeReset, on: leader, server) { _ in }
        return server.raft.log.lastIndex > before
    }

    private func put(
        _ state: StateSnapshot,
        takenAt index: UInt64,
        on leader: Agent,
        _ server: Server,
        then completion: @escaping (ConsulError?) -> Void
    ) {
        server.incoming = state
        server.raft.now = now

        do throws(RaftError) {
            let noop = try server.raft.restoreUserSnapshot(takenAt: index)
            server.proposals[noop] = { cluster, outcome in
                switch outcome {
                case .failure(let error):
                    completion(error)
                case .success:
                    cluster.reassert(leader, server)
                    completion(nil)
                }
            }
        } catch {
            server.incoming = nil
            return completion(.internal("Raft error when restoring snapshot: " + error.message))
        }

        perform(server.raft.takeEffects(), of: leader, server)
    }
}

extension RaftServer.Suffrage {
    /// Raft's number for the suffrage.
    fileprivate var number: Int {
        switch self {
        case .voter: 0
        case .nonvoter: 1
        case .staging: 2
        }
    }
}
