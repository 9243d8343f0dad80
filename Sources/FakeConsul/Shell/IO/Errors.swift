// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// An error of the operating system, with Go's message.
package struct SystemError: Error {
    /// The number, as in `errno`.
    package let code: Int32

    package init(_ code: Int32) {
        self.code = code
    }

    /// The error of the call that has just failed on this thread.
    package static var last: SystemError { SystemError(errno) }

    /// The C library's message, but starting in lower case, as in Go: `connection refused`.
    package var message: String {
        guard let text = strerror(code) else { return "errno \(code)" }

        var bytes = Array(String(cString: text).utf8)
        // Don't lowercase an abbreviation, as in "I/O error".
        if bytes.count > 1, bytes[1] &- 0x61 < 26 {
            bytes[0] = bytes[0].lowercasedASCII
        }
        if code == EIO {
            return "input/output error"
        }

        return String(decoding: bytes, as: UTF8.self)
    }

    /// True if the call would have blocked. The event loop reports when the descriptor is ready.
    var isWouldBlock: Bool { code == EAGAIN || code == EWOULDBLOCK }

    /// True if the system has run out of descriptors, or of memory for them.
    var isExhaustion: Bool { code == EMFILE || code == ENFILE || code == ENOBUFS || code == ENOMEM }
}

/// An error of files, sockets, TLS or child processes, with the message of Go or Consul:
/// `open /data/node-id: permission denied`.
package struct IOError: Error, Equatable, CustomStringConvertible {
    package let message: String
    /// True if a server accepted the connection, but did not respond in time.
    package var isTimeout = false
    /// The `errno` of a listener that could not be opened; nil for other errors.
    private(set) var code: Int32?
    package var description: String { message }

    package init(_ message: String) {
        self.message = message
    }

    init(_ message: String, code: Int32) {
        self.message = message
        self.code = code
    }

    /// True if the process or the system has too many open files.
    var isOutOfDescriptors: Bool { code == EMFILE || code == ENFILE }

    /// True if another listener has the address.
    package var isAddressInUse: Bool { code == EADDRINUSE }

    /// True if the address does not belong to this machine.
    var isAddressUnavailable: Bool { code == EADDRNOTAVAIL }

    /// Returns the error of the call that has just failed on this thread.
    package static func last(_ call: String, _ path: String) -> IOError {
        IOError("\(call) \(path): \(SystemError.last.message)")
    }
}
