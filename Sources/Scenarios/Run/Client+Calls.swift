// SPDX-License-Identifier: MIT

import FakeConsul

/// Calls to the instances of a service.
extension Client {
    /// Starts discovering and calling instances.
    func call(_ service: String, _ finds: Clients.Finder, _ rate: Rate, within limit: Duration) {
        switch finds {
        case .dns:
            break
        case .dnsOnce:
            findOnce(service)
        case .blockingQuery:
            watch(service: service, from: 0)
        case .like(let kind):
            for task in kind.tasks {
                TaskRunner(task, of: self, service: service).begin()
            }
        }

        let asksFirst = if case .dns = finds { true } else { false }
        repeatCalls(to: service, every: rate.interval, within: limit, asksFirst: asksFirst)
    }

    private func findOnce(_ service: String) {
        resolve(service + ".service.consul") { [self] found, _ in
            targets = found ?? []
            if targets.isEmpty {
                wait(.seconds(1)) { [self] in findOnce(service) }
            }
        }
    }

    /// Calls at a fixed rate, because the client's own users don't wait for each other.
    private func repeatCalls(
        to service: String,
        every pace: Duration,
        within limit: Duration,
        asksFirst: Bool
    ) {
        wait(pace) { [self] in
            repeatCalls(to: service, every: pace, within: limit, asksFirst: asksFirst)
        }
        let sent = run.note(self, nil)

        if asksFirst {
            return resolve(service + ".service.consul", within: limit) { [self] found, _ in
                call(found?.first, of: service, sent, limit)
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
        guard let target else { return end(sent, 0, "finds no instance") }

        run.testbed.call(target, of: service, by: name, within: limit) { [self] answer in
            let isFine = (1..<500).contains(answer.status)
            end(
                sent,
                answer.status,
                isFine ? "" : "GET \(target): \(answer.status == 0 ? "no answer" : answer.text)"
            )
        }
    }

    private func end(_ sent: Duration, _ status: Int, _ trouble: String) {
        if run.isOver {
            return
        }

        let answer = RequestEvent.Answer(
            isError: !trouble.isEmpty,
            status: status,
            took: run.now - sent,
            words: trouble.shortened
        )

        run.note(self, answer)
    }
}

extension String {
    /// The first 200 characters. The byte count is checked first, because counting characters is much slower.
    var shortened: String { utf8.count <= 200 ? self : String(prefix(200)) }
}

extension JSONValue {
    /// The address of an instance in a `/v1/health/service/` response.
    var target: String {
        "\(self["Service"]?.text("Address") ?? ""):\(self["Service"]?.text("Port") ?? "")"
    }
}
