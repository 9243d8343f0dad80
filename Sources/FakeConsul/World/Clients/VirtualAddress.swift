// SPDX-License-Identifier: MIT

/// A host and a port on the simulated network.
package struct VirtualAddress: Hashable {
    package let host: String
    package let port: Int

    package static let localhost = "127.0.0.1"
    package static let anyHost = "0.0.0.0"

    package init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    package var text: String { host.withPort(port) }

    /// The address with 127.0.0.1 in place of the other names by which a client reaches its own machine.
    package var asDestination: Self {
        ["localhost", "::1", "", Self.anyHost].contains(host) ? Self(host: Self.localhost, port: port) : self
    }
}

extension VirtualAddress {
    /// Parses `host`, `host:port` or `[host]:port`.
    init(_ text: String, defaultPort: @autoclosure () -> Int) {
        if let parts = HostPort.splitAtLastColon(text), let port = Int(parts.port) {
            self.init(host: HostPort.removingBrackets(parts.host), port: port)
        } else {
            self.init(host: HostPort.removingBrackets(text), port: defaultPort())
        }
    }
}
