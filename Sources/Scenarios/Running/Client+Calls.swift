// SPDX-License-Identifier: MIT

import FakeConsul

/// Calls to the instances of a service.
extension Client {
    /// Starts discovering and calling instances.
    func call(_ service: String, _ discovery: Clients.Discovery, _ rate: Rate, within limit: Duration) {
        switch discovery {
        case .dns:
            break
        case .dnsOnce:
            resolveOnce(service)
        case .blockingQuery:
            watch(service: service, from: 0)
        case .like(let kind):
            for task in kind.tasks {
                TaskRunner(task, of: self, service: service).startRound()
            }
        }

        let resolvesFirst = if case .dns = discovery { true } else { false }
        repeatCalls(
            to: service,
            every: rate.interval,
            within: limit,
            resolvesFirst: resolvesFirst,
            lookupDeadline: run.elapsed + max(limit, .seconds(1))
        )
    }

    private func resolveOnce(_ service: String) {
        resolve(service: service, within: .seconds(5)) { [self] found in
            targets = found
            if targets.isEmpty {
                wait(.seconds(1)) { [self] in resolveOnce(service) }
            }
        }
    }

    /// Looks up the instances in DNS. A records have no ports, so they suffice only if all instances have the same.
    private func resolve(service: String, within limit: Duration, then: @escaping ([String]) -> Void) {
        let type = run.testbed.state.hasSeveralPorts(service) ? "SRV" : "A"
        resolve(service + ".service.consul", type, within: limit) { found, _ in then(found ?? []) }
    }

    /// Calls at a fixed rate, because the client's own users don't wait for each other.
    private func repeatCalls(
        to service: String,
        every interval: Duration,
        within limit: Duration,
        resolvesFirst: Bool,
        lookupDeadline: Duration
    ) {
        wait(interval) { [self] in
            repeatCalls(
                to: service,
                every: interval,
                within: limit,
                resolvesFirst: resolvesFirst,
                lookupDeadline: lookupDeadline
            )
        }
        // Like a real client, it looks the service up before it serves.
        guard resolvesFirst || !targets.isEmpty || run.elapsed >= lookupDeadline else { return }

        let sent = run.elapsed
        run.clients.record(self, nil)

        if resolvesFirst {
            return resolve(service: service, within: limit) { [self] found in
                call(found.first, of: service, sent, limit)
            }
        }

        call(
            targets.isEmpty ? nil : targets[Int(random.below(UInt64(targets.count)))],
            of: service,
            sent,
            limit
        )
    }

    private func call(_ target: String?, of service: String, _ sent: Duration, _ limit: Duration) {
        guard let target else { return end(sent, 0, "no instance found") }

        let completion = run.ifAlive { [self] (response: ConsulResponse) in
            let isSuccess = (1..<500).contains(response.status)
            end(
                sent,
                response.status,
                isSuccess ? "" : "GET \(target): \(response.status == 0 ? "no response" : response.text)"
            )
        }

        run.testbed.call(target, of: service, by: name, within: limit, completion: completion)
    }

    private func end(_ sent: Duration, _ status: Int, _ errorMessage: String) {
        if run.isOver {
            return
        }

        let response = RequestEvent.Response(
            isError: !errorMessage.isEmpty,
            status: status,
            took: run.elapsed - sent,
            message: errorMessage.truncated
        )

        run.clients.record(self, response)
    }
}

extension String {
    /// The first 200 characters. The byte count is checked first, because counting characters is much slower.
    var truncated: String { utf8.count <= 200 ? self : String(prefix(200)) }
}

extension JSONValue {
    /// The address of an instance in a `/v1/health/service/` response. Without its own, it has its node's.
    var target: String {
        let host = ["Service", "Node"].lazy.compactMap { self[$0]?.text("Address") }.first { !$0.isEmpty }
        return "\(host ?? ""):\(self["Service"]?.text("Port") ?? "")"
    }
}
