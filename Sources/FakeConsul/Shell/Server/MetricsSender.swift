// SPDX-License-Identifier: MIT

/// The connection to a collector, which all agents of this process share.
final class MetricsSender {
    private let address: String
    private let kind: Sockets.Kind
    private let loop: EventLoop
    private let dialer: Dialer
    private var stream: SocketStream?
    /// The packets that wait for the connection; nil unless it is being opened.
    private var queue: [[UInt8]]?
    private var queuedBytes = 0

    /// The maximum number of bytes queued for a collector. Further metrics are dropped.
    private static let maxQueuedBytes = 16 << 20

    init(to collector: MetricsCollector, on loop: EventLoop) {
        address = collector.address
        kind = collector.isTCP ? .stream : .datagram
        self.loop = loop
        dialer = Dialer(loop: loop, resolver: Resolver(loop: loop))
    }

    deinit {
        dialer.cancel()
        stream?.close()
    }

    func send(_ packets: [[UInt8]]) {
        if stream == nil, queue == nil {
            queue = []
            queuedBytes = 0
            dialer.dial(kind, address) { [weak self] in
                self?.connected($0)
            } failed: { [weak self] _ in
                self?.queue = nil
            }
        }

        if let stream {
            if stream.unsent < Self.maxQueuedBytes {
                packets.forEach(stream.send)
            }
        } else if queuedBytes < Self.maxQueuedBytes {
            queue? += packets
            queuedBytes += packets.reduce(0) { $0 + $1.count }
        }
    }

    private func connected(_ descriptor: Int32) {
        stream = SocketStream(descriptor, kind, loop: loop) { [weak self] event in
            switch event {
            case .ready, .received:
                break
            case .ended, .failed:
                if self?.kind == .stream {
                    self?.stream.take()?.close()
                }
            }
        }

        stream?.start()
        for packet in queue.take() ?? [] {
            stream?.send(packet)
        }
    }
}
