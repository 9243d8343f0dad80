// SPDX-License-Identifier: MIT

/// The recipient of a watch's results (`consul agent/watch_handler.go`).
enum WatchHandler: Sendable {
    /// A program with its arguments, which reads the result from its standard input.
    case program([String])
    /// The same for a shell command line.
    case shell(String)
    /// An HTTP endpoint, which receives the result as the request body.
    indirect case http(HTTPProbe, timeout: Duration)

    /// The handler as Consul logs it.
    var text: String {
        switch self {
        case .program(let arguments): arguments.joined(separator: " ")
        case .shell(let line): line
        case .http(let request, _): request.url
        }
    }

    /// Nil for a command, and for an invalid URL.
    var url: ClientURL? {
        guard case .http(let request, _) = self else { return nil }
        return try? ClientURL(parsing: request.url)
    }

    /// The host or the program, for reports. Paths and arguments often contain secrets.
    var name: String { url?.host ?? String(text.prefix { $0 != " " }) }

    var isOnLoopback: Bool {
        guard let host = url?.hostName else { return false }
        return host.equalsIgnoringASCIICase("localhost") || IPAddress(host)?.isLoopback == true
    }
}

/// One call of a watch's handler.
package struct HandlerCall: Sendable {
    let agent: Int
    let handler: WatchHandler
    let index: UInt64
    /// The watch's result, as a line of JSON.
    let input: String
    /// True if the watch is from a production file, so that its handler could page people or change a real system.
    var isFromProduction = false

    /// Returns an HTTP handler's request with the headers and the body of this call.
    func completing(_ request: HTTPProbe) -> HTTPProbe {
        let headers = [
            HTTPProbeHeader(name: "Content-Type", values: ["application/json"]),
            HTTPProbeHeader(name: "X-Consul-Index", values: ["\(index)"]),
        ]

        var request = request
        request.headers = headers + request.headers
        request.body = input
        return request
    }
}

package struct HandlerResult: BinaryRecord, Sendable {
    /// The reason why the command has failed, or why there is no response; nil otherwise.
    var error: String?
    /// The status of the response, such as `200 OK`.
    var status = ""
    var output = ""

    /// The error, or the status of a response that is not a success.
    var failure: String? { status.isEmpty || status.hasPrefix("2") ? error : status }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&error, &status, &output)
    }
}
