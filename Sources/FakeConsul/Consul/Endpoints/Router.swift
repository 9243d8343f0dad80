// SPDX-License-Identifier: MIT

/// Finds the route of a path, among those that a release has.
struct Router: Sendable {
    enum Match {
        /// The route, and the offset of the tail in the path.
        case route(Route, tailStart: Int)
        /// The path only matches a pattern with a trailing slash, so the client is redirected there.
        case redirectToSlash
        case none
    }

    private let routes: [Route]
    private let tree: PathTree

    init(_ routes: [Route]) {
        self.routes = routes
        tree = PathTree(patterns: routes.map { $0.pattern })
    }

    func match(_ path: [UInt8], _ release: ConsulRelease = .defaultRelease) -> Match {
        switch tree.match(path, where: { release.has(since: routes[$0].change) }) {
        case .pattern(let index, let tailStart): .route(routes[index], tailStart: tailStart)
        case .redirectToSlash: .redirectToSlash
        case .none: .none
        }
    }
}

/// A resource of the API. By convention, its file starts with the routes, followed by a handler for each.
protocol Endpoint {
    static var routes: [Route] { get }
}

/// A path pattern with its methods (`consul agent/http_register.go`). The longest matching pattern applies.
struct Route: Sendable {
    /// Parses a request. It must have no effect, because it also runs for requests that never reach their agent.
    typealias Handler = @Sendable (Call) throws(ConsulError) -> Operation

    let pattern: String
    /// The handlers, in the order of the `Allow` header.
    let handlers: [(method: HTTPMethod, handle: Handler)]
    /// A handler for all methods, which checks the method itself. Nil if `handlers` is used.
    private let anyMethodHandler: Handler?
    private let metrics: [MetricsKey]
    /// The name under which the `client.api` metric counts this route's requests, or nil if they aren't counted.
    let catalogCall: String?
    private(set) var change: Change?

    init(_ pattern: String, countedAs catalogCall: String? = nil, _ handlers: (HTTPMethod, Handler)...) {
        self.pattern = pattern
        self.handlers = handlers
        anyMethodHandler = nil
        metrics = handlers.map { Self.metric($0.0, pattern) }
        self.catalogCall = catalogCall
    }

    init(_ pattern: String, any handle: @escaping Handler) {
        self.pattern = pattern
        handlers = []
        anyMethodHandler = handle
        metrics = []
        catalogCall = nil
    }

    func since(_ change: Change) -> Route {
        var route = self
        route.change = change
        return route
    }

    func handler(of method: HTTPMethod) -> Handler? {
        anyMethodHandler ?? handlers.first { $0.method == method }?.handle
    }

    /// True for routes of Go's profiler, which skip the checks of Consul's API.
    var isProfilerRoute: Bool { pattern.hasPrefix("/debug/") }

    func metric(_ method: HTTPMethod) -> MetricsKey {
        guard let index = handlers.firstIndex(where: { $0.method == method }) else {
            return Self.metric(method, pattern)
        }
        return metrics[index]
    }

    private static func metric(_ method: HTTPMethod, _ pattern: String) -> MetricsKey {
        let path = pattern.utf8.dropFirst().map { $0 == UInt8(ascii: "/") ? UInt8(ascii: "_") : $0 }
        return MetricsKey(.apiHTTP, [method.name, String(decoding: path, as: UTF8.self)])
    }
}

/// An HTTP request as an endpoint sees it: its parameters and body, and the agent that received it.
///
/// It is a class, because debug builds would copy a struct of this size for every access.
final class Call {
    let request: Request
    let agent: Agent
    /// The decoded path after the route's pattern.
    let tail: [UInt8]
    private let caller: Caller
    /// Nil unless the handler runs only to describe the request.
    var access: RequestAccess?

    init(request: Request, from caller: Caller, tail: [UInt8]) {
        self.request = request
        self.caller = caller
        agent = caller.agent
        self.tail = tail
    }

    var tailText: String { String(decoding: tail, as: UTF8.self) }
    var query: QueryParameters { request.query }
    var release: ConsulRelease { agent.identity.release }

    /// Declares what the request does, for the rules and the search.
    func declare(_ operation: @autoclosure () -> DataOperation) {
        access?.operations.append(operation())
    }

    /// Returns the body. Handlers must read it this way, because an unread body can close the connection.
    func readBody() -> [UInt8] {
        caller.closesConnection = false
        return request.body
    }

    /// Like `readBody`, for Go's JSON decoder, which stops reading after the first value or at a syntax error.
    func readJSONBody() -> [UInt8] {
        let firstRead = 512
        guard request.closesConnection(afterReading: firstRead) else { return readBody() }

        do {
            _ = try JSONParser.parse(Array(request.body.prefix(firstRead)))
        } catch {
            if error.message.hasSuffix("EOF") {
                return readBody()
            }
        }

        return request.body
    }

    /// Records that the handler gives up on a chunked body that exceeds its limit (Go's `MaxBytesReader`).
    ///
    /// - Parameter notifiesServer: true if the reader makes the server close the connection. It cannot do so through
    ///   the wrapper that compresses responses.
    func abandonBody(at limit: Int, notifiesServer: Bool) {
        caller.closesConnection =
            notifiesServer && !caller.format.gzip || request.closesConnection(afterReading: limit + 1)
    }
}
