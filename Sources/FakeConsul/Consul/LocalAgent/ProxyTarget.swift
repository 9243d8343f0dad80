// SPDX-License-Identifier: MIT

/// Replaces a check's address with that of a proxy's listener. Invalid targets are left unchanged.
///
/// Consul matches patterns here, and doesn't parse the target. `ClientURL` would give other results for unusual URLs,
/// such as one with a user name.
enum ProxyTarget {
    private static let urlPattern = try? RegularExpression(#"(?s)^(https?)://(?:\[[^\]]*\]|[\w.-]+)(?::\d+)?(.*)"#)
    private static let grpcPattern = try? RegularExpression(#"(?s)^.*:\d+(.*)"#)

    /// Returns the target of an HTTP check: `http://10.0.0.1:21500/health`.
    static func url(_ url: String, at address: String, port: Int) -> String {
        guard let groups = urlPattern?.firstMatch(in: url) else { return url }

        let (scheme, pathAndQuery) = (groups[1], groups[2])
        return "\(scheme)://\(HostPort.removingBrackets(address).withPort(port))\(pathAndQuery)"
    }

    /// Returns the target of a gRPC check: `10.0.0.1:21500/service`.
    static func grpc(_ target: String, at address: String, port: Int) -> String {
        guard let service = grpcPattern?.firstMatch(in: target)?.last else { return target }
        return "\(address):\(port)\(service)"
    }
}
