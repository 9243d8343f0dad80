// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// The port to which a Consul client connects if it ignores `CONSUL_HTTP_ADDR`. In real time, that is a real port.
enum DefaultPort {
    /// Our own tests must pass beside a real Consul, so they replace it: with a port of their own, or with 0 for none.
    static let number: UInt16 = Environment["FAKE_CONSUL_DEFAULT_PORT"].flatMap { UInt16($0) } ?? 8_500

    /// Returns the danger if a process listens at the port. It only tries to bind, so that process gets no connection.
    static func conflict() -> String? {
        // On macOS, a wildcard address only conflicts with itself.
        guard ["127.0.0.1", "::1", "0.0.0.0", "::"].contains(where: isTaken) else { return nil }
        return
            "another process listens at port \(number), so a client that ignores CONSUL_HTTP_ADDR can reach a real Consul"
    }

    /// Throws if a process listens at the port.
    ///
    /// - Parameter alternative: another cure than stopping that process.
    static func requireFree(or alternative: String) throws(CommandError) {
        if let conflict = conflict() {
            throw CommandError("Cannot run in real time: \(conflict). Stop that process, or \(alternative).")
        }
    }

    private static func isTaken(at ip: String) -> Bool {
        guard let address = SocketAddress(ip: ip, port: number),
            let descriptor = try? Sockets.open(address.family, .stream)
        else { return false }
        defer { closeBoundSocket(descriptor) }

        // The connections of a server that has stopped don't count.
        Sockets.set(descriptor, SOL_SOCKET, SO_REUSEADDR)
        do throws(SystemError) {
            try Sockets.bind(descriptor, to: address)
            return false
        } catch {
            return error.code == EADDRINUSE
        }
    }
}
