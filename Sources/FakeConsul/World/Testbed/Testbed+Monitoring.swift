// SPDX-License-Identifier: MIT

/// The servers around a cluster that alert logic needs.
extension Testbed {
    /// consul_exporter's default port.
    package static let exporterPort = 9_107

    /// Passes the calls of the agents' watches to this host to a closure.
    package func addWebhook(at host: String, _ respond: @escaping (Request) -> Response) {
        driver.world.webhooks[host.lowercased()] = respond
    }

    /// Passes the calls of the watches' scripts to a closure. Those of production files never run.
    package func runWatchScripts(with run: @escaping (WatchScript) -> Void) {
        driver.world.runScript = run
    }

    /// The first host that a watch would really call: it is neither a webhook nor on this machine.
    package func outsideHandlerHost(besides webhooks: [String]) -> String? {
        let handlers = cluster.agents.flatMap { agent in
            let own = agent.configuration.watches.dropFirst(agent.configuration.productionWatchCount)
            return own.compactMap { try? ConfiguredWatch($0).handler }
        }
        return handlers.filter { !$0.isOnLoopback }.compactMap { $0.url?.hostName.lowercased() }
            .first { !webhooks.contains($0) }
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
