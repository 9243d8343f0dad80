// SPDX-License-Identifier: MIT

/// The connection, timeout and result of a task, on the real network or on a simulated one.
protocol TaskContext<Result>: AnyObject {
    associatedtype Result

    var timeout: Duration { get }
    /// Go's error message if the timeout expires while connecting, or later.
    var timeoutMessage: String { get }
    /// Returns the value of an environment variable.
    var environment: (String) -> String? { get }
    var hasConnection: Bool { get }
    /// True if the server responded to the TLS handshake in plain HTTP.
    var gotPlainHTTP: Bool { get }

    /// Starts the timeout. Calls `action` if the task has not ended by then.
    func startTimeout(_ action: @escaping () -> Void)

    /// - Parameter failed: receives Go's error message if the connection can't be opened.
    func connect(_ dial: Dial, failed: @escaping (String) -> Void, _ onEvent: @escaping (SocketStream.Event) -> Void)

    /// Sends bytes on the open connection, if there is one.
    func send(_ bytes: [UInt8])

    func closeConnection()

    /// Ends the task and reports the result. Later calls do nothing.
    func finish(_ result: Result)

    /// Ends the task without a result.
    func end()
}

/// A TCP connection to open.
struct Dial {
    /// `host:port`
    let address: String
    /// The time for trying all of the host's addresses.
    let timeout: Duration
    var tls: ProbeTLS?
    /// The protocols to offer with TLS (ALPN).
    var protocols: [String] = []
    var proxy: ProxyHandshake?
    var firstBytes: [UInt8]?
}

extension TaskContext where Result == ProbeResult {
    func finish(_ status: HealthStatus, _ output: String) {
        finish(ProbeResult(status: status, output: output))
    }
}
