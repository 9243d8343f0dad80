// SPDX-License-Identifier: MIT

/// The event streams over which the control API sends cluster updates to the web UI.
final class UpdateStreams {
    private var readers: [RequestID: HistoryReader] = [:]
    /// The state that was last sent to the streams: the cluster's event count and the clock.
    private var lastSent: (events: Int, clock: ClockState?) = (0, nil)
    private var idleIntervals = 0

    private static let maxStreams = 32
    private static let updateInterval = Duration.milliseconds(200)
    /// The number of intervals without updates after which the streams get a keep-alive message.
    private static let maxIdleIntervals = 25

    /// Starts a stream of cluster updates.
    func open(_ id: RequestID, on host: Host) -> FakeConsulError? {
        guard readers.count < Self.maxStreams else {
            return FakeConsulError("too many streams (limit \(Self.maxStreams))")
        }

        let isFirst = readers.isEmpty
        readers[id] = HistoryReader(from: host.world.readyAt)
        let headers = HTTPHeaders([(.contentType, "text/event-stream"), (.cacheControl, "no-store")])
        host.listeners.http[id]?.beginStream(Response(headers: headers))
        sendUpdate(id, of: host)

        if isFirst {
            host.loop.schedule(after: Self.updateInterval, owner: host, broadcastUpdates)
        }

        return nil
    }

    private func broadcastUpdates(of host: Host) {
        guard !readers.isEmpty else { return }

        host.loop.schedule(after: Self.updateInterval, owner: host, broadcastUpdates)
        host.run()
        var clock = host.clockState
        clock.now = host.world.readyAt
        clock.nextEvent = nil
        let events = host.world.cluster.trace.recorded
        idleIntervals += 1
        guard lastSent != (events, clock) || idleIntervals == Self.maxIdleIntervals else { return }

        lastSent = (events, clock)
        idleIntervals = 0

        for id in readers.keys {
            sendUpdate(id, of: host)
        }
    }

    /// Sends a client the changes since its last message.
    private func sendUpdate(_ id: RequestID, of host: Host) {
        guard var reader = readers[id] else { return }

        var json = JSONWriter()
        json.object { json in
            json.member("clock", host.clockState)
            json.key("history")
            reader.write(host.world.history, of: host.world.cluster, to: &json)
        }

        readers[id] = reader
        let isSent = host.listeners.http[id]?.sendChunk(Array("data: ".utf8) + json.bytes + Array("\n\n".utf8)) ?? false
        if !isSent {
            readers[id] = nil
        }
    }

    /// Removes a stream. Returns false if the request is not one.
    func close(_ id: RequestID) -> Bool {
        readers.removeValue(forKey: id) != nil
    }

    /// Restarts all streams, because the world has been replaced.
    func restart(in world: World) {
        for id in readers.keys {
            readers[id] = HistoryReader(from: world.readyAt)
        }
        lastSent.clock = nil
    }
}
