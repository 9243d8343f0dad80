// SPDX-License-Identifier: MIT

/// The HTTP API of every agent (`consul agent/http.go handler`, `wrap`).
struct HTTPAPI {
    /// The API's endpoints, except those in `Mesh`. To add one, create a file and list it here.
    static var endpoints: [any Endpoint.Type] {
        [
            ACLAuthMethodEndpoint.self,
            ACLAuthorizeEndpoint.self,
            ACLBindingRuleEndpoint.self,
            ACLBootstrapEndpoint.self,
            ACLLoginEndpoint.self,
            ACLPolicyEndpoint.self,
            ACLRoleEndpoint.self,
            ACLTemplatedPolicyEndpoint.self,
            ACLTokenEndpoint.self,
            AgentTokenEndpoint.self,
            AgentCheckEndpoint.self,
            AgentHealthEndpoint.self,
            AgentMaintenanceEndpoint.self,
            AgentMembersEndpoint.self,
            AgentMetricsEndpoint.self,
            AgentMonitorEndpoint.self,
            AgentSelfEndpoint.self,
            AgentServiceEndpoint.self,
            CatalogEndpoint.self,
            ConfigEndpoint.self,
            CoordinateEndpoint.self,
            DebugEndpoint.self,
            EventEndpoint.self,
            HealthEndpoint.self,
            KVEndpoint.self,
            OperatorEndpoint.self,
            OperatorKeyringEndpoint.self,
            OperatorUsageEndpoint.self,
            PreparedQueryEndpoint.self,
            SessionEndpoint.self,
            SnapshotEndpoint.self,
            StatusEndpoint.self,
            TransactionEndpoint.self,
            UIEndpoint.self,
            UIMetricsEndpoint.self,
        ]
    }

    let cluster: Cluster
    let router: Router

    /// Handles a request to an agent. The cluster emits the response as an effect, immediately or later.
    func received(_ request: Request, id: RequestID, at agent: Agent) {
        if request.path.contains(where: { $0 < 0x20 || $0 >= 0x7f }),
            !agent.requests.disablesUnprintableFilter,
            !GoQuote.isPrintable(request.path)
        {
            return respond(with: Response(status: .badRequest), to: request, id: id, from: agent)
        }

        switch destination(of: request, at: agent) {
        case .redirect(let path):
            respond(with: Redirect.ofMux(to: path, for: request, at: agent), to: request, id: id, from: agent)
        case .route(let route, let tailStart):
            run(route, for: request, id: id, at: agent, tailStart: tailStart)
        case .indexPage:
            respond(with: IndexPage.response(for: request, at: agent), to: request, id: id, from: agent)
        }
    }

    enum Destination {
        case route(Route, tailStart: Int)
        /// The clean path, percent-encoded.
        case redirect(String)
        case indexPage
    }

    func destination(of request: Request, at agent: Agent) -> Destination {
        // Since Go 1.22, the mux leaves escapes as they are. A redirect then escapes them again.
        let hasEscapes = request.path.count < request.rawPath.utf8.count
        let keepsEscapes = hasEscapes && agent.identity.release.has(.keysAsWritten)
        let path = keepsEscapes ? Array(request.rawPath.utf8) : request.path
        let clean = GoPath.clean(path)

        return switch router.match(clean, agent.identity.release) {
        case .redirectToSlash: .redirect(PercentEncoding.encodePath(clean + [UInt8(ascii: "/")]))
        case _ where clean != path: .redirect(PercentEncoding.encodePath(clean))
        case .route(let route, let tailStart): .route(route, tailStart: tailStart)
        case .none: .indexPage
        }
    }

    private static let snapshotPath = Array("/v1/snapshot".utf8)

    func bodyLimit(path: [UInt8], at agent: Agent) -> Int {
        path.hasSameBytes(as: Self.snapshotPath) ? SnapshotEndpoint.bodyLimit : agent.requests.bodyLimit
    }

    /// Returns the limit for a body that has yet to arrive. A client gets no `100 Continue` for a value or a
    /// transaction whose declared length is too large.
    func bodyLimit(for head: RequestHead, at agent: Agent) -> Int {
        let request = head.request
        if request.expectsContinue, request.contentLength > 0 {
            let limits = agent.configuration.limits
            if request.rawPath.hasPrefix("/v1/kv/") {
                return limits.kvMaxValueSize
            }
            if request.rawPath == "/v1/txn" {
                return max(limits.kvMaxValueSize, limits.txnMaxRequestLength)
            }
        }

        return bodyLimit(path: request.path, at: agent)
    }

    private func run(
        _ route: Route,
        for request: Request,
        id: RequestID,
        at agent: Agent,
        tailStart: Int
    ) {
        let wantsPretty = request.query.has("pretty")
        let format = ResponseFormat(
            pretty: wantsPretty || agent.requests.prettyPrintsResponses,
            omitsNewline: !wantsPretty && agent.identity.release.has(.noDevNewline),
            gzip: request.headers[.acceptEncoding].map(AcceptEncoding.acceptsGzip) ?? false
        )

        let caller = Caller(
            id: id,
            agent: agent,
            format: format,
            path: request.rawPath,
            query: request.rawQuery,
            client: Caller.Client(
                method: request.method,
                address: request.remoteAddress,
                contentType: request.method == .delete ? request.headers[.contentType] : nil
            ),
            startedAt: cluster.now,
            metric: route.metric(request.method)
        )

        caller.closesConnection = request.closesConnection(afterReading: 0)
        caller.bodySize = request.body.count
        warnAboutMistakes(in: request, to: route, at: agent)
        if let reply = earlyReply(route, request, at: agent) {
            return cluster.submit(.reply(reply), from: caller)
        }

        guard let handle = route.handler(of: request.method) else {
            let reply = Reply.methodNotAllowed(request.method, allowed: allowedMethods(of: route))
            return cluster.submit(.reply(reply), from: caller)
        }

        let call = Call(request: request, from: caller, tail: request.path.bytes(from: tailStart))
        if let name = route.catalogCall {
            agent.metrics.count(.clientAPI, [name, agent.identity.nodeName], at: cluster.now)
        }

        do {
            try rejectLargeBody(call, of: route)
            let operation = try handle(call)
            caller.catalogCall = route.catalogCall
            cluster.submit(operation, from: caller)
        } catch {
            cluster.respond(with: error, to: caller)
        }
    }

    // MARK: Before the handler

    private func warnAboutMistakes(in request: Request, to route: Route, at agent: Agent) {
        let hasToken = request.query.has("token")
        let hasUnusedBody = request.contentLength > 0 && request.method == .get
        guard hasToken || hasUnusedBody, !route.isProfilerRoute, !request.query.isMalformed else { return }

        var url: String { Redaction.url(path: request.rawPath, query: request.rawQuery) }
        if hasToken {
            let message =
                "This request used the token query parameter which is deprecated and will be removed in a future "
                + "Consul version"
            cluster.log(.warn, AgentLog.Line("agent.http", message, ["logUrl": url]), of: agent)
        }

        if hasUnusedBody, route.handler(of: .get) != nil, !agent.requests.blocks(request.path) {
            let message =
                "GET request has a non-empty body that will be ignored; check whether parameters meant for the query "
                + "string were accidentally placed in the body"
            let line = AgentLog.Line("agent.http", message, ["url": url, "from": request.remoteAddress])
            cluster.log(.warn, line, of: agent)
        }
    }

    /// Returns the reply to a request that must not reach a handler, or nil. The checks are in Consul's order.
    private func earlyReply(_ route: Route, _ request: Request, at agent: Agent) -> Reply? {
        if route.isProfilerRoute {
            return nil
        }

        if request.query.isMalformed {
            return Reply(
                .internalServerError,
                body: agent.identity.release.has(.typeWithoutBody) ? .text("") : .none
            )
        }

        if agent.requests.blocks(request.path) {
            return Reply(.forbidden, body: .text("Endpoint is blocked by agent configuration"))
        }

        if request.method == .options && !route.handlers.isEmpty {
            var reply = Reply.empty
            reply.headers.add(.allow, allowedMethods(of: route).joined(separator: ","))
            return reply
        }

        let writes = request.method != .get && request.method != .head
        if writes, !agent.requests.allowsWrites(from: request.remoteAddress) {
            return Reply(.forbidden, body: .text("Access is restricted"))
        }

        return nil
    }

    /// The agent endpoints that had a body size limit before Consul introduced a general one.
    private static let limitedPatterns = [
        "/v1/agent/check/register",
        "/v1/agent/check/update/",
        "/v1/agent/service/register",
        "/v1/agent/connect/authorize",
    ]

    private static let exemptPatterns = ["/v1/kv/", "/v1/txn", "/v1/snapshot"]

    private func rejectLargeBody(_ call: Call, of route: Route) throws(ConsulError) {
        let size = max(call.request.contentLength, call.request.body.count)
        guard size > 0, call.release.has(.agentBodyLimit) else { return }

        let isLimited =
            call.release.has(.bodyLimit)
            ? !Self.exemptPatterns.contains(route.pattern)
            : Self.limitedPatterns.contains(route.pattern)

        let limit = call.agent.configuration.limits.httpMaxRequestBodySize
        if isLimited && size > limit {
            throw .bodyTooLarge(limit: limit)
        }
    }

    private func allowedMethods(of route: Route) -> [String] {
        ["OPTIONS"] + route.handlers.map(\.method.name)
    }

    // MARK: Outside the API

    /// Responds without reading the request's body.
    private func respond(with response: Response, to request: Request, id: RequestID, from agent: Agent) {
        var response = response
        if request.closesConnection(afterReading: 0) {
            response.headers[.connection] = "close"
        }
        cluster.respond(with: response, to: id, from: agent)
    }
}

extension Redirect {
    /// Returns the redirect of Go's `ServeMux`, which is temporary since Go 1.26.
    static func ofMux(to path: String, for request: Request, at agent: Agent) -> Response {
        let location = request.rawQuery.isEmpty ? path : path + "?" + request.rawQuery
        return response(
            to: location,
            for: request.method,
            isTemporary: agent.identity.release.has(.temporaryRedirects)
        )
    }
}
