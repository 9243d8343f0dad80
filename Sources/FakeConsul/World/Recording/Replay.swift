// SPDX-License-Identifier: MIT

/// Feeds the inputs of a recording to a world, at their virtual times.
package final class Replay {
    package let world: World
    private let agents: [AgentPlan]
    /// Nil if several processes shared the world.
    private let cluster: ClusterPlan?
    private let recording: Recording
    private var position = 0
    /// The number of events since the last input.
    private var eventsSinceInput = 0
    /// The maximum number of events between two inputs, so that a corrupt file cannot keep a replay busy indefinitely.
    private static let maxEventsPerInput = 10 * World.maxEventsPerAdvance

    /// The number of requests so far, including those over DNS and to the simulation.
    package private(set) var requestCount = 0
    /// The first point at which the trace differs from the recorded one; nil if they match.
    package private(set) var difference: String?

    package init(_ recording: Recording) throws(FakeConsulError) {
        self.recording = recording
        let (plan, cluster) = try recording.origin.plan()
        agents = try plan.agents + recording.joinedPlans()
        self.cluster = cluster
        world = World(plan, now: recording.origin.now)
        world.cluster.journal.contents = RequestLog()
        world.cluster.readDataFile = { [weak self] _, _ in self?.takeFile() }
    }

    /// Starts a timeline. If the recording has clients with sockets, it lists only their requests.
    package func recordTimeline() -> TimelineRecorder {
        let hasSockets = recording.inputs.contains {
            guard case .request(let request, _, _) = $0.input else { return false }
            return request.remoteAddress != Request.inProcessAddress
        }
        return world.recordTimeline(listsInProcessClients: !hasSockets)
    }

    /// The virtual time since the start of the recording.
    package var elapsed: Duration { world.cluster.now - recording.origin.now }

    /// A description with the seed and the agents.
    package var summary: String {
        "seed \(recording.origin.seed), agents " + agents.map(\.name).joined(separator: ", ")
    }

    /// The plan of the world as it is now. Other processes may add more agents later.
    package var plan: WorldPlan {
        WorldPlan(
            agents: Array(agents.prefix(world.cluster.agents.count)),
            seed: recording.origin.seed,
            instanceAddresses: recording.origin.instanceAddresses
        )
    }

    package var traceHash: String { world.cluster.trace.hash }
    package var eventCount: Int { world.cluster.trace.recorded }

    /// The latest events, oldest first: each with the time since the start, then as `fake-consul sim trace` shows it.
    package func events(last count: Int) -> [String] {
        let before = recording.origin.now - world.cluster.machines.startedAt
        return world.cluster.trace.last(count).compactMap { line in
            let time = line.prefix { $0 != " " }
            let sinceStart = Duration.nanoseconds(Int64(time) ?? 0) - before
            // The cluster's warm-up precedes the recording.
            return sinceStart < .zero ? nil : GoDuration.format(sinceStart) + line.dropFirst(time.count)
        }
    }

    /// The reason why the recording ends; nil before its end.
    package var endReason: String? {
        guard position == recording.inputs.count else { return nil }
        if case .end(let reason)? = recording.inputs.last?.input {
            return reason
        }
        return "the recorded process was killed, or is still running"
    }

    /// Advances to the next event in the cluster or the next input.
    ///
    /// - Parameter limit: the time since the start at which to stop.
    /// - Returns: false at the limit or the end of the recording.
    /// - Throws: `FakeConsulError` if the recording is damaged.
    package func step(upTo limit: Duration? = nil) throws(FakeConsulError) -> Bool {
        guard position < recording.inputs.count else { return false }

        let (time, hash, input) = recording.inputs[position]
        let end = limit.map { min(time, recording.origin.now + $0) } ?? time
        if let event = world.cluster.machines.nextDeadline, event <= end {
            eventsSinceInput += 1
            if eventsSinceInput > Self.maxEventsPerInput {
                throw Recording.corruptionError(FormatError("too many events between two inputs"))
            }
            world.cluster.advance(to: event)
            return true
        }

        world.cluster.advance(to: end)
        if end < time {
            return false
        }
        if world.cluster.trace.value != hash, difference == nil {
            difference = describeDifference(before: position)
        }

        let inputPosition = position
        position += 1
        eventsSinceInput = 0

        do throws(FormatError) {
            try apply(input)
        } catch {
            // In another release's run, the input may have been valid: for example, its instance may have existed.
            guard recording.isOfOtherRelease else { throw Recording.corruptionError(error) }
            difference = difference ?? describeDifference(before: inputPosition) + ": " + error.message
        }

        return true
    }

    /// Says when the run differs, and between which inputs.
    ///
    /// - Parameter position: the index of the first input at which the difference shows.
    private func describeDifference(before position: Int) -> String {
        let listed = recording.listedInputs()
        func describe(_ index: Int) -> String? {
            listed.indices.contains(index) ? "input \(index + 1) (\(listed[index].text))" : nil
        }

        let earlierCount = listed.count { $0.position < position }
        let last = describe(earlierCount - 1) ?? "the cluster's start"
        let next = describe(earlierCount) ?? "the end"
        let message = "\(GoDuration.format(elapsed)) after the start, between \(last) and \(next)"
        guard recording.isOfOtherRelease else { return message }

        let version = recording.origin.version
        let release = version == ProjectVersion.number ? "an earlier build" : "fake-consul \(version)"
        return "\(message); it was recorded with \(release), and replayed with fake-consul \(ProjectVersion.number)"
    }

    private func apply(_ input: Input) throws(FormatError) {
        let isCall =
            if case .request(_, _, let agent) = input {
                world.cluster.instances[agent] != nil
            } else {
                false
            }

        if let agent = input.recipient, !isCall, !world.cluster.agents.indices.contains(agent) {
            throw FormatError("unknown agent \(agent)")
        }

        switch input {
        case .request, .dns:
            requestCount += 1
            try world.apply(input)
        case .control(let operation, let request):
            requestCount += 1
            // The recorded world has rejected the same operations.
            _ = try? world.perform(operation, for: request)
        case .heartbeats(let heartbeats?):
            world.startHeartbeats(heartbeats)
        case .heartbeats(nil):
            world.stopHeartbeats()
        case .reload(let agent, let record?, let files):
            let common = try record.load()
            let own = cluster.map { $0.configuration(of: $0.members[agent], from: common) }
            world.reload(agent, with: own ?? common, files)
        case .effectsTaken:
            _ = world.takeEffects()
        default:
            try world.apply(input)
        }
    }

    /// Returns the recorded content of the file that the world is reading.
    private func takeFile() -> [UInt8]? {
        guard case .file(let file)? = recording.inputs[position...].first?.input else { return nil }
        position += 1
        return file
    }

    /// Replays a whole recording and returns its history in JSON.
    ///
    /// - Throws: `FakeConsulError` if the bytes are not a recording, or are corrupt.
    static func history(of file: [UInt8]) throws(FakeConsulError) -> [UInt8] {
        let replay = try Replay(Recording(file))
        let world = replay.world
        world.cluster.journal.resize(to: Journal.maxCapacity)
        while try replay.step() {}
        var json = JSONWriter()
        var reader = HistoryReader(from: world.readyAt)
        reader.write(world.history, of: world.cluster, to: &json)
        return json.bytes
    }
}

extension Replay {
    /// Whether the replay matches the recording, as far as it has run.
    package var verdict: Verdict {
        Verdict(
            violation: difference.map { "the replay diverged from the recording \($0)" },
            gaps: endReason == nil ? [] : [recording.truncation].compactMap { $0 },
            evidence: Verdict.Evidence(
                requestCount,
                "request",
                detail: "the replay matches the recording\(endReason == nil ? " so far" : "") (trace hash \(traceHash))"
            ),
            otherwise: endReason == nil
                ? "the replay stopped before the first request" : "the recording has no requests"
        )
    }

    /// Returns true if the agent's process is dead, so that nothing responds at its address.
    package func isDown(_ agent: String) -> Bool {
        world.cluster.agents.contains { $0.name == agent && world.cluster.links[$0.machine] == .dead }
    }
}
