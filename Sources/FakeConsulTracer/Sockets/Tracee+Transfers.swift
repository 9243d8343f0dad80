// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The system calls that read and write. The kernel moves the bytes. The tracer adds timeouts, errors and addresses.
extension Tracee {
    /// The form of the arguments after the descriptor.
    enum Transfer {
        case buffer, vector, addressed, message, messages, file
    }

    private static let randomDevices: [dev_t] = [0x108, 0x109]
    /// The layout of `mmsghdr`.
    private static let messageStride = 64
    private static let messageLengthOffset = MemoryLayout<msghdr>.stride

    private func flags(of transfer: Transfer) -> Int {
        switch transfer {
        case .addressed, .messages: Int(int(3))
        case .message: Int(int(2))
        case .buffer, .vector, .file: 0
        }
    }

    // MARK: Receiving

    func receive(_ transfer: Transfer) throws -> SystemCall.Action {
        let (buffer, count) = (self[1], self[2])
        guard let file = file(descriptor) else { return .proceed }
        if transfer == .buffer, file.st_mode & S_IFMT == S_IFCHR, Self.randomDevices.contains(file.st_rdev) {
            return .result(try writeRandomBytes(count, to: buffer))
        }
        guard file.isSocket else { return .proceed }

        var call = socketCall(on: file.st_ino, timeout: SO_RCVTIMEO)
        switch tracer.channels[file] {
        case let socket as StreamSocket where socket.busyWait.needsSleep(at: tracer.testbed.now):
            return sleepAndRestart()
        case let socket as InternetSocket:
            try prepare(&call, toReceive: transfer, from: socket)
        case let timer as TimerChannel:
            guard transfer != .buffer || count >= 8 else { throw SystemError(EINVAL) }
            call.finish = { [self] result in
                if result == 8 {
                    defer { timer.expirations = 0 }
                    try write(timer.expirations, to: transfer == .buffer ? buffer : read(at: buffer))
                }
                return result
            }
        default:
            guard call.deadline != nil else { return .proceed }
        }
        return .observe(call)
    }

    func splice() throws -> SystemCall.Action {
        file(int(2)).map(process.program.willWrite)
        guard file(descriptor)?.isSocket != true else { return try receive(.file) }
        return try change(.init(descriptor: 2), .write)
    }

    func pollDescriptors() throws -> SystemCall.Action {
        let (list, count, timeout) = (self[0], int(1), int(2))
        guard timeout == 0 else { return try TimedWait(2, .milliseconds).begin(in: self) }
        guard count == 1, let file = file(try read(at: list)), let socket = tracer.channels[file] as? StreamSocket
        else { return .proceed }

        let now = tracer.testbed.now
        guard !socket.busyWait.needsSleep(at: now) else { return sleepAndRestart() }

        return .then { result in
            socket.busyWait.recordCheck(isEmpty: result == 0, at: now)
            return result
        }
    }

    private func sleepAndRestart() -> SystemCall.Action {
        tracer.recordNote(
            "the program checks a socket in a loop that never sleeps, so the tracer has slowed that loop down"
        )
        return .restart(at: clock.time + BusyWait.delay)
    }

    private func prepare(_ call: inout PendingCall, toReceive transfer: Transfer, from socket: InternetSocket) throws {
        let (header, source, sourceLength) = (self[1], self[4], self[5])
        let flags = flags(of: transfer)
        guard flags & MSG_ERRQUEUE == 0 else { throw SystemError(EAGAIN) }
        guard ![.unconnected, .listening].contains((socket as? StreamSocket)?.state) else {
            throw SystemError(ENOTCONN)
        }

        let name: (buffer: Int, length: Int) =
            switch transfer {
            case .addressed: (source, sourceLength)
            case .message, .messages: (try read(at: header), header &+ 8)
            default: (0, 0)
            }
        let capacity: UInt32 = name.buffer == 0 ? 0 : try read(at: name.length)

        let hasHeader = transfer == .message || transfer == .messages
        let controlCapacity = hasHeader ? try read(msghdr.self, at: header).msg_controllen : 0

        // One message at a time is always allowed.
        if transfer == .messages {
            call.number = SYS_recvmsg
            call.arguments = [2: flags & ~MSG_WAITFORONE]
        }

        call.finish = { [self] result in
            (socket as? StreamSocket)?.busyWait.recordCheck(isEmpty: result == -EAGAIN, at: tracer.testbed.now)
            if result == 0 || result == -ECONNRESET, let error = socket.error.take() {
                throw SystemError(error)
            }
            guard result >= 0 else { return result }

            var sender: [UInt8] = []
            if let socket = socket as? DatagramSocket, let first = socket.senders.first {
                socket.senders.removeFirst(flags & MSG_PEEK == 0 ? 1 : 0)
                guard let first else { throw SystemError(ECONNREFUSED) }
                sender = socket.encode(first)
                if hasHeader {
                    try write(socket.controlMessages(for: first, on: kernel), toHeaderAt: header, controlCapacity)
                }
            }
            try write(sender, to: name.buffer, lengthAt: name.length, capacity: capacity)

            guard transfer == .messages else { return result }
            try write(UInt32(result), to: header &+ Self.messageLengthOffset)
            return 1
        }
    }

    /// Adds the control messages that fit to a `msghdr` that the kernel has filled.
    private func write(_ messages: [[UInt8]], toHeaderAt address: Int, _ capacity: Int) throws {
        guard !messages.isEmpty else { return }

        var header: msghdr = try read(at: address)
        var control: [UInt8] = []
        for message in messages {
            if control.count + message.count <= capacity {
                control += message + repeatElement(0, count: -message.count & 7)
            } else {
                header.msg_flags |= Int32(MSG_CTRUNC)
            }
        }

        header.msg_controllen = max(0, min(control.count, capacity))
        try write(bytes: Array(control.prefix(header.msg_controllen)), to: Int(bitPattern: header.msg_control))
        try write(bytes: [UInt8](contentOf: header), to: address)
    }

    // MARK: Sending

    func send(_ transfer: Transfer) throws -> SystemCall.Action {
        let destination = self[4]
        guard let file = file(descriptor) else { return .proceed }
        guard file.isSocket else {
            process.program.willWrite(to: file)
            return file.isRegular ? try change(.init(descriptor: 0), .write) : .proceed
        }

        var call = socketCall(on: file.st_ino, timeout: SO_SNDTIMEO)
        if let socket = tracer.channels[file] as? DatagramSocket {
            return .result(try send(transfer, on: socket))
        }

        if let socket = tracer.channels[file] as? StreamSocket {
            if let error = socket.error.take() {
                throw SystemError(error)
            }
            guard flags(of: transfer) & MSG_FASTOPEN == 0 else { throw SystemError(EOPNOTSUPP) }
            guard socket.state == .connected || socket.state == .broken else {
                throw SystemError(socket.state == .connecting ? EAGAIN : EPIPE)
            }

            // TCP ignores an address.
            call.arguments = transfer == .addressed ? [4: 0, 5: 0] : [:]
        }
        return call.deadline == nil && (call.arguments.isEmpty || destination == 0) ? .proceed : .observe(call)
    }

    private func send(_ transfer: Transfer, on socket: DatagramSocket) throws -> Int {
        let (pointer, size, count, destination, destinationLength) = (self[1], self[2], int(2), self[4], int(5))
        func send(_ parts: [iovec], to name: Int = 0, length: Int32 = 0) throws -> Int {
            var data: [UInt8] = []
            for part in parts {
                guard part.iov_len <= VirtualDatagramSocket.maxLength - data.count else { throw SystemError(EMSGSIZE) }
                data += try bytes(part.iov_len, at: Int(bitPattern: part.iov_base))
            }
            try socket.send(data, to: name == 0 || length == 0 ? nil : address(at: name, length: length))
            return data.count
        }

        func sendMessage(at address: Int) throws -> Int {
            let header: msghdr = try read(at: address)
            let parts = try vector(header.msg_iovlen, at: Int(bitPattern: header.msg_iov))
            return try send(parts, to: Int(bitPattern: header.msg_name), length: Int32(bitPattern: header.msg_namelen))
        }

        let buffer = [iovec(iov_base: UnsafeMutableRawPointer(bitPattern: pointer), iov_len: size)]
        switch transfer {
        case .buffer: return try send(buffer)
        case .vector: return try send(vector(Int(count), at: pointer))
        case .addressed: return try send(buffer, to: destination, length: destinationLength)
        case .message: return try sendMessage(at: pointer)
        case .file: throw SystemError(EINVAL)
        case .messages:
            let headers = (0..<Int(min(max(0, count), UIO_MAXIOV))).map { pointer &+ $0 * Self.messageStride }
            for header in headers {
                try write(UInt32(sendMessage(at: header)), to: header &+ Self.messageLengthOffset)
            }
            return headers.count
        }
    }

    private func vector(_ count: Int, at address: Int) throws -> [iovec] {
        guard (0...Int(UIO_MAXIOV)).contains(count) else { throw SystemError(EINVAL) }
        return try (0..<count).map { try read(at: address &+ $0 * MemoryLayout<iovec>.stride) }
    }
}
#endif
