// SPDX-License-Identifier: MIT

/// Keeps the data of an agent that must outlive its process. The command implements it with a data directory.
package protocol AgentStorage: AnyObject {
    /// Stores a change to a server's Raft state. It may be buffered until `flush`.
    func store(_ change: DurableChange) throws(IOError)

    func store(nodeID: String) throws(IOError)

    /// Writes or removes a file.
    func perform(_ file: LocalFile) throws(IOError)

    /// Returns the content of a top-level file, or nil if there is no such file.
    func read(_ name: String) throws(IOError) -> [UInt8]?

    /// Reads the agent's stored registrations, gossip keys, known members and tokens.
    func registrations() throws(IOError) -> LocalFiles

    /// Writes the buffered changes.
    func flush() throws(IOError)

    /// Deletes the data that it has stored, except the agent's ID.
    func wipe() throws(IOError)

    func close()
}

/// Performs the world's effects on files. If one fails, the world stops as if its process had died.
extension Host {
    /// Lets the core read files that an operator creates for it, such as `acl-bootstrap-reset`.
    func readDataFiles() {
        world.cluster.readDataFile = { [storage, operatorDirectory, weak world] agent, name in
            let file: [UInt8]?
            if let storage = storage[agent] {
                file = try? storage.read(name)
            } else if let operatorDirectory {
                file = try? Files.read(operatorDirectory + "/" + name)
            } else {
                return nil
            }

            world?.recorder?.record(.file(file))
            return file
        }
    }

    /// Writes or removes an agent's file. Without storage, this only removes operator-provided files.
    func perform(_ file: LocalFile, of agent: Int) throws(IOError) {
        if let storage = storage[agent] {
            return try storage.perform(file)
        }
        guard case .remove(.data, let name) = file, let operatorDirectory else { return }
        try Files.remove(operatorDirectory + "/" + name)
    }

    /// Empties an agent's storage. The agent restarts as a new node.
    func wipe(_ agent: Int) {
        guard let storage = storage[agent] else { return }

        do throws(IOError) {
            try storage.wipe()
            try storage.store(nodeID: ownAgent(agent).identity.nodeID)
        } catch {
            fail(error)
        }
    }

    package func wipeStorage() {
        forEachStorage { (storage) throws(IOError) in try storage.wipe() }
    }

    /// Writes all buffered changes. Must be called before any response that depends on them is sent.
    package func flushStorage() {
        world.recorder?.flush()
        forEachStorage { (storage) throws(IOError) in try storage.flush() }
    }

    /// Sends the buffered HTTP responses now, rather than at the end of the event loop's iteration.
    package func flushResponses() {
        flushStorage()
        listeners.http.flush()
    }

    private func forEachStorage(_ body: (any AgentStorage) throws(IOError) -> Void) {
        guard !storage.isEmpty else { return }

        for (_, storage) in storage.sorted(by: { $0.key < $1.key }) {
            do throws(IOError) {
                try body(storage)
            } catch {
                return fail(error)
            }
        }
    }
}

/// The event loop flushes the storage before the HTTP and DNS servers send their responses.
extension Host: EventLoop.Participant {
    package func flush() {
        flushStorage()
    }
}
