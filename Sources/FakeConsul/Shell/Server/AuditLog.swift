// SPDX-License-Identifier: MIT

/// Writes HTTP API requests and their response statuses to the configured sinks (Consul Enterprise's `audit`). If
/// writing to a sink fails, the agent logs the error once, and drops events until the sink works again.
final class AuditLog: EventLoop.Participant {
    private weak var host: Host?
    private var sinks: [(name: String, file: RotatingFile)] = []
    private var random: SeededRandom
    private var openEvents: [RequestID: AuditEvent] = [:]
    private var pendingLines: [[UInt8]] = []

    init(of host: Host, _ settings: AgentConfiguration.Audit) {
        self.host = host
        random = host.world.cluster.random.fork("audit")
        for sink in settings.sinks {
            add(sink, clock: host.loop.clock)
        }
    }

    private func add(_ sink: AgentConfiguration.Audit.Sink, clock: WallClock) {
        let rotates = sink.rotateBytes > 0 || sink.rotateDuration > .zero
        let limits = RotatingFile.Limits(
            bytes: sink.rotateBytes,
            age: sink.rotateDuration,
            files: rotates ? sink.rotateMaxFiles : 0,
            hasTimestampInName: rotates,
            mode: .init(truncatingIfNeeded: sink.mode)
        )

        do throws(IOError) {
            if let slash = sink.path.lastIndex(of: "/") {
                try Files.makeDirectories(String(sink.path[...slash]), mode: 0o755)
            }

            let file = try RotatingFile(sink.path, defaultName: "audit.json", limits) { clock.now }
            sinks.append((sink.name, file))
        } catch {
            fail(sink.name, error)
        }
    }

    private func fail(_ sink: String, _ error: IOError) {
        guard let host else { return }

        let line = AgentLog.Line(
            "agent.audit",
            "failed to write to sink",
            ["sink": sink, "error": error.message]
        )
        host.world.cluster.log(.error, line, of: host.ownAgent(0))
    }

    func recordRequest(_ request: Request, id: RequestID, at agent: Agent, time: Instant) {
        guard !sinks.isEmpty, request.path.starts(with: "/v1/".utf8) else { return }

        let event = AuditEvent(
            id: random.uuid(),
            time: time,
            identity: identity(of: request, at: agent),
            method: request.method.name,
            endpoint: Redaction.url(path: request.rawPath, query: request.rawQuery),
            client: request.remoteAddress,
            userAgent: request.headers[.userAgent] ?? "",
            host: request.headers[.host] ?? ""
        )

        openEvents[id] = event
        pendingLines.append(event.line(.start, at: time))
    }

    /// Records a response, or the start of a streamed response.
    func recordResponse(_ id: RequestID, _ status: Int, time: Instant) {
        guard let event = openEvents.removeValue(forKey: id) else { return }
        pendingLines.append(event.line(.complete, at: time, status: status))
    }

    func discardRequest(_ id: RequestID) {
        openEvents[id] = nil
    }

    /// Returns the identity of a request's token, if the agent is a server and knows it. A client agent does not query
    /// the servers, because logging must not change the simulation.
    private func identity(of request: Request, at agent: Agent) -> AuditEvent.Identity {
        let sent = request.sentToken.isEmpty ? agent.tokens.user : request.sentToken
        if let token = agent.server?.store.acl.token(secret: sent.isEmpty ? ACLToken.anonymousSecret : sent) {
            return AuditEvent.Identity(
                accessorID: token.accessorID,
                description: token.description,
                createdAt: token.createTime == .zeroValue ? nil : token.createTime
            )
        }

        guard sent.isEmpty || !agent.configuration.acl.isEnabled else { return AuditEvent.Identity() }
        return AuditEvent.Identity(accessorID: Authorizer.anonymousID, description: "Anonymous Token")
    }

    func flush() {
        guard !pendingLines.isEmpty else { return }

        let lines = pendingLines.takeAll()
        for (name, file) in sinks {
            if let error = file.writeOrDrop(lines) {
                fail(name, error)
            }
        }
    }
}

/// An HTTP request in Consul Enterprise's audit log, which has one line for the request and one for the response.
struct AuditEvent {
    enum Stage: String {
        case start = "OperationStart"
        case complete = "OperationComplete"
    }

    /// The identity of the request's token. The fields are empty if the token is unknown.
    struct Identity {
        var accessorID = ""
        var description = ""
        var createdAt: Instant?
    }

    /// The same for both events of a request.
    var id: String
    /// The time at which the request arrived.
    var time: Instant
    var identity = Identity()
    var method: String
    /// The path and the query, without the token.
    var endpoint: String
    var client: String
    var userAgent: String
    var host: String

    /// Returns one line of JSON, with the response status if there is one.
    func line(_ stage: Stage, at now: Instant, status: Int? = nil) -> [UInt8] {
        let created: JSONMembers = identity.createdAt.map { ["create_time": $0] } ?? [:]
        let request: JSONMembers = [
            "operation": method,
            "endpoint": endpoint,
            "remote_addr": client,
            "user_agent": userAgent,
            "host": host,
        ]

        let response: JSONMembers = status.map { ["status": String($0)] } ?? [:]
        let payload = JSONValue.object(
            merging: [
                "id": id,
                "version": "1",
                "type": "HTTPEvent",
                "timestamp": time,
                "auth": JSONValue.object(
                    merging: ["accessor_id": identity.accessorID, "description": identity.description],
                    created
                ),
                "request": request,
            ],
            response.isEmpty ? [:] : ["response": response],
            ["stage": stage.rawValue]
        )

        var json = JSONWriter()
        json.members(["created_at": now, "event_type": "audit", "payload": payload])
        return json.bytes + [UInt8(ascii: "\n")]
    }
}
