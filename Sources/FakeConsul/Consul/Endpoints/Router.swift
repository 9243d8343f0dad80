// SPDX-License-Identifier: MIT

/// Finds the route of a path as Go's `ServeMux` does. A pattern that ends with `/` matches everything below it, and the
/// longest match applies.
///
/// The routes are in a tree of path segments, so that a lookup does not allocate.
struct Router {
    private final class Node {
        let segment: [UInt8]
        var children: [Node] = []
        /// The route whose pattern ends here without a slash.
        var exact: Route?
        /// The route whose pattern ends here with a slash.
        var subtree: Route?

        init(_ segment: [UInt8]) {
            self.segment = segment
        }

        func child(_ name: ArraySlice<UInt8>) -> Node? {
            children.first { $0.segment.elementsEqual(name) }
        }
    }

    enum Match {
        /// The route, and the offset of the tail in the path.
        case route(Route, tailStart: Int)
        /// The path only matches a pattern with a trailing slash, so the client is redirected there.
        case redirectToSlash
        case none
    }

    private let root = Node([])

    init(_ routes: [Route]) {
        for route in routes {
            insert(route)
        }
    }

    private func insert(_ route: Route) {
        var node = root
        for part in route.pattern.utf8.split(separator: UInt8(ascii: "/")) {
            let segment = Array(part)
            if let child = node.child(segment[...]) {
                node = child
            } else {
                let child = Node(segment)
                node.children.append(child)
                node = child
            }
        }

        if route.pattern.hasSuffix("/") {
            node.subtree = route
        } else {
            node.exact = route
        }
    }

    func match(_ path: [UInt8], _ release: ConsulRelease = .defaultRelease) -> Match {
        func isKnown(_ route: Route) -> Bool {
            release.has(since: route.change)
        }

        var node = root
        var best: (route: Route, tailStart: Int)?
        var start = 1
        while start <= path.count {
            let end = path[start...].firstIndex(of: UInt8(ascii: "/")) ?? path.count
            guard let child = node.child(path[start..<end]) else { break }

            node = child
            if end == path.count {
                if let route = node.exact, isKnown(route) {
                    return .route(route, tailStart: end)
                }
                return node.subtree.map(isKnown) == true ? .redirectToSlash : found(best)
            }

            if let route = node.subtree, isKnown(route) {
                best = (route, end + 1)
            }

            start = end + 1
        }

        return found(best)
    }

    private func found(_ best: (route: Route, tailStart: Int)?) -> Match {
        best.map { .route($0.route, tailStart: $0.tailStart) } ?? .none
    }
}

/// A resource of the API. By convention, its file starts with the routes, followed by a handler for each.
protocol Endpoint {
    static var routes: [Route] { get }
}

/// A path pattern with its methods (`consul agent/http_register.go`). The longest matching pattern applies.
struct Route: Sendable {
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
        handlers.firstIndex { $0.method == method }.map { metrics[$0] } ?? Self.metric(method, pattern)
    }

    private static func metric(_ method: HTTPMethod, _ pattern: String) -> MetricsKey {
        let path = pattern.utf8.dropFirst().map { $0 == UInt8(ascii: "/") ? UInt8(ascii: "_") : $0 }
        return MetricsKey(.apiHTTP, [method.name, String(decoding: path, as: UTF8.self)])
    }
}

/// An HTTP request as an endpoint sees it: its parameters and body, and the agent that received it.
struct Call {
    let request: Request
    let agent: Agent
    /// The decoded path after the route's pattern.
    let tail: [UInt8]

    var tailText: String { String(decoding: tail, as: UTF8.self) }
    var query: QueryParameters { request.query }
    var release: ConsulRelease { agent.identity.release }
}
