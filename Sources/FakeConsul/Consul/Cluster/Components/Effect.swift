// SPDX-License-Identifier: MIT

/// An action that the core needs the shell to perform.
package indirect enum Effect {
    /// Send this response. Every accepted request gets exactly one, unless it was cancelled when its client hung up.
    case respond(RequestID, Response)
    /// Persist this change to a server's data before sending any response that comes later in the list of effects.
    case persist(agent: Int, DurableChange)
    /// Send the head of this response. The body follows in chunks: until `end` if the head has a content length, and
    /// otherwise until the client hangs up.
    case begin(RequestID, Response)
    /// Send a chunk of the body, after `begin`.
    case send(RequestID, [UInt8])
    case end(RequestID)
    /// Make the client's request fail in this way. If the client is to get a partial response, it is taken from this
    /// one.
    case hangUp(RequestID, HangUp, Response)
    /// Run a health check's probe. The result goes to `Cluster.probed`. A check has at most one probe at a time.
    case probe(ProbeID, ProbeRequest)
    /// Cancel this probe if it is running, because its result is no longer needed.
    case cancelProbe(ProbeID)
    /// Run, continue or kill a command of `consul exec`. The shell reports back to `Cluster.commandReported`.
    case command(CommandID, RemoteCommandAction)
    /// Write or remove a file in the agent's data directory.
    case file(agent: Int, LocalFile)
    /// Read the agent's configuration files again. The outcome goes to `World.reported`.
    case reload(UInt64, agent: Int)
    /// Drop the request without a response, because the agent's process has exited.
    case drop(RequestID)
    /// The agent's process has exited: refuse new connections to it and reset open ones.
    case refuseConnections(agent: Int)
    /// A new process of the agent has started: listen on its addresses again.
    case acceptConnections(agent: Int)
    /// A wire rule has closed the agent's port: refuse new connections to it and reset open ones.
    case closePort(agent: Int)
    /// No wire rule closes the agent's port any more: accept connections again.
    case openPort(agent: Int)
    case wipe(agent: Int)
    /// The process, faults or network of a service instance have changed: stall or release its connections. Nil means
    /// that the network has changed for all instances.
    case adjustConnections(instance: Int?)
    /// A service instance is starting. If it won't be able to listen, report that as `Input.listenFailed`.
    case checkPort(instance: Int)
    /// An application process has started, frozen, resumed or died. Its requests are dropped after its death.
    case adjustApplication(ApplicationProcess)
    /// Execute the command after all other effects, then send the response that the closure builds from its result.
    case control(RequestID, ControlCommand, (Result<ClockState, FakeConsulError>) -> Response)
    /// The agent has left its cluster, or could not join one: exit its process with this status.
    case stop(agent: Int, status: Int32 = 0)
    /// Send this response to a DNS query. If it is nil, drop the query.
    case respondDNS(RequestID, [UInt8]?)
    /// Query a DNS resolver outside the simulation.
    case queryResolver(ResolverCall)
    /// Join the process that listens at this address. The outcome goes to `World.reported`.
    case connectToProcess(UInt64, agent: Int, address: String, JoinPurpose)
    /// Relay this request to a server outside the simulation. The response goes to `Cluster.relayed`.
    case relay(RequestID, RelayRequest)
    /// Fetch a document for this agent. The result goes to `Cluster.fetched`.
    case fetch(agent: Int, FetchRequest)
    /// Send these packets of whole lines. Those that the collector doesn't accept are lost.
    case sendMetrics(agent: Int, to: MetricsCollector, [[UInt8]])
    /// Call a watch's handler. The watch waits for `Input.handlerEnded`.
    case callHandler(ProbeID, HandlerCall)
}

/// The effects for the shell to perform, in order. The shell takes them after each input.
final class EffectQueue {
    private var effects: [Effect] = []
    /// True if a service instance needs its port. Time should not advance before the shell has checked it.
    private(set) var hasPortCheck = false
    /// True if a watch waits for its handler. If time advanced before the call, the watch would miss changes.
    private(set) var hasHandlerCall = false
    /// Receives the responses to watches, which are not effects. Nil means that the connection broke.
    var onWatchResponse: ((RequestID, Response?) -> Void)?
    /// True if metrics are waiting. They should not pile up while time advances, or a collector would drop some.
    private(set) var hasMetrics = false

    var isEmpty: Bool { effects.isEmpty }

    func append(_ effect: Effect) {
        switch effect {
        case .checkPort, .acceptConnections(Instance.first...):
            hasPortCheck = true
        case .callHandler:
            hasHandlerCall = true
        case .respond(let id, let response) where id.isFrom(.watch):
            onWatchResponse?(id, response)
            return
        case .drop(let id) where id.isFrom(.watch), .hangUp(let id, _, _) where id.isFrom(.watch):
            onWatchResponse?(id, nil)
            return
        case .sendMetrics:
            hasMetrics = true
        default:
            break
        }
        effects.append(effect)
    }

    func takeAll() -> [Effect] {
        hasPortCheck = false
        hasHandlerCall = false
        hasMetrics = false
        return effects.takeAll()
    }
}

/// The reason why an agent connects to an agent in another process.
package enum JoinPurpose: String {
    /// To join the same datacenter.
    case lan
    /// To federate their datacenters.
    case wan
    /// To peer their clusters, which share nothing else.
    case peering
}

/// An operation on the clock or on the whole world, which only the shell can perform.
package enum ControlCommand: Sendable {
    case readClock
    case pause
    case resume(rate: Double)
    case advance(by: Duration, Heartbeats)
    case advanceToNextEvent(Heartbeats)
    /// Responds when this much virtual time has passed.
    case sleep(Duration)
    /// Restarts the simulation.
    case reset
    /// Responds with the metrics of a simulated consul_exporter.
    case export(ExporterTarget)
    /// Streams updates about the cluster.
    case watch
    /// Plays a separate run and responds with its history.
    case play(PlaybackSource)
    /// Starts listeners for these agents and responds with their addresses.
    case listen([Int])
    /// Forwards a request to an agent and responds with the agent's response.
    indirect case forward(Request, agent: Int)
    /// Performs a task and responds with its result.
    indirect case task(ControlTask)
}

/// A run to play back separately, without affecting the live cluster.
package enum PlaybackSource: Sendable {
    case list
    case scenario(name: String, seed: UInt64)
    case recording([UInt8])
}

/// The agent that a simulated consul_exporter queries, and the options of the query.
package struct ExporterTarget: Sendable {
    var agent = 0
    var token = ""
    /// Keys with this prefix are exported if their values are numbers. If empty, no keys are exported.
    var prefix = ""
}

/// The state of the virtual clock.
package struct ClockState: Hashable, Sendable {
    /// True if the clock is paused, so that only `advance` moves it.
    package var isPaused: Bool
    /// Virtual seconds per real second; zero while paused.
    package var rate: Double
    /// The virtual time.
    package var now: VirtualInstant
    /// The time of the next event; nil if there is none.
    package var nextEvent: VirtualInstant?
}

extension ClockState {
    init(_ clock: VirtualClock, at realTime: Instant, nextEvent: Instant?) {
        isPaused = clock.isPaused
        rate = clock.rate ?? 0
        now = clock.time(at: realTime)
        self.nextEvent = nextEvent
    }
}

extension ClockState: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("mode", isPaused ? "paused" : "running")
            json.member("rate", rate)
            json.member("now", now)
            json.member("next_event", nextEvent)
        }
    }
}
