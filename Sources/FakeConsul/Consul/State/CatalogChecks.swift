// SPDX-License-Identifier: MIT

extension StateStore {
    /// Creates or updates a check (`ensureCheckTxn`). An unchanged check keeps its indexes. A critical check
    /// invalidates the sessions that depend on it, even if it is unchanged.
    func ensureCheck(_ check: HealthCheck, index: UInt64) throws(StateError) {
        var check = check
        let existing = catalog.check(check.id, onNode: check.node)?.value
        let isChanged = try catalog.ensure(&check, over: existing, index: index)
        if isChanged {
            touchServicesAndIndexes(of: check)
        }
        if check.status == .critical {
            invalidateSessions(ofCheck: check.id, onNode: check.node, index: index)
        }

        guard isChanged else { return }

        if let existing {
            touchCheck(existing)
            if existing.serviceID != check.serviceID {
                touchServices(of: existing)
            }
        }

        touchCheck(check)
    }

    /// Deletes a check and invalidates the sessions that depend on it (`deleteCheckTxn`). Does nothing if there is no
    /// such check.
    func deleteCheck(_ id: String, onNode node: String, index: UInt64) {
        guard let check = catalog.deleteCheck(id, onNode: node, index: index) else { return }
        touchServicesAndIndexes(of: check)
        touchCheck(check)
        invalidateSessions(ofCheck: check.id, onNode: check.node, index: index)
    }

    /// Updates the checks that track a session: those of type `session` with its name and node. They keep their own
    /// indexes (`updateSessionCheck`). Returns the changed checks.
    @discardableResult
    func updateChecks(
        tracking session: Session,
        _ status: HealthStatus,
        index: UInt64
    ) -> [HealthCheck] {
        guard release.has(.checksFollowSessions) else { return [] }

        let followers = catalog.checks(onNode: session.node).filter { follower in
            follower.value.type == "session" && follower.value.definition.sessionName.hasSameBytes(as: session.name)
        }
        return followers.map(\.value).compactMap { existing in
            var check = existing
            check.status = status
            check.output = "Session '\(session.id)' \(status == .passing ? "in force" : "is invalid")"
            guard (try? catalog.ensure(&check, over: existing, index: index)) == true else { return nil }

            check.indexes = existing.indexes
            catalog.put(check)
            touchServicesAndIndexes(of: check)
            touchCheck(existing)
            touchCheck(check)
            return check
        }
    }

    /// Wakes the reads of a check's instances, and those of the indexes that the check has raised. The names differ if
    /// the instance was renamed after the check was registered.
    private func touchServicesAndIndexes(of check: HealthCheck) {
        for record in catalog.services(with: check) {
            let name = record.value.service.name
            touchService(name)
            touchIndex(ofService: check.serviceID.isEmpty ? name : check.serviceName)
        }
    }

    private func touchServices(of check: HealthCheck) {
        for record in catalog.services(with: check) {
            touchService(record.value.service.name)
        }
    }

    private func touchCheck(_ check: HealthCheck) {
        touch(.table(.checks))
        touch(.record(.checksByNode, CatalogKey.of(check.node)))
        touch(.record(.checksByStatus, CatalogKey.of(check.status.name)))
        if !check.serviceName.isEmpty {
            touch(.record(.checksByService, CatalogKey.of(check.serviceName)))
        }
    }
}

/// The changes to records and indexes, which imported catalogs use as well.
extension Catalog {
    /// Creates or updates a check, and copies its service's name and tags to it. Returns false if it is unchanged.
    mutating func ensure(
        _ check: inout HealthCheck,
        over existing: HealthCheck?,
        index: UInt64
    ) throws(StateError) -> Bool {
        if check.id.isEmpty {
            throw StateError.checkWithoutID
        }
        if check.status.name.isEmpty {
            check.status = .critical
        }

        guard node(named: check.node) != nil else { throw StateError.missingNode }

        let record = check.serviceID.isEmpty ? nil : service(check.serviceID, onNode: check.node)
        if let record {
            check.serviceName = record.value.service.name
            check.serviceTags = record.value.service.tags
        } else if !check.serviceID.isEmpty {
            throw StateError.missingService
        }

        if let existing, existing.isSame(as: check) {
            return false
        }

        raiseServiceIndexes(of: check, record, to: index)
        check.indexes = RaftIndexes(create: existing?.indexes.create ?? index, modify: index)
        put(check)
        indexes.raiseChecks(to: index)
        return true
    }

    @discardableResult
    mutating func deleteCheck(_ id: String, onNode node: String, index: UInt64) -> HealthCheck? {
        guard let check = check(id, onNode: node)?.value else { return nil }

        if check.serviceID.isEmpty {
            indexes.raiseServices(to: index)
        }

        raiseServiceIndexes(
            of: check,
            check.serviceID.isEmpty ? nil : service(check.serviceID, onNode: node),
            to: index
        )

        remove(check)
        indexes.raiseChecks(to: index)
        return check
    }

    /// Raises the indexes of the check's service or, for a node check, of all services on the node.
    private mutating func raiseServiceIndexes(
        of check: HealthCheck,
        _ record: Stored<ServiceRecord>?,
        to index: UInt64
    ) {
        if check.serviceID.isEmpty {
            return raiseServiceIndexes(onNode: check.node, to: index)
        }

        indexes.raiseService(check.serviceName, to: index)
        guard let service = record?.value.service else { return }

        indexes.raiseKind(service.kind, to: index)
        // The service may have been renamed since the check was registered.
        if service.name != check.serviceName {
            indexes.raiseStreams(of: service, to: index)
        }
    }

    /// Returns the instances that a check affects: the one it belongs to or, for a node check, all on the node.
    func services(with check: HealthCheck) -> [Stored<ServiceRecord>] {
        if check.serviceID.isEmpty {
            return services(onNode: check.node)
        }
        return service(check.serviceID, onNode: check.node).map { [$0] } ?? []
    }

    mutating func raiseServiceIndexes(onNode node: String, to index: UInt64) {
        for record in services(onNode: node) {
            indexes.raiseService(record.value.service.name, to: index)
            indexes.raiseKind(record.value.service.kind, to: index)
        }
    }
}
