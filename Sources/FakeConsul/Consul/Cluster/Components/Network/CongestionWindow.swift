// SPDX-License-Identifier: MIT

/// TCP's slow start, for one direction of a connection with unlimited bandwidth (RFC 5681, RFC 2861). The sender
/// transmits one window of data in each round trip. The window doubles while it is full, and shrinks during a pause.
struct CongestionWindow {
    /// Linux's ten segments, on Ethernet.
    private static let initialSize = 14_480
    /// The data that fits in Linux's largest receive buffer (`tcp_rmem`).
    private static let maxSize = 3 << 20
    /// Keeps times from overflowing. Every protocol on top of TCP times out much earlier.
    private static let maxRoundTrip = Duration.seconds(120)

    private var size = initialSize
    /// The bytes of the latest round trip.
    private var used = 0
    /// The start of the latest round trip. It is in the future while data waits for the window.
    private var roundStart: Instant?
    private var lastTransmission = Instant(nanoseconds: 0)

    /// True once the connection has carried a message whose size matters.
    var isInUse: Bool { roundStart != nil }

    /// Sends a message, and returns the time for which its last byte waits for the window.
    ///
    /// - Parameter canPause: false if a real connection would keep sending small messages.
    mutating func send(_ bytes: Int, at now: Instant, roundTrip: Duration, canPause: Bool) -> Duration {
        let roundTrip = min(roundTrip, Self.maxRoundTrip)
        var start = roundStart ?? now
        if start + roundTrip <= now {
            size = min(max(size, used * 2), Self.maxSize)
            if canPause {
                // The window halves for each retransmission timeout.
                let timeout = roundTrip + Links.minRetransmissionTimeout
                let halvings: Int64 = (now - lastTransmission).nanoseconds / timeout.nanoseconds
                size = max(size >> halvings, Self.initialSize)
            }
            used = 0
            start = now
        }

        // The next round starts when most of this one is acknowledged.
        if bytes > used {
            start = max(start, now)
        }

        used += bytes
        while used > size {
            used -= size
            size = min(size * 2, Self.maxSize)
            start = start + roundTrip
        }

        roundStart = start
        lastTransmission = max(start, now)
        return lastTransmission - now
    }
}
