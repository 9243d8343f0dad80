// SPDX-License-Identifier: MIT

/// Limits how many connections each client address has to one agent, over all its listeners (Consul's
/// `limits.http_max_conns_per_client`; hashicorp/go-connlimit).
final class ConnectionLimiter {
    /// Zero or less means no limit. Lowering it closes no open connections.
    var maxPerClient: Int
    /// The connections of the agent's own watches, which have no sockets here, and the address that they come from.
    var watchCount = 0
    var watchAddress = "127.0.0.1"
    private var counts: [String: Int] = [:]

    static let message = "Your IP is issuing too many concurrent connections, please rate limit your calls\n"
    /// The response to a client over the limit. It is sent before the request is read.
    static let limitExceededResponse = Array(
        ("HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain\r\nContent-Length: \(message.utf8.count)\r\n"
            + "Connection: close\r\n\r\n\(message)").utf8
    )

    init(maxPerClient: Int = 200) {
        self.maxPerClient = maxPerClient
    }

    /// Counts a new connection. Returns false if the client has reached the limit.
    func acquire(_ client: String) -> Bool {
        let count = counts[client, default: 0]
        let reserved = client == watchAddress ? watchCount : 0
        if maxPerClient > 0 && count + reserved >= maxPerClient {
            return false
        }
        counts[client] = count + 1
        return true
    }

    /// Stops counting an admitted connection that has ended.
    func release(_ client: String) {
        guard let count = counts[client] else { return }
        counts[client] = count > 1 ? count - 1 : nil
    }
}
