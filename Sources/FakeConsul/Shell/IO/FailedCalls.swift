// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Reports TCP connection attempts from this machine that were refused or got no response. Linux only.
///
/// An attempt is reported when the client closes its socket. In a flood, the system drops reports.
final class FailedCalls: ReadinessHandler {
    struct Call: Equatable, Sendable {
        let clientPort: UInt16
        let ip: IPAddress
        /// Zero if the client's `connect` was blocking, because the system has already cleared the port in that case.
        let port: UInt16
    }

    private let loop: EventLoop
    private let onCall: (Call) -> Void
    private var descriptor: Int32

    /// Returns nil if the system has no such reports.
    init?(on loop: EventLoop, _ onCall: @escaping (Call) -> Void) {
        self.loop = loop
        self.onCall = onCall
        descriptor = Platform.openSocketReports()

        if descriptor < 0 {
            return nil
        }

        if !loop.watch(descriptor, self) {
            close()
            return nil
        }
    }

    func close() {
        loop.closeOnce(&descriptor)
    }

    func ready(_ readiness: Readiness) {
        while true {
            do throws(SystemError) {
                let count = try Sockets.receive(descriptor, into: loop.scratch)
                if let call = Call(report: UnsafeRawBufferPointer(rebasing: loop.scratch[..<count])) {
                    onCall(call)
                }
            } catch {
                // The system returns this error once after it has dropped reports.
                if !error.isExhaustion {
                    return
                }
            }
        }
    }
}

extension FailedCalls.Call {
    /// Reads the report of a closed socket: a header of 16 bytes, an `inet_diag_msg` of 72, and attributes. Returns nil
    /// if the socket has ever been connected.
    fileprivate init?(report: UnsafeRawBufferPointer) {
        let number = { Int(report.loadUnaligned(fromByteOffset: $0, as: UInt16.self)) }
        var info = 88

        // The attribute `INET_DIAG_INFO`, with a `tcp_info`.
        while info + 4 <= report.count, number(info + 2) != 2 {
            info += max(4, (number(info) + 3) & ~3)
        }

        let acknowledgedBytes = info + 4 + 120
        guard acknowledgedBytes + 8 <= report.count,
            report[acknowledgedBytes..<acknowledgedBytes + 8].allSatisfy({ $0 == 0 })
        else {
            return nil
        }

        let address = { IPAddress(bytes: report[$0..<$0 + (report[16] == AF_INET ? 4 : 16)]) ?? .anyV4 }
        clientPort = UInt16(truncatingIfNeeded: number(20)).bigEndian
        port = UInt16(truncatingIfNeeded: number(22)).bigEndian
        ip = address(40)

        // Listeners also leave sockets without a remote port, but those have a local address.
        if port == 0 && !address(24).isUnspecified {
            return nil
        }
    }
}
