// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// The system's socket calls, for Linux and macOS. Sockets are non-blocking, and child processes do not inherit them.
package enum Sockets {
    package enum Kind {
        case stream, datagram
    }

    package static func open(_ family: Int32, _ kind: Kind) throws(SystemError) -> Int32 {
        let descriptor = Platform.socket(family, kind)
        guard descriptor >= 0 else { throw .last }
        return descriptor
    }

    package static func bind(_ descriptor: Int32, to address: SocketAddress) throws(SystemError) {
        guard address.withPointer({ FakeConsulLibC.bind(descriptor, $0, $1) }) == 0 else { throw .last }
    }

    /// Starts to connect. Returns false if the attempt is still running. The socket becomes writable when it ends.
    package static func connect(_ descriptor: Int32, to address: SocketAddress) throws(SystemError) -> Bool {
        let result = address.withPointer { FakeConsulLibC.connect(descriptor, $0, $1) }
        if result == 0 {
            return true
        }

        let error = SystemError.last
        if error.code == EINPROGRESS || error.isWouldBlock {
            return false
        }

        throw error
    }

    /// Returns the error of a connection attempt that has ended, or nil if it was successful.
    package static func pendingError(_ descriptor: Int32) -> SystemError? {
        var code: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &length)
        return code == 0 ? nil : SystemError(code)
    }

    static func accept(
        _ listener: Int32,
        from address: inout SocketAddress
    ) throws(SystemError) -> Int32 {
        let descriptor = address.mutate { Platform.accept(listener, $0, $1) }
        guard descriptor >= 0 else { throw .last }
        return descriptor
    }

    /// Sends as many bytes from `start` on as the socket accepts now. If the peer is gone, throws instead of raising
    /// SIGPIPE.
    package static func send(
        _ descriptor: Int32,
        _ bytes: [UInt8],
        from start: Int = 0
    ) throws(SystemError) -> Int {
        try uninterrupted {
            bytes.withUnsafeBytes { sendOnce(descriptor, UnsafeRawBufferPointer(rebasing: $0[start...])) }
        }
    }

    static func send(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer) throws(SystemError) -> Int {
        try uninterrupted { sendOnce(descriptor, bytes) }
    }

    private static func sendOnce(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer) -> Int {
        FakeConsulLibC.send(descriptor, bytes.baseAddress, bytes.count, Platform.sendFlags)
    }

    /// Receives the available bytes. Returns zero at the end of the input.
    static func receive(
        _ descriptor: Int32,
        into buffer: UnsafeMutableRawBufferPointer
    ) throws(SystemError) -> Int {
        try uninterrupted { recv(descriptor, buffer.baseAddress, buffer.count, 0) }
    }

    /// Repeats a call while signals interrupt it.
    @inline(__always) package static func uninterrupted(_ call: () -> Int) throws(SystemError) -> Int {
        while true {
            let count = call()
            if count >= 0 {
                return count
            }
            if errno != EINTR {
                throw .last
            }
        }
    }

    /// Receives up to `count` bytes. Returns an empty array at the end of the input.
    static func receive(_ descriptor: Int32, maxBytes count: Int) throws(SystemError) -> [UInt8] {
        try bytes(maxBytes: count) { recv(descriptor, $0.baseAddress, $0.count, 0) }
    }

    /// Returns the bytes that a call reads into a buffer.
    package static func bytes(
        maxBytes count: Int,
        _ read: (UnsafeMutableBufferPointer<UInt8>) -> Int
    ) throws(SystemError) -> [UInt8] {
        var failure: SystemError?
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            do throws(SystemError) {
                filled = try uninterrupted { read(buffer) }
            } catch {
                failure = error
            }
        }

        if let failure {
            throw failure
        }

        return bytes
    }

    /// Opens a pipe. Child processes do not inherit it, and reading never blocks.
    package static func pipe(blocksWriter: Bool = false) throws(SystemError) -> (reader: Int32, writer: Int32) {
        var ends: [Int32] = [-1, -1]
        guard Platform.pipe(&ends) == 0 else { throw .last }

        for end in ends.dropLast(blocksWriter ? 1 : 0) {
            _ = fcntl(end, F_SETFL, O_NONBLOCK)
        }

        return (ends[0], ends[1])
    }

    /// Half-closes the connection: sends a FIN, but can still receive.
    static func endOutput(_ descriptor: Int32) {
        _ = shutdown(descriptor, Int32(SHUT_WR))
    }

    /// Makes `close` send a RST.
    static func resetOnClose(_ descriptor: Int32) {
        var setting = linger(l_onoff: 1, l_linger: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &setting, socklen_t(MemoryLayout<linger>.size))
    }

    package static func set(_ descriptor: Int32, _ level: Int32, _ option: Int32, _ value: Int32 = 1) {
        var value = value
        setsockopt(descriptor, level, option, &value, socklen_t(MemoryLayout<Int32>.size))
    }

    /// Returns a socket of this process that has this port at its own end.
    ///
    /// - Parameter count: the number of descriptors to examine.
    static func descriptor(
        boundTo port: UInt16,
        amongFirst count: Int32,
        where isWanted: (Int32) -> Bool = { _ in true }
    ) -> Int32? {
        // A test can have thousands of descriptors, so this avoids the generic code that is slow in a debug build.
        // The port is at the same place in an IPv6 address.
        let address = UnsafeMutablePointer<sockaddr_in>.allocate(capacity: 1)
        defer { address.deallocate() }
        let pointer = UnsafeMutableRawPointer(address).assumingMemoryBound(to: sockaddr.self)
        let (wanted, capacity) = (port.bigEndian, socklen_t(MemoryLayout<sockaddr_in>.size))

        var descriptor: Int32 = 0
        while descriptor < count {
            var size = capacity
            if getsockname(descriptor, pointer, &size) == 0, size >= capacity, address.pointee.sin_port == wanted,
                isWanted(descriptor)
            {
                return descriptor
            }
            descriptor += 1
        }
        return nil
    }

    // MARK: Datagrams on unconnected sockets

    /// Receives one datagram and its sender's address. Bytes that do not fit into `buffer` are lost.
    static func receive(
        _ descriptor: Int32,
        into buffer: UnsafeMutableRawBufferPointer,
        from address: inout SocketAddress
    ) throws(SystemError) -> Int {
        try uninterrupted {
            address = SocketAddress()
            return address.mutate { recvfrom(descriptor, buffer.baseAddress, buffer.count, 0, $0, $1) }
        }
    }

    /// Sends one datagram. Errors are ignored, because any datagram may get lost.
    package static func send(_ descriptor: Int32, _ bytes: [UInt8], to address: SocketAddress) {
        _ = bytes.withUnsafeBytes { all in
            address.withPointer { sendto(descriptor, all.baseAddress, all.count, 0, $0, $1) }
        }
    }
}
