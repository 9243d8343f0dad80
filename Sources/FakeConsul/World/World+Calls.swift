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

        let isCurrentAddress = instance.isReached(at: location)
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

    /// Delivers a request to an instance.
    func call(_ instance: Instance, _ request: Request, id: RequestID) {
        cluster.requests.accept(id)
        instance.calls.add(at: cluster.now)
        cluster.record(.receivedRequest(agent: instance.number))
        if request.isRouted {
            serve(id, at: instance)
        } else {
            transmit(id, to: instance)
        }
    }

    /// Applies the faults of the link to a call that has arrived over a real socket.
    private func transmit(_ id: RequestID, to instance: Instance, losses: Int = 0) {
        let link = LinkEnds(source: .outside, target: instance.machine)
        switch cluster.links.transmit(over: link, using: &cluster.machines.random) {
        case .delivered(let there, let back?):
            serve(id, at: instance, roundTrip: there + back)
        case .rejected:
            cluster.requests.drop(id)
        case .lost, .delivered:
            guard let pause = cluster.links.backoff(on: link, losses: losses + 1) else {
                return cluster.requests.drop(id)
            }
            scheduleCall(pause, id, at: instance) { $0.transmit(id, to: instance, losses: losses + 1) }
        }
    }

    private func serve(_ id: RequestID, at instance: Instance, roundTrip: Duration = .zero) {
        let machine = instance.machine
        switch cluster.links[machine] {
        case .dead:
            return cluster.requests.drop(id)
        case .frozen:
            return cluster.hold(on: machine, owner: self) { world in
                world.serve(id, at: instance, roundTrip: roundTrip)
            } dropped: { world in
                world.cluster.requests.drop(id)
            }
        case .running:
            break
        }

        var response = instance.response
        var delay = instance.settings.delay + roundTrip
        switch instance.faults.gray {
        case .error(let text)?: response = Response(status: .internalServerError, body: Array(text.utf8))
        case .stall(nil)?: return scheduleCall(nil, id, at: instance) { _ in }
        case .stall(let time?)?: delay += time
        case nil: break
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
