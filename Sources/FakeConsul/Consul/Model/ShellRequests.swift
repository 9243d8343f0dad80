// SPDX-License-Identifier: MIT

/// Identifies one run of a probe or of a watch's handler, from the core's request to the result.
package struct ProbeID: Hashable, Sendable {
    let number: UInt64

    package init(_ number: UInt64) {
        self.number = number
    }
}

/// A health probe, which the shell runs outside the simulation (`consul agent/checks`).
package struct ProbeRequest: Hashable, Sendable {
    enum Kind: Hashable, Sendable {
        indirect case http(HTTPProbe)
        /// Passes if `host:port` accepts a connection.
        case tcp(address: String, tls: ProbeTLS? = nil)
        /// Passes if `host:port` replies to an empty datagram. Like Consul, it waits without a timeout.
        case udp(address: String)
        /// Passes if the command exits with 0. 1 is a warning, and any other code is critical.
        case script(arguments: [String])
        /// Passes if an HTTP/2 server at `host:port` acknowledges a PING.
        case h2Ping(address: String, tls: ProbeTLS? = nil)
        /// Passes if the gRPC health service at `host:port[/service]` reports SERVING.
        case grpc(target: String, tls: ProbeTLS? = nil)
    }

    var kind: Kind
    /// Zero for the default: 30 s for scripts, 10 s for other kinds.
    var timeout = Duration.zero
    /// The maximum number of output bytes to keep, counted from the end.
    var outputMaxSize = Self.defaultOutputSize

    /// Consul's `checks.DefaultBufSize`.
    static let defaultOutputSize = 4096
}

extension ProbeRequest {
    /// Creates a request whose result has a `page`. Like a probe of Kubernetes, it accepts any certificate.
    package init(
        page url: String,
        method: String = "GET",
        headers: [(name: String, value: String)] = [],
        body: String = "",
        timeout: Duration
    ) {
        let own = headers.map { name, value in
            let words = name.split(separator: "-").map { $0.prefix(1).uppercased() + $0.dropFirst().lowercased() }
            return HTTPProbeHeader(name: words.joined(separator: "-"), values: [value])
        }
        let host = own.value("Host") ?? ""
        let probe = HTTPProbe(
            url: url,
            method: method,
            headers: own.adding(defaults: [
                ("Accept", "*/*"), ("Accept-Encoding", "identity"), ("User-Agent", "fake-consul"),
                ("Content-Type", body.hasPrefix("{") || body.hasPrefix("[") ? "application/json" : nil),
            ]),
            body: body,
            tls: ProbeTLS(skipsVerification: true, serverName: host.cut(at: ":")?.0 ?? host),
            keepsPage: true
        )
        self.init(kind: .http(probe), timeout: timeout, outputMaxSize: 1 << 20)
    }
}

struct HTTPProbe: Hashable, Sendable {
    var url: String
    /// Empty for GET.
    var method = ""
    var headers: [HTTPProbeHeader] = []
    var body = ""
    /// True to evaluate a redirect response instead of following it.
    var disablesRedirects = false
    /// The TLS settings for `https` URLs.
    var tls = ProbeTLS()
    var keepsPage = false
}

struct ProbeTLS: Hashable, Sendable {
    /// True to accept any certificate.
    var skipsVerification = false
    /// The name that the certificate must be valid for; empty for the target's host.
    var serverName = ""
    /// True to present the agent's certificate and trust its CAs (`enable_agent_tls_for_checks`).
    var usesAgentTLS = false
    /// The only CA certificates to trust, in PEM; empty for the default ones.
    var caCertificates = ""
}

struct HTTPProbeHeader: Hashable, Sendable {
    var name: String
    var values: [String]
}

extension ProbeRequest {
    static func defaultTimeout(isScript: Bool) -> Duration {
        .seconds(isScript ? 30 : 10)
    }
}

/// The result of a probe: the check's status, and its output as Consul formats it.
package struct ProbeResult: Hashable, Sendable {
    /// The reason why a probe has no regular result. Such a probe doesn't count towards the check's thresholds.
    enum Interruption: Int, BinaryCodable, Sendable {
        case scriptTimedOut, scriptNotStarted
        /// The shell can't run this kind of probe, so the agent starts no further ones.
        case unsupported
    }

    package var status: HealthStatus
    package var output: String
    var interruption: Interruption?
    /// True if an HTTP response has failed the check. Only the rules need that, so recordings leave it out.
    var isErrorResponse = false
    /// The body of a complete HTTP response. Health checks don't need that.
    package var page: String?
    /// The status of that response.
    package var statusCode: Int?
}

/// Identifies one run of a `consul exec` command.
package struct CommandID: Hashable, Sendable {
    let number: UInt64
}

/// A command that `consul exec` sends to an agent.
package enum RemoteCommand: Equatable, Sendable {
    case program([String])
    /// A shell command line.
    case line(String)
    /// The content of a script, which the shell runs from a file.
    case script([UInt8])
}

/// An instruction from the core to the shell about a remote command.
package enum RemoteCommandAction: Equatable, Sendable {
    case run(RemoteCommand)
    /// Requests the next chunk of output, once the previous one has been stored.
    case readMore
    case kill
}

/// An event of a remote command, which the shell reports to the core.
package enum RemoteCommandEvent: Equatable, Sendable {
    /// The next chunk of output, which is never empty. More follows after `RemoteCommandAction.readMore`.
    case output([UInt8])
    /// The exit status, after all output; -1 after a signal.
    case exit(Int32)
    /// The reason why the command cannot run.
    case failed(String)
}

/// A request that an agent forwards to a server outside the simulation.
package struct RelayRequest: Sendable {
    let url: ClientURL
    let method: HTTPMethod
    /// The value of the `Host` header.
    let host: String
    /// All headers except the hop-by-hop ones.
    let headers: HTTPHeaders
    let body: [UInt8]

    /// Returns the request as HTTP/1.1. The headers are sorted by name, as in Go.
    ///
    /// - Parameters:
    ///   - origin: the scheme and host, if the request goes to a proxy.
    ///   - proxyLines: the header lines for that proxy.
    func bytes(origin: String = "", proxyLines: String = "") -> [UInt8] {
        var lines = ["\(method.name) \(origin)\(url.requestTarget) HTTP/1.1", "Host: \(host)"]
        for field in headers.fields.sorted(by: { $0.name.name.precedesInBytes($1.name.name) }) {
            lines.append("\(field.name.name): \(field.value)")
        }

        if !body.isEmpty {
            lines.append("Content-Length: \(body.count)")
        }

        return Array((lines.joined(separator: "\r\n") + "\r\n\(proxyLines)\r\n").utf8) + body
    }
}

extension HTTPHeaders {
    /// The headers that a reverse proxy forwards: all except the hop-by-hop headers and those listed in `Connection`.
    var forwardable: HTTPHeaders {
        let named = all(.connection).flatMap { $0.split(separator: ",") }.map { $0.trimmingASCIISpaces() }
        let kept = fields.filter { field in
            !(Self.hopByHopNames + named).contains { $0.equalsIgnoringASCIICase(field.name.name) }
        }
        return HTTPHeaders(kept)
    }

    /// The hop-by-hop headers of Go's `httputil.ReverseProxy`, and `Content-Length`, which is recomputed.
    private static let hopByHopNames = [
        "Connection", "Proxy-Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization", "Te", "Trailer",
        "Transfer-Encoding", "Upgrade", "Content-Length",
    ]
}

/// A query to a DNS resolver outside the simulation. The shell returns the response with the same number, or nil on a
/// timeout.
package struct ResolverCall: Sendable {
    let number: UInt64
    /// `host:port`
    let resolver: String
    let isTCP: Bool
    /// The DNS message, without the length prefix that TCP needs.
    let message: [UInt8]
    let timeout: Duration
}

extension [HTTPProbeHeader] {
    /// The name is case-sensitive, because Consul passes a check's headers to Go without normalizing their names.
    func value(_ name: String) -> String? {
        first { $0.name == name }?.values.first.flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Returns the headers, and the defaults for those that have no value.
    func adding(defaults: [(String, String?)]) -> Self {
        var all = self
        for case (let name, let text?) in defaults where value(name) == nil {
            all.removeAll { $0.name == name }
            all.append(HTTPProbeHeader(name: name, values: [text]))
        }

        return all
    }
}
