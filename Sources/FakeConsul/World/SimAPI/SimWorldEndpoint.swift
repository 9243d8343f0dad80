// SPDX-License-Identifier: MIT

/// The endpoints for the entire simulation: its state, history, scenario runs, agents and exporter.
enum SimWorldEndpoint {
    static let operations: [SimAPI.Operation] = [
        (.get, "/sim/v1/catalog", SimCatalogEndpoint.list),
        (.get, "/sim/v1/cluster", cluster),
        (.get, "/sim/v1/committed", committed),
        (.post, "/sim/v1/listeners", listen),
        (.get, "/sim/v1/instances", { .json($0.cluster.instanceStates) }),
        (.get, "/sim/v1/openapi.json", { _ in .json { $0.document(SimDocument.json) } }),
        (.post, "/sim/v1/reset", reset),
        (.get, "/sim/v1/seed", { .json(["seed": String($0.cluster.random.seed)]) }),
        (.get, "/sim/v1/seed-data", seedData),
        (
            .get,
            "/sim/v1/trace",
            {
                .json(TraceState($0.cluster.trace, last: try $0.count("lines", default: 100)))
            }
        ),
        (.get, "/sim/v1/history", history),
        (.get, "/sim/v1/live", { _ in .command(.watch) }),
        (.get, "/sim/v1/scenarios", { _ in .command(.play(.list)) }),
        (.post, "/sim/v1/scenarios/", play),
        (.post, recordings, { .command(.play(.recording(try $0.body()))) }),
        (.get, "/sim/v1/exporter/metrics", export),
        (.get, "/sim/v1/agents/", forward),
        (.put, "/sim/v1/agents/", forward),
        (.post, "/sim/v1/agents/", forward),
        (.delete, "/sim/v1/agents/", forward),
        (.post, "/sim/v1/tokens", addToken),
    ]

    private static func committed(_ call: SimCall) throws -> SimResult {
        let members = ["datacenter", "prefix", "service", "details"].compactMap { name in
            call.query[name].map { (name: name, value: name == "details" ? JSONValue.bool($0 == "true") : .string($0)) }
        }
        var fields = try StrictObject(.object(members), at: "")
        return .json(try CommittedQuery.read(&fields, in: call.cluster, from: call.cluster.newestStore(of:)))
    }

    private static func addToken(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let rules = try fields.text("rules", upTo: 1 << 16)
        try fields.finish()
        return .operation(.addToken(rules: try fields.required("rules", rules)))
    }

    static let recordings = "/sim/v1/recordings"

    private static func cluster(_ call: SimCall) throws -> SimResult {
        guard let names = call.query["agents"] else { return .json(call.cluster.overview) }
        let agents = try call.cluster.agents(
            named: names.split(separator: ",").map(String.init),
            in: "agents"
        )
        return .json(call.cluster.state(of: agents))
    }

    /// Opens the ports of agents that have none.
    private static func listen(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let names = try fields.texts("agents", upTo: 10_000) ?? []
        try fields.finish()

        if names.isEmpty {
            throw FakeConsulError("agents: must name at least one agent")
        }

        return .command(.listen(try call.cluster.agents(named: names, in: "agents").map(\.number)))
    }

    private static func reset(_ call: SimCall) throws -> SimResult {
        try call.fields().finish()
        return .command(.reset)
    }

    /// Returns the response to a reset that has started a world with this plan.
    static func resetResponse(of plan: WorldPlan, at now: Instant) -> Response {
        let summary = plan.agents.first?.configuration.simulation.seedData?.summary(serversHaveData: false) ?? []
        return SimAPI.response { .json(["now": now, "seed_data": summary] as JSONMembers) }
    }

    private static func seedData(_ call: SimCall) throws -> SimResult {
        let export = try SeedExport(of: call.cluster)
        let files = JSONValue.object(export.files)
        guard call.query["only_files"] != "true" else { return .json(["files": files] as JSONMembers) }

        let omitted = try export.omissions()
        return .json(["files": files, "omitted": omitted] as JSONMembers)
    }

    private static func history(_ call: SimCall) -> SimResult {
        .json { json in
            var reader = HistoryReader(from: call.world.readyAt)
            reader.write(call.world.history, of: call.cluster, to: &json)
        }
    }

    private static func play(_ call: SimCall) throws -> SimResult {
        var fields = try call.fields()
        let seed = try fields.integer("seed", in: 0...Int.max)
        try fields.finish()
        return .command(.play(.scenario(name: call.tail, seed: UInt64(seed ?? 1))))
    }

    private static func export(_ call: SimCall) throws -> SimResult {
        var target = ExporterTarget(token: call.query["token"] ?? "", prefix: call.query["prefix"] ?? "")
        if let name = call.query["agent"] {
            target.agent = try call.cluster.agents(named: [name], in: "agent")[0].number
        }
        return .command(.export(target))
    }

    /// Forwards a request to an agent. The web UI needs this, because it may only send requests to its own origin.
    private static func forward(_ call: SimCall) throws -> SimResult {
        let parts = call.request.rawPath.split(separator: "/", maxSplits: 4)
        guard parts.count == 5,
            let agent = call.cluster.agents.first(where: { $0.name == parts[3] })
        else {
            throw ConsulError.notFound("unknown agent: see /sim/v1/cluster for the list of agents")
        }

        var request = call.requestForAgent(at: "/" + parts[4])
        request.userAgent = request.isFromHelper ? request.userAgent : Request.forwardedUserAgent
        return .command(.forward(request, agent: agent.number))
    }
}
