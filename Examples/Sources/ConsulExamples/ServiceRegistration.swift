// SPDX-License-Identifier: MIT

/// Keeps a service with an HTTP check registered, and deregisters it when the program stops.
public struct ServiceRegistration<ClockType: Clock<Duration>>: Sendable {
    private let name: String
    private let port: Int
    private let client: ConsulClient<ClockType>
    private let stops = AsyncStream<Never>.makeStream()

    /// Creates the registration of a service that answers `GET /health` at the port.
    public init(_ name: String, port: Int, transport: any ConsulTransport, clock: ClockType) {
        self.name = name
        self.port = port
        client = ConsulClient(transport: transport, clock: clock)
    }

    /// Returns the HTTP status for a request to the service's port.
    public func status(forPath path: String) -> Int {
        path == "/health" ? 200 : 404
    }

    /// Makes `run` deregister the service and return.
    public func stop() {
        stops.continuation.finish()
    }

    /// Runs until `stop` is called.
    public func run() async {
        await withTaskGroup { group in
            group.addTask { await keepRegistered() }
            for await _ in stops.stream {}
            group.cancelAll()
        }

        // If this fails, the check turns critical, so clients still stop calling.
        _ = await send("PUT", "deregister/\(name.pathEncoded)")
    }

    private func keepRegistered() async {
        let check = #"{"HTTP": "http://localhost:\#(port)/health", "Interval": "5s"}"#
        var isRegistered = false
        while !Task.isCancelled {
            // An agent that has been replaced has forgotten its services.
            if isRegistered {
                isRegistered = await send("GET", name.pathEncoded) != 404
            }
            if !isRegistered {
                let service = #"{"Name": "\#(name)", "Port": \#(port), "Check": \#(check)}"#
                isRegistered = await send("PUT", "register", body: service) == 200
            }
            try? await client.clock.sleep(for: .seconds(5))
        }
    }

    /// Returns the status; nil without a response.
    private func send(_ method: String, _ path: String, body: String = "") async -> Int? {
        try? await client.send(method, "/v1/agent/service/" + path, body: body, timeout: .seconds(10)).status
    }
}
