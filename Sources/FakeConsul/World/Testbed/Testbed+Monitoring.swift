// SPDX-License-Identifier: MIT

/// The servers around a cluster that alert logic needs.
extension Testbed {
    /// consul_exporter's default port.
    package static let exporterPort = 9_107

    /// Passes the calls of the agents' watches to this host to a closure.
    package func addWebhook(at host: String, _ receive: @escaping (Request) -> Void) {
        driver.world.webhooks[host.lowercased()] = { request in
            receive(request)
            return Response()
        }
    }

    /// Returns a consul_exporter that queries an agent. It uses the token of each scrape, or else `exporterToken`.
    package func exporter(of agent: Int) -> RequestHandler {
        { [weak self] request, respond in
            guard let self else { return respond(nil) }
            guard request.rawPath == "/metrics" else {
                return respond(.text("The metrics are at /metrics.", .notFound))
            }

            exporterScrapes += 1
            let token = request.query["token"] ?? request.bearerToken ?? exporterToken
            let target = ExporterTarget(agent: agent, token: token, prefix: request.query["prefix"] ?? "")
            ExporterScrape.run(target, on: driver, completion: respond)
        }
    }
}
