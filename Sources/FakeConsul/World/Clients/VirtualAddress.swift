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
        let colon = text.utf8.lastIndex(of: UInt8(ascii: ":"))
        let port = colon.flatMap { Int(text[$0...].dropFirst()) }
        let host = text[..<(port == nil ? text.endIndex : colon ?? text.endIndex)]
        self.init(host: String(host.hasPrefix("[") ? host.dropFirst().dropLast() : host), port: port ?? defaultPort())
    }
}
