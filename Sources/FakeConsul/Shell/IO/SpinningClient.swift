// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Lets `URLSession` sleep while it waits for a response, so that the process can become idle.
///
/// On Linux, `URLSession` keeps watching whether its socket is writable once it has had to wait for that, as on every
/// new connection. So it spins until the response arrives (`findings/urlsession-spins.sh`). A manual clock would wait
/// for it, while the response waits for the clock.
///
/// The socket belongs to this process, so the server can make it unwritable. It queues one byte of padding there, with
/// a limit of one unsent byte. The kernel sends that byte after 200 ms or with the response, and the server skips it.
struct SpinningClient {
    /// The number of bytes of padding that the server has not received yet.
    private var paddingCount = 0
    /// The client's descriptor; -1 if it is in another process, and nil until it has been looked up.
    private var descriptor: Int32?

    private static let renewalMicroseconds: Int64 = 160_000

    /// False if it is linked statically. The default user agent still shows it then.
    private static let isCurlLoaded = dlsym(dlopen(nil, RTLD_NOW), "curl_multi_init") != nil

    var isPaused: Bool { paddingCount > 0 }

    /// The time until a pause must be renewed. All clients share these moments, so the process is idle between them.
    static var timeUntilRenewal: Duration {
        .microseconds(renewalMicroseconds - WallClock.monotonicMicroseconds % renewalMicroseconds)
    }

    /// Returns true if the request may be from `URLSession`, and may have had to wait for its socket.
    ///
    /// The client must not be writing its next request just now. libcurl, which `URLSession` uses, never does.
    static func mayHaveSent(_ request: Request, isFirstOnConnection: Bool) -> Bool {
        guard isFirstOnConnection || !request.body.isEmpty else { return false }
        return isCurlLoaded || request.userAgent.contains(" curl/")
    }

    /// Makes the client's socket unwritable for the next 200 ms. It must have sent its whole request.
    ///
    /// - Parameter serverEnd: the server's socket of the connection.
    mutating func pause(connectedTo serverEnd: Int32, on loop: EventLoop) {
        guard descriptor != -1, let clientPort = SocketAddress(connectedTo: serverEnd)?.port,
            let serverPort = SocketAddress(boundTo: serverEnd)?.port
        else { return }

        // Connections to different servers can have the same port at their own end.
        let isClient = { (candidate: Int32) in SocketAddress(connectedTo: candidate)?.port == serverPort }
        let found =
            descriptor ?? Sockets.descriptor(boundTo: clientPort, amongFirst: loop.descriptorLimit, where: isClient)
            ?? -1
        descriptor = found

        // The client can close its descriptor at any time, and the number can then stand for another file.
        let copy = fcntl(found, F_DUPFD_CLOEXEC, 0)
        guard copy >= 0 else { return }
        defer { closeDescriptor(copy) }

        if SocketAddress(boundTo: copy)?.port == clientPort, isClient(copy),
            Platform.makeUnwritable(copy, peer: serverEnd)
        {
            paddingCount += 1
        }
    }

    /// Returns the received bytes without the padding.
    mutating func removingPadding(from bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        guard paddingCount > 0 else { return bytes }

        let count = min(paddingCount, bytes.count)
        paddingCount -= count
        return UnsafeRawBufferPointer(rebasing: bytes[count...])
    }
}
