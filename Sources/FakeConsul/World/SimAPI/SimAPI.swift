// SPDX-License-Identifier: MIT

/// The HTTP API of the simulation itself. It has its own address, apart from the agents' ports, so that no fault can
/// close it. No simulated process is involved.
enum SimAPI {
    /// One method of a path. A path that ends in a slash is followed by an ID or a name. `Shell/WebUI/openapi.json`
    /// describes them all.
    typealias Operation = (method: HTTPMethod, path: String, handle: @Sendable (SimCall) throws -> SimResult)

    static let operations = [
        SimClockEndpoint.operations,
        SimDataEndpoint.operations,
        SimFaultEndpoint.operations,
        SimJournalEndpoint.operations,
        SimTestEndpoint.operations,
        SimWorldEndpoint.operations,
    ].flatMap { $0 }

    static func bodyLimit(path: [UInt8]) -> Int {
        path.elementsEqual(SimWorldEndpoint.recordings.utf8) ? 64 << 20 : 8 << 20
    }

    /// Handles a request. The response is emitted as an effect, either immediately or after the shell has performed a
    /// control command.
    static func received(_ request: Request, id: RequestID, access: SimAccess, world: World) {
        let cluster = world.cluster
        let gzip = request.headers[.acceptEncoding].map(AcceptEncoding.acceptsGzip) ?? false
        let respond = { (makeReply: () throws -> Reply) in response(gzip: gzip, makeReply) }

        do {
            let path = String(decoding: request.path, as: UTF8.self)
            let asset = request.method == .get ? BuiltInFile.simulation(path) : nil
            if let rejection = access.rejectionReason(of: request, isWebUI: asset != nil) {
                throw ConsulError(.forbidden, rejection)
            }
            if let asset {
                return cluster.effects.append(.respond(id, asset.response))
            }

            let operations = try operations(at: path)
            guard let operation = operations.first(where: { $0.method == request.method }) else {
                let rejection = Reply.methodNotAllowed(request.method, allowed: operations.map(\.method.name))
                return cluster.effects.append(.respond(id, respond { rejection }))
            }

            if let text = request.headers[.simWithin], (try? GoDuration.parse(text)) == nil {
                throw FakeConsulError("must be a duration, not \(GoQuote.quote(text))", field: "X-Sim-Within")
            }

            let tail = String(path.dropFirst(operation.path.count))
            let call = SimCall(request: request, tail: tail, world: world)
            let result = try operation.handle(call)
            if request.remoteAddress != Request.inProcessAddress, let reject = world.rejectControl {
                let reason: String? =
                    switch result {
                    case .command(.reset): reject(true)
                    case .operation(.inject), .operation(.undo), .operation(.heal), .operation(.elect): reject(false)
                    case .command(.task(.endTest)): reject(false)
                    default: nil
                    }
                try reason.map { throw ConsulError(.conflict, $0) }
            }

            switch result {
            case .reply(let reply):
                cluster.effects.append(.respond(id, respond { reply }))
            case .operation(let operation):
                // The world responds, also with an error.
                let result = try? world.perform(operation, for: id)
                if case .inject = operation, request.query["allow_inconclusive"] != "true" {
                    world.test.unjudgedFaults.formUnion(result?.faults.map(\.id) ?? [])
                }
            case .command(let command):
                if let replicate = world.replicate, request.method != .get {
                    // The request is authorized, so other processes don't need its token.
                    var shared = request
                    shared.headers = HTTPHeaders()
                    return replicate(.driverRequest(shared, id))
                }

                cluster.effects.append(
                    .control(id, command) { outcome in
                        respond { .json(try outcome.get()) }
                    }
                )
            }
        } catch {
            cluster.effects.append(.respond(id, respond { throw error }))
        }
    }

    /// Returns the response for a reply, or for the error that the closure throws.
    static func response(gzip: Bool = false, _ makeReply: () throws -> Reply) -> Response {
        let format = ResponseFormat(pretty: true, gzip: gzip)
        do {
            return QueryMetadata.response(try makeReply(), format: format)
        } catch {
            let rejection = error as? ConsulError ?? .badRequest("\(error)")
            return QueryMetadata.response(Reply(rejection.status, body: .text(rejection.message)), format: format)
        }
    }

    static func response(to operation: ControlOperation, _ result: ControlResult) -> Response {
        response {
            switch operation {
            case .undo(let id) where result.faults.isEmpty: throw SimFaultEndpoint.unknown(id.description)
            case .inject, .undo: .json(result.faults[0])
            case .heal, .beginRun, .injectSchedule, .addInstances, .addApplication, .exitApplication, .edit:
                .json(result.faults)
            case .addToken: .json(["token": result.token] as JSONMembers)
            case .elect: .json(["agents": result.candidates] as JSONMembers)
            case .clearJournal: .json(["deleted": result.deletedEntries] as JSONMembers)
            }
        }
    }

    private static func operations(at path: String) throws(ConsulError) -> [Operation] {
        let matching = operations.filter { operation in
            operation.path.hasSuffix("/")
                ? path.hasPrefix(operation.path) && path != operation.path
                : path == operation.path
        }

        guard matching.isEmpty else { return matching }

        throw .notFound(
            "\(GoQuote.quote(path)) is not part of the simulation's API, which /sim/v1/openapi.json describes. "
                + "Consul's own API is served by the agents: /sim/v1/cluster lists their addresses."
        )
    }
}

struct SimCall {
    let request: Request
    /// The ID or name at the path's end.
    let tail: String
    let world: World
    var cluster: Cluster { world.cluster }

    var query: QueryParameters { request.query }

    func body() throws(FakeConsulError) -> [UInt8] {
        if let fault = request.bodyError {
            throw FakeConsulError("invalid request body: \(fault.goMessage)")
        }
        return request.body
    }

    /// Returns a parameter that counts something, or the default if it is missing.
    func count(_ name: String, default fallback: Int) throws(FakeConsulError) -> Int {
        guard let text = query[name] else { return fallback }
        if let number = Int(text), number >= 0 {
            return number
        }
        throw FakeConsulError("\(name): must be a non-negative integer, not \(GoQuote.quote(text))")
    }

    /// Returns the request with another path, and without the headers that are for the simulation.
    func requestForAgent(at path: String) -> Request {
        var request = request
        request.rawPath = path
        request.path = PercentEncoding.decodePath(Array(path.utf8)) ?? []
        for header in [HTTPHeader.simToken, .simWithin, .authorization, .origin] {
            request.headers[header] = nil
        }
        return request
    }

    /// Returns the body's JSON object. An empty body counts as `{}`.
    func fields() throws -> StrictObject {
        let body = try body()
        let isEmpty = body.allSatisfy { $0 == 0x20 || $0 == 0x0a || $0 == 0x0d || $0 == 0x09 }
        return try isEmpty ? StrictObject(.object([]), at: "") : StrictObject(body)
    }
}

extension World {
    /// Applies an agent's limit to the body of a request that has come through the control API.
    func limitingBody(of original: Request, at agent: Int) -> Request {
        var request = original
        if request.body.count > api.bodyLimit(path: request.path, at: cluster.agents[agent]) {
            request.body = []
            request.bodyError = .tooLong
        }
        return request
    }
}

enum SimResult {
    case reply(Reply)
    /// The world performs the operation, and responds with its result.
    case operation(ControlOperation)
    /// The shell performs the command after this turn, and responds with the state of the clock.
    case command(ControlCommand)

    static func json(_ members: JSONMembers) -> SimResult {
        .reply(.json(members))
    }

    static func json(_ value: some JSONWritable) -> SimResult {
        .reply(.json(value))
    }

    static func json(_ values: [some JSONWritable]) -> SimResult {
        .reply(.json(values))
    }

    static func json(_ write: @escaping (inout JSONWriter) -> Void) -> SimResult {
        .reply(.json(write))
    }
}

/// Decides which requests may control the simulation.
///
/// If the simulation has a token, every request needs it. Without one, only a loopback address can be used. There,
/// every local program is allowed, but other websites are not: a browser sends an `Origin`, and a site that uses DNS
/// rebinding sends its own name as `Host`.
struct SimAccess: Sendable {
    /// The value of `simulation.token`; empty for none.
    var token = ""
    var isBeyondLoopback = false

    /// Returns the reason for rejecting the request, or nil if it is allowed.
    ///
    /// - Parameter isWebUI: true for the web UI's static files. They are not secret, and a browser cannot send a token
    ///   for them. The web UI sends the token with its own API requests.
    func rejectionReason(of request: Request, isWebUI: Bool = false) -> String? {
        if !token.isEmpty, isWebUI || isEqual(Self.providedToken(in: request)) {
            return nil
        }

        if isBeyondLoopback || !token.isEmpty {
            return token.isEmpty
                ? "this simulation is reachable from other machines, so it requires a token: start it with -sim-token, "
                    + "and set CONSUL_SIM_TOKEN for its clients"
                : "this simulation requires a token: pass -sim-token, set CONSUL_SIM_TOKEN, "
                    + "or send it in the X-Sim-Token header"
        }

        let host = request.headers[.host] ?? ""
        if !Self.isLoopback(host) {
            return "the Host header names \(GoQuote.quote(host)), not this machine's loopback address: "
                + "to use another name, start the simulation with -sim-token"
        }

        if let origin = request.headers[.origin], origin != "http://" + host {
            return "cross-origin request from \(origin) is not allowed"
        }

        return nil
    }

    /// Returns true if the `Host` header names a loopback address, or is missing, which means the client is not a
    /// browser.
    static func isLoopback(_ host: String) -> Bool {
        if host.isEmpty {
            return true
        }
        let name = IPAddress(host) == nil ? String(Request.host(of: host)) : host
        return name.equalsIgnoringASCIICase("localhost") || IPAddress(name)?.isLoopback ?? false
    }

    private static func providedToken(in request: Request) -> String {
        if let token = request.headers[.simToken] {
            return token
        }
        let authorization = request.headers[.authorization] ?? ""
        return authorization.lowercased().hasPrefix("bearer ") ? String(authorization.dropFirst(7)) : ""
    }

    /// Compares a token with the expected one in constant time.
    private func isEqual(_ providedToken: String) -> Bool {
        let providedToken = Array(providedToken.utf8)
        let token = Array(token.utf8)
        var difference = providedToken.count ^ token.count
        for (index, byte) in token.enumerated() {
            difference |= Int(byte ^ (index < providedToken.count ? providedToken[index] : 0))
        }

        return difference == 0
    }
}

extension HTTPHeader {
    static let origin = HTTPHeader("Origin")
    static let simStart = HTTPHeader("X-Sim-Start")
    static let simToken = HTTPHeader("X-Sim-Token")
    /// The virtual time after which a request that is still waiting for the cluster gets status 408.
    static let simWithin = HTTPHeader("X-Sim-Within")
    /// Marks the web UI's requests to an agent, because a page can't choose its user agent.
    static let simWebUI = HTTPHeader("X-Sim-Web-Ui")
}
