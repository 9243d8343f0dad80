// SPDX-License-Identifier: MIT

import Foundation

/// Answers one request at a time on localhost. It stands in for Hummingbird or Vapor, to avoid a dependency.
func startHTTPServer(port: UInt16, handler: @escaping @Sendable (_ path: String) -> Int) throws {
    #if canImport(Darwin)
    let listener = socket(AF_INET, SOCK_STREAM, 0)
    #else
    let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    #endif
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, [Int32(1)], 4)

    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    address.sin_addr.s_addr = inet_addr("127.0.0.1")
    guard bind(listener, [unsafeBitCast(address, to: sockaddr.self)], socklen_t(MemoryLayout<sockaddr>.size)) == 0,
        listen(listener, 16) == 0
    else {
        throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EINVAL)
    }

    Thread.detachNewThread {
        var buffer = [UInt8](repeating: 0, count: 4_096)
        while true {
            let client = accept(listener, nil, nil)
            let count = max(0, read(client, &buffer, buffer.count))
            let path = String(decoding: buffer[..<count], as: UTF8.self).split(separator: " ").dropFirst().first
            let response = "HTTP/1.0 \(handler(String(path ?? ""))) \r\nContent-Length: 0\r\n\r\n"
            write(client, response, response.utf8.count)
            close(client)
        }
    }
}
