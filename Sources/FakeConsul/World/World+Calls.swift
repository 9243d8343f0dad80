// SPDX-License-Identifier: MIT

/// Calls, which are requests from programs to service instances.
extension World {
    /// Records a call that could not connect, because the instance at the address is dead, partitioned or has moved.
    ///
    /// - Parameters:
    ///   - location: the address, as `ip:port`.
    ///   - client: the caller's address.
    ///   - request: the request that an in-process caller wanted to send.
    func recordMissedCall(_ location: String, by client: String, request: Request? = nil) {
        if request.map(isFromDeadProcess) == true || replicateOrRecord(.missedCall(location, client: client)) {
            return
        }

        guard let instance = cluster.instances.instance(at: location) else { return }

        let isCurrentAddress = instance.location == location
        if isCurrentAddress {
            instance.calls.add(at: cluster.now)
        } else {
            instance.staleCalls.add(at: cluster.now)
        }

        let message =
            isCurrentAddress ? "nothing is listening at \(location)" : "\(instance.name) has moved from \(location)"
        let rule = cluster.faults.rules.countRefusal(
            at: instance.name,
            isInstance: true,
            isOwn: request?.isOwn ?? false
        )
        if let request {
            cluster.journal.recordRefusal(of: request, at: instance.number, rule: rule, now: cluster.now)
        } else {
            cluster.journal.recordFailedConnection(message, from: client, at: instance.number, now: cluster.now)
        }
    }

    /// Returns false if an instance refuses connections. A machine without power is silent instead.
    func isPortOpen(of instance: Instance) -> Bool {
        let hasExited = cluster.links[instance.machine] == .dead && cluster.links.hasPower(instance.machine)
        return !hasExited && !refusingAgents.contains(instance.number)
    }

    /// Delivers a request to an instance.
    func call(_ instance: Instance, _ request: Request, id: RequestID) {
        cluster.requests.accept(id)
        instance.calls.add(at: cluster.now)
        cluster.record(.receivedRequest(agent: instance.number))
        proceed(with: request, id: id, to: instance)
    }

    private func proceed(with request: Request, id: RequestID, to instance: Instance) {
        let machine = instance.machine
        let links = cluster.links
        if links.rejects(.other, from: .outside, to: machine) {
            return cluster.requests.drop(id)
        }
        if !links.passesBothWays(.other, between: .outside, and: machine) {
            // Like TCP, the caller retries until it times out.
            return scheduleCall(.seconds(1), id, at: instance) { $0.proceed(with: request, id: id, to: instance) }
        }

        switch links[machine] {
        case .dead:
            return cluster.requests.drop(id)
        case .frozen:
            return cluster.hold(on: machine, owner: self) { world in
                world.proceed(with: request, id: id, to: instance)
            } dropped: { world in
                world.cluster.requests.drop(id)
            }
        case .running:
            break
        }

        var response = instance.response
        var delay = instance.settings.delay
        switch instance.faults.gray {
        case .error(let text)?: response = Response(status: .internalServerError, body: Array(text.utf8))
        case .stall(nil)?: return scheduleCall(nil, id, at: instance) { _ in }
        case .stall(let time?)?: delay += time
        case nil: break
        }

        if !links.isUniform {
            delay += cluster.machines.travelTime(from: .outside, to: machine)
            delay += cluster.machines.travelTime(from: machine, to: .outside)
        }

        if delay > .zero {
            scheduleCall(delay, id, at: instance) { [response] in $0.respond(to: id, with: response, from: instance) }
        } else {
            respond(to: id, with: response, from: instance)
        }
    }

    private func respond(to id: RequestID, with response: Response, from instance: Instance) {
        cluster.record(.responded(agent: instance.number, status: response.status.code))
        if id.isFrom(.tunnel), response.status.code < 500 {
            // The connection is open until its end is reported, or the instance crashes.
            cluster.requests.await(id, at: instance.number)
            return cluster.effects.append(.begin(id, response))
        }

        cluster.requests.close(id)
        cluster.effects.append(.respond(id, response))
    }

    /// Handles the end of a tunneled connection to an instance.
    func tunnelClosed(_ id: RequestID, _ response: Response) {
        guard cluster.requests.endWait(of: id) else { return }
        cluster.requests.close(id)
        cluster.effects.append(.respond(id, response))
    }

    /// Continues a call after a delay, if the caller and the process still exist. With a nil delay, the call hangs.
    private func scheduleCall(
        _ time: Duration?,
        _ id: RequestID,
        at instance: Instance,
        _ work: @escaping (World) -> Void
    ) {
        cluster.requests.await(id, at: instance.number)
        guard let time else { return }

        cluster.schedule(after: time, on: instance.machine, owner: self) { world in
            if world.cluster.requests.endWait(of: id) {
                work(world)
            }
        }
    }
}
