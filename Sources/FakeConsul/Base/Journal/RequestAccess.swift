// SPDX-License-Identifier: MIT

/// The meaning of a request or a DNS query, according to its endpoint. It is known even if the request never gets
/// there. The rules and the search read this instead of a path.
///
/// Equal requests share an instance, which doesn't change once its endpoint has described it.
package final class RequestAccess: Hashable, @unchecked Sendable {
    let requestClass: RequestClass
    /// The method and the route, such as `GET /v1/kv/`.
    var endpoint: String
    /// Equal for requests that do the same with the same data, whether they block or not.
    package internal(set) var target: String
    /// The part of the target that the path doesn't show, such as ` in dc2`.
    private(set) var qualifier = ""
    package internal(set) var datacenter: String
    /// Empty if the request is invalid, or concerns other data, such as ACLs.
    package internal(set) var operations: [DataOperation] = []

    package internal(set) var isRead: Bool
    /// The longest time for which it blocks, with Consul's jitter; zero unless it is a blocking query.
    package internal(set) var wait = Duration.zero
    /// False if the agent responds by itself. With ACLs, it may still ask a server for the token.
    package internal(set) var usesServers = false
    /// True if the client accepts the data of a follower or a cache.
    var allowsStale = false
    /// True if the response never ends.
    var isStream = false
    /// True for a DNS query whose answer has no ports.
    package internal(set) var omitsPorts = false
    /// The names of the parameters, for telling apart the ways in which a client asks for one target.
    var parameters = ""
    /// The request to which Consul redirects the client.
    var redirect: RequestAccess?

    init(_ method: HTTPMethod, path: String, query: QueryParameters, datacenter: String) {
        requestClass = RequestClass(method: method, rawPath: path, query: query)
        endpoint = method.name
        target = method.name + " " + path
        isRead = method == .get || method == .dns
        self.datacenter = datacenter
    }

    /// Equal for the repetitions of a request, even if each writes a new key.
    package var series: String { isRead ? target : requestClass.text }

    /// The path of the same requests for any key or name, such as `/v1/kv/*`.
    package var generalPath: String { requestClass.generalized.path }

    package var isBlocking: Bool { wait > .zero }
    /// True if its writes take effect only if a condition holds or a lock is free.
    var mayBeDeclined: Bool { has { $0.isConditional || $0.isAcquire } }

    /// Returns true if any of its operations meets the condition.
    package func has(_ condition: (DataOperation) -> Bool) -> Bool {
        operations.contains(where: condition)
    }

    func qualify(with text: String) {
        qualifier += text
        target += text
    }

    package static func == (a: RequestAccess, b: RequestAccess) -> Bool {
        a.target == b.target && a.operations == b.operations && a.wait == b.wait
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(target)
    }
}
