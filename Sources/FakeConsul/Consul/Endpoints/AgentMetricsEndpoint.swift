// SPDX-License-Identifier: MIT

enum AgentMetricsEndpoint: Endpoint {
    static let routes = [
        Route("/v1/agent/metrics", (.get, metrics)),
        Route("/v1/agent/metrics/stream", (.get, stream)),
    ]

    @Sendable static func metrics(_ call: Call) -> Operation {
        let wantsPrometheus =
            call.query["format"] == "prometheus" || acceptsPrometheus(call.request.headers[.accept] ?? "")
        return .agent(as: call.token) { (view) throws(ConsulError) in
            _ = try view.authorizer(with: .agent(.read, of: call))
            view.cluster.membership.track(view.agent)

            if !wantsPrometheus {
                let summary = view.cluster.metricsSummary(of: view.agent)
                if summary.hasNaN {
                    throw ConsulError.internal("json: unsupported value: NaN")
                }
                return .json(summary)
            }

            guard let text = view.cluster.prometheusText(of: view.agent) else { return Self.isDisabled }

            let escaping = view.agent.identity.release.has(.escapedMetrics) ? "; escaping=values" : ""
            return Reply(
                body: .bytes(
                    Array(text.utf8),
                    contentType: MetricsPrometheus.contentType + escaping
                )
            )
        }
    }

    /// Sends a summary every ten seconds until the client disconnects, or until a value is NaN.
    @Sendable static func stream(_ call: Call) -> Operation {
        .stream(as: call.token) { (view) throws(ConsulError) in
            _ = try view.authorizer(with: .agent(.read, of: call))
            view.cluster.membership.track(view.agent)
            return .metrics { cluster, agent in
                let summary = cluster.metricsSummary(of: agent)
                if summary.hasNaN {
                    return nil
                }

                var json = JSONWriter(pretty: true)
                summary.write(to: &json)
                json.newline()
                return json.bytes
            }
        }
    }

    /// Consul intends to respond with status 415. Because there is no body, it sends 200, with the reason in a header.
    private static var isDisabled: Reply {
        var reply = Reply.empty
        reply.headers.add(
            .consulReason,
            "Prometheus is not enabled since its retention time is not positive"
        )
        return reply
    }

    /// Consul expects version `0.4.0`, although the format has version `0.0.4`.
    private static func acceptsPrometheus(_ accept: String) -> Bool {
        accept.split(separator: ",").contains { type in
            let parts = type.split(separator: ";", omittingEmptySubsequences: false)
            let name = parts[0].trimmingASCIISpaces().lowercased()
            if name == "application/openmetrics-text" {
                return true
            }
            return name == "text/plain" && parts.count > 1 && parts[1].trimmingASCIISpaces() == "version=0.4.0"
        }
    }
}

enum AgentMonitorEndpoint: Endpoint {
    static let routes = [Route("/v1/agent/monitor", (.get, monitor))]

    @Sendable static func monitor(_ call: Call) -> Operation {
        .stream(as: call.token) { (view) throws(ConsulError) in
            _ = try view.authorizer(with: .agent(.read, of: call))
            view.cluster.membership.track(view.agent)
            let name = call.query["loglevel"] ?? ""
            guard let level = LogLevel(name: name.isEmpty ? "INFO" : name) else {
                throw .badRequest("Unknown log level: \(name)")
            }

            return .log(level, isJSON: call.query.has("logjson"))
        }
    }
}
