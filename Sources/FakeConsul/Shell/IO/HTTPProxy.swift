// SPDX-License-Identifier: MIT

/// A forward proxy from `HTTP_PROXY` or `HTTPS_PROXY`.
package struct HTTPProxy {
    /// `host:port`.
    package let address: String
    /// The value of the header `Proxy-Authorization`; nil without a user.
    let authorization: String?

    /// The `Proxy-Authorization` line with its line break; empty without a user.
    package var authorizationLine: String { authorization.map { "Proxy-Authorization: \($0)\r\n" } ?? "" }

    /// Returns the request for a tunnel to `host:port`.
    package func connectRequest(to target: String, userAgent: String = "Go-http-client/1.1") -> [UInt8] {
        let head = "CONNECT \(target) HTTP/1.1\r\nHost: \(target)\r\nUser-Agent: \(userAgent)\r\n"
        return Array((head + authorizationLine + "\r\n").utf8)
    }

    /// Returns the proxy that the environment specifies for an address, or nil for none. Follows Go's
    /// `http.ProxyFromEnvironment`: `NO_PROXY` and loopback addresses are exempt.
    ///
    /// - Parameters:
    ///   - target: `host:port`.
    ///   - variable: returns the value of an environment variable; nil if it is empty.
    package static func configured(
        for target: String,
        usesTLS: Bool,
        _ variable: (String) -> String?
    ) throws(IOError) -> HTTPProxy? {
        let name = usesTLS ? "HTTPS_PROXY" : "HTTP_PROXY"
        guard let text = variable(name) ?? variable(name.lowercased()),
            let hostPort = try? HostPort(target, network: "tcp"),
            hostPort.host != "localhost"
        else {
            return nil
        }

        let ip = IPAddress(hostPort.host)
        let exceptions = variable("NO_PROXY") ?? variable("no_proxy") ?? ""
        if ip?.isLoopback ?? false || exempts(exceptions, hostPort, ip) {
            return nil
        }

        return try HTTPProxy(text)
    }

    private init(_ text: String) throws(IOError) {
        let url: ClientURL
        do throws(FormatError) {
            let given = try? ClientURL(parsing: text)
            let hasSchemeAndHost = given.map { !$0.scheme.isEmpty && !$0.host.isEmpty } ?? false
            url = try ClientURL(parsing: hasSchemeAndHost ? text : "http://" + text)
        } catch {
            let quoted = GoQuote.quote(text)
            throw IOError("invalid proxy address \(quoted): parse \(quoted): \(error.message)")
        }

        guard url.scheme == "http" else {
            throw IOError("\(url.text): fake-consul only supports proxies with http://")
        }

        address = url.dialAddress
        authorization = url.basicAuthorization
    }

    /// Returns true if `NO_PROXY` matches the host by address, network, domain or parent domain.
    private static func exempts(_ exceptions: String, _ target: HostPort, _ ip: IPAddress?) -> Bool {
        let host = target.host.lowercased()
        return exceptions.lowercased()
            .split(separator: ",")
            .map { String($0).trimmingWhitespace() }
            .contains { entry in
                if entry == "*" {
                    return true
                }
                if let network = IPNetwork(entry) {
                    return ip.map(network.contains) ?? false
                }

                let hostPort = try? HostPort(entry, network: "tcp")
                if let port = hostPort?.port, port != target.port {
                    return false
                }

                let name = hostPort?.host ?? entry
                if let address = IPAddress(name) {
                    return address == ip
                }

                let domain = name.hasPrefix("*.") ? String(name.dropFirst()) : name
                guard !domain.isEmpty else { return false }
                return host == domain || host.hasSuffix(domain.hasPrefix(".") ? domain : "." + domain)
            }
    }
}
