// SPDX-License-Identifier: MIT

/// Changes instances, locks and sessions anywhere in the cluster, by the same rules as the fixtures of other languages.
///
/// These calls have all permissions, and the journal and wire rules ignore them. Each returns when its change is
/// visible, also with a manual clock.
extension FakeConsul {
    /// Registers an instance in a datacenter, or replaces the instance that has the same ID there.
    ///
    /// A new instance goes to the datacenter's first running client agent, or else to its first running server. To
    /// choose the agent, call `consul.agent("c2.dc2").register(service)`.
    ///
    /// - Throws: ``FakeConsulError`` if the datacenter is unknown, or if a service without an ID of its own would
    ///   replace one at another address or port.
    public func register(
        _ service: Service,
        datacenter: String,
        filePath: String = #filePath,
        line: Int = #line
    ) async throws {
        try await called(at: filePath, line) {
            try await transport.checkReplacesNoOtherInstance(service, in: datacenter)

            var setup = ServiceSetup(name: service.name)
            setup.id = service.id
            setup.address = service.address
            setup.port = service.port
            setup.tags = service.tags
            setup.meta = service.meta
            setup.weights = (service.weights.passing, service.weights.warning)
            setup.status = service.health?.rawValue ?? "none"
            setup.datacenter = datacenter
            _ = try await perform(.register(setup))
        }
    }

    /// Sets the health of any instance, whatever its checks are, and whoever has registered it.
    ///
    /// Probes, heartbeats and TTLs no longer change its status, until it is registered again or its agent restarts.
    ///
    /// - Parameters:
    ///   - id: the instance's service ID.
    ///   - status: its new status; nil to let its checks decide again.
    ///   - output: the output of its checks.
    ///   - node: the name of its node or agent, if several have that ID.
    ///   - datacenter: its datacenter; nil to search all of them.
    ///   - filePath: the caller's file, for the error.
    ///   - line: the caller's line.
    /// - Throws: ``FakeConsulError`` if no instance or several instances match, if the instance's agent is not running,
    ///   or if a check of its node keeps it from having that status.
    public func setHealth(
        _ id: String,
        _ status: CheckStatus?,
        output: String = "",
        node: String? = nil,
        datacenter: String? = nil,
        filePath: String = #filePath,
        line: Int = #line
    ) async throws {
        try await called(at: filePath, line) {
            let instance = InstanceAddress(id: id, node: node, datacenter: datacenter)
            _ = try await perform(.setHealth(instance, status: status?.rawValue ?? "auto", output: output))
        }
    }

    /// Removes any instance: one of an agent, one of an external node, or a simulated one.
    ///
    /// - Parameters:
    ///   - id: the instance's service ID.
    ///   - node: the name of its node or agent, if several have that ID.
    ///   - datacenter: its datacenter; nil to search all of them.
    ///   - filePath: the caller's file, for the error.
    ///   - line: the caller's line.
    /// - Throws: ``FakeConsulError`` if no instance or several instances match, or if its agent is not running.
    public func deregister(
        instance id: String,
        node: String? = nil,
        datacenter: String? = nil,
        filePath: String = #filePath,
        line: Int = #line
    ) async throws {
        try await called(at: filePath, line) {
            _ = try await perform(.deregister(InstanceAddress(id: id, node: node, datacenter: datacenter)))
        }
    }

    /// Lets a rival hold the lock on a key, with a new session that has no TTL and no checks.
    ///
    /// ```swift
    /// let rival = try await consul.holdLock("service/leader")
    /// try await consul.advance(by: .seconds(60), always: "the worker waits") { await !worker.isLeader }
    /// try await consul.endSession(rival)
    /// ```
    ///
    /// - Parameters:
    ///   - key: the key.
    ///   - value: its new value; nil to keep the value.
    ///   - flags: its new flags; nil to keep them. A new key then gets those of `consul lock` and Go's `api.Lock`.
    ///   - name: the session's name.
    ///   - lockDelay: the time after the session's end during which the lock cannot be acquired.
    ///   - datacenter: the key's datacenter; nil for the first one.
    ///   - filePath: the caller's file, for the error.
    ///   - line: the caller's line.
    /// - Returns: the session's ID.
    /// - Throws: ``FakeConsulError`` if another session holds the lock, or its lock delay hasn't passed yet.
    @discardableResult
    public func holdLock(
        _ key: String,
        value: String? = nil,
        flags: UInt64? = nil,
        name: String = "rival",
        lockDelay: Duration = .zero,
        datacenter: String? = nil,
        filePath: String = #filePath,
        line: Int = #line
    ) async throws -> String {
        try await called(at: filePath, line) {
            var setup = LockSetup(key: key)
            setup.value = value.map { Array($0.utf8) }
            setup.flags = flags
            setup.name = name
            setup.lockDelay = lockDelay
            setup.datacenter = datacenter
            return try await perform(.holdLock(setup)).text("id")
        }
    }

    /// Ends a session of any datacenter, which releases or deletes its keys. Its lock delay applies, as in Consul.
    ///
    /// - Throws: ``FakeConsulError`` if there is no such session.
    public func endSession(_ id: String, filePath: String = #filePath, line: Int = #line) async throws {
        try await called(at: filePath, line) {
            _ = try await perform(.endSession(id))
        }
    }
}
