// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Sends lines to syslog as datagrams (`enable_syslog`). Lines that it does not accept are lost.
final class Syslog {
    private let descriptor: Int32
    private let address: SocketAddress
    private let facility: Int

    static let paths = ["/dev/log", "/var/run/syslog", "/var/run/log"]
    /// The error that Consul reports after retrying for a minute. Here, it is reported immediately.
    static let failure = "Syslog setup did not succeed within timeout (1m0s)."

    private static let facilities = [
        "KERN", "USER", "MAIL", "DAEMON", "AUTH", "SYSLOG", "LPR", "NEWS", "UUCP", "CRON", "AUTHPRIV", "FTP",
    ]

    private static let notice = 5
    private static let severities = ["ERROR": 3, "WARN": 4, "INFO": notice, "DEBUG": 6, "TRACE": 7]

    /// - Parameter facility: `DAEMON`, `LOCAL0` ...
    init(facility: String, paths: [String] = Syslog.paths) throws(IOError) {
        guard let number = Self.number(of: facility) else { throw IOError(Self.failure) }

        self.facility = number
        for path in paths {
            guard let address = SocketAddress(unixPath: path),
                let opened = try? Sockets.open(address.family, .datagram)
            else {
                continue
            }

            if (try? Sockets.connect(opened, to: address)) != nil {
                descriptor = opened
                self.address = address
                return
            }

            closeDescriptor(opened)
        }

        throw IOError(Self.failure)
    }

    deinit {
        closeDescriptor(descriptor)
    }

    /// Sends a line without its time and level.
    ///
    /// Consul takes the first text in brackets for the level, even in JSON. So every JSON line is a notice, and loses
    /// its beginning if it contains brackets.
    ///
    /// - Parameter time: the real time.
    func write(_ line: [UInt8], prefix: String = "", at time: Instant) {
        var severity = Self.notice
        var message = line[...]
        if let start = line.firstIndex(of: UInt8(ascii: "[")),
            let end = line[start...].firstIndex(of: UInt8(ascii: "]"))
        {
            severity = Self.severities[String(decoding: line[(start + 1)..<end], as: UTF8.self)] ?? severity
            message = line[end...].dropFirst(2).drop { $0 == UInt8(ascii: " ") }
        }

        let header = "<\(facility * 8 + severity)>\(Self.timestamp(time)) consul[\(getpid())]: \(prefix)"
        let packet = Array(header.utf8) + message
        if (try? Sockets.send(descriptor, packet)) == nil {
            // A daemon that has restarted has a new socket.
            _ = try? Sockets.connect(descriptor, to: address)
            _ = try? Sockets.send(descriptor, packet)
        }
    }

    private static func number(of facility: String) -> Int? {
        let name = facility.uppercased()
        if let known = facilities.firstIndex(of: name) {
            return known
        }

        guard name.hasPrefix("LOCAL"),
            let local = Int(name.dropFirst(5)),
            (0...7).contains(local)
        else {
            return nil
        }

        return 16 + local
    }

    /// `Nov 24 10:00:00`
    private static func timestamp(_ time: Instant) -> String {
        let time = CivilTime(nanoseconds: time.nanoseconds)
        return "\(Timestamp.monthNames[time.month - 1]) \(time.day < 10 ? " " : "")\(time.day) \(time.clock)"
    }
}

/// Reports the process's state to systemd, for services with `Type=notify` (`sd_notify`; `consul agent/systemd`).
struct ServiceNotifier {
    enum State: String {
        case ready = "READY=1"
        case reloading = "RELOADING=1"
        case stopping = "STOPPING=1"
    }

    private let address: SocketAddress

    /// Returns nil if the name is missing or too long.
    ///
    /// - Parameter name: the value of `NOTIFY_SOCKET`: a path, or an abstract name that begins with `@`.
    init?(socket name: String?) {
        guard let name, let address = SocketAddress(unixName: name) else { return nil }
        self.address = address
    }

    /// Sends the state. As with Consul, a message that cannot be sent is lost.
    func notify(_ state: State) {
        guard let descriptor = try? Sockets.open(address.family, .datagram) else { return }

        var message = state.rawValue
        // Services with `Type=notify-reload` must report when the reload began.
        if state == .reloading {
            message += "\nMONOTONIC_USEC=\(WallClock.monotonicMicroseconds)"
        }

        Sockets.send(descriptor, Array(message.utf8), to: address)
        closeDescriptor(descriptor)
    }
}
