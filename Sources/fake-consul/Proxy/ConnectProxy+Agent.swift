// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

extension ConnectProxy {
    /// Sends a request on a separate thread, and calls `completion` with the response on the loop.
    func request(
        _ method: String,
        _ path: String,
        _ query: [(name: String, value: String)] = [],
        _ body: JSONValue? = nil,
        _ completion: @escaping (Result<JSONValue, any Error>) -> Void
    ) {
        nonisolated(unsafe) let completion = completion
        Threads.start { [self] in
            let response = Result {
                JSONValue.reading(try sendRequest(method, path, query, body?.json ?? []).body) ?? .null
            }
            loop.perform { completion(response) }
        }
    }

    /// Watches a resource with blocking queries, by `index` or `hash`, and passes each new version to `onUpdate` on the
    /// loop.
    ///
    /// - Parameter type: Consul's name for watches of this kind.
    func watch(
        _ type: String,
        _ path: String,
        by parameter: String = "index",
        _ onUpdate: @escaping (JSONValue) -> Void
    ) {
        nonisolated(unsafe) let onUpdate = onUpdate
        Threads.start { [self] in
            var known = ""
            var failures = 0
            while true {
                do {
                    let response = try sendRequest("GET", path, known.isEmpty ? [] : [(parameter, known)], [])
                    failures = 0
                    let new = response.header(parameter == "hash" ? "X-Consul-ContentHash" : "X-Consul-Index") ?? ""
                    if !known.isEmpty, new == known {
                        continue
                    }

                    // If the index has gone back, for example after a restore, start again without one.
                    let isOlder = parameter == "index" && (UInt64(new) ?? 0) < (UInt64(known) ?? 0)
                    known = isOlder ? "" : new
                    let value = JSONValue.reading(response.body) ?? .null
                    loop.perform { onUpdate(value) }
                } catch {
                    failures += 1
                    let delay = WatchState.retryDelay(afterFailures: failures)
                    loop.perform { [self] in
                        log(
                            .error,
                            "Watch errored",
                            ["type": type, "error": "\(error)", "retry": delay],
                            component: "watch"
                        )
                    }

                    known = ""
                    sleep(UInt32(delay.components.seconds))
                }
            }
        }
    }

    struct Instance {
        let address: String
        let service: String
        let datacenter: String

        fileprivate init(_ entry: JSONValue) throws {
            let node = entry["Node"] ?? .null
            let instance = entry["Service"] ?? .null
            let isNative = instance["Connect"]?["Native"] == .bool(true)
            service = isNative ? instance.text("Service") : instance["Proxy"]?.text("DestinationServiceName") ?? ""

            if service.isEmpty {
                throw IOError("not a valid connect service")
            }

            let host = instance.text("Address").isEmpty ? node.text("Address") : instance.text("Address")
            address = host.withPort(instance.text("Port"))
            datacenter = node.text("Datacenter")
        }
    }

    /// Finds a random healthy instance of an upstream.
    func resolve(_ upstream: Upstream, _ completion: @escaping (Result<Instance, any Error>) -> Void) {
        let name = PercentEncoding.encodePath(upstream.name)
        let path = upstream.isQuery ? "/v1/query/\(name)/execute" : "/v1/health/connect/\(name)"
        let datacenter = upstream.datacenter.isEmpty ? [] : [(name: "dc", value: upstream.datacenter)]
        request(
            "GET",
            path,
            datacenter + [("connect", "true"), ("passing", "1"), ("stale", "")]
        ) { result in
            completion(
                result.flatMap { result in
                    guard let entry = (upstream.isQuery ? result["Nodes"] : result)?.elements.randomElement() else {
                        return .failure(IOError("no healthy instances found"))
                    }
                    return Result { try Instance(entry) }
                }
            )
        }
    }

    /// Registers the proxy as a service, and passes the service's TTL check while the proxy runs. If that fails,
    /// registers the service again.
    func keepRegistered(_ service: JSONValue) {
        request("PUT", "/v1/agent/service/register", [], service) { [self] response in
            switch response {
            case .failure(let error):
                log(.warn, "Failed to register Consul service", ["error": "\(error)"])
            case .success:
                log(.info, "registered Consul service", ["service": service.text("ID")])
            }

            passCheck(of: service)
        }
    }

    private func passCheck(of service: JSONValue) {
        loop.schedule(after: .seconds(10)) { [self] in
            let id = service["Check"]?.text("CheckID") ?? ""
            request(
                "PUT",
                "/v1/agent/check/pass/" + PercentEncoding.encodePath(id),
                [("note", "")]
            ) { [self] response in
                guard case .failure(let error) = response else { return passCheck(of: service) }
                log(.warn, "heartbeat failed", ["error": "\(error)"])
                keepRegistered(service)
            }
        }
    }

    /// Deregisters the proxy after it has stopped.
    func deregister(_ service: JSONValue) {
        log(.info, "stop request received, deregistering")
        let path = "/v1/agent/service/deregister/" + PercentEncoding.encodePath(service.text("ID"))
        for _ in 0..<3 {
            do {
                _ = try sendRequest("PUT", path, [], [])
                return
            } catch {
                log(.warn, "service deregister failed", ["error": "\(error)"])
                usleep(500_000)
            }
        }
    }

    /// A proxy's settings, read from the JSON of `/v1/agent/service/:id`.
    struct Settings {
        /// The name of the service, the host of the listener, and the address of the service's application.
        let service, host, application: String
        let port: UInt16
        let connectTimeout, handshakeTimeout: Duration
        let upstreams: [Upstream]

        init(_ registered: JSONValue) {
            let proxy = registered["Proxy"] ?? .null
            service = proxy.text("DestinationServiceName")
            host = registered.text("Address").isEmpty ? "0.0.0.0" : registered.text("Address")
            port = UInt16(registered.text("Port")) ?? 0

            // `consul connect proxy` has one flag for both host and port.
            let local = proxy.text("LocalServiceAddress")
            let localPort = proxy.text("LocalServicePort")
            application = localPort.isEmpty ? local : local.withPort(localPort)
            connectTimeout = proxy.configuredTimeout("local_connect_timeout_ms") ?? .seconds(1)
            handshakeTimeout = proxy.configuredTimeout("handshake_timeout_ms") ?? .seconds(10)
            upstreams = proxy["Upstreams"]?.elements.map(Upstream.init) ?? []
        }
    }

    /// Another service or a prepared query, which applications reach at a local address.
    struct Upstream {
        let name: String
        let datacenter: String
        let host: String
        let port: UInt16
        let isQuery: Bool
        let connectTimeout: Duration

        fileprivate init(_ json: JSONValue) {
            name = json.text("DestinationName")
            isQuery = json.text("DestinationType") == "prepared_query"
            datacenter = json.text("Datacenter")
            host = json.text("LocalBindAddress").isEmpty ? "127.0.0.1" : json.text("LocalBindAddress")
            port = UInt16(json.text("LocalBindPort")) ?? 0
            connectTimeout = json.configuredTimeout("connect_timeout_ms") ?? .seconds(10)
        }
    }
}

extension JSONValue {
    /// Returns a timeout from the `Config` of a proxy or an upstream, or nil if it is not a positive number.
    fileprivate func configuredTimeout(_ key: String) -> Duration? {
        guard let milliseconds = self["Config"].flatMap({ Int($0.text(key)) }), milliseconds > 0 else { return nil }
        return .milliseconds(Int32(clamping: milliseconds))
    }
}
