// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// An agent's `data_dir`, with the data that must outlive its process.
///
/// | path | content |
/// |---|---|
/// | `node-id` | the agent's ID, in Consul's format |
/// | `services/`, `checks/`, `checks/state/` | registrations at the agent, in Consul's format |
/// | `serf/` | the keys for gossip encryption and the known members, in Consul's format |
/// | `raft/` | a server's log and snapshot, in our own format; see `RaftFiles` |
/// | `raft/peers.json`, `raft/peers.info` | for a recovery, as in Consul; see `PeersFile` |
/// | `.written/` | an empty marker for each file that a wipe may delete, because an agent of ours has written it |
final class DataDirectory: AgentStorage {
    let path: String
    private var raft: RaftFiles?

    /// Creates the directory if it does not exist.
    init(_ path: String) throws(IOError) {
        self.path = path
        try Files.makeDirectories(path, mode: 0o755)
    }

    /// Prepares the directories of a cluster's agents. It checks the formats of all before it changes any.
    static func open(_ paths: [String]) throws(IOError) -> [DataDirectory] {
        // The directories of client agents have no version, but the same process has written them.
        var isVersion4 = false
        for path in paths where try RaftFiles.version(of: path + "/raft") == .v4 {
            isVersion4 = true
        }

        return try paths.map { (path) throws(IOError) in
            let directory = try DataDirectory(path)
            if isVersion4 {
                try directory.markLoadedFiles()
            }
            return directory
        }
    }

    /// Marks the agent's files as ours, so that a wipe deletes them. Version 4 wrote no markers.
    private func markLoadedFiles() throws(IOError) {
        guard realConsulFiles.isEmpty else { return }

        let files = try registrations()
        for folder in LocalFile.Folder.allCases {
            let hasFixedNames = folder == .data || folder == .serf
            for (name, _) in files[folder].pairs
            where hasFixedNames || name.utf8.count == 64 && name.allSatisfy(\.isHexDigit) {
                try mark(name, in: folder)
            }
        }
    }

    /// The number of bytes that `openRaft` has found torn or missing at the end of the log.
    var droppedLogBytes: Int { raft?.droppedBytes ?? 0 }

    /// Locks a server's part of the directory for this process, and reads the stored state.
    ///
    /// - Throws: if another agent uses the directory, or if it cannot be read or written, or is damaged. In that case,
    ///   nothing is changed.
    func openRaft() throws(IOError) -> DurableState {
        let files = try RaftFiles(path + "/raft")
        let state = try files.open()
        raft = files
        return state
    }

    /// Recovers a server from `peers.json`, if an operator has created that file, and then deletes it.
    ///
    /// - Parameter plan: the server's plan, with the data of this directory.
    /// - Throws: Consul's error if the file is invalid, or if there is nothing to recover. In that case, the file is
    ///   kept.
    func ingestPeersFile(into plan: inout AgentPlan) throws(IOError) {
        let file = try read(PeersFile.name)
        let isFirstStart = try read(PeersFile.infoName) == nil
        if isFirstStart {
            try perform(.write(.data, id: PeersFile.infoName, Array(PeersFile.info.utf8)))
        }

        guard let file else { return }

        if isFirstStart {
            plan.peersFile = .ignored
        } else {
            let changes: (log: DurableChange, mark: LocalFile)
            do throws(FormatError) {
                changes = try plan.recover(from: file)
            } catch {
                throw IOError("Error starting agent: \(error.message)")
            }

            try store(changes.log)
            try perform(changes.mark)
        }

        try perform(.remove(.data, id: PeersFile.name))
    }

    /// The stored state of a real Consul, which we cannot read: its Raft log and snapshots.
    var realConsulFiles: [String] {
        ["raft/raft.db", "raft/wal", "raft/snapshots"]
            .map { path + "/" + $0 }
            .filter { access($0, F_OK) == 0 }
    }

    /// Stores a change. Log records are buffered until `flush`.
    func store(_ change: DurableChange) throws(IOError) {
        try raft?.store(change)
    }

    func replace(snapshot: [UInt8]?, records: [[UInt8]]) throws(IOError) {
        if let snapshot {
            return try store(.replace(snapshot: snapshot, records: records))
        }

        try raft?.wipe()
        for record in records {
            try store(.append(record))
        }
    }

    /// Writes the buffered records. Must be called before any response that depends on them is sent.
    func flush() throws(IOError) {
        try raft?.flush()
    }

    /// Deletes the data that agents of ours have stored, except the agent's ID. Other files stay, whatever their names.
    func wipe() throws(IOError) {
        try raft?.wipe()
        try removeRegistrations()
    }

    func close() {
        raft.take()?.close()
    }

    /// Returns the stored ID of the agent. If there is none, creates and stores one
    /// (`consul agent/nodeid.go newNodeIDFromConfig`).
    func nodeID(orNew make: () -> String) throws(IOError) -> String {
        let file = path + "/node-id"
        if let bytes = try Files.read(file) {
            // Editors add a trailing newline.
            let isSpace: (UInt8) -> Bool = { $0 == 0x20 || (9...13).contains($0) }
            let text = bytes.drop(while: isSpace).reversed().drop(while: isSpace).reversed()
            let id = GoText.string(Array(text)).lowercased()
            do throws(FormatError) {
                _ = try UUIDText.parse(id)
            } catch {
                throw IOError("failed to setup node ID: NodeID in \(file) is invalid: \(error.message)")
            }

            return id
        }

        let id = make()
        do throws(IOError) {
            try store(nodeID: id)
        } catch {
            throw IOError("failed to setup node ID: failed to write NodeID to disk: \(error.message)")
        }

        return id
    }

    func store(nodeID id: String) throws(IOError) {
        try Files.replace(path + "/node-id", with: Array(id.utf8), syncs: false)
    }

    /// Reads the agent's stored registrations, gossip keys, known members and tokens.
    func registrations() throws(IOError) -> LocalFiles {
        var files = LocalFiles()
        for folder in [.services, .checks, .checkState, .serf] as [LocalFile.Folder] {
            for name in try names(in: folder) where folder != .serf || Self.serfFiles.contains(name) {
                files[folder][name] = try Files.read(path(of: folder) + "/" + name)
            }
        }

        for name in Self.topLevelFiles {
            files[.data][name] = try read(name)
        }

        return files
    }

    private static let serfFiles = ["local.keyring", "local.snapshot", "remote.keyring", "remote.snapshot"]

    /// The files to load from the top level of the directory.
    private static let topLevelFiles = [AgentTokens.fileName, LogFormat.markerFile, PeersFile.recoveryMarkerName]

    /// Returns the content of a file in the directory itself, or nil if there is no such file.
    func read(_ name: String) throws(IOError) -> [UInt8]? {
        try Files.read(path + "/" + name)
    }

    /// Writes or removes a file. Files are not synced to the disk. Consul syncs those of services and checks, but here
    /// that would block all other requests.
    func perform(_ file: LocalFile) throws(IOError) {
        switch file {
        case .write(let folder, let id, let content):
            let name = folder.fileName(of: id)
            // The marker comes first, so that a crash leaves no file of ours without one.
            try mark(name, in: folder)
            try Files.makeDirectories(path(of: folder), mode: 0o700)
            try Files.replace(path(of: folder) + "/" + name, with: content, syncs: false)
        case .remove(let folder, let id):
            try remove(folder.fileName(of: id), in: folder)
        }
    }

    private func removeRegistrations() throws(IOError) {
        for folder in LocalFile.Folder.allCases {
            let candidates = folder == .data ? Self.topLevelFiles : try names(in: folder)
            for name in candidates where hasWritten(name, in: folder) {
                try remove(name, in: folder)
            }
        }
    }

    private func remove(_ name: String, in folder: LocalFile.Folder) throws(IOError) {
        try Files.remove(path(of: folder) + "/" + name)
        if hasWritten(name, in: folder) {
            try Files.remove(marker(of: name, in: folder))
        }
    }

    private var markerFolder: String { path + "/.written" }

    private func marker(of name: String, in folder: LocalFile.Folder) -> String {
        let file = folder == .data ? name : folder.rawValue + "/" + name
        return markerFolder + "/" + file.replacing("/", with: "+")
    }

    private func mark(_ name: String, in folder: LocalFile.Folder) throws(IOError) {
        guard !hasWritten(name, in: folder) else { return }

        try Files.makeDirectories(markerFolder, mode: 0o700)
        closeDescriptor(try Files.open(marker(of: name, in: folder), O_WRONLY | O_CREAT))
    }

    private func hasWritten(_ name: String, in folder: LocalFile.Folder) -> Bool {
        access(marker(of: name, in: folder), F_OK) == 0
    }

    /// Returns the names of the files in a folder, sorted by bytes. Incomplete files are left out.
    private func names(in folder: LocalFile.Folder) throws(IOError) -> [String] {
        let directory = path(of: folder)
        return try Files.names(in: directory).filter {
            !$0.hasSuffix("tmp") && !Files.isDirectory(directory + "/" + $0)
        }
    }

    private func path(of folder: LocalFile.Folder) -> String {
        path + "/" + folder.rawValue
    }
}

extension Host {
    /// Returns the data directory of one of this process's agents, or nil if it has none.
    func directory(of agent: Int) -> DataDirectory? {
        storage[agent] as? DataDirectory
    }
}
