// SPDX-License-Identifier: MIT

/// Calls, which are requests from programs to service instances.
extension World {
    /// Records a call that could not connect, because the instance at the address is dead, partitioned or has moved.
    ///
    /// - Parameters:
    ///   - location: the address, as `ip:port`.
    ///   - client: the caller's address.
    func missed(_ location: String, by client: String) {
        if divert(.missed(location, client: client)) {
            return
        }

        guard let instance = cluster.instances.instance(at: location) else { return }

        let isHome = instance.location == location
        if isHome {
            instance.calls.add(at: cluster.now)
        } else {
            instance.strays.add(at: cluster.now)
        }

        let words = isHome ? "nobody answers at \(location)" : "\(instance.name) has left \(location)"
        cluster.journal.missed(words, from: client, at: instance.number, now: cluster.now)
    }

    /// Delivers a request to an instance.
    func call(_ instance: Instance, _ request: Request, id: RequestID) {
        cluster.requests.accept(id)
        instance.calls.add(at: cluster.now)
        cluster.note(.asked(agent: instance.number))
        proceed(with: request, id: id, to: instance)
    }

    private func proceed(with request: Request, id: RequestID, to instance: Instance) {
        let machine = instance.machine
        let links = cluster.links
        if !links.passesBothWays(between: .outside, and: machine) {
            // Like TCP, the caller retries until it times out.
            return later(.seconds(1), id, at: instance) { [unowned self] in
                proceed(with: request, id: id, to: instance)
            }
        }

        switch links[machine] {
        case .dead:
            return cluster.drop(id)
        case .frozen:
            return cluster.machines.hold(on: machine) { [unowned self] in
                proceed(with: request, id: id, to: instance)
            } dropped: { [unowned self] in
                cluster.drop(id)
            }
        case .running:
            break
        }

        var answer = instance.answer
        var delay = instance.settings.delay
        switch instance.faults.gray {
        case .error(let text)?: answer = Response(status: .internalServerError, body: Array(text.utf8))
        case .stall(nil)?: return later(nil, id, at: instance) {}
        case .stall(let time?)?: delay += time
        case nil: break
        }

        if !links.isUniform {
            delay += cluster.machines.travelTime(from: .outside, to: machine)
            delay += cluster.machines.travelTime(from: machine, to: .outside)
        }

        let send = { [unowned self] in
            cluster.note(.answered(agent: instance.number, status: answer.status.code))
            if id.slot == RequestID.tunnelSlot, answer.status.code < 500 {
                // The connection is open until its end is reported, or the instance crashes.
                cluster.requests.await(id, at: instance.number)
                return cluster.effects.append(.begin(id, answer))
            }

            cluster.requests.close(id)
            cluster.effects.append(.respond(id, answer))
        }

        if delay > .zero {
            later(delay, id, at: instance, send)
        } else {
            send()
        }
    }

    /// Handles the end of a tunneled connection to an instance.
    func ended(_ id: RequestID, _ answer: Response) {
        guard cluster.requests.arrived(id) else { return }
        cluster.requests.close(id)
        cluster.effects.append(.respond(id, answer))
    }

    /// Continues a call after a delay, if the caller and the process still exist. With a nil delay, the call hangs.
    private func later(
        _ time: Duration?,
        _ id: RequestID,
        at instance: Instance,
        _ work: @escaping () -> Void
    ) {
        cluster.requests.await(id, at: instance.number)
        guard let time else { return }

        cluster.machines.schedule(at: cluster.now + time, on: instance.machine) { [unowned self] in
            if cluster.requests.arrived(id) {
                work()
            }
        }
    }
}
