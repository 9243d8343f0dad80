// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// A blocking client for tests.
final class TestClient {
    private static let unlimitedMilliseconds = Int32(Duration.unlimited / .milliseconds(1))

    let descriptor: Int32

    init(to address: SocketAddress, _ kind: Sockets.Kind = .stream) throws {
        descriptor = try Sockets.open(address.family, kind)
        if try !Sockets.connect(descriptor, to: address) {
            _ = wait(POLLOUT)
        }
    }

    convenience init(port: UInt16, _ kind: Sockets.Kind = .stream) throws {
        guard let address = SocketAddress(ip: "127.0.0.1", port: port) else { throw SystemError(EINVAL) }
        try self.init(to: address, kind)
    }

    /// Waits for a connection to a listening socket.
    init(acceptedBy listener: Int32) throws {
        var address = SocketAddress()
        _ = Self.wait(listener, POLLIN)
        descriptor = try Sockets.accept(listener, from: &address)
    }

    deinit {
        closeDescriptor(descriptor)
    }

    /// Returns the port of an address such as `127.0.0.1:8500`.
    static func port(of address: String?) throws -> UInt16 {
        try require(address?.split(separator: ":").last.flatMap { UInt16($0) })
    }

    /// Sends a request over a new connection, and returns everything that arrives until it closes.
    static func exchange(_ line: String, _ body: String = "", at port: UInt16) throws -> String {
        let client = try TestClient(port: port)
        try client.sendRequest(line, body)
        return client.readToEnd()
    }

    /// Sends a request from a thread of its own, and returns the status. Cancelling the task closes the connection.
    static func status(of line: String, at address: String, userAgent: String? = nil) async throws -> Int? {
        nonisolated(unsafe) let client = try TestClient(port: port(of: address))
        let response = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                Threads.start {
                    try? client.sendRequest(line, userAgent: userAgent)
                    continuation.resume(returning: client.readToEnd())
                }
            }
        } onCancel: {
            shutdown(client.descriptor, Int32(SHUT_RDWR))
        }

        try Task.checkCancellation()
        return Int(response.dropFirst("HTTP/1.1 ".count).prefix(3))
    }

    /// Sends an HTTP request that asks the server to close the connection after its response.
    ///
    /// - Parameter line: the method and the target, such as `GET /v1/kv/a`.
    func sendRequest(_ line: String, _ body: String = "", userAgent: String? = nil) throws {
        let name = userAgent.map { "User-Agent: \($0)\r\n" } ?? ""
        let head = "\(line) HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + name
        try send(head + "Content-Length: \(body.utf8.count)\r\n\r\n" + body)
    }

    func send(_ text: String) throws {
        try send(Array(text.utf8))
    }

    func send(_ bytes: [UInt8]) throws {
        var sent = 0
        while sent < bytes.count {
            do throws(SystemError) {
                sent += try Sockets.send(descriptor, bytes, from: sent)
            } catch {
                guard error.isWouldBlock, wait(POLLOUT) else { throw error }
            }
        }
    }

    func endOutput() {
        Sockets.endOutput(descriptor)
    }

    /// Ends the connection with a RST.
    func reset() {
        Sockets.resetOnClose(descriptor)
    }

    /// Reads until the server closes the connection.
    func readToEnd() -> String {
        var text: [UInt8] = []
        while let more = readSome() {
            text += more
        }
        return String(decoding: text, as: UTF8.self)
    }

    /// Reads until the received data ends with the given suffix.
    func read(until end: String) -> String {
        var text: [UInt8] = []
        while !text.reversed().starts(with: end.utf8.reversed()), let more = readSome() {
            text += more
        }
        return String(decoding: text, as: UTF8.self)
    }

    /// Returns nil at EOF, after an error, or on timeout. Without an explicit timeout, a timeout fails the test.
    func readSome(waiting time: Int32? = nil) -> [UInt8]? {
        var buffer = [UInt8](repeating: 0, count: 65536)
        while true {
            let count = recv(descriptor, &buffer, buffer.count, 0)
            if count > 0 {
                return Array(buffer.prefix(count))
            }

            guard count < 0, errno == EAGAIN else { return nil }

            if !wait(POLLIN, time ?? Self.unlimitedMilliseconds) {
                if time == nil {
                    Issue.record("the server sent nothing")
                }
                return nil
            }
        }
    }

    /// Reads until the connection ends. Returns true if it ended with a RST.
    func isReset() -> Bool {
        while wait(POLLIN) {
            do throws(SystemError) {
                if try Sockets.receive(descriptor, maxBytes: 65536).isEmpty {
                    return false
                }
            } catch {
                return error.code == ECONNRESET
            }
        }

        return false
    }

    private func wait(_ events: Int32, _ time: Int32 = unlimitedMilliseconds) -> Bool {
        Self.wait(descriptor, events, time)
    }

    static func wait(_ descriptor: Int32, _ events: Int32, _ time: Int32 = unlimitedMilliseconds) -> Bool {
        var watched = pollfd(fd: descriptor, events: Int16(events), revents: 0)
        return poll(&watched, 1, time) == 1
    }
}

/// Returns the number of descriptors that this process may open.
func openFileLimit() -> Int {
    sysconf(Int32(_SC_OPEN_MAX))
}
